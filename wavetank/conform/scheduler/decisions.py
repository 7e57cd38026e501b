"""One decision of the scheduler of Kubernetes 1.20 about one pod, as it was recorded.

Rules of this file: the model is asked plugin by plugin, so that a difference names the plugin.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import Any

from attrs import frozen

from wavetank.conform.controllers.objects import decoded
from wavetank.conform.controllers.recording import Outcome, Recording
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.service import Service
from wavetank.model.scheduler.preemption import Preemption, best
from wavetank.model.scheduler.profile import RELEASE_1_20
from wavetank.model.scheduler.refusal import Refusal
from wavetank.model.scheduler.snapshot import NodeInfo, take_snapshot
from wavetank.support.errors import BadInput


def decided(given: Any) -> dict[str, Any]:
    """Where the pod fits, what each plugin says, and who would have to go where it does not."""
    pod = decoded(Pod, given["pod"])
    snapshot = take_snapshot(
        [decoded(Node, each) for each in given["nodes"]],
        [decoded(Pod, each) for each in given["pods"] or ()],
        [decoded(Service, each) for each in given.get("services") or ()],
    )
    asked = Preemption(
        pod,
        snapshot,
        tuple(decoded(Pod, each) for each in given.get("nominated") or ()),
        tuple(decoded(PodDisruptionBudget, e) for e in given.get("podDisruptionBudgets") or ()),
        RELEASE_1_20,
    )
    fitting = [info for info in snapshot.nodes if asked.refuses(info) is None]
    nodes = {info.name: _about(asked, info, fits=info in fitting) for info in snapshot.nodes}
    if not fitting:
        return {"nodes": nodes, "preemption": _preemption(asked)}
    scores = asked.profile.weighed(pod, fitting, snapshot)
    total = {name: sum(points.values()) for name, points in scores.items()}
    return {"nodes": nodes, "scores": scores, "total": total}


def _about(asked: Preemption, info: NodeInfo, *, fits: bool) -> dict[str, Any]:
    if fits:
        return {"fits": True}
    said = {name: check(asked.pod, info, asked.snapshot) for name, check in asked.profile.filters}
    failures = {name: _status(each) for name, each in said.items() if each is not None}
    # What only nominated pods are in the way of has none.
    return {"fits": False, "failures": failures} if failures else {"fits": False}


def _status(refusal: Refusal) -> dict[str, Any]:
    code = "UnschedulableAndUnresolvable" if refusal.unresolvable else "Unschedulable"
    return {"code": code, "reasons": list(refusal.reasons)}


def _preemption(asked: Preemption) -> dict[str, Any]:
    eligible = asked.is_eligible()
    found = asked.candidates() if eligible else ()
    return {
        "eligible": eligible,
        "candidates": [
            {
                "node": each.node_name,
                "pdbViolations": each.violations,
                "victims": [key_of(pod) for pod in each.victims],
            }
            for each in found
        ],
        "picked": list(best(found)),
    }


def _recorded(expected: Any) -> Any:
    """The decision as it was recorded. Raises :class:`BadInput` where it is none."""
    try:
        if _verdicts(expected):
            return expected
    except (LookupError, TypeError, AttributeError):
        pass
    raise BadInput(
        'expected: no decision of a scheduler; it should be like {"nodes": {"n1": {"fits": true}}, '
        '"scores": {"n1": {"ImageLocality": 0}}, "total": {"n1": 0}}'
    )


DECISIONS = Recording("scheduler", frozenset({"nodes", "pods", "pod"}), decided, _recorded)


@frozen
class Compared:
    """What one plugin has said, of all decisions and nodes: how often it ``agrees`` and
    ``differs``."""

    agrees: int = 0
    differs: int = 0


def by_plugin(outcomes: Iterable[Outcome]) -> dict[str, Compared]:
    """``Filter NodePorts``, ``Score ImageLocality`` ...; and what is decided with them."""
    same: Counter[str] = Counter()
    other: Counter[str] = Counter()
    for outcome in outcomes:
        ours, theirs = _verdicts(outcome.decided), _verdicts(outcome.expected)
        for (what, of), said in {**ours, **theirs}.items():
            agrees = ours.get((what, of)) == theirs.get((what, of)) == said
            (same if agrees else other)[what] += 1
    names = sorted({*same, *other}, key=lambda name: (name.partition(" ")[0] != "Filter", name))
    return {name: Compared(same[name], other[name]) for name in names}


def _verdicts(decision: Any) -> dict[tuple[str, str], Any]:
    """(plugin, node) -> what it said there."""
    said: dict[tuple[str, str], Any] = {}
    if decision is None:
        return said
    for node, about in decision["nodes"].items():
        said["node fits", node] = about["fits"]
        for plugin, failure in about.get("failures", {}).items():
            said[f"Filter {plugin}", node] = failure
    for node, points in decision.get("scores", {}).items():
        for plugin, score in points.items():
            said[f"Score {plugin}", node] = score
    for what, chosen in (decision.get("preemption") or {}).items():
        said[f"preemption: {what}", ""] = chosen
    return said
