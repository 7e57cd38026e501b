"""The search against the brute force of ``benchmarks/oracle``, on mutants of safe procedures."""

import pytest

from benchmarks.oracle.harm import HarmFinder
from benchmarks.oracle.mutations import mutants
from benchmarks.oracle.runbooks import HARMLESS, copy_safe_runbooks, judge
from benchmarks.oracle.verdicts import REFUTED
from wavetank.stateful import RunbookMachine, procedure


def test_each_kind_of_mutation():
    source = "def roll(self):\n    assert self.stop()\n    self.run_for(5)"
    assert {title: text.split()[2:] for title, text in mutants(source)} == {
        "line 2: drop the check": ["self.stop()", "self.run_for(5)"],
        "line 2: swap with the next": ["self.run_for(5)", "assert", "self.stop()"],
        "line 3: drop the wait": ["assert", "self.stop()", "pass"],
    }


@pytest.mark.costly
@pytest.mark.parametrize(
    ("name", "mutation", "need"),
    [
        ("restore", "drop the check", "a kill"),
        ("two_hosts", "drop the wait", "unequal durations"),
    ],
)
def test_the_default_test_refutes_a_harmful_mutant(tmp_path, name, mutation, need):
    copy_safe_runbooks(tmp_path)
    path = tmp_path / f"{name}_mutant.py"
    changed = mutants((tmp_path / f"{name}.py").read_text())
    path.write_text(next(text for title, text in changed if title.endswith(mutation)))
    assert judge(path, scripts=60, cpu_seconds=3600) == (REFUTED, need)


def test_each_operand_of_a_guard_is_mutated():
    source = "def roll(self):\n    if not (self.wait_for() and self.go()):\n        return"
    found = {title: " ".join(text.split()[2:]) for title, text in mutants(source)}
    assert found["line 2: in operand 1, drop the wait"] == "pass if not self.go(): return"
    assert found["line 2: in operand 1, drop the check"].startswith("_ = not self.wait_for() if")
    assert found["line 2: in operand 1, swap with the next"].startswith("if not self.go()")


@pytest.mark.costly
@pytest.mark.parametrize("name", ["replace_member", "surge_roll", "worker_reboot"])
def test_the_brute_force_can_play_a_procedure_with_helpers(tmp_path, name):
    copy_safe_runbooks(tmp_path)
    path = tmp_path / f"{name}.py"
    assert list(mutants(path.read_text()))
    assert judge(path, scripts=0, cpu_seconds=3600) == (HARMLESS, "")


def ignore_a_failure(self):
    self.workers.shut_down("n1")
    assert not self.workers.status("n1").has_power


def trust_a_failure(self):
    assert self.workers.shut_down("n1") or self.workers.status("n1").has_power


def trust_a_dead_node_to_stay_down(self):
    if not self.workers.status("n1").has_power:
        assert not self.run_until(lambda state: state.has_power("n1"), 25)


def wait_for_one_of_two(self):
    if self.workers.reboot("n1") and self.workers.reboot("n2"):
        self.workers.wait_until_booted("n2")
        self.run_for(1)
        assert self.workers.status("n1").has_booted


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning")
@pytest.mark.parametrize(
    ("steps", "need"),
    [
        (ignore_a_failure, "a lost request"),
        (trust_a_failure, "a lost reply"),
        (trust_a_dead_node_to_stay_down, "an early repair"),
        (wait_for_one_of_two, "unequal durations"),
    ],
)
def test_the_brute_force_tries_each_kind_of_event(steps, need):
    class Workers(RunbookMachine):
        faults = {"crash_node": 1} if need == "an early repair" else {}
        durations = {"boot": (5, 10)}
        vary = ["boot"]

        @procedure(lost_replies=True)
        def script(self):
            steps(self)

    assert HarmFinder(Workers, 60).find()[0] == need
