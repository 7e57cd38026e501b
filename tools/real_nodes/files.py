"""Read and write the scenario files and their recordings."""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path

import yaml

from tools.real_nodes.scenario import Scenario
from tools.real_nodes.timeline import Event, History, Outage, Timeline


@dataclass(frozen=True)
class Recording:
    """One real run. ``digest`` is that of the scenario that was played."""

    scenario: str
    digest: str
    requests: int
    timeline: Timeline


def load_scenarios(path: Path) -> dict[str, Scenario]:
    """Read a YAML mapping from names to the fields of ``Scenario``. Raises ``ValueError``."""
    scenarios = {}
    for name, fields in yaml.safe_load(path.read_text(encoding="utf-8")).items():
        try:
            scenarios[name] = Scenario(name, **fields)
        except (TypeError, ValueError) as error:
            raise ValueError(f"{path}: {name}: {error}") from None
    return scenarios


def recordings_path(scenarios_path: Path) -> Path:
    return scenarios_path.with_suffix(".jsonl")


def load_recordings(path: Path) -> list[Recording]:
    recordings = []
    for row in map(json.loads, path.read_text(encoding="utf-8").splitlines()):
        histories = [
            History(role, node, [Event(*each) for each in events])
            for role, node, events in row["histories"]
        ]
        timeline = Timeline(histories, [Outage(*each) for each in row["outages"]])
        recordings.append(Recording(row["scenario"], row["digest"], row["requests"], timeline))
    return recordings
