"""An MCP server for memories and notes: the command `rejoin-mcp` (docs/how-to/mcp.md)."""
