"""The scenarios, their recordings on real nodes, and the listed differences from the model."""

from pathlib import Path

import yaml

from tools.real_nodes.comparison import differences, side_by_side
from tools.real_nodes.files import load_recordings, load_scenarios, recordings_path
from tools.real_nodes.replay import age_to_match, replay

FOLDER = Path(__file__).parent
FILES = {path.stem: load_scenarios(path) for path in sorted(FOLDER.glob("recorded/*.yaml"))}
SCENARIOS = {name: each for scenarios in FILES.values() for name, each in scenarios.items()}
RECORDINGS = [
    each
    for stem in FILES
    for each in load_recordings(recordings_path(FOLDER / f"recorded/{stem}.yaml"))
]
CAUSES = yaml.safe_load((FOLDER / "known_differences.yaml").read_text(encoding="utf-8"))


def real_timelines(name):
    return [each.timeline for each in RECORDINGS if each.scenario == name]


def listed(name):
    """Return the differences that every recording has, and those that only some have."""
    return {
        key: {each for cause in CAUSES for each in cause.get(key, {}).get(name, ())}
        for key in ("always", "racy")
    }


def compare(name, simulate, folder):
    """Return the differences in the form of ``listed``, and the timelines as text."""
    scenario, models, found, tables = SCENARIOS[name], {}, [], []
    for real in real_timelines(name):
        if (age := age_to_match(scenario, real)) not in models:
            models[age] = replay(scenario, simulate, folder, age)
        found.append(differences(scenario, real, models[age]))
        tables.append(side_by_side(real, models[age]))
    always = set.intersection(*found)
    return {"always": always, "racy": set.union(*found) - always}, "\n\n".join(tables)
