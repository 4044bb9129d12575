"""The HTTP transport and its failover rules (docs/reference/failover.md)."""
