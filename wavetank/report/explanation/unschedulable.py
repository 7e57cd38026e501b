"""States why the scheduler finds no node for a pod, by the plugins that reject the nodes."""

from __future__ import annotations

from wavetank.invariants.statements import FailureReason, attach_facts, facts_of
from wavetank.model.api.pod import Pod
from wavetank.model.scheduler.affinity import AFFINITY_MISMATCH
from wavetank.model.scheduler.filters import insufficient_rejection
from wavetank.model.scheduler.node_selection import select_node
from wavetank.model.scheduler.profile import Profile, run_filter_plugins, run_pre_filter_plugins
from wavetank.model.scheduler.rejection import format_fit_error
from wavetank.model.scheduler.snapshot import Snapshot

_REASON_BY_PLUGIN = {
    "PodTopologySpread": FailureReason.SPREAD,
    "InterPodAffinity": FailureReason.ANTI_AFFINITY,
    "NodeVolumeLimits": FailureReason.ATTACH_LIMIT,
    "VolumeBinding": FailureReason.VOLUME_INACCESSIBLE,
    "VolumeRestrictions": FailureReason.VOLUME_INACCESSIBLE,
    "VolumeZone": FailureReason.VOLUME_INACCESSIBLE,
    "NodeResourcesFit": FailureReason.NO_CAPACITY,
}

_REASON_BY_REJECTION = {
    AFFINITY_MISMATCH: FailureReason.AFFINITY,
    insufficient_rejection(("pods",)): FailureReason.UNSCHEDULABLE,
}
"""The refusals that need another fix than the others of their plugin."""


def explain_unschedulable(pod: Pod, snapshot: Snapshot, profile: Profile, remark: str = "") -> str:
    """Return the scheduler's message and an autoscaler's ``remark``, with the reasons of both."""
    refusals = select_node(pod, snapshot, (), profile).refusals
    filters = run_pre_filter_plugins(profile, pod, snapshot)
    samples = {refusals[each.name]: each for each in snapshot.nodes if each.name in refusals}
    reasons = (
        _REASON_BY_REJECTION.get(refusal)
        or _REASON_BY_PLUGIN.get(run_filter_plugins(filters, pod, node)[0])
        for refusal, node in samples.items()
    )
    text = (
        f"{format_fit_error(refusals).rstrip('.')}; {remark}"
        if remark
        else format_fit_error(refusals)
    )
    return attach_facts(text, FailureReason.UNSCHEDULABLE, *reasons, *facts_of(remark).reasons)
