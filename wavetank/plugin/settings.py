"""Reads the plugin's settings. Every pytest run imports this, so it must not load the simulator."""

from __future__ import annotations

import pytest

from wavetank.core.output.brief import wants_full_reports

_BRIEF_KEY = pytest.StashKey[bool]()


def get_setting(config: pytest.Config, name: str) -> str | None:
    """Return an option from the command line, else from the configuration file, else None."""
    chosen: str | None = config.getoption(f"tank_{name}") or config.getini(f"tank_{name}") or None
    return chosen


def is_brief(config: pytest.Config) -> bool:
    """Return whether failures and passes have their brief form. The first call decides."""
    return config.stash.setdefault(
        _BRIEF_KEY, not wants_full_reports(config.getoption("verbose", 0) > 0)
    )
