"""A story's part of a cluster, real or modelled: the moves that are made, and what can be seen.

Rules of this file: a story has a namespace, and of the cluster's objects those with its label. A
move names an object by its place in the last picture, for generated names differ.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from typing import Any

from wavetank.conform.cluster.gate import ORDERS, Gate
from wavetank.conform.cluster.pictures import picture_of
from wavetank.conform.kubernetes.record.client import collection_of
from wavetank.model.api.coordination import NODE_LEASES
from wavetank.model.api.rows import KINDS
from wavetank.model.apiserver.patch import MERGE_PATCH

Send = Callable[[str, str, Any, str], tuple[int, Any]]
"""From method, path, body and content type to the code and body of the answer."""

JSON = "application/json"
LABEL = "story"
_UID_OF = re.compile(r"uid of (\w+) ([\w-]+)")


class Stage:
    """Of a story: its ``name``, when it ``begins`` (seconds since 1970), the ``kinds`` looked at.

    ``objects``: as they were at the last look, in the order of its picture.
    """

    def __init__(self, send: Send, story: Any) -> None:
        self.send, self.gate = send, Gate(story.get("counts", ()))
        self.name, self.kinds, self.begins = story["name"], story["kinds"], story["begins"]
        self._also = tuple(story.get("also", ()))
        self.objects: list[Any] = []
        self._waits = False
        self._uids: dict[tuple[str, str], str] = {}
        self._hashes: dict[str, str] = {}

    def look(self) -> list[Any]:
        """The picture of what there is now; an empty one in a round in which the story waits."""
        if self._waits:
            self._waits, self.objects = False, []
            return []
        found = []
        for kind in self.kinds:
            own = "" if KINDS[kind].namespaced else f"?labelSelector={LABEL}%3D{self.name}"
            _, listed = self.send("GET", self._path(kind) + own, None, JSON)
            found += [each | {"kind": kind} for each in listed["items"]]
        self._uids |= {(o["kind"], o["metadata"]["name"]): o["metadata"]["uid"] for o in found}
        seen = picture_of(found, self.begins, self._hashes, self._also)
        self.objects = [obj for _, obj in seen]
        return [shown for shown, _ in seen] + self.gate.look()

    def move(self, method: str, what: str, which: int | str, body: Any) -> str:
        """Send a request. ``what``: a kind, or ``Pod/status``; ``which``: a place, or a name.

        In the body ``uid of Job work`` stands for that of the last one which the story has made,
        or seen. Returns why the request was refused, "" if it was not.
        """
        if method == "WAIT":
            self._waits = True
            return ""
        if method in ORDERS:
            self.gate.obey(method, what, str(which), body)
            return ""
        kind, _, part = what.partition("/")
        name = which if isinstance(which, str) else self.objects[which]["metadata"]["name"]
        text = _UID_OF.sub(lambda of: self._uids.get((of[1], of[2]), "nobody"), json.dumps(body))
        body = json.loads(text.replace('Z"', '.000000Z"') if kind == "Lease" else text)
        if method == "POST":
            about = body.setdefault("metadata", {})
            about["name"] = name
            if not KINDS[kind].namespaced:
                about["labels"] = about.get("labels", {}) | {LABEL: self.name}
        is_new = method == "POST" and not part
        path = self._path(kind) if is_new else f"{self._path(kind)}/{name}/{part}".rstrip("/")
        code, answer = self.send(method, path, body, MERGE_PATCH if method == "PATCH" else JSON)
        if is_new and code == 201:
            self._uids[kind, name] = answer["metadata"]["uid"]
        return f"{method} {what} {name}: {(answer or {}).get('message')}" if code >= 400 else ""

    def _path(self, kind: str) -> str:
        space = NODE_LEASES if kind == "Lease" else self.name
        return collection_of({"kind": kind, "apiVersion": KINDS[kind].api_version}, space)
