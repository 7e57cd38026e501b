"""Generated control planes: the number of API servers and the settings of their clients."""

from __future__ import annotations

from wavetank.generation.choices import Choices
from wavetank.generation.draft import Draft, identity
from wavetank.model.cluster.edits import ObjectPatch

SCALABLE_KINDS = ("Deployment", "ReplicaSet", "StatefulSet")


def add_control_plane(choices: Choices, draft: Draft) -> None:
    """Choose the control plane's settings, except those that the subject has set."""
    choices = choices.within("plane")
    settings = {
        "api_servers": choices.pick("apiServers", *(1,) * 7, 2),
        "watch_window": choices.pick("watchWindow", *(48,) * 9, 8),
        "stale_controller_consistency": not choices.flag("staleReads", 3),
        "apply_with": choices.pick("applyWith", "update", "update", "merge", "strategic", "apply"),
    }
    draft.settings = settings | draft.settings
    workloads = [identity(each) for each in draft.objects if each["kind"] in SCALABLE_KINDS]
    if workloads and (type := choices.pick("scaleWith", *("",) * 6, "merge", "apply")):
        for kind, namespace, name in workloads:
            bodies = ({"spec": {"replicas": count}} for count in (1, 3))
            key = f"{namespace}/{name}"
            draft.extend("patches", *(ObjectPatch(kind, key, e, type, "scale") for e in bodies))
