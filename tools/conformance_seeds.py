"""Converts the recorded conformance stories and scenes into scenarios, for the seed corpus.

Only the users' writes carry over, and the recorded results do not. The cluster has kubelets and a
scheduler, so writes that stand in for them are left out or become container actions.
"""

from __future__ import annotations

import gzip
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from wavetank.model.api.kind_table import KINDS
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.search.generation.draft import (
    Manifest,
    build_manifest,
    deep_merge_json,
    manifest_to_object,
)
from wavetank.search.scenarios.seed_corpus import Scenario

RECORDED = Path(__file__).parents[1] / "tests/selftest/conformance/recorded"

MAX_COMMANDS = 40
"""The length at which a script is cut off."""

CAPACITY = {"status": {"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "20"}}}

CONTAINER_ACTIONS = {"Succeeded": "finish_container", "Failed": "container_crashes"}


def _without_node_name(data: Any) -> Any:
    """Return JSON data without the name of the stories' nonexistent node."""
    if isinstance(data, dict):
        return {k: _without_node_name(v) for k, v in data.items() if (k, v) != ("nodeName", "n")}
    return list(map(_without_node_name, data)) if isinstance(data, list) else data


class _Converter:
    """Collects the manifests and the script of one scenario."""

    def __init__(self) -> None:
        self.parts: dict[str, list[Any]] = {}
        self.script: list[str] = []

    def _index(self, part: str, entry: Any) -> int:
        entries = self.parts.setdefault(part, [])
        if entry not in entries:
            entries.append(entry)
        return entries.index(entry)

    def _create(self, kind: str, name: str, body: Manifest) -> None:
        body = {k: v for k, v in body.items() if k != "status" or kind == "Node"}
        data = build_manifest(kind, name, **body)
        manifest_to_object(data)
        if kind == "Pod" and (priority := data["spec"].get("priority")):
            self._add_priority_class(data["spec"], priority)
        nodes = self.parts.get("nodes", ())
        if kind != "Node":
            self.script += [f"edit {self._index('applies', data) + 1}", "settle"]
        elif all(each["metadata"]["name"] != name for each in nodes):
            self._index("nodes", data if "status" in data else deep_merge_json(CAPACITY, data))

    def _add_priority_class(self, spec: Manifest, value: int) -> None:
        """Name a class in a pod's spec. Scenes are recorded without admission, and need none."""
        policy = spec.get("preemptionPolicy", "PreemptLowerPriority")
        name = spec["priorityClassName"] = f"{policy.lower()}-{value}"
        manifest = build_manifest("PriorityClass", name, value=value, preemptionPolicy=policy)
        self._index("objects", manifest)

    def add(self, verb: str, resource: str = "", name: Any = "", body: Any = None) -> None:
        """Convert one move. Raises ``ValueError`` if the model's own clients cannot send it."""
        kind, _, subresource = resource.partition("/")
        if kind not in KINDS or kind == "Namespace":
            return
        body, is_index = _without_node_name(body or {}), isinstance(name, int)
        key = ("default/" if KINDS[kind].namespaced else "") + ("*" if is_index else name)
        nth = f" @{name}" if is_index else ""
        if subresource == "status":
            action = CONTAINER_ACTIONS.get((body.get("status") or {}).get("phase", ""))
            self.script += [action + nth, "settle"] if action else []
        elif verb in ("DELETE", "delete") or subresource == "eviction":
            options = body.get("propagationPolicy", ""), body.get("gracePeriodSeconds")
            deletion = [kind, key, "", None, True] if subresource else [kind, key, *options]
            self.script += [f"delete_matching {self._index('deletions', deletion)}{nth}", "settle"]
        elif verb in ("POST", "put"):
            self._create(kind, name, body)
        elif verb == "PATCH":
            ObjectPatch(kind, key, body)
            number = self._index("patches", [kind, key, body])
            self.script += [f"patch_object {number}{nth}", "settle"]


def convert(moves: list[list[Any]]) -> Scenario:
    """Return the scenario for the moves of a story or scene."""
    converter = _Converter()
    for verb, *arguments in moves:
        if len(converter.script) >= MAX_COMMANDS:
            break
        if verb == "wait":
            converter.script.append("wait 1")
        elif len(arguments) > 1:
            try:
                converter.add(verb, *arguments)
            except ValueError:
                continue
    nodes = [build_manifest("Node", "n1", **CAPACITY)]
    text = json.dumps({"nodes": nodes} | converter.parts, separators=(",", ":"))
    return Scenario({"manifests": text}, tuple(converter.script))


def conformance_scenarios() -> Iterator[Scenario]:
    """Yield a scenario for each recorded story and scene."""
    for pattern, rounds in (("stories_*.jsonl.gz", "rounds"), ("scenes_*.jsonl.gz", "lines")):
        for path in sorted(RECORDED.glob(pattern)):
            for line in gzip.decompress(path.read_bytes()).splitlines():
                moves = [m for each in json.loads(line)[rounds] for m in each.get("moves", ())]
                yield convert(moves)
