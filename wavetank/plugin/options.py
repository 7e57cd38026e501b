"""Builds hunt requests from pytest's command-line options and ini settings."""

from __future__ import annotations

from pathlib import Path

import pytest

from wavetank.hunts import DEFAULT_BUDGET
from wavetank.hunts.request import HuntRequest
from wavetank.support.errors import BadInput
from wavetank.traces.saving import why_not_writable
from wavetank.worlds import world_names


def get_setting(config: pytest.Config, name: str) -> str | None:
    """Return an option from the command line, else from the configuration file, else None."""
    chosen: str | None = config.getoption(f"tank_{name}") or config.getini(f"tank_{name}") or None
    return chosen


def trace_folder_of(config: pytest.Config) -> Path | None:
    """Return the directory for saved counterexamples, or None if saving is disabled."""
    name = get_setting(config, "save") or "traces"
    return None if name == "no" else config.rootpath / name


def requested_hunts(config: pytest.Config) -> list[HuntRequest]:
    """Return the hunts that the command line requests. Raises ``BadInput``."""
    seed = get_setting(config, "seed") or "0"
    try:
        number = int(seed)
    except ValueError:
        raise BadInput(f"--tank-seed {seed}: expected a whole number") from None
    world, layer = get_setting(config, "world"), get_setting(config, "layer")
    if world and layer and world != layer:
        raise BadInput(f"--tank-world {world} and --tank-layer {layer}: give one of them")
    folder = trace_folder_of(config)
    if config.getoption("tank_save") and folder is not None:
        why = why_not_writable(folder)
        if why is not None:
            raise BadInput(f"--tank-save {why}")
    defect, invariant = get_setting(config, "defect"), get_setting(config, "invariant")
    worlds: tuple[str | None, ...] = (world or layer,)
    if worlds == (None,) and defect is None and invariant is None:
        worlds = world_names()
    return [
        HuntRequest.of(
            world=each,
            budget=get_setting(config, "budget") or DEFAULT_BUDGET,
            seed=number,
            defect=defect,
            invariant=invariant,
        )
        for each in worlds
    ]
