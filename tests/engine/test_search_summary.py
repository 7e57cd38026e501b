"""How the summary of a search counts its timelines."""

from collections import Counter

import pytest

from wavetank.core.output.brief import briefly
from wavetank.engine.coverage import SearchScope
from wavetank.engine.search_summary import _add_later_stages
from wavetank.model.cluster.failures import CrashNode
from wavetank.search.assumptions.assumptions import LUCKIEST
from wavetank.search.timelines.coverage import TimelineCoverage
from wavetank.search.timelines.timeline import RuleChoice
from wavetank.search.timelines.visits import SearchStage
from wavetank.stateful import KubeMachine
from wavetank.stateful.options.setup import load_machine_setup


@pytest.mark.slow
def test_a_single_pair_is_not_counted_as_all_pairs():
    class Fixed(KubeMachine):
        start_converged = True
        check_model = False
        vary = ()

    played = Counter({SearchStage.VARIATIONS: 2, SearchStage.PAIRS: 1})
    scope = SearchScope()
    space = load_machine_setup(Fixed).assumptions
    _add_later_stages(scope, space, {LUCKIEST: TimelineCoverage(played)})
    assert scope.complete == ["all 2 other timings", "the one pair"]


@pytest.mark.parametrize(
    ("singles", "expected"),
    [
        ({RuleChoice("lock")}, "the undisturbed call of your code"),
        ({RuleChoice("lock"), RuleChoice("lock", (1,))}, "all 2 undisturbed calls of your code"),
        ({RuleChoice("lock"), CrashNode("n1")}, "all 2 single faults or operations"),
    ],
)
def test_calls_of_rules_are_not_counted_as_faults(singles, expected):
    coverage = TimelineCoverage(Counter({SearchStage.SINGLES: 1}), singles=singles)
    assert briefly([coverage.describe_singles()]) == [expected]
