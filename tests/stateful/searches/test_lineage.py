"""Sets of more than two disturbances, which the lineage of a claim suggests."""

import pytest
from hypothesis.stateful import invariant

from tests.docs.output import assert_documented
from tests.stateful.apps import action_type_names, counterexample, deployment, run_test
from wavetank.core.errors import BadInput
from wavetank.engine.lineage import _describe
from wavetank.search.lineage.proposals import Survived, propose
from wavetank.search.lineage.search import LineageSearch
from wavetank.search.lineage.support import Need, Support
from wavetank.search.lineage.threats import Threat, Turn
from wavetank.search.timelines.timeline import RuleChoice
from wavetank.stateful import within_seconds


def serving(app, replicas, outage=0, **options):
    def serves(self):
        assert self.state.serving_pods("web")

    claim = invariant()(within_seconds(outage)(serves) if outage else serves)
    body = {"serves": claim, "vary": ()} | options
    return type("Serving", (app(deployment(replicas=replicas)),), body)


@pytest.mark.costly
def test_three_faults_that_remove_all_pods_fail_by_default(app):
    trace = counterexample(serving(app, 3, faults={"lose_readiness": 3}))
    assert len({each.pod for each in trace.actions[-3:]}) == 3


@pytest.mark.costly
def test_a_pass_shows_what_the_replacements_need(app):
    options = {"faults": {"crash_process": 1}, "user_operations": ["delete_pod"]}
    names = action_type_names(counterexample(serving(app, 2, 30, max_user_operations=2, **options)))
    assert (names.count("Crash"), names.count("DeletePod")) == (1, 2)


@pytest.mark.costly
def test_a_set_stays_within_the_fault_limits(app):
    machine = serving(app, 4, faults={"lose_readiness": 3}, max_disturbances=4)
    assert "beyond pairs: 4 sets of up to 3 disturbances" in run_test(machine)


@pytest.mark.costly
def test_four_disturbances_are_tried_only_on_request(app):
    assert "of up to 3 disturbances" in run_test(serving(app, 4, faults={"lose_readiness": 4}))
    assert counterexample(serving(app, 4, faults={"lose_readiness": 4}, max_disturbances=4))


@pytest.mark.costly
@pytest.mark.parametrize("options", [{"max_disturbances": 2}, {"faults": {"lose_readiness": 2}}])
def test_nothing_is_added_if_only_pairs_are_allowed(app, options):
    machine = serving(app, 3, **{"faults": {"lose_readiness": 3}} | options)
    assert "beyond pairs" not in run_test(machine)


@pytest.mark.costly
@pytest.mark.usefixtures("no_climb")
def test_a_margin_claims_all_pairs_only_if_they_were_played(app, request):
    options = {"faults": {"lose_readiness": 3}, "max_disturbances": 2, "margins": True}
    found = "the smallest failing set that was found has 3 disturbances: the readiness probe"
    assert f"margin: {found}" in run_test(serving(app, 3, **options))
    assert_documented(run_test(serving(app, 3, **options), is_brief=True))
    request.getfixturevalue("whole_search")
    survives = "survives every single disturbance and pair of the timelines"
    summary = run_test(serving(app, 3, **options))
    assert f"margin: {survives}; {found}" in summary


@pytest.mark.parametrize("value", [-1, 2.5, "3"])
def test_max_disturbances_is_a_whole_number(app, value):
    with pytest.raises(BadInput, match=r"max_disturbances.*expected a whole number"):
        run_test(serving(app, 1, max_disturbances=value))


def test_the_smallest_set_that_removes_all_support_is_proposed_once():
    def threat(kind, name):
        return Threat(RuleChoice(name), frozenset({Need(kind, name)}), "faults", Turn.FAULT)

    nodes = {"a": "n1", "b": "n1", "c": "n2"}
    needs = [frozenset({Need("pod", pod), Need("node", node)}) for pod, node in nodes.items()]
    supports = [Support(0, False, each) for each in needs]
    threats = [*(threat("pod", pod) for pod in nodes), threat("node", "n1")]
    chosen = propose(threats, {"faults": 3}, 3, supports, [])
    assert chosen == [threat("pod", "c"), threat("node", "n1")]
    passed = [Survived(frozenset(chosen), frozenset())]
    assert propose(threats, {"faults": 3}, 3, supports, passed) is None


@pytest.mark.parametrize(
    ("sets", "largest", "text"),
    [
        (1, 1, "1 set of 1 disturbance,"),
        (1, 3, "1 set of 3 disturbances,"),
        (2, 1, "2 sets of 1 disturbance,"),
        (2, 3, "2 sets of up to 3 disturbances,"),
    ],
)
def test_the_summary_says_up_to_only_if_sizes_can_differ(sets, largest, text):
    search = LineageSearch(3)
    search.sets, search.largest = sets, largest
    assert _describe(search).startswith(text)
