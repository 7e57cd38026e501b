"""Generated control planes: the number of API servers and the settings of their clients."""

from __future__ import annotations

from wavetank.model.api.stateful_set import MAX_UNAVAILABLE_GATE
from wavetank.model.client.flags import CRON_JOB_LOOKUP_FLAG
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.generation.choices import Choices, Recipe
from wavetank.search.generation.draft import ClusterDraft, manifest_identity

SCALABLE_KINDS = ("Deployment", "ReplicaSet", "StatefulSet")

DISABLED_CONTROLLERS_CHOICE = "plane.idle"
"""A choice that only a recipe makes: the controllers that do not run, joined by ``+``."""


def with_all_controllers_enabled(recipe: Recipe) -> Recipe:
    """Return the recipe in which all controllers run."""
    return {name: value for name, value in recipe.items() if name != DISABLED_CONTROLLERS_CHOICE}


def add_control_plane(choices: Choices, draft: ClusterDraft) -> None:
    """Choose the control plane's settings, except those that the subject has set."""
    choices = choices.within("plane")
    settings = {
        "api_servers": choices.pick("apiServers", *(1,) * 7, 2),
        "watch_window": choices.pick("watchWindow", *(48,) * 9, 8),
        "stale_controller_consistency": not choices.flag("staleReads", 3),
        "apply_with": choices.pick("applyWith", "update", "update", "merge", "strategic", "apply"),
    }
    draft.settings = settings | draft.settings
    if DISABLED_CONTROLLERS_CHOICE in choices.given:
        draft.settings["disabled_controllers"] = tuple(choices.pick("idle", "").split("+"))
    kinds = {each["kind"] for each in draft.objects}
    if "CronJob" in kinds and choices.flag(CRON_JOB_LOOKUP_FLAG, 3):
        flags = draft.settings.get("flags", FrozenMap())
        draft.settings["flags"] = flags.set(CRON_JOB_LOOKUP_FLAG, 1)
    if "StatefulSet" in kinds and choices.flag(MAX_UNAVAILABLE_GATE):
        draft.settings["feature_gates"] = FrozenMap({MAX_UNAVAILABLE_GATE: True})
    workloads = [
        manifest_identity(each) for each in draft.objects if each["kind"] in SCALABLE_KINDS
    ]
    if workloads and (patch_type := choices.pick("scaleWith", *("",) * 6, "merge", "apply")):
        for kind, namespace, name in workloads:
            bodies = ({"spec": {"replicas": count}} for count in (1, 3))
            draft.allow_patches(
                kind, f"{namespace}/{name}", *bodies, type=patch_type, subresource="scale"
            )
