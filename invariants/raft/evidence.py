"""Formatting of Raft log entries for evidence messages."""

from __future__ import annotations

from wavetank.model.raft.log import Entry


def describe_entry(entry: Entry) -> str:
    """Format an entry's position and contents: ``index 4 (term 2, data x)``."""
    if entry.change is not None:
        contents = f"conf change {entry.change.sentence() or 'leave joint'}"
    else:
        contents = f"data {entry.data}" if entry.data else "empty"
    return f"index {entry.index} (term {entry.term}, {contents})"
