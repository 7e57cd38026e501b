"""API field names for evidence messages, spelled as in a manifest."""

from __future__ import annotations


def json_field_name(attribute: str) -> str:
    """Return the API name of an attribute: ``ready_replicas`` becomes ``readyReplicas``."""
    first, *others = attribute.split("_")
    return first + "".join(word.capitalize() for word in others)
