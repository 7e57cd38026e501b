"""ResourceQuota admission plugin: charges an object's usage before the write, or rejects it.

Models ``apiserver/pkg/admission/plugin/resourcequota``. A charge is an update of the quota's
status, conditional on the version that was read. After a conflict, the quotas not yet charged are
read again, up to three times. The charge is not rolled back if the object's write then fails; a
controller recalculates usage. A quota whose status has not been written yet enforces nothing.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from wavetank.model.api.kinds import store_key
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import format_amount
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.service import Service
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.api.untyped_fields import within
from wavetank.model.apiserver.admission.attributes import CREATE, RESIZE, UPDATE, About
from wavetank.model.apiserver.admission.quota_usage import (
    COMPUTE,
    Usage,
    amounts_in_quota,
    counts,
    has_deadline,
    is_about,
    resource_of,
    said_in_quota,
    usage_of,
)
from wavetank.model.apiserver.denial import Policy
from wavetank.model.apiserver.effects import Part, read_all
from wavetank.model.apiserver.requests import Response, Told
from wavetank.model.apiserver.transaction import put_over
from wavetank.model.etcd.requests import KeyValue, TxnReply
from wavetank.model.evolve import evolve

RETRIES = 3

LOST = (
    'Operation cannot be fulfilled on resourcequotas "{}": the object has been modified; please '
    "apply your changes to the latest version and try again"
)


def within_quota(about: About, dry_run: bool) -> Part:
    """Charge the namespace's quotas for the object; return a rejection, or None on success."""
    namespace = about.subject.metadata.namespace
    if not namespace or not _may_use_more(about):
        return None
    prefix = store_key(ResourceQuota.kind, f"{namespace}/")
    uncharged: set[str] | None = None
    for _ in range(RETRIES + 1):
        found: tuple[KeyValue, ...] = yield from read_all(prefix)
        quotas = [kv for kv in found if uncharged is None or kv.key in uncharged]
        charged = _charged(quotas, about)
        if isinstance(charged, Response):
            return charged
        uncharged = set()
        for kv, quota in () if dry_run else charged:
            result: TxnReply = yield put_over(kv, quota).txn
            if not result.succeeded:
                uncharged.add(kv.key)
                conflicted = quota.metadata.name
        if not uncharged:
            return None
    return Told(409, "Conflict", LOST.format(conflicted))


def _may_use_more(about: About) -> bool:
    if about.occasion != UPDATE:
        return about.occasion in (CREATE, RESIZE)
    if isinstance(about.obj, Pod):  # a deadline moves the pod to another quota scope
        return has_deadline(about.obj) != has_deadline(about.old)
    return isinstance(about.obj, Service | PersistentVolumeClaim)


def _charged(
    quotas: Iterable[KeyValue], about: About
) -> list[tuple[KeyValue, ResourceQuota]] | Response:
    """Return the quotas with the object's usage added, or a rejection if one does not admit it."""
    row, pertinent = about.row, []
    for kv in quotas:
        quota: ResourceQuota = kv.value
        hard = amounts_in_quota(within(quota.status.rest, "hard"))
        names = sorted(name for name in hard if counts(name, row))
        if not is_about(quota, about.obj):
            continue
        missing = _unsaid(about.obj, names)
        if missing:
            return about.refused(
                f"failed quota: {quota.metadata.name}: must specify {missing}",
                Policy.QUOTA_FIELDS,
                *(name for name in names if _unsaid(about.obj, [name])),
            )
        used = amounts_in_quota(within(quota.status.rest, "used"))
        if any(name not in used for name in names):
            message = (
                f"status unknown for quota: {quota.metadata.name}, resources: {','.join(names)}"
            )
            return about.refused(message, Policy.QUOTA_STATUS)
        pertinent.append((kv, hard, used))
    charged = []
    for kv, hard, used in pertinent:
        increase = {
            name: amount for name, amount in _asked(about, kv.value).items() if name in hard
        }
        exceeded = sorted(
            name for name, amount in increase.items() if used[name] + amount > hard[name]
        )
        if exceeded:
            texts = (f"{_text(amounts, exceeded)}" for amounts in (increase, used, hard))
            details = "requested: {}, used: {}, limited: {}".format(*texts)
            return about.refused(
                f"exceeded quota: {kv.value.metadata.name}, {details}",
                Policy.QUOTA_LIMIT,
                *exceeded,
            )
        if increase:
            charged.append((kv, _with_used(kv.value, used, increase)))
    return charged


def _asked(about: About, quota: ResourceQuota) -> Usage:
    """Return the increase in usage that the request causes under this quota."""
    now = usage_of(about.obj, about.row)
    before = usage_of(about.old, about.row) if about.old and is_about(quota, about.old) else {}
    return {name: n - before.get(name, 0) for name, n in now.items() if n > before.get(name, 0)}


def _unsaid(obj: object, names: Iterable[str]) -> str:
    """Describe the containers that omit a CPU or memory value that the quota requires."""
    if not isinstance(obj, Pod) or obj.spec.resources is not None:
        return ""
    messages = []
    for name in names:
        resource = resource_of(name)
        if resource not in COMPUTE[:2]:
            continue
        field = "limits" if name.startswith("limits.") else "requests"
        containers = (*obj.spec.containers, *obj.spec.init_containers)
        omitting = sorted(each.name for each in containers if resource not in getattr(each, field))
        if omitting:
            messages.append(f"{name} for: {','.join(omitting)}")
    return "; ".join(messages)


def _text(amounts: Mapping[str, int], names: Iterable[str]) -> str:
    return ",".join(f"{name}={format_amount(resource_of(name), amounts[name])}" for name in names)


def _with_used(quota: ResourceQuota, used: Usage, more: Usage) -> ResourceQuota:
    """Return the quota with ``more`` added to ``status.used``."""
    quantities = within(quota.status.rest, "used").update(
        said_in_quota({name: used[name] + more[name] for name in more})
    )
    return evolve(
        quota, status=evolve(quota.status, rest=quota.status.rest.set("used", quantities))
    )
