"""Clusters whose recipe holds manifests instead of choices: converted conformance scenarios.

The recipe's ``manifests`` is a JSON object with these keys, all optional:

- ``nodes``: the manifests of the nodes.
- ``applies``: manifests that users may apply. The command ``edit N`` applies the Nth.
- ``patches``, ``deletions``: the arguments of each ``ObjectPatch`` and ``ObjectDeletion``.
"""

from __future__ import annotations

import json

from wavetank.generation.draft import MAX_USER_OPERATIONS, Draft
from wavetank.model.cluster.edits import ObjectDeletion, ObjectPatch


def literal_draft(text: str) -> Draft:
    """Return the draft that a recipe's ``manifests`` describes."""
    data = json.loads(text)
    draft = Draft(nodes=data.get("nodes", []), later=data.get("applies", []))
    patches = tuple(ObjectPatch(*each) for each in data.get("patches", ()))
    deletions = tuple(ObjectDeletion(*each) for each in data.get("deletions", ()))
    operations = len(draft.later) + len(patches) + len(deletions) + MAX_USER_OPERATIONS
    draft.settings |= {"patches": patches, "deletions": deletions, "wishes": operations}
    return draft
