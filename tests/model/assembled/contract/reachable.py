"""Which states small configurations can come to: a plain breadth-first search, all counted.

``python -m tests.model.assembled.contract.reachable`` prints the state count of each configuration,
and the pinned count where it differs; ``--pin`` writes them to ``reachable.json``.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from time import process_time
from typing import Any

from attrs import asdict, evolve, field, frozen

from wavetank.core.models import model_named
from wavetank.model.assembled.full_state import FullConfig
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.etcd.cluster import EtcdConfig
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Model, Rule
from wavetank.model.raft.group.config import REPLICATION_ONLY_CONFIG

PINNED = Path(__file__).with_name("reachable.json")


@frozen
class ExplorationStats:
    """How far a search went.

    ``states``: distinct states, the initial one included; ``transitions``: pairs of a state and an
    action that is enabled in it, of all states that were expanded; ``depth``: steps to the last
    new state; ``complete``: whether there are no more states than these.
    """

    states: int
    transitions: int
    depth: int
    complete: bool


@frozen
class SmallConfig:
    """A small configuration of a model.

    ``without``: actions that are left out, by name, because they are never exhausted. ``depth``:
    states that are more steps away are not looked at; None for all.
    """

    model: Model[Any]
    config: Any
    depth: int | None = None
    without: tuple[str, ...] = field(default=())


def explore(small: SmallConfig) -> ExplorationStats:
    """Visit every state that the configuration can reach by single steps, without schedules."""
    rules = [
        rule
        for rule in small.model.rules
        if isinstance(rule, Rule) and rule.name not in small.without
    ]
    level = [small.model.start(small.config)]
    known, transitions, depth = set(level), 0, 0
    while level and depth != small.depth:
        found = []
        for state in level:
            for rule, action in _enabled_actions(rules, state):
                after = rule.step(state, action).state
                transitions += 1
                had = len(known)
                known.add(after)
                if len(known) > had:
                    found.append(after)
        level = found
        depth += bool(found)
    return ExplorationStats(len(known), transitions, depth, not level)


def _enabled_actions(rules: list[Rule[Any]], state: Any) -> Iterator[tuple[Rule[Any], Action]]:
    allowed = (rule for rule in rules if rule.allowed(state))  # their guards refuse the others
    return ((rule, action) for rule in allowed for action in rule.enabled(state))


NONE: FrozenMap[str, int] = FrozenMap()
QUIET = evolve(REPLICATION_ONLY_CONFIG, terms=1, proposals=0, faults=NONE, link_capacity=2)
CLOCKS = ("tick", "pass_time", "pass_until_due", "raft.tick", "raft.pass_time")
ETCD = EtcdConfig(clients=1, requests=0, watches=0, keys=("a",), raft=evolve(QUIET, members=1))
ONE_NODE = KubeConfig(
    nodes=(example_node("n1", "zone-a"),), objects=(), max_user_operations=0, faults=NONE, warm_up=0
)


def _small_config(name: str, config: Any, depth: int | None = None) -> SmallConfig:
    return SmallConfig(model_named(name), config, depth, CLOCKS)


SMALL: Mapping[str, SmallConfig] = {
    "raft: two members, one election": _small_config("raft", evolve(QUIET, members=2)),
    "raft: two members, one entry": _small_config("raft", evolve(QUIET, members=2, proposals=1)),
    "raft: two members, one crash": _small_config(
        "raft", evolve(QUIET, members=2, faults=FrozenMap({"crash": 1}))
    ),
    "raft: three members": _small_config("raft", evolve(QUIET, members=3), 12),
    "etcd: one server, one request": _small_config("etcd", evolve(ETCD, requests=1)),
    "etcd: one server, one watch": _small_config("etcd", evolve(ETCD, watches=1)),
    "etcd: one server, both": _small_config("etcd", evolve(ETCD, requests=2, watches=1), 7),
    "etcd: two servers": _small_config(
        "etcd", evolve(ETCD, requests=1, raft=evolve(QUIET, members=2)), 13
    ),
    "kube: an empty cluster": _small_config("kube", ONE_NODE),
    "kube: a Deployment": _small_config("kube", evolve(ONE_NODE, objects=(web_deployment(),)), 10),
    "kube: a user": _small_config(
        "kube", evolve(ONE_NODE, objects=(web_deployment(),), max_user_operations=1), 5
    ),
    "full: one member": _small_config("full", FullConfig(ONE_NODE, evolve(QUIET, members=1))),
    "full: three members": _small_config("full", FullConfig(ONE_NODE, evolve(QUIET, members=3)), 6),
}
"""The configurations to count: at least two per built-in model, a few seconds in total.

A model of your own can be counted, too: put a small configuration of it here.
"""


def main(arguments: list[str]) -> None:
    """Print the numbers as they are, and pin them if asked to."""
    pinned = json.loads(PINNED.read_text()) if PINNED.exists() else {}
    found = {}
    for name, small in SMALL.items():
        began = process_time()
        found[name] = asdict(explore(small))
        same = "" if found[name] == pinned.get(name) else f", pinned: {pinned.get(name)}"
        print(f"{name}: {found[name]} in {process_time() - began:.1f} s{same}")
    if "--pin" in arguments:
        PINNED.write_text(json.dumps(found, indent=2) + "\n")


if __name__ == "__main__":
    main(sys.argv[1:])
