"""Stories of one node: as they are written (``stories.yaml``), and as they are recorded.

A recorded one has a ``name``, which is its namespace; its ``node``, with room for so many ``pods``
and with ``static`` ones; what its ``images`` do; its ``moves``, each with its second; for how many
``seconds`` it lasts, when it ``begins``, and what was ``seen``: (second, what, how it is now).
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import yaml

from wavetank.conform.json_lines import json_lines
from wavetank.conform.kubernetes.record.client import collection_of
from wavetank.model.api.coordination import NODE_LEASES
from wavetank.model.api.rows import KINDS
from wavetank.model.machines.behaviour import Behaviour
from wavetank.support.errors import BadInput

STORIES = Path(__file__).with_name("stories.yaml")

CPU, MEMORY, DISK = 1000, 1000 << 20, 100 << 20
"""What each node has: thousandths of a core, and bytes."""

SHARED = "shared"
"""The node of the stories that need none of their own."""

MISSING = "missing:1"
"""An image that cannot be pulled."""

VOLUME = "played/disk/"
"""What a real node's status has before the name of a volume."""

OF_THE_NODE = ("crash", "start", "lose_power")
"""Moves that are no requests."""

PRIORITIES = [["POST", "PriorityClass", "high", {"value": 1000}]]
"""Moves before all stories."""

_IN_MEBIBYTES = ("memory", "leaks", "disk", "writes")


def written() -> list[Any]:
    """The stories that come with wavetank, ready to be recorded."""
    told = yaml.safe_load(STORIES.read_text(encoding="utf-8"))
    return [_in_full(name, said) for name, said in told.items() if name != "parts"]


def _in_full(name: str, said: Any) -> Any:
    story = {key: value for key, value in said.items() if isinstance(key, str)}
    story |= {"name": name, "node": name if "pods" in said else SHARED, "images": {}, "moves": []}
    story["static"] = [_pod(story, *each) for each in said.get("static", {}).items()]
    for second in sorted(key for key in said if isinstance(key, int)):
        for words, body in said[second].items():
            match words.split():
                case [move] if move in OF_THE_NODE:
                    story["moves"].append([second, move])
                case [pod]:
                    story["moves"].append([second, "POST", "Pod", pod, _pod(story, pod, body)])
                case [method, kind, *which]:
                    story["moves"].append([second, method, kind, *(which or [name]), body or {}])
    return story


def _pod(story: Any, name: str, said: Any) -> Any:
    spec: Any = dict(said or {}) | {"nodeName": story["node"], "dnsPolicy": "Default"}
    about = spec.pop("metadata", {}) | {"name": name, "namespace": story["name"]}
    spec.setdefault("containers", {"main": spec.pop("main", {})})
    for key in ("initContainers", "containers"):
        containers = []
        for own, fields in spec.get(key, {}).items():
            image = f"{story['name']}/{len(story['images'])}:1"
            containers.append({"name": own, "image": image} | (fields or {}))
            story["images"][image] = containers[-1].pop("does", {})
        spec[key] = containers
    return {"apiVersion": "v1", "kind": "Pod", "metadata": about, "spec": spec}


def behaviours_in(story: Any) -> dict[str, Behaviour]:
    """By image. Raises ``TypeError`` or ``ValueError`` for what is none."""
    found = {}
    for image, does in story["images"].items():
        amounts = {key: int(does.get(key, 0) * 2**20) for key in _IN_MEBIBYTES}
        found[image] = Behaviour(**does | amounts | {"ports": tuple(does.get("ports", ()))})
    return found


def request_of(
    story: Any, move: Sequence[Any], volume: str = "", uid: str = ""
) -> tuple[str, str, Any, str]:
    """Method, path, body and content type of a move: method, kind (``Pod/status``), name, body.

    In the body ``$VOLUME`` stands for ``volume``, ``$UID`` for the ``uid`` of what was made last.
    """
    method, what, name, body = move
    kind, _, part = what.partition("/")
    of = {"kind": kind, "apiVersion": KINDS[kind].api_version}
    path = collection_of(of, NODE_LEASES if kind == "Lease" else story["name"])
    body = json.loads(json.dumps(body).replace("$VOLUME", volume).replace("$UID", uid))
    if method == "POST":
        return method, path, of | {"metadata": {"name": name}} | body, "application/json"
    type = "strategic-merge-patch+json" if method == "PATCH" else "json"
    return method, f"{path}/{name}/{part}".rstrip("/"), body, f"application/{type}"


def kinds_in(story: Any) -> list[str]:
    """Of the objects that are compared: its node if that is its own, the lease if it touches it."""
    leases = ["Lease"] if any("Lease" in move for move in story["moves"]) else []
    return ["Pod"] if story["node"] == SHARED else ["Pod", "Node", *leases]


def read_stories(path: Path) -> Iterator[Any]:
    """The recorded stories of a file. Raises :class:`BadInput` with the line that is none."""
    fields = {"name": str, "node": str, "begins": int, "seconds": int, "images": dict}
    fields |= {"static": list, "moves": list, "seen": list}
    for number, story in json_lines(path, "one recorded story"):
        for name, type in fields.items():
            if not isinstance(story, dict) or not isinstance(story.get(name), type):
                raise BadInput(f"{path}:{number}: expected an object with {name} ({type.__name__})")
        try:
            behaviours_in(story)
        except (AttributeError, TypeError, ValueError) as error:
            raise BadInput(f"{path}:{number}: images: {error}") from None
        if not all(map(_is_move, story["moves"])):
            raise BadInput(f"{path}:{number}: moves: expected second, method, kind, name and body")
        if not all(map(_is_seen, story["seen"])):
            raise BadInput(f"{path}:{number}: seen: expected second, what, and an object or null")
        yield story


def _is_move(move: Any) -> bool:
    match move:
        case [int(), str(), str(what), str(), {}]:
            return what.partition("/")[0] in KINDS
        case [int(), what]:
            return what in OF_THE_NODE
    return False


def _is_seen(seen: Any) -> bool:
    match seen:
        case [
            int() | float(),
            str(),
            None | {"env": _} | {"holder": _} | {"metadata": {}, "status": {}},
        ]:
            return True
    return False
