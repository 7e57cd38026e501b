"""The shipped seed corpus: scenarios that together reach the rare conditions of the model.

Each line of a file in ``seeds/`` is a JSON object with a ``cluster`` recipe and a ``script``, whose
commands are separated by semicolons. Seeds only guide the search. They hold no expected results.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from random import Random

from attrs import frozen

from wavetank.generation.choices import Recipe

RANK_JITTER = 3.0
"""Largest factor by which the hunt's seed moves a scenario back in the order of the seeds."""

SEEDS_FOLDER = Path(__file__).with_name("seeds")

TYPICAL_STEPS = 100


@frozen(eq=False)
class Scenario:
    """A cluster's ``recipe`` and a ``script``. ``steps`` estimates the actions that it takes.

    A seed that ``is_written`` was made so that a mistake has a visible consequence. Coverage does
    not measure that, so it stays in the corpus even if it adds no conditions. With
    ``on_the_second``, real programs start at a whole second, so that a new object's age is zero.
    """

    recipe: Recipe
    script: tuple[str, ...]
    steps: int = TYPICAL_STEPS
    is_written: bool = False
    on_the_second: bool = False

    def to_json(self) -> str:
        """Return the scenario as a line of a seed file."""
        data = {"cluster": self.recipe, "script": "; ".join(self.script), "steps": self.steps}
        flags = {"written": self.is_written, "on_the_second": self.on_the_second}
        return json.dumps(data | {name: True for name, is_set in flags.items() if is_set})

    @classmethod
    def from_json(cls, line: str) -> Scenario:
        """Parse a line of a seed file."""
        data = json.loads(line)
        script = tuple(filter(None, map(str.strip, data["script"].split(";"))))
        return cls(
            data["cluster"],
            script,
            data.get("steps", TYPICAL_STEPS),
            data.get("written", False),
            data.get("on_the_second", False),
        )


def read_scenarios(path: Path) -> list[Scenario]:
    """Read one seed file."""
    lines = path.read_text(encoding="utf-8").splitlines()
    return [Scenario.from_json(line) for line in lines if line.strip()]


def format_scenarios(scenarios: Iterable[Scenario]) -> str:
    """Return the text of a seed file."""
    return "".join(f"{each.to_json()}\n" for each in scenarios)


@cache
def shipped_seeds() -> tuple[Scenario, ...]:
    """Return the shipped seeds, the most valuable first."""
    files = sorted(SEEDS_FOLDER.glob("*.jsonl"))
    return tuple(seed for path in files for seed in read_scenarios(path))


@cache
def real_seeds() -> tuple[Scenario, ...]:
    """Return the shipped seeds, and then those in ``seeds/real/``, which need real components."""
    files = sorted(SEEDS_FOLDER.glob("real/*.jsonl"))
    return (*shipped_seeds(), *(seed for path in files for seed in read_scenarios(path)))


def shuffled_seeds(random: Random) -> list[Scenario]:
    """Return the shipped seeds in a random order that roughly follows their rank."""
    seeds = shipped_seeds()
    places = [(rank + 1) * random.uniform(1, RANK_JITTER) for rank in range(len(seeds))]
    return [seeds[rank] for rank in sorted(range(len(seeds)), key=places.__getitem__)]
