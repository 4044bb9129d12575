"""Joining the branches of a thread."""
