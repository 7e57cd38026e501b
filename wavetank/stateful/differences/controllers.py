"""Detects where a built-in controller or the kubelet was kinder in a run than in Kubernetes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from wavetank.model.api.meta import controller_of, is_deleting
from wavetank.model.api.pod import Pod
from wavetank.stateful.differences.history import RunHistory

MAX_PODS_AT_ONCE = 130
"""The pods that a real controller creates or deletes in 5 s: a burst of 30, then 20 a second."""


def bursts_of_pods(history: RunHistory) -> Iterator[str]:
    """Yield a warning if one controller created or deleted too many pods in one second."""
    bursts: defaultdict[tuple[object, ...], set[str]] = defaultdict(set)
    for old, new in history.writes(Pod.kind):
        meta = new.metadata
        if owner := controller_of(new):
            if old is None:
                bursts["created", owner.kind, meta.creation_timestamp].add(meta.uid)
            elif is_deleting(new) and not is_deleting(old):
                bursts["deleted", owner.kind, meta.deletion_timestamp].add(meta.uid)
    if any(len(each) > MAX_PODS_AT_ONCE for each in bursts.values()):
        yield (
            f"over {MAX_PODS_AT_ONCE} pods were created or deleted at once; a real controller "
            "handles 20 a second, so allow for that in deadlines"
        )
