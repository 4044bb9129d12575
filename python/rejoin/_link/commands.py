"""The commands that may be sent again, to any node, after an attempt that got no response.

A command that is not listed still works, but is never repeated over HTTP.
"""

READS = frozenset(
    {
        "at",
        "attachment",
        "attachment_devices",
        "best_node",
        "branches",
        "children",
        "commands",
        "devices",
        "diff",
        "download",
        "erasures",
        "export",
        "feed",
        "health",
        "held",
        "hello",
        "history",
        "indexes",
        "members",
        "metrics",
        "preview_revert",
        "read",
        "search",
        "sessions",
        "spaces",
        "status",
        "thread",
        "threads",
        "token",
        "traffic",
        "wait_members",
        "wait_receipt",
        "wait_token",
        "watch",
        "whoami",
        "why",
        "writers",
    }
)

IDEMPOTENT = frozenset({"close_space", "create_index", "drop_index", "open", "upload"})
