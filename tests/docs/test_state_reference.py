"""The page of state classes covers ``wavetank.states``, and its paths lead to those classes."""

import re
from contextlib import suppress
from importlib import import_module
from itertools import islice, product
from random import Random
from types import SimpleNamespace

import pytest

from tests.support.paths import ROOT
from wavetank import (
    ETCD,
    FULL,
    RAFT,
    EtcdConfig,
    FullConfig,
    RaftConfig,
    Returned,
    model_named,
    stateful,
    states,
)
from wavetank.invariants.checker import Checker
from wavetank.model.etcd.config import ServerConfig
from wavetank.search.walks.random_walk import generate_episodes

ROOT_CLASSES = {"group": states.RaftGroup, "etcd": states.EtcdState, "plane": states.ControlPlane}

SEARCHED = (
    ("FullMachine", FULL, FullConfig()),
    ("EtcdMachine", ETCD, EtcdConfig(servers=ServerConfig(counts_leases=True))),
    ("EtcdMachine", ETCD, EtcdConfig(raft=RaftConfig(changes=2, spares=1))),
    ("RaftMachine", RAFT, RaftConfig(changes=2, spares=1)),
)

SEEDS = range(1, 21)
"""Far more than the walks need. The test stops when it has reached every path."""


@pytest.fixture
def tool(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "tools")
    return import_module("state_reference")


def paths(tool):
    return {name: row.path for rows in tool.SECTIONS.values() for name, row in rows.items()}


def roots(tool, machine, state):
    names = {"self": SimpleNamespace(state=state)}
    return names | {name: eval(path, dict(names)) for name, path in tool.ROOTS[machine].items()}


def values_at(path, names):
    """Yield what a path leads to, for the values that its variables can have in a small run."""
    etcd, plane = names.get("etcd"), names.get("plane")
    clients = etcd.clients.values() if etcd else ()
    stores = [server.store for _, server in etcd.servers()] if etcd else []
    choices = {
        **dict.fromkeys(("member", "source", "target"), (1, 2, 3)),
        "i": (0, -1),
        "key": [*(plane.pods if plane else ()), *(key for each in stores for key in each.keys)],
        "lease_id": [lease for each in stores for lease in each.leases],
        "client": etcd.clients if etcd else (),
        "call_id": [call for each in clients for call in each.calls],
        "watch_id": [watch for each in clients for watch in each.watches],
        "returned": names["responses"],
        "process": plane.processes if plane else (),
    }
    used = [name for name in choices if re.search(rf"[(\[ ]{name}[)\],]|^{name}\.", path)]
    for values in product(*(choices[name] for name in used)):
        # This machine lacks the root, or this state lacks the item.
        with suppress(NameError, LookupError, AssertionError, AttributeError):
            yield eval(path, names | dict(zip(used, values, strict=True)))


def responses_in(run):
    state = run.model.start(run.config)
    for action in run.actions:
        step = run.model.step(state, action)
        state = step.state
        yield from (each for each in step.observed if isinstance(each, Returned))


def test_every_exported_class_has_a_section(tool):
    assert sorted([*paths(tool), *tool.NUMBERS]) == sorted(states.__all__)


@pytest.mark.slow
def test_each_machine_reaches_its_roots(tool):
    for machine, documented in tool.ROOTS.items():
        model = model_named(getattr(stateful, machine).model)
        found = roots(tool, machine, model.start(model.config()))
        assert all(isinstance(found[name], ROOT_CLASSES[name]) for name in documented), machine


@pytest.mark.costly
def test_every_path_leads_to_its_class(tool):
    unreached = paths(tool)
    for seed, (machine, model, config) in product(SEEDS, SEARCHED):
        if not unreached:
            break
        runs = generate_episodes(model, config, Checker.of(model, ()), Random(seed))
        for run in islice(runs, 5 if model is FULL else 60):
            names = roots(tool, machine, run.state)
            is_wanted = model is ETCD and any("returned" in each for each in unreached.values())
            names["responses"] = list(responses_in(run)) if is_wanted else []
            unreached = {
                name: path
                for name, path in unreached.items()
                if not any(isinstance(e, getattr(states, name)) for e in values_at(path, names))
            }
    assert not unreached
