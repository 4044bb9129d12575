"""What is in a space: paths, values, the data types, transactions."""
