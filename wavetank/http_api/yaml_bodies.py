"""Converts YAML request bodies, as sent by server-side apply, to JSON for the model.

They are parsed like manifests, with the same limits on nesting and alias expansion.
"""

from __future__ import annotations

import json

from wavetank.core.errors import BadInput
from wavetank.manifests.located_yaml import parse_documents


def yaml_to_json(text: str) -> str:
    """Return the first document as JSON text. Raises ``BadInput`` naming the invalid line."""
    for _, found in parse_documents(text, "request body", is_stream=False):
        for path, number in found.not_json():
            raise BadInput(f"request body: {path}: {number.text[:20]} is not a valid JSON number")
        return json.dumps(found.plain())
    return "null"
