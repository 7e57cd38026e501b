"""To how many replicas an autoscaler comes, worked out anew at each of its looks.

Source: Kubernetes documentation (Horizontal Pod Autoscaling: algorithm details, configurable
scaling behavior). Rules of this file: recommendations and changes are kept in a book of its own.
Fractions are exact here; where floating point or the last second of a window decides, both count.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from contextlib import suppress
from fractions import Fraction
from math import ceil, floor
from typing import Any

from attrs import evolve, frozen

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.autoscaling import AUTOSCALERS, DOCS, DOWN_WINDOW, LOAD, USAGE
from wavetank.invariants.kube.pods import is_ready
from wavetank.invariants.selection import selects
from wavetank.model.api.autoscaling import HorizontalPodAutoscaler
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import parse_quantity
from wavetank.model.apiserver.requests import Get, Update
from wavetank.model.client.observed import Answered, ReconcileBegan, ReconcileRan
from wavetank.model.frozen_map import FrozenMap

STARTING, SAMPLE = 300, 30
"""Seconds: for which a pod counts as starting, and over which its cpu is measured."""

NUDGES = (1 - Fraction(1, 10**9), 1 + Fraction(1, 10**9))
"""Factors for what floating point may make of a ratio."""

USUAL = {
    "scaleUp": (0, (("Pods", 4, 15), ("Percent", 100, 15))),
    "scaleDown": (DOWN_WINDOW, (("Percent", 100, 15),)),
}
"""The window and the policies of each direction, where a behavior says nothing."""


@frozen
class Entry:
    """One look: ``at`` what time, the ``least`` and ``most`` that it may have recommended (None
    for nothing), and by how many replicas it has ``changed`` the target, by which ``behavior``."""

    at: int
    least: int | None
    most: int | None
    changed: int = 0
    behavior: Any = None


@frozen
class Book:
    """The ``entries`` of each autoscaler by its uid, None once they cannot be told; of the look
    that is under way the ``scaler``, its ``pods``, the time (``now``), the replicas that it has
    found (``had``) and ``may`` come to, and its ``entry``."""

    entries: FrozenMap[str, tuple[Entry, ...] | None] = FrozenMap()
    scaler: Any = None
    pods: tuple[Pod, ...] = ()
    now: int = 0
    had: int = 0
    may: tuple[int, int] = (0, 0)
    entry: Entry | None = None


def _amount(said: Any) -> int | None:
    with suppress(ValueError):
        return parse_quantity(str(said), 1000)
    return None


def _uses(target: Any, pods: list[Pod], name: str) -> Iterator[int | None]:
    load = _amount(target.metadata.annotations.get(LOAD + name))
    bearing = sum(map(is_ready, pods))
    for pod in pods:
        own = _amount(pod.metadata.annotations.get(USAGE + name))
        if own is None and load is not None and pod.status.phase == "Running":
            own = ceil(load / bearing) if is_ready(pod) else 0
        yield own


def _starts(pod: Pod, now: int) -> bool:
    told = next((each for each in pod.status.conditions if each.type == "Ready"), None)
    if told is None or pod.status.start_time is None:
        return True
    turned = told.last_transition_time or pod.status.start_time
    if now - pod.status.start_time < STARTING:
        return not is_ready(pod) or now - turned < SAMPLE
    return not is_ready(pod) and turned - pod.status.start_time < SAMPLE


def _is_near(ratio: Fraction) -> bool:
    return abs(ratio - 1) <= Fraction(1, 10)


def _by_pods(book: Book, target: Any, source: Any, nudge: Fraction) -> int | None:
    """What a metric of the pods asks for; None where there is none."""
    name, goal = source.get("name") or source["metric"]["name"], source["target"]
    percent, average = goal.get("averageUtilization"), _amount(goal.get("averageValue")) or 0
    pods = [pod for pod in book.pods if not is_deleting(pod) and pod.status.phase != "Failed"]
    requests = {
        pod.metadata.name: [
            each.requests
            for each in (*pod.spec.containers, *pod.spec.init_containers)
            if each in pod.spec.containers or each.restart_policy == "Always"
            if source.get("container", each.name) == each.name
        ]
        for pod in book.pods
    }
    for pod in book.pods if "container" not in source else ():
        if pod.spec.resources is not None and name in pod.spec.resources.requests:
            requests[pod.metadata.name] = [pod.spec.resources.requests]
    if percent and any(name not in each for of_pod in requests.values() for each in of_pod):
        return None
    measured, silent, unready = [], [], []
    for pod, use in zip(pods, _uses(target, pods, name), strict=True):
        asks = sum(each.get(name, 0) for each in requests[pod.metadata.name])
        asks *= 1 if name == "cpu" else 1000
        is_cpu = use is not None and source.get("name") == "cpu"
        if pod.status.phase == "Pending" or (is_cpu and _starts(pod, book.now)):
            unready.append(asks)
        elif use is None:
            silent.append(asks)
        else:
            measured.append((use, asks))

    def ratio() -> Fraction:
        used, asked = map(sum, zip(*measured, strict=True))
        if percent:
            return Fraction(100 * used // asked, percent)
        return Fraction(used // len(measured), average)

    if not measured or not (percent or average):
        return None
    if percent and not any(asks for _, asks in measured):
        return None
    first, known = ratio(), len(measured)
    if first > 1:
        measured += [(0, asks) for asks in (*silent, *unready)]
    elif first < 1:
        measured += [(a * max(100, percent) // 100 if percent else average, a) for a in silent]
    second = ratio() * nudge
    wanted = ceil(second * len(measured))
    turns = (first - 1) * (second - 1) < 0 or (second - 1) * (wanted - book.had) < 0
    return book.had if _is_near(second) or (turns and len(measured) > known) else wanted


def _asked_for(book: Book, target: Any, metric: Any, nudge: Fraction) -> int | None:
    type = metric["type"]
    source = metric[type[0].lower() + type[1:]]
    if type not in ("Object", "External"):
        return _by_pods(book, target, source, nudge)
    named = source.get("describedObject")
    if named and (named["kind"], named["name"]) != (target.kind, target.metadata.name):
        return None
    notes = (target if named else book.scaler).metadata.annotations
    load = _amount(notes.get(LOAD + source["metric"]["name"]))
    each, whole = (_amount(source["target"].get(key)) for key in ("averageValue", "value"))
    there = (each and target.status.replicas) or book.had
    if load is None or not (goal := each * there if each else whole):
        return None
    ratio = nudge * load / goal
    if _is_near(ratio):
        return int(there)
    pods = there if each else sum(map(is_ready, book.pods))
    return ceil(ratio * pods) if each or book.pods else None


def _recommended(book: Book, target: Any, nudge: Fraction) -> int | None:
    """The most that a metric asks for; while one cannot be read, never fewer than there are."""
    asked = [_asked_for(book, target, each, nudge) for each in book.scaler.spec.metrics]
    most = max((each for each in asked if each is not None), default=None)
    return None if most is not None and None in asked and most < book.had else most


def _rules(scaler: Any, direction: str) -> tuple[int, Any, str | None]:
    said = (scaler.spec.behavior or {}).get(direction) or {}
    window, usual = USUAL[direction]
    own = [(p["type"], p["value"], p["periodSeconds"]) for p in said.get("policies") or ()]
    return said.get("stabilizationWindowSeconds", window), own or usual, said.get("selectPolicy")


def _bounded(book: Book, entries: tuple[Entry, ...], side: int) -> int:
    """The least (``side`` 0) or the most (1) that may come of the recommendations."""
    had, spec = book.had, book.scaler.spec

    def within(seconds: int) -> list[int]:
        recent = (e for e in entries if book.now - e.at < seconds or e is entries[-1])
        return [count for e in recent if (count := (e.least, e.most)[side]) is not None]

    up, down = _rules(book.scaler, "scaleUp"), _rules(book.scaler, "scaleDown")
    if spec.behavior is None:
        wanted = min(max(within(DOWN_WINDOW + side)), max(2 * had, 4))
    else:
        wanted = min(max(had, min(within(up[0]))), max(within(down[0])))
        sign, (_, policies, select) = (1, up) if wanted > had else (-1, down)
        steps = []
        for type, value, period in policies:
            then = had - sum(e.changed for e in entries if book.now - e.at < period)
            share = then * Fraction(100 + sign * value, 100) * NUDGES[side]
            limit = then + sign * value if type == "Pods" else (ceil if sign > 0 else floor)(share)
            steps.append(0 if select == "Disabled" else max(0, sign * (limit - had)))
        wanted = had + sign * min(abs(wanted - had), (min if select == "Min" else max)(steps))
    return int(max(spec.min_replicas, min(spec.max_replicas, wanted)))


def _with_target(book: Book, target: Any) -> Book:
    uid, spec, had = book.scaler.metadata.uid, book.scaler.spec, target.spec.replicas
    pods = tuple(pod for pod in book.pods if selects(target.spec.selector, pod.metadata.labels))
    earlier = book.entries.get(uid, (Entry(book.now, had, had),)) or ()
    book = evolve(book, entries=book.entries.set(uid, earlier), pods=pods, had=had)
    bounded = had and max(spec.min_replicas, min(spec.max_replicas, had))
    both = [_recommended(book, target, each) for each in NUDGES] if had == bounded > 0 else [None]
    counts = [each for each in both if each is not None]
    if not counts:
        return evolve(book, may=(bounded, bounded), entry=Entry(book.now, None, None))
    if len(counts) < len(both):
        return Book(book.entries.set(uid, None))
    entry = Entry(book.now, min(counts), max(counts))
    least, most = (_bounded(book, (*earlier, entry), side) for side in (0, 1))
    return evolve(book, may=(least, most), entry=entry)


@history(
    "kube",
    source=f"{DOCS}, algorithm details, scaling behavior [HPA-2, HPA-4, HPA-5]",
    start=Book(),
    sees=(ReconcileBegan, Answered, ReconcileRan),
    by=(AUTOSCALERS,),
)
def an_autoscaler_follows_its_metrics(
    book: Book, seen: ReconcileBegan | Answered | ReconcileRan
) -> Generator[str, None, Book]:
    """An autoscaler scales to what its metrics ask for, as far as its windows and policies let it,
    and to nothing else."""
    if seen.process != AUTOSCALERS:
        return book
    if isinstance(seen, ReconcileBegan):
        return _begun(book, seen)
    if book.scaler is None:
        return book
    wanted, uid = book.had, book.scaler.metadata.uid
    if isinstance(seen, Answered) and isinstance(seen.request, Get):
        found = seen.response.obj if seen.response.ok else None
        scales = found is not None and found.kind in ("Deployment", "ReplicaSet", "StatefulSet")
        return _with_target(book, found) if scales else Book(book.entries)
    if book.entry is None:
        return Book(book.entries)
    code = 200
    if isinstance(seen, Answered) and isinstance(seen.request, Update):
        wanted, code = seen.request.obj.spec.replicas, seen.response.code
    if not book.may[0] <= wanted <= book.may[1]:
        yield f"{seen.sentence()}: from {book.had} to {wanted} replicas, it takes {book.may[0]}"
    if code == 409:
        return Book(book.entries)
    wanted = wanted if code < 400 else book.had
    rules = [_rules(book.scaler, direction) for direction in USUAL]
    longest = max(max(window, *(each[2] for each in policies)) for window, policies, _ in rules)
    kept = (each for each in book.entries[uid] or () if book.now - each.at <= longest)
    entry = evolve(book.entry, changed=wanted - book.had, behavior=book.scaler.spec.behavior)
    return Book(book.entries.set(uid, (*kept, entry)))


def _begun(book: Book, seen: ReconcileBegan) -> Book:
    """A process that has started anew has no past; of an autoscaler that was edited, which may now
    look further back than anybody remembers, or that shares its target, nothing is said."""
    scaler = seen.view.get(HorizontalPodAutoscaler, str(seen.key))
    if scaler is None or not scaler.spec.min_replicas:
        return Book(book.entries)
    uid = scaler.metadata.uid
    entries = book.entries if uid in seen.memory else book.entries.discard(uid)
    past = entries.get(uid)
    others = seen.view.list(HorizontalPodAutoscaler, scaler.metadata.namespace)
    targets = [each.spec.scale_target_ref.name for each in others]
    is_edited = uid in seen.memory and (not past or past[-1].behavior != scaler.spec.behavior)
    if is_edited or targets.count(scaler.spec.scale_target_ref.name) > 1:
        return Book(entries.set(uid, None))
    return Book(entries, scaler, seen.view.list(Pod, scaler.metadata.namespace), seen.view.now)
