"""Converts YAML request bodies, as sent by server-side apply, to JSON for the model.

They are parsed like manifests, with the same limit on alias expansion.
"""

from __future__ import annotations

import json

import yaml

from wavetank.manifests.located_yaml import parse_documents
from wavetank.model.apiserver.json_patch import DEPTH_LIMIT
from wavetank.support.errors import BadInput


def yaml_to_json(text: str) -> str:
    """Return the first document as JSON text. Raises ``BadInput`` naming the invalid line."""
    depth = 0
    try:
        # libyaml parses iteratively but composes recursively, which could crash the process
        for event in yaml.parse(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader)):
            depth += isinstance(event, yaml.CollectionStartEvent)
            depth -= isinstance(event, yaml.CollectionEndEvent)
            if depth > DEPTH_LIMIT:
                raise BadInput(f"request body: nested more than {DEPTH_LIMIT} levels deep")
    except yaml.YAMLError as error:
        raise BadInput(
            f"request body: invalid YAML: {' '.join(str(error).split())[:200]}"
        ) from None
    for _, found in parse_documents(text, "request body"):
        for path, number in found.not_json():
            raise BadInput(f"request body: {path}: {number.text[:20]} is not a valid JSON number")
        return json.dumps(found.plain())
    return "null"
