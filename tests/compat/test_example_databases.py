"""Failures that earlier releases stored in Hypothesis's example database fail again."""

import sys
from base64 import b64encode
from contextlib import suppress
from importlib.util import module_from_spec, spec_from_file_location
from unittest import SkipTest

import pytest
from hypothesis import HealthCheck, Phase, __version__, reproduce_failure, settings
from hypothesis.database import (
    DirectoryBasedExampleDatabase,
    InMemoryExampleDatabase,
    ReadOnlyDatabase,
)
from hypothesis.errors import Unsatisfiable
from hypothesis.internal.reflection import function_digest
from hypothesis.stateful import get_state_machine_test, run_state_machine_as_test

from tests.compat.fixtures import (
    FOURTH,
    NINTH_SUPPLEMENT,
    RELEASES,
    distinct_releases,
    frozen,
)
from wavetank.stateful.runner import run_machine_test

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("no_margins", "shared_starts")]

LOADED_FILES = [
    f"example_database/{each}" for each in ("*.py", "*.yaml", "keys.json", "examples/*")
]
STORED = [
    pytest.param(release, name, id=f"{release.name}-{name}")
    for release in distinct_releases(RELEASES[RELEASES.index(FOURTH) :], *LOADED_FILES)
    for name in frozen(release, "example_database/keys")
    if name != "Shop"
]


@pytest.fixture
def stored(tmp_path, monkeypatch):
    """Return a release's machine, and a copy of its database for the installed Hypothesis."""

    def load(release, name):
        folder = release.unpack(tmp_path / "saved", "example_database")
        spec = spec_from_file_location("stored_machines", folder / "stored_machines.py")
        monkeypatch.setitem(sys.modules, spec.name, module := module_from_spec(spec))
        spec.loader.exec_module(module)
        machine = getattr(module, name)
        database = DirectoryBasedExampleDatabase(folder / "examples")
        keys = frozen(release, "example_database/keys")[name]
        test = get_state_machine_test(machine).hypothesis.inner_test
        test._hypothesis_internal_add_digest = bytes.fromhex(keys["digest"])
        for suffix in (b"", b".secondary"):
            saved = bytes.fromhex(keys["key"]) + suffix
            for value in list(database.fetch(saved)):
                database.move(saved, function_digest(test) + suffix, value)
        return machine, database

    return load


def only_reuse(database):
    return settings(
        settings.get_profile("default"),
        database=database,
        derandomize=False,
        phases=[Phase.reuse],
        stateful_step_count=50,
        deadline=None,
        suppress_health_check=list(HealthCheck),
    )


@pytest.mark.parametrize("release, name", STORED)
def test_a_stored_failure_is_repeated_without_a_search(stored, release, name, monkeypatch):
    if name == "RandomRun":  # shrinking it takes five times as long as repeating it
        monkeypatch.setattr("wavetank.stateful.phases.shrinking.MAX_SHRINK_STEPS", 0)
    machine, database = stored(release, name)
    wanted = only_reuse(ReadOnlyDatabase(database))
    with pytest.raises((AssertionError, SkipTest)) as failure:  # the second, if none is found
        if name in ("WithoutRunner", "SlowStart"):
            run_state_machine_as_test(machine, settings=wanted)
        else:
            run_machine_test(machine, wanted)
    assert failure.value.wavetank_trace.invariant in machine.own_names()


@pytest.mark.parametrize(
    "name, check",
    [
        ("BareRaft", "raft_syncs_before_acking_or_voting"),
        ("BareEtcd", "raft_match_index_is_durable_on_follower"),
        ("RaftRule", "other_term"),
        ("EtcdRule", "read"),
        ("ShippedEtcd", "few_writes"),
        ("Generated", "few_pods"),
        ("Drain", "both"),
        ("Release", "release"),
    ],
)
def test_each_kind_of_machine_fails_because_of_its_stored_case(stored, name, check, monkeypatch):
    monkeypatch.setattr("wavetank.stateful.phases.shrinking.MAX_SHRINK_STEPS", 0)
    machine, database = stored(NINTH_SUPPLEMENT, name)
    with pytest.raises(SkipTest):
        run_machine_test(machine, only_reuse(InMemoryExampleDatabase()))
    with pytest.raises((AssertionError, SkipTest)) as failure:
        run_machine_test(machine, only_reuse(ReadOnlyDatabase(database)))
    assert failure.value.wavetank_trace.invariant == check


def test_a_blob_of_0_8_reproduces_its_failure(stored, monkeypatch):
    monkeypatch.setattr("wavetank.stateful.phases.shrinking.MAX_SHRINK_STEPS", 0)
    machine, database = stored(NINTH_SUPPLEMENT, "Drain")
    key = function_digest(get_state_machine_test(machine).hypothesis.inner_test)
    choices = min(database.fetch(key))
    reproduce_failure(__version__, b64encode(b"\0" + choices))(machine)
    with pytest.raises(AssertionError) as failure:
        run_machine_test(machine, only_reuse(None))
    assert failure.value.wavetank_trace.invariant == "both"


def test_a_stored_failure_keeps_its_parts_when_it_is_stored_again(stored, monkeypatch):
    monkeypatch.setattr("wavetank.stateful.phases.shrinking.MAX_SHRINK_STEPS", 0)
    machine, database = stored(FOURTH, "RandomRun")
    machine.fix_seconds = 0
    for _ in range(2):
        with pytest.raises((AssertionError, SkipTest)) as failure:
            run_machine_test(machine, only_reuse(database))
        trace = failure.value.wavetank_trace
        assert trace.config.extra_controllers == ()
    assert machine.replay_trace(trace).outcome == "same"


def test_a_failure_under_the_former_key_is_deleted_once_it_is_fixed(stored):
    machine, database = stored(FOURTH, "Timeline")
    machine.faults = {"crash_node": 0}
    with suppress(Unsatisfiable):  # the stored choices end where the failure was
        run_state_machine_as_test(machine, settings=only_reuse(database))
    with pytest.raises(SkipTest):
        run_state_machine_as_test(machine, settings=only_reuse(database))
