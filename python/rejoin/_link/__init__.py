"""Reaching a node: its process, its socket, and calls with and without `await`."""
