"""No member of a group is special: under other names everything goes on alike, by other names.

A state whose members are renamed steps to the renamed state under the renamed action. That holds
only if every place where a member's id stands says so (``model/semantic_types.py``), which is what
this asks. Two things are by name: how long a node waits before it stands for election, which stands
for a draw (each other outcome of it is the action ``time_out``), so no clock ticks here; and in
which order a node puts down what it sends to different members.
"""

from collections.abc import Iterator
from itertools import permutations
from random import Random
from typing import Any

import pytest
from attrs import evolve as attrs_evolve

from wavetank.core.models import model_named
from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Model, Rule
from wavetank.model.raft.group.config import RaftConfig
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.member import Member
from wavetank.model.raft.group.observed import Handled
from wavetank.model.raft.message import Message
from wavetank.model.renaming import apply_renaming
from wavetank.model.semantic_types import MemberId

CONFIGS = {
    "everything": RaftConfig(terms=9, changes=4, transfers=2, forgets=1, reads=4),
    "asynchronous": RaftConfig(terms=9, async_storage_writes=True, pre_vote=True, spares=0),
    "links that break": RaftConfig(
        terms=9, spares=0, faults=FrozenMap({"break": 2, "cut": 3, "crash": 2})
    ),
}
STEPS = 150
LOOK_EVERY = 25
"""Renaming a state takes as long as about fifty steps."""


def sorted_by_target(messages: tuple[Message, ...]) -> tuple[Message, ...]:
    return tuple(sorted(messages, key=lambda message: message.target))


def _normalize_member(member: Member) -> Member:
    memory = member.memory
    if memory is None:
        return member
    writes = tuple(attrs_evolve(w, messages=sorted_by_target(w.messages)) for w in memory.writes)
    node = evolve(memory.node, timeout=0)
    return attrs_evolve(member, memory=evolve(memory, node=node, writes=writes))


def without_id_dependent_fields(state: Any) -> Any:
    """The state without what is by name."""
    if isinstance(state, EtcdState):
        return evolve(state, group=without_id_dependent_fields(state.group))
    assert isinstance(state, RaftGroup)
    return evolve(
        state, members=FrozenMap({i: _normalize_member(m) for i, m in state.members.items()})
    )


def comparable_observations(observed: tuple[Any, ...]) -> tuple[Any, ...]:
    """Of an input the message: the nodes are compared with the states."""
    return tuple(seen.given if isinstance(seen, Handled) else seen for seen in observed)


def _walk(model: Model[Any], state: Any, random: Random) -> Iterator[tuple[Action, Any]]:
    rules = [rule for rule in model.rules if isinstance(rule, Rule) and rule.name != "tick"]
    for _ in range(STEPS):
        enabled = {rule: there for rule in rules if (there := list(rule.enabled(state)))}
        if not enabled:
            return
        (rule,) = random.choices(list(enabled), [each.weight or 1 for each in enabled])
        action = random.choice(enabled[rule])
        after = model.step(state, action)
        yield action, after
        state = after.state


@pytest.mark.costly
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("name", CONFIGS)
@pytest.mark.parametrize("of", ["raft", "etcd"])
def test_behaviour_is_symmetric_under_member_renaming(of: str, name: str, seed: int) -> None:
    model, random = model_named(of), Random(seed)
    config = CONFIGS[name] if of == "raft" else model.config(raft=CONFIGS[name])
    ids = CONFIGS[name].ids()
    names = random.choice([each for each in permutations(ids) if each != ids])
    renaming = {MemberId: lambda i: names[i - 1] if i > 0 else i}
    start = model.start(config)
    twin = apply_renaming(start, renaming)
    for number, (action, after) in enumerate(_walk(model, start, random), 1):
        moved = model.step(twin, apply_renaming(action, renaming))
        assert comparable_observations(moved.observed) == apply_renaming(
            comparable_observations(after.observed), renaming
        ), action
        twin = moved.state
        if number % LOOK_EVERY == 0:
            assert without_id_dependent_fields(twin) == without_id_dependent_fields(
                apply_renaming(after.state, renaming)
            ), number
