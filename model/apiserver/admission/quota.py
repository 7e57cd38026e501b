"""ResourceQuota: what an object uses is charged before it is written, or it is refused.

Models ``apiserver/pkg/admission/plugin/resourcequota``. Rules of this file: the charge is a change
of the quota's status, compared with the version that was looked at; after a lost race the quotas
that were not charged are looked at again, three times. Nothing is given back when the object is not
written after all: a controller counts anew. A quota whose status nobody has written yet bounds
nothing.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from wavetank.model.api.carried import within
from wavetank.model.api.kinds import store_key
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import format_amount
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.service import Service
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.apiserver.admission.about import CREATE, RESIZE, UPDATE, About
from wavetank.model.apiserver.admission.usage import (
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
from wavetank.model.apiserver.asks import Part, read_all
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
    """Why the object does not fit into the quotas of its namespace, None when it was charged."""
    namespace = about.subject.metadata.namespace
    if not namespace or not _may_use_more(about):
        return None
    prefix = store_key(ResourceQuota.kind, f"{namespace}/")
    left: set[str] | None = None
    for _ in range(RETRIES + 1):
        found: tuple[KeyValue, ...] = yield from read_all(prefix)
        quotas = [kv for kv in found if left is None or kv.key in left]
        charged = _charged(quotas, about)
        if isinstance(charged, Response):
            return charged
        left = set()
        for kv, quota in () if dry_run else charged:
            result: TxnReply = yield put_over(kv, quota).txn
            if not result.succeeded:
                left.add(kv.key)
                lost = quota.metadata.name
        if not left:
            return None
    return Told(409, "Conflict", LOST.format(lost))


def _may_use_more(about: About) -> bool:
    if about.occasion != UPDATE:
        return about.occasion in (CREATE, RESIZE)
    if isinstance(about.obj, Pod):  # it comes into another scope
        return has_deadline(about.obj) != has_deadline(about.old)
    return isinstance(about.obj, Service | PersistentVolumeClaim)


def _charged(
    quotas: Iterable[KeyValue], about: About
) -> list[tuple[KeyValue, ResourceQuota]] | Response:
    """The quotas with what the object uses in them, or why it does not fit into one."""
    row, pertinent = about.row, []
    for kv in quotas:
        quota: ResourceQuota = kv.value
        hard = amounts_in_quota(within(quota.status.rest, "hard"))
        names = sorted(name for name in hard if counts(name, row))
        if not is_about(quota, about.obj):
            continue
        missing = _unsaid(about.obj, names)
        if missing:
            return about.refused(f"failed quota: {quota.metadata.name}: must specify {missing}")
        used = amounts_in_quota(within(quota.status.rest, "used"))
        if any(name not in used for name in names):
            why = f"status unknown for quota: {quota.metadata.name}, resources: {','.join(names)}"
            return about.refused(why)
        pertinent.append((kv, hard, used))
    charged = []
    for kv, hard, used in pertinent:
        more = {name: amount for name, amount in _asked(about, kv.value).items() if name in hard}
        over = sorted(name for name, amount in more.items() if used[name] + amount > hard[name])
        if over:
            texts = (f"{_text(amounts, over)}" for amounts in (more, used, hard))
            what = "requested: {}, used: {}, limited: {}".format(*texts)
            return about.refused(f"exceeded quota: {kv.value.metadata.name}, {what}")
        if more:
            charged.append((kv, _with_used(kv.value, used, more)))
    return charged


def _asked(about: About, quota: ResourceQuota) -> Usage:
    """What the object uses of this quota more than before."""
    now = usage_of(about.obj, about.row)
    before = usage_of(about.old, about.row) if about.old and is_about(quota, about.old) else {}
    return {name: n - before.get(name, 0) for name, n in now.items() if n > before.get(name, 0)}


def _unsaid(obj: object, names: Iterable[str]) -> str:
    """What a quota wants every container to say, and which does not: cpu and memory."""
    if not isinstance(obj, Pod) or obj.spec.resources is not None:
        return ""
    found = []
    for name in names:
        resource = resource_of(name)
        if resource not in COMPUTE[:2]:
            continue
        field = "limits" if name.startswith("limits.") else "requests"
        containers = (*obj.spec.containers, *obj.spec.init_containers)
        silent = sorted(each.name for each in containers if resource not in getattr(each, field))
        if silent:
            found.append(f"{name} for: {','.join(silent)}")
    return "; ".join(found)


def _text(amounts: Mapping[str, int], names: Iterable[str]) -> str:
    return ",".join(f"{name}={format_amount(resource_of(name), amounts[name])}" for name in names)


def _with_used(quota: ResourceQuota, used: Usage, more: Usage) -> ResourceQuota:
    """The quota with more in use."""
    said = within(quota.status.rest, "used").update(
        said_in_quota({name: used[name] + more[name] for name in more})
    )
    return evolve(quota, status=evolve(quota.status, rest=quota.status.rest.set("used", said)))
