"""The demo begins with the whole stack, and ends by saying in words what it found."""

import pytest

from tests.docs.output import assert_documented
from wavetank.cli import main, tour


@pytest.mark.costly
def test_tour_begins_with_the_whole_stack_and_describes_its_findings(capsys, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tour, "_baseline_hunts", lambda seed: [])
    assert tour.run_tour(0, None, ("B2", "R3")) == 0
    output = capsys.readouterr().out
    whole_stack, _, rest = output.partition("An application: Every rollout drops requests.")
    assert whole_stack.startswith("The whole stack: A zone loss costs etcd its quorum")
    assert "etcd has no quorum, which needs 2 of 3 members" in whole_stack
    assert "2 pods of Deployment web (3 replicas) serve" in whole_stack
    assert "it has no preStop hook" in rest
    assert_documented(output)


def test_tour_is_undecided_if_an_example_passes(capsys, monkeypatch):
    monkeypatch.setattr(tour, "_baseline_hunts", lambda seed: [])
    monkeypatch.setattr(tour, "_counterexample_of", lambda machine, manifests: None)
    assert tour.run_tour(0, None, ()) == 3
    output = capsys.readouterr().out
    assert "not found: examples/lost_quorum.py has passed" in output
    assert "Outages found" not in output


@pytest.mark.parametrize(("command", "first"), [("check", "--base"), ("replay", "--with")])
def test_help_lists_the_common_options_first(capsys, command, first):
    assert main(["help", command]) == 0
    options = capsys.readouterr().out.partition("common options:")[2]
    assert options.split()[0] == first
    assert options.count(f"\n  {first} ") == 1
    assert "other options:" in options
