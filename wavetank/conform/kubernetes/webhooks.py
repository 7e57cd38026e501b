"""The webhooks that recorded sequences configure; the real server and the model call the same."""

from __future__ import annotations

import json
from string import Template
from typing import Any

from attrs import frozen

from wavetank.model.api.wire import freeze
from wavetank.model.apiserver.admission.behaviour import Answers, Slow, Verdict
from wavetank.model.frozen_map import FrozenMap


@frozen
class Signs:
    """Adds its ``name``, and what it was asked, to an annotation: so order and repetition show."""

    name: str

    def answer(self, review: Any) -> Verdict:
        """Allowed, with a patch."""
        about = (review.get("object") or {}).get("metadata") or {}
        before = (about.get("annotations") or {}).get("signed", "")
        asked = [review.get(key) or "" for key in ("operation", "name", "subResource", "dryRun")]
        asked += [review["kind"]["kind"], review["resource"]["resource"], not review["oldObject"]]
        signed = {"signed": f"{before[-100:]} {self.name}({' '.join(map(str, asked))})"}
        patch = [{"op": "add", "path": "/metadata/annotations", "value": signed}]
        return Verdict(patch=freeze(patch))


@frozen
class Obeys:
    """Answers what the object's annotation ``verdict`` says: the fields of one, as JSON.

    ``$namespace`` there is that field of the review.
    """

    def answer(self, review: Any) -> Verdict:
        """Allowed, where it says nothing."""
        about = (review["object"] or review["oldObject"])["metadata"]
        said = about.get("annotations", {}).get("verdict", "{}")
        return Verdict(**freeze(json.loads(Template(said).safe_substitute(review))))


def _patches(**operation: Any) -> Answers:
    return Answers(Verdict(patch=freeze([operation])))


WEBHOOKS = FrozenMap[str, Any](
    {
        "a.example.com": Signs("a"),
        "b.example.com": Signs("b"),
        "allows.example.com": Answers(),
        "denies.example.com": Answers(Verdict(False, "no", "Forbidden", 403)),
        "obeys.example.com": Obeys(),
        "slow.example.com": Slow(2),
        "sleeps.example.com": Slow(30),
        "curt.example.com": Answers(Verdict(False)),
        "spoils.example.com": _patches(op="remove", path="/nothing"),
        "injects.example.com": _patches(
            op="add", path="/spec/containers/-", value={"name": "side", "image": "side:1"}
        ),
    }
)
"""By name; nobody answers for any other."""
