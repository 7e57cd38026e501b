"""The table of upstream bugs agrees with the seed corpus, and only clear outcomes count."""

from collections import Counter

import pytest

from benchmarks.old_releases import CASES, KUBE, PASSED, UNDECIDED, is_shown
from wavetank.programs.kubernetes.invariants import real_component_checker
from wavetank.programs.kubernetes.trials import trial_from_scenario
from wavetank.search.scenarios.seed_corpus import seed_with_id


@pytest.mark.slow
def test_each_case_names_a_seed_and_an_invariant_for_real_components():
    names = {each.name for each in real_component_checker(KUBE).invariants}
    for case in CASES:
        assert case.invariant in names
        assert trial_from_scenario(KUBE, seed_with_id(case.seed)) is not None


@pytest.mark.parametrize(
    ("on_old", "on_fixed", "expected"),
    [
        ({"harm": 3, PASSED: 2}, {PASSED: 5}, True),
        ({"harm": 2, "other": 3}, {PASSED: 5}, False),
        ({"harm": 5}, {PASSED: 4, "harm": 1}, False),
        ({"harm": 5}, {PASSED: 4, UNDECIDED: 1}, False),
    ],
)
def test_bug_is_shown_only_if_every_play_passes_on_the_fixed_release(on_old, on_fixed, expected):
    assert is_shown("harm", Counter(on_old), Counter(on_fixed)) is expected
