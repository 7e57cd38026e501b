"""A hunt is undecided if none of the faults that it names can happen, and warns of the rest."""

import json

import pytest

from wavetank.search.hunts.fault_filter import merge_named_faults

pytestmark = pytest.mark.slow

SHORT = "--plain", "--steps", "300", "--no-save"


@pytest.mark.costly
@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        ("--model full --faults restore_etcd=1", "restore_etcd could never happen; restores are"),
        ("--model full --faults suspend_handler", "the full model does not allow it"),
        ("--model kube --faults stop_leader", "it needs KubeConfig(controller_replicas=2)"),
    ],
)
def test_a_hunt_of_impossible_faults_is_undecided(wavetank, arguments, reason):
    done = wavetank("hunt", *arguments.split(), *SHORT)
    assert done.returncode == 3
    assert reason in done.stdout and "UNDECIDED" in done.stdout


@pytest.mark.costly
def test_the_json_report_has_the_reason(wavetank):
    done = wavetank("hunt", "--model", "kube", "--faults", "reconnect", "--format", "json", *SHORT)
    assert json.loads(done.stdout)["untested"].startswith("reconnect could never happen")


@pytest.mark.costly
@pytest.mark.parametrize("faults", ["--faults reconnect,crash_node", "reconnect=1"])
def test_one_possible_fault_decides_and_the_others_give_a_warning(wavetank, faults):
    done = wavetank("hunt", "--model", "kube", *faults.split(), *SHORT)
    assert done.returncode == 0
    assert "warning: reconnect could never happen" in done.stdout
    assert "crash_node could never" not in done.stdout


@pytest.mark.parametrize("faults", ["none", "crash=0", "drop"])
def test_a_hunt_without_an_impossible_fault_passes(wavetank, faults):
    done = wavetank("hunt", "--model", "raft", "--faults", faults, *SHORT)
    assert done.returncode == 0
    assert "could never happen" not in done.stdout


def test_a_fault_that_could_happen_in_one_task_could_happen_in_the_hunt():
    parts = [{"a": "no", "b": "no"}, {"a": "", "b": "never"}, {}, {"a": "no"}]
    assert merge_named_faults(parts) == {"a": "", "b": "no"}


def test_a_setting_that_allows_no_action_gives_a_warning(wavetank):
    done = wavetank("hunt", "--model", "etcd", "reads=2", "snapshots=3", *SHORT)
    assert done.returncode == 0
    assert "raft.reads=2 has no effect" in done.stderr and "snapshots" not in done.stderr


@pytest.mark.costly
def test_an_invariant_of_another_model_gives_a_warning(wavetank, tmp_path):
    (tmp_path / "mine.py").write_text(
        "from wavetank import always\n"
        "@always('raft')\ndef here(group): yield from ()\n"
        "@always('kube')\ndef elsewhere(cluster): yield 'never true'\n"
    )
    done = wavetank("hunt", "--model", "raft", "--with", "mine.py", *SHORT)
    assert done.returncode == 0
    assert done.stderr == "wavetank: elsewhere is never checked: the raft model has no 'kube'\n"
