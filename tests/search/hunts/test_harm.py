"""After a reference check fails, a hunt searches on for a violated guarantee."""

import json
from pathlib import Path

import pytest
from attrs import evolve

from tests.support.apart import run_pytest_in_fork
from tests.support.paths import ROOT
from wavetank.cli import main
from wavetank.core.defects.bank import put_back
from wavetank.core.extensions import lookup_invariant
from wavetank.core.models import model_named
from wavetank.core.runs.normal_form import minimize_config, raft_members_in_action
from wavetank.core.runs.recovery import RecoveryResult
from wavetank.core.runs.run import Run
from wavetank.core.runs.shrink_attempts import ShrinkAttempts
from wavetank.core.traces.replay import (
    ReplayResult,
    defect_of,
    invariant_level_of,
    replay,
    replay_without_defect,
    run_enabled_steps,
)
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Level
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import CutNode, HealNode
from wavetank.search.hunts import impact_search as harm_module
from wavetank.search.hunts.impact_search import search_deviation_impact
from wavetank.search.timelines.continuations import continue_with_timelines

pytest_plugins = ["pytester"]


def shipped_trace(defect, level=Level.REFERENCE):
    traces = map(read_trace, sorted((ROOT / "traces").glob(f"{defect}-*.json")))
    return next(each for each in traces if invariant_level_of(each) is level)


def set_step_limits(monkeypatch, timelines=0, random=0):
    monkeypatch.setattr(harm_module, "TIMELINE_STEPS", timelines)
    monkeypatch.setattr(harm_module, "RANDOM_STEPS", random)


@pytest.mark.costly
def test_the_harm_is_a_shrunk_violation_of_a_guarantee_that_needs_the_bug(monkeypatch):
    set_step_limits(monkeypatch, random=2000)
    deviation = shipped_trace("raft-R4")
    trace = search_deviation_impact(deviation).trace
    assert invariant_level_of(trace) is Level.GUARANTEE
    assert deviation.invariant in trace.driver
    assert (replay(trace).outcome, replay_without_defect(trace).outcome) == ("same", "holds")
    for at in range(len(trace.actions)):
        shorter = evolve(trace, actions=trace.actions[:at] + trace.actions[at + 1 :], digests=())
        assert replay(shorter).outcome != "same"
    assert search_deviation_impact(deviation).trace == trace


@pytest.mark.slow
def test_fruitless_search_respects_and_reports_its_limit(monkeypatch):
    set_step_limits(monkeypatch, random=200)
    harm = search_deviation_impact(shipped_trace("raft-R28"))
    assert harm.trace is None
    assert 200 <= harm.small_steps < 1500
    assert harm.headline().startswith(f"Harm: none found in {harm.small_steps:,} small steps")


@pytest.mark.slow
def test_an_undecided_guarantee_is_named_with_what_was_still_wrong(monkeypatch):
    deviation = shipped_trace("raft-R28")
    finding = replay(shipped_trace("raft-R1", Level.GUARANTEE)).findings[0]
    undecided = RecoveryResult("not_reached", (finding,), 1, (), None)
    monkeypatch.setattr("wavetank.core.runs.run.check_loop_or_recovery", lambda *_: undecided)
    harm = search_deviation_impact(deviation)
    assert (harm.trace, harm.undecided) == (None, (finding.invariant.name,))
    assert "none found" not in harm.headline()
    assert finding.evidence[0] in harm.headline()
    assert harm.headline().endswith(f"undecided: {finding.invariant.name}.")


@pytest.mark.parametrize(
    ("error", "why"), [(KeyboardInterrupt(), "an interrupt"), (KeyError(4), "KeyError: 4")]
)
def test_an_interrupt_or_error_ends_only_the_search(monkeypatch, error, why):
    def fail(*_):
        raise error

    monkeypatch.setattr(Run, "settle", fail)
    assert f"stopped by {why}" in search_deviation_impact(shipped_trace("raft-R28")).headline()


@pytest.mark.slow
def test_an_interrupt_of_the_shrinker_is_reported_with_the_harm(monkeypatch):
    shrink = harm_module.shrink

    def interrupt():
        raise KeyboardInterrupt

    monkeypatch.setattr(harm_module, "shrink", lambda run, enough: shrink(run, enough=interrupt))
    harm = search_deviation_impact(shipped_trace("raft-R3"))
    assert harm.trace is not None
    assert harm.stopped_by == harm_module.STOPPED_BY_INTERRUPT


@pytest.mark.slow
def test_a_violation_that_the_clean_model_has_too_is_no_harm(monkeypatch):
    deviation = shipped_trace("raft-R3")
    assert search_deviation_impact(deviation).trace is not None
    monkeypatch.setattr(
        harm_module, "replay_without_defect", lambda _: ReplayResult("other", 1, "")
    )
    harm = search_deviation_impact(deviation)
    assert harm.trace is None
    assert harm.stopped_by.endswith("does not need R3")


def test_a_shrunk_deviation_keeps_the_member_that_it_adds():
    trace = shipped_trace("raft-R4")
    with put_back(defect_of(trace)):
        check = lookup_invariant(model_named("raft"), trace.invariant)
        attempts = ShrinkAttempts(
            run_enabled_steps(trace, trace.config, [check]), check, lambda _: None, lambda: False
        )
        minimize_config(attempts)
    run = attempts.best
    assert set().union(*map(raft_members_in_action, run.actions)) <= set(run.state.ids)


@pytest.mark.slow
def test_timelines_leave_the_faults_of_the_deviation_in_place():
    config = KubeConfig(warm_up=4)
    start, cut = Run(KUBE, config, Checker.of(KUBE, ())), CutNode(config.nodes[0].metadata.name)
    before = start.state
    start.step(cut)

    def is_down_when_time_passes(prefix):
        run = next(continue_with_timelines(start, prefix, 200))
        first = next(at for at, each in enumerate(run.actions) if isinstance(each, PassTime))
        return not any(isinstance(each, HealNode) for each in run.actions[:first])

    assert is_down_when_time_passes([(before, cut, start.state)])
    assert not is_down_when_time_passes([])


def test_no_search_follows_a_guarantee_or_a_trace_that_does_not_reproduce():
    assert search_deviation_impact(shipped_trace("raft-R1", Level.GUARANTEE)) is None
    assert search_deviation_impact(evolve(shipped_trace("raft-W1"), defect=None)) is None


@pytest.mark.costly
def test_the_command_reports_the_harm_beside_the_deviation(tmp_path, capsys, monkeypatch):
    set_step_limits(monkeypatch, random=2000)
    hunt = ["hunt", "--defect=R3", "--invariant=reference", "--steps=5000"]
    assert main([*hunt, "--save", str(tmp_path), "--format=json"]) == 1
    result = json.loads(capsys.readouterr().out)
    (deviation,), (path,) = result["counterexamples"], result["saved"]
    assert (deviation["level"], read_trace(Path(path)).invariant) == (
        "reference",
        deviation["invariant"],
    )
    assert list(tmp_path.glob("*.json")) == [Path(path)]
    harm = deviation["harm"]
    assert harm["counterexample"]["level"] == "guarantee"
    assert read_trace(Path(harm["saved"])).invariant == harm["counterexample"]["invariant"]
    assert main([*hunt, "--save", str(tmp_path)]) == 1
    _, _, printed = capsys.readouterr().out.partition("Harm: the guarantee ")
    assert printed.startswith(harm["counterexample"]["invariant"])
    assert f"saved: {harm['saved']}" in printed


@pytest.mark.slow
def test_a_hunt_for_one_named_invariant_checks_no_guarantee(capsys):
    name = shipped_trace("raft-R3").invariant
    options = ["--invariant", name, "--steps=20000", "--no-save", "--format=json"]
    assert main(["hunt", "--defect=R3", *options]) == 1
    assert json.loads(capsys.readouterr().out)["counterexamples"][0]["harm"] is None


MACHINE = """
from wavetank.stateful import RaftMachine

class Faulty(RaftMachine):
    defect = "R3"
    only_invariants = ["reference"]

TestFaulty = Faulty.TestCase
"""


@pytest.mark.costly
@pytest.mark.parametrize("is_machine", [False, True])
def test_pytest_reports_the_harm(pytester, monkeypatch, is_machine):
    set_step_limits(monkeypatch, random=2000)
    options = ("--tank-defect=R3", "--tank-invariant=reference", "--tank-steps=5000")
    if is_machine:
        pytester.makepyfile(test_faulty=MACHINE)
    result = run_pytest_in_fork(pytester.path, *(() if is_machine else options))
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*level: reference check*", "Harm: *"])
