"""Reads the plugin's settings. Every pytest run imports this, so it must not load the simulator."""

from __future__ import annotations

import pytest


def get_setting(config: pytest.Config, name: str) -> str | None:
    """Return an option from the command line, else from the configuration file, else None."""
    chosen: str | None = config.getoption(f"tank_{name}") or config.getini(f"tank_{name}") or None
    return chosen
