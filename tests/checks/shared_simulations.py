"""Fixtures with which the tests of ``check`` simulate each distinct cluster only once.

Many tests deploy the same small application from other files, charts or revisions. The reading,
the rules, the findings and the patch are computed each time. A test that patches the model or the
engine needs ``own_simulations`` too. One that compares two runs on equal objects must use neither.
"""

import pickle

import pytest

from wavetank.checks import overlap_findings, recheck, runner
from wavetank.checks.routine_operations import simulate_operations
from wavetank.cli import main
from wavetank.core.extensions import loaded_extensions
from wavetank.engine.questions import ServiceSurvey

_results = []
"""Pairs of inputs and their result. Not all inputs are hashable."""

_answer = ServiceSurvey._answer


def _once(inputs, compute):
    if loaded_extensions():
        return compute()
    for known, result in _results:
        if known == inputs:
            return result
    result = compute()
    _results.append((inputs, result))
    return result


def _content(manifests):
    return manifests.objects, manifests.sized, [each.data for each in manifests.resources]


def _simulate_operations_once(config, seconds, on_progress, alone=(), parts=(), **options):
    alone = tuple(alone)

    def simulate():
        return simulate_operations(config, seconds, on_progress, alone, parts, **options)

    if seconds is not None:
        return simulate()
    return _once(("operations", options, config, alone, parts), simulate)


def _answer_once(survey, steps, names):
    """Return a copy, as a worker does, since an answer caches the locations of its causes."""
    inputs = "table", steps, names, survey._questions, survey._config, _content(survey._manifests)
    return pickle.loads(_once(inputs, lambda: pickle.dumps(_answer(survey, steps, names))))


class _SharedTimelineRunner(overlap_findings.TimelineRunner):
    def __init__(self, manifests, config, known, steps, *others, **options):
        super().__init__(manifests, config, known, steps, *others, **options)
        self._inputs = "pairs", steps, options, config, _content(manifests)
        self._known = {(each.type.id, each.about) for each in known}

    def play(self, touched=()):
        def play():
            super(_SharedTimelineRunner, self).play(touched)
            return vars(self)

        order = [each.name for each in self._planner.subjects(touched)]
        vars(self).update(_once((*self._inputs, self._known, order), play))


@pytest.fixture(autouse=True)
def shared_simulations(monkeypatch):
    """In a module that imports this, equal clusters share their operations, pairs and table."""
    monkeypatch.setattr(runner, "simulate_operations", _simulate_operations_once)
    monkeypatch.setattr(recheck, "simulate_operations", _simulate_operations_once)
    monkeypatch.setattr(ServiceSurvey, "_answer", _answer_once)
    monkeypatch.setattr(overlap_findings, "TimelineRunner", _SharedTimelineRunner)


@pytest.fixture
def own_simulations(monkeypatch):
    """The checks of this test share their simulations only with each other."""
    monkeypatch.setattr(f"{__name__}._results", [])


@pytest.fixture
def report_of(tmp_path, monkeypatch, capsys):
    """``report_of(*arguments)``: the output of ``check`` in ``tmp_path``, run in this process."""
    monkeypatch.chdir(tmp_path)

    def run(*arguments):
        main(["check", "--steps=1", "--jobs=1", *arguments])
        return capsys.readouterr().out

    return run
