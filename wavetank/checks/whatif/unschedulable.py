"""States why the scheduler finds no node for a pod, by the plugins that reject the nodes."""

from __future__ import annotations

from wavetank.invariants.statements import Reason, facts_of, state
from wavetank.model.api.pod import Pod
from wavetank.model.scheduler.affinity import TOO_FAR
from wavetank.model.scheduler.filters import short_of
from wavetank.model.scheduler.node_selection import decide
from wavetank.model.scheduler.profile import Profile, first_refusal, prepared
from wavetank.model.scheduler.rejection import explain
from wavetank.model.scheduler.snapshot import Snapshot

_BY_PLUGIN = {
    "PodTopologySpread": Reason.SPREAD,
    "InterPodAffinity": Reason.ANTI_AFFINITY,
    "NodeVolumeLimits": Reason.ATTACH_LIMIT,
    "VolumeBinding": Reason.VOLUME_INACCESSIBLE,
    "VolumeRestrictions": Reason.VOLUME_INACCESSIBLE,
    "VolumeZone": Reason.VOLUME_INACCESSIBLE,
    "NodeResourcesFit": Reason.NO_CAPACITY,
}

_BY_REFUSAL = {TOO_FAR: Reason.AFFINITY, short_of(("pods",)): Reason.UNSCHEDULABLE}
"""The refusals that need another fix than the others of their plugin."""


def state_unschedulable(pod: Pod, snapshot: Snapshot, profile: Profile, remark: str = "") -> str:
    """Return the scheduler's message and an autoscaler's ``remark``, with the reasons of both."""
    refusals, filters = (
        decide(pod, snapshot, (), profile).refusals,
        prepared(profile, pod, snapshot),
    )
    samples = {refusals[each.name]: each for each in snapshot.nodes if each.name in refusals}
    reasons = (
        _BY_REFUSAL.get(refusal) or _BY_PLUGIN.get(first_refusal(filters, pod, node)[0])
        for refusal, node in samples.items()
    )
    text = f"{explain(refusals).rstrip('.')}; {remark}" if remark else explain(refusals)
    return state(text, Reason.UNSCHEDULABLE, *reasons, *facts_of(remark).reasons)
