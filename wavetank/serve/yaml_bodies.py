"""Bodies in YAML, as a server-side apply may send them, turned into the JSON that the model reads.

Rules of this file: read as manifests are, with their bound on aliases.
"""

from __future__ import annotations

import json

import yaml

from wavetank.manifests.source import documents
from wavetank.model.apiserver.json_patch import DEPTH_LIMIT
from wavetank.support.errors import BadInput


def json_of_yaml(text: str) -> str:
    """The first document as JSON text. Raises ``BadInput`` with the line that is wrong."""
    depth = 0
    try:
        # libyaml parses in a loop but composes by recursion, and would take the process along
        for event in yaml.parse(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader)):
            depth += isinstance(event, yaml.CollectionStartEvent)
            depth -= isinstance(event, yaml.CollectionEndEvent)
            if depth > DEPTH_LIMIT:
                raise BadInput(f"the body: nested more than {DEPTH_LIMIT} levels deep")
    except yaml.YAMLError as error:
        raise BadInput(f"the body is no YAML: {' '.join(str(error).split())[:200]}") from None
    for _, found in documents(text, "the body"):
        for path, number in found.not_json():
            raise BadInput(f"the body: {path}: JSON has no such number as {number.text[:20]}")
        return json.dumps(found.plain())
    return "null"
