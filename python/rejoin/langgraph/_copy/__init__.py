"""Copying threads and items between Rejoin, SQLite and Postgres, and exporting threads."""
