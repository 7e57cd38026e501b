"""Condition probes record the right goals, and leave behaviour unchanged."""

import gc
import importlib
import itertools
import sys
import traceback

import pytest

from wavetank.core.conditions import compile_cache
from wavetank.core.conditions.goals import component_of
from wavetank.core.conditions.recording import record_condition_coverage
from wavetank.core.conditions.report import condition_report, format_components, format_gaps
from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.errors import BadInput

SOURCE = '''
from functools import cache

def nested(a, b, c):
    return 1 if (a and not b) or c else 0

def values(a, b, c):
    return a and b, a or b or c, not (a and c), [x for x in (a, b) if x or c], f"{a or b}"

def guarded(x):
    return x is not None and x.real == 1

def consumes(a, items):
    return a and any(x for x in items), list(items)

def mutates(a, items):
    return a and grow(items), a and items.pop(), items

def grow(items):
    items.append(0)
    return items == [0]

def binds(a, b):
    found = None
    if a and (found := b) and found.real:
        pass
    return found

def asks(a):
    """A program."""
    if a and (yield 1):
        yield 2
    yield 3

def outer(a, b):
    return a and inner(b)

def inner(b):
    return b == 1

def within(low, x, high):
    return low <= x < high

def smaller(a, b):
    return min(a, b)

def loop(items):
    return [x for _, x in enumerate(items)]

@cache
def cached(x):
    return x == 1

class Box:
    @property
    def full(self):
        return self is None

def closing(limit):
    return lambda x: x == limit

CLOSURE = closing(1)
LAMBDAS = (lambda x: x == 2), (lambda x: x == 3)
'''


@pytest.fixture
def sample(tmp_path, monkeypatch):
    (tmp_path / "sample.py").write_text(SOURCE)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    yield importlib.import_module("sample")
    del sys.modules["sample"]


def record(thorough=False):
    return record_condition_coverage(thorough, ["sample"])


def recorded_outcomes(probes):
    goals = (probes.goals[number] for number in probes.take())
    return {f"{goal.text}: {goal.outcome}" for goal in goals if goal.outcome != "entered"}


@pytest.mark.costly
def test_fast_mode_records_each_evaluated_condition_since_the_last_take(sample):
    with record() as probes:
        for _ in range(2):
            sample.nested(1, 1, 0)
            assert recorded_outcomes(probes) == {"a: true", "b: true", "c: false"}
            assert not probes.take()


@pytest.mark.costly
def test_thorough_mode_records_a_condition_exactly_if_negating_it_changes_the_outcome(sample):
    with record(thorough=True) as probes:
        for a, b, c in itertools.product([False, True], repeat=3):
            inputs = {"a": a, "b": b, "c": c}
            outcome = sample.nested(**inputs)
            recorded = recorded_outcomes(probes)
            assert recorded == {
                f"{name}: {str(value).lower()}"
                for name, value in inputs.items()
                if sample.nested(**inputs | {name: not value}) != outcome
            }
            probes.take()


@pytest.mark.slow
def test_guard_is_decisive_if_speculative_evaluation_raises(sample):
    with record(thorough=True) as probes:
        assert sample.guarded(None) is False
        assert recorded_outcomes(probes) == {"x is not None: false"}
        sample.outer(0, 1)
        assert recorded_outcomes(probes) == {"a: false"}
        sample.outer(0, 2)
        assert recorded_outcomes(probes) == set()


@pytest.mark.costly
@pytest.mark.parametrize("thorough", [False, True])
def test_results_and_side_effects_are_unchanged(sample, thorough):
    def results():
        return repr(
            [
                (
                    sample.values(a, b, c),
                    sample.consumes(a, iter([0, 1, 2])),
                    sample.mutates(a, [5]),
                    sample.binds(a, 2),
                    list(sample.asks(a)),
                )
                for a, b, c in itertools.product([0, (), "x", True], repeat=3)
            ]
        )

    expected = results()
    with record(thorough):
        assert results() == expected


@pytest.mark.costly
def test_boundary_min_max_and_size_goals_are_recorded(sample):
    with record() as probes:
        assert sample.within(1, 1, 2)
        assert recorded_outcomes(probes) == {
            "low <= x: at",
            "low <= x: true",
            "x < high: below",
            "x < high: true",
        }
        assert not sample.within(2, 1, 2)
        assert recorded_outcomes(probes) == {"low <= x: above", "low <= x: false"}
        assert sample.smaller(1, 1) == 1
        assert recorded_outcomes(probes) == set()
        assert sample.smaller(2, 1) == 1
        assert recorded_outcomes(probes) == {"min(a, b): second wins"}
        assert sample.loop(iter("ab")) == ["a", "b"]
        assert (recorded_outcomes(probes), len(probes.inapplicable())) == (set(), 3)
        for items, outcome in [("", "none"), ("a", "one"), ("abc", "several")]:
            assert sample.loop(items) == list(items)
            assert recorded_outcomes(probes) == {f"items: {outcome}"}
        assert not probes.inapplicable()


@pytest.mark.costly
def test_existing_functions_of_every_kind_are_swapped_and_restored(sample):
    sample.cached(1)
    gc.freeze()
    with record() as probes:
        assert [sample.cached(1), sample.Box().full, sample.CLOSURE(0)] == [True, False, False]
        sample.LAMBDAS[1](3)
        assert recorded_outcomes(probes) == {
            "x == 1: true",
            "self is None: false",
            "x == limit: false",
            "x == 3: true",
        }
        sample.cached(1)
        assert not probes.take()
        probes.clear_caches()
        sample.cached(1)
        assert recorded_outcomes(probes) == {"x == 1: true"}
        late = sample.closing(1)
        probes.take()
    assert late(1)
    assert sample.CLOSURE(1)
    assert not probes.take()


@pytest.mark.costly
def test_line_numbers_are_preserved_and_generators_outlive_recording(sample):
    with record(thorough=True):
        running = sample.asks(True)
        next(running)
        with pytest.raises(TypeError) as error:
            sample.within(1, None, 2)
    assert traceback.extract_tb(error.tb)[1].line == "return low <= x < high"
    assert "yield 1" in SOURCE.splitlines()[running.gi_frame.f_lineno - 1]
    assert running.send(True) == 2


@pytest.mark.costly
@pytest.mark.parametrize("edit_first", [False, True])
def test_source_edit_and_recording_combine_in_either_order(sample, edit_first):
    original = sample.inner.__code__
    edit = apply_edits([SourceEdit("sample", "inner", "b == 1", "b == 2")])
    first, second = (edit, record()) if edit_first else (record(), edit)
    with first as one, second as other:
        assert sample.outer(1, 2)
        assert recorded_outcomes(one or other) == {"a: true", "inner(b): true"}
    assert sample.inner.__code__ == original


@pytest.mark.costly
def test_keys_survive_moved_lines_and_the_cache_follows_the_source(sample, tmp_path):
    with record() as before:
        pass
    (tmp_path / "sample.py").write_text("\n\n" + SOURCE)
    compile_cache.load_instrumented_module.cache_clear()
    with record() as after:
        pass
    assert [(g.key, g.line + 2) for g in before.goals] == [(g.key, g.line) for g in after.goals]
    assert len({goal.key for goal in after.goals}) == len(after.goals)


def test_the_cache_survives_an_unwritable_directory_and_a_damaged_file(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (tmp_path / "sample.py").write_text(SOURCE)
    (tmp_path / "__pycache__").write_text("not a directory")

    def load():
        return compile_cache.load_instrumented_module.__wrapped__(
            str(tmp_path / "sample.py"), False
        ).pairs

    expected = load()
    (stored,) = (tmp_path / "cache").rglob("*.probes")
    stored.write_bytes(stored.read_bytes()[:100])
    assert load() == expected
    monkeypatch.delattr(compile_cache, "_instrument_and_compile")
    assert load() == expected


@pytest.mark.costly
def test_nested_recording_is_refused(sample):
    with record(), pytest.raises(RuntimeError, match="already being recorded"), record():
        pass


@pytest.mark.costly
def test_the_report_lists_missing_outcomes_and_collapses_functions(sample):
    with record() as probes:
        sample.inner(1)
    report = condition_report(probes.goals, probes.reached(), only=["sample.py"])
    assert format_components(report).split()[3:6] == ["sample", "2", str(len(probes.goals))]
    assert sum(gap.goals for gap in report.gaps) == len(probes.goals) - 2
    lines = format_gaps(report).splitlines()
    assert lines[0] == "sample.py:4: nested: never entered (7 goals)"
    assert "sample.py:39: b == 1: missing false" in lines
    with pytest.raises(BadInput, match="no component or path matches 'simple'"):
        condition_report(probes.goals, (), only=["simple"])


def test_components_have_their_kubernetes_names():
    assert component_of("model/controllers/autoscaling/replicas.py") == "hpa"
    assert component_of("model/controllers/job/pods.py") == "job"
    assert component_of("model/kubelet/status.py") == "kubelet"
