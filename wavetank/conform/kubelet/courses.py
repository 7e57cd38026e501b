"""The course of each field through a story, and where two of them part.

Rules of this file: a real kubelet notices each start and end of a container a second or two later,
the model's at once. So what lasts on one side has to be on the other at about that time, and what
is gone again in a moment need not.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import Any

SLACK = 4.0
"""Seconds by which the two may be apart, unless a story says more."""

DRIFT = 1.0
"""Seconds more for each container that has started or ended in the same pod so far."""

MOMENT = 3.0
"""What lasts no more seconds, or half of a story's slack, is not looked for on the other side."""

Course = list[tuple[float, Any]]
"""(second, value from then on); None while the field is not there. Times are floats."""

_OF_A_NODE = ("Ready", "MemoryPressure", "DiskPressure")


def _fields(what: str, obj: Any, begins: int) -> Iterator[tuple[str, Any]]:
    """What is compared of a pod, of a node, and of a container that really runs."""

    def second(time: str | None) -> float | None:
        return datetime.fromisoformat(time).timestamp() - begins if time else None

    yield "is there", True
    if what.startswith(("Container", "Lease")):
        yield from ((key, values or None) for key, values in obj.items())
        return
    about, status = obj["metadata"], obj["status"]
    conditions = {each["type"]: each for each in status.get("conditions", ())}
    if what.startswith("Node"):
        yield (
            "is",
            [name for name in _OF_A_NODE if conditions.get(name, {}).get("status") == "True"],
        )
        yield "volumesInUse", [each.rpartition("/")[2] for each in status.get("volumesInUse", ())]
        return
    yield "created", second(about["creationTimestamp"])
    yield "grace period", about.get("deletionGracePeriodSeconds")
    yield "owners", [each["kind"] for each in about.get("ownerReferences", ())] or None
    yield "phase", f"{status['phase']} {status.get('reason', '')}".strip()
    has_ended = status["phase"] in ("Succeeded", "Failed")
    yield "has an address", "podIP" in status or has_ended
    yield "message", status.get("message", "").partition(":")[0] or None
    yield "conditions told twice", len(status.get("conditions", ())) - len(conditions) or None
    yield "startTime", second(status.get("startTime"))
    for name, each in conditions.items():
        yield name, f"{each['status']} {each.get('reason', '')}".strip()
    if conditions.get("Ready", {}).get("status") == "True":
        yield "Ready since", second(conditions["Ready"].get("lastTransitionTime"))
    elif status.get("reason") == "DeadlineExceeded":
        yield "unready since", second(conditions["Ready"].get("lastTransitionTime"))
    for each in (*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())):
        for key in ("ready", "started", "restartCount"):
            yield f"{each['name']}.{key}", each.get(key)
        for key, state, said in _states(each, has_ended):
            yield f"{each['name']}.{key}", _in_words(state, said)
            if said.get("reason") != "Unknown":  # its times are the runtime's guess
                since = said.get("finishedAt") or said.get("startedAt")
                yield f"{each['name']}.{key} since", second(since)


def _states(container: Any, has_ended: bool) -> Iterator[tuple[str, str, Any]]:
    """One in CrashLoopBackOff counts as terminated: a real kubelet says it only at its next retry.

    Of one that is terminated the run before is left out, which is collected at some time.
    """
    both = {key: container.get(key, {}) for key in ("state", "lastState")}
    if both["state"].get("waiting", {}).get("reason") == "CrashLoopBackOff" and not has_ended:
        both["state"] = both["lastState"]
    for key in ("state",) if "terminated" in both["state"] else both:
        yield from ((key, state, said) for state, said in both[key].items())


def _in_words(state: str, said: Any) -> str:
    if said.get("reason") in ("ErrImagePull", "ImagePullBackOff"):  # by turns, as retries fall
        return "waiting for its image"
    words = [state, said.get("reason"), said.get("exitCode")]
    if said.get("reason") == "CreateContainerConfigError":
        words.append(said.get("message"))
    return " ".join(str(each) for each in words if each is not None)


def courses_of(seen: Iterable[Any], begins: int) -> dict[tuple[str, str], Course]:
    """By (what, field), from (second, what, object or None) in the order of time."""
    courses: dict[tuple[str, str], Course] = {}
    last: dict[str, dict[str, Any]] = {}
    for second, what, obj in seen:
        before = last.get(what, {})
        now = last[what] = {} if obj is None else dict(_fields(what, obj, begins))
        for name in before | now:
            if before.get(name) != now.get(name):
                course = courses.setdefault((what, name), [(0, None)])
                course.append((max(second, 0), now.get(name)))
    return courses


def differences(story: Any, ours: Iterable[Any]) -> Iterator[str]:
    """Each field whose course in the model, which has shown ``ours``, is not the recorded one."""
    real, model = (courses_of(each, story["begins"]) for each in (story["seen"], ours))
    for key in real | model:
        pod = key[0].split()[-1].partition("/")[0]
        turns = [when for when, what, _ in story["seen"] if what.startswith(f"Container {pod}/")]
        one, other = (each.get(key, [(0, None)]) for each in (real, model))
        if not (_is_in(one, other, story, turns) and _is_in(other, one, story, turns)):
            yield f"{key[0]}: {key[1]}\n  recorded {_shown(one)}\n  model    {_shown(other)}"


def _stretches(course: Course, end: int) -> Iterator[tuple[float, float, Any]]:
    for (since, value), (until, _) in zip(course, [*course[1:], (end, None)], strict=True):
        yield since, until, value


def _is_in(one: Course, other: Course, story: Any, turns: list[float]) -> bool:
    """Whether at the beginning, in the middle and at the end of all that lasts the other has it."""
    end, moment = story["seconds"], max(MOMENT, story.get("slack", 0) / 2)
    for since, until, value in _stretches(one, end):
        for when in (since, (since + until) / 2, until) if until - since > moment else ():
            slack = story.get("slack", SLACK)
            slack += story.get("drift", DRIFT) * sum(each <= when + SLACK for each in turns)
            if since + slack < end and not any(
                first - slack <= when <= last + slack and _is_about(value, said, slack)
                for first, last, said in _stretches(other, end)
            ):
                return False
    return True


def _is_about(one: Any, other: Any, slack: float) -> bool:
    if isinstance(one, float) and isinstance(other, float):
        return abs(one - other) <= slack
    return bool(one == other)


def _shown(course: Course) -> str:
    return ", ".join(f"{when:.0f}s {value}" for when, value in course[1:]) or "never"
