"""The functions of ``wavetank.whatif.quotas`` in release c07ea808, over :class:`QuotaLedger`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from wavetank.manifests.inventory.pod_index import PodIndex
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod


def over_quota(facts: PodIndex, new: Sequence[Pod]) -> Iterator[tuple[Any, int, str]]:
    """Yield (quota, pods admitted, reason) for the pods requested from ``create_replicas``.

    ``create_replicas`` now returns only the admitted pods, and records the rejections in ``facts``.
    """
    creation = facts.rejected.get(facts.owners[key_of(new[0])]) if new else None
    for rejection in () if creation is None else creation.rejections:
        if rejection.quota is not None:
            yield rejection.quota, rejection.admitted, rejection.message


def overdrawn(facts: PodIndex, space: str) -> list[tuple[Any, str, int]]:
    """Return (quota, resource, excess) where a namespace's usage is above a quota's limit."""
    return facts.creator.quotas.excess(space)


def not_made_anew(facts: PodIndex, pod: Pod, gone: Iterable[Pod]) -> str:
    """Return why a quota rejects the pod's replacement while ``gone`` are missing too, or ""."""
    ledger = facts.creator.quotas
    rejection = ledger.find_replacement_rejection(pod, ledger.total_of((pod, *gone), -1))
    return "" if rejection is None else f"it cannot be created: {rejection.message}"
