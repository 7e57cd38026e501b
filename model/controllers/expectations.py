"""Pods that a controller has asked for and does not see yet; how it makes and deletes pods.

Models ``ControllerExpectations`` (pkg/controller/controller_utils.go) and ``slowStartBatch``. Rules
of this file: a controller counts the pods in its cache, which may not show yet what it has just
asked for. So it remembers what it expects, and leaves an owner alone until the cache has caught up,
or five minutes have passed. What is expected is kept by the owner's uid: another one of the same
name expects nothing (kubernetes/kubernetes#69376). It is lost with the process.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from attrs import field, frozen

from wavetank.model.annotated import SORT
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Create, Delete, Response
from wavetank.model.client.asks import Ask, Recall, Remember
from wavetank.model.client.controller import WatchEvent
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program
from wavetank.model.sorts import Moment, Uid, Unread

EXPECTATIONS_TTL = 300
"""Seconds after which unmet expectations are given up (ExpectationsTimeout)."""


@frozen
class Expectations:
    """Creations and deletions of one owner that the cache has not shown yet.

    ``creations``: how many more pods are to appear; ``deletions``: uids of the pods that are to
    go. ``since``: when they were last set, in seconds of the controller's clock.
    """

    creations: int = 0
    deletions: tuple[str, ...] = ()
    since: Moment = field(
        default=0, metadata={SORT: lambda each: Unread if each.fulfilled else Moment}
    )

    @property
    def fulfilled(self) -> bool:
        """Whether the cache has shown everything."""
        return self.creations <= 0 and not self.deletions

    def without(self, uid: str) -> Expectations:
        """The same, once the cache has shown that the pod with this uid goes."""
        return evolve(self, deletions=tuple(each for each in self.deletions if each != uid))


Memory = FrozenMap[str, Expectations]
"""What is expected of each owner, by its uid."""


def may_sync_pods(expected: Expectations | None, now: int) -> bool:
    """Whether to create or delete pods now: not while the cache is known to be behind."""
    return expected is None or expected.fulfilled or now - expected.since > EXPECTATIONS_TTL


def create_pods(
    uid: Uid, pods: Sequence[Pod], now: int, *, gone: Sequence[Pod] = ()
) -> Program[Ask, Any, Response | None]:
    """Slow start: one pod, then two, then four...; the first that fails ends it.

    So an owner whose pods are all refused does not flood the API server. Gives the answer that
    failed, if any. ``gone``: pods that are to be deleted next, which are expected to go already.
    """
    yield from _expect(uid, len(pods), gone, now)
    failed = None
    for asked, pod in enumerate(pods, 1):
        made: Response = yield Create(pod)
        if not made.ok:
            failed = made
            yield Remember(_lowered((yield Recall()), uid, 1))
        if failed and ends_a_batch(asked):
            yield Remember(_lowered((yield Recall()), uid, len(pods) - asked))
            break
    return failed


def ends_a_batch(asked: int) -> bool:
    """Whether a slow start looks at its answers after so many requests: 1, 3, 7..."""
    return (asked + 1).bit_count() == 1


def delete_pods(
    uid: Uid,
    pods: Sequence[Pod],
    now: int,
    *,
    are_expected: bool = False,
    first: Callable[[Pod], Program[Ask, Any, Response]] | None = None,
) -> Program[Ask, Any, Response | None]:
    """Delete these pods, whatever becomes of each. Gives the last answer that failed, if any.

    ``are_expected``: they are noted already, or need not be. ``first``: what has to succeed for
    each before.
    """
    if not are_expected:
        yield from _expect(uid, 0, pods, now)
    failed = None
    for pod in pods:
        done = (yield from first(pod)) if first else Response()
        if done.ok:
            done = yield Delete(Pod.kind, key_of(pod), uid=pod.metadata.uid)
        if not done.ok:
            yield Remember(_lowered((yield Recall()), uid, deleted=pod))
            failed = failed if done.code == 404 else done
    return failed


def _expect(uid: str, creations: int, gone: Sequence[Pod], now: int) -> Program[Ask, Any, None]:
    """From now on so many pods of this owner are to appear, and these to go."""
    memory: Memory = yield Recall()
    before, uids = memory.get(uid, Expectations()), tuple(pod.metadata.uid for pod in gone)
    yield Remember(memory.set(uid, evolve(before, creations=creations, deletions=uids, since=now)))


def _lowered(memory: Memory, uid: str, creations: int = 0, deleted: Pod | None = None) -> Memory:
    """What has been seen, was refused or never asked for is expected no more."""
    if uid not in memory:
        return memory
    expected = memory[uid].without(deleted.metadata.uid) if deleted else memory[uid]
    return memory.set(uid, evolve(expected, creations=expected.creations - creations))


def observe(memory: Memory, event: WatchEvent) -> Memory:
    """A pod has appeared or begun to go: what was expected has happened; an owner is forgotten."""
    obj, gone = event.obj, gone_by(event)
    if event.kind != Pod.kind:
        return memory.discard(gone.metadata.uid) if gone else memory
    if event.type == "ADDED":
        memory = _lowered(memory, owner_uid(obj), 1)
    if gone:
        memory = _lowered(memory, owner_uid(gone), deleted=gone)
    return _lowered(memory, owner_uid(obj), deleted=obj) if is_deleting(obj) else memory


def gone_by(event: WatchEvent) -> Any:
    """The object that is no more, deleted or replaced by a namesake; None for none."""
    if event.type == "DELETED":
        return event.obj
    return event.old if event.old and event.old.metadata.uid != event.obj.metadata.uid else None


def owner_uid(pod: Pod) -> str:
    """Of who manages the pod, "" for nobody."""
    owner = controller_of(pod)
    return owner.uid if owner else ""
