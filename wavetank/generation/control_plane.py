"""Generated control planes: the number of API servers and the settings of their clients."""

from __future__ import annotations

from wavetank.generation.choices import Choices
from wavetank.generation.draft import Draft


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
