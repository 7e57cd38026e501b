"""The search against the brute force of ``benchmarks/oracle``, on mutants of safe procedures."""

import pytest

from benchmarks.oracle.mutations import mutants
from benchmarks.oracle.runbooks import copy_safe_runbooks, judge
from benchmarks.oracle.verdicts import REFUTED


def test_each_kind_of_mutation():
    source = "def roll(self):\n    assert self.stop()\n    self.run_for(5)"
    assert {title: text.split()[2:] for title, text in mutants(source)} == {
        "line 2: drop the check": ["self.stop()", "self.run_for(5)"],
        "line 2: swap with the next": ["self.run_for(5)", "assert", "self.stop()"],
        "line 3: drop the wait": ["assert", "self.stop()", "pass"],
    }


@pytest.mark.slow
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
