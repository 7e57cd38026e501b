"""An invariant whose file imports z3 is skipped only where its queries prove that it holds."""

import pytest
import z3
from attrs import evolve

from wavetank import always
from wavetank.core.extensions import lookup_invariant
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.users import Cordon


@pytest.fixture(scope="module")
def start():
    return KUBE.start(KUBE.config())


def messages(function, *states):
    always("kube")(function)
    check = lookup_invariant(KUBE, function.__name__, "").check
    return [list(check(each)) for each in states]


def test_it_runs_again_only_for_other_objects(start):
    calls = []

    def no_cordon(cluster):
        calls.append(1)
        cordons = [node.spec.unschedulable for node in cluster.objects("Node")]
        assert z3.is_false(z3.simplify(z3.Or(cordons))), "cordoned"

    assert messages(no_cordon, start, evolve(start, clock=5), start) == [[], [], []]
    assert len(calls) == 1
    cordoned = KUBE.step(start, Cordon("n1")).state
    assert messages(no_cordon, start, cordoned, cordoned) == [[], ["cordoned"], ["cordoned"]]


def test_a_query_that_depends_on_another_is_not_taken_for_it(start):
    def second_node_stays_open(cluster):
        if cluster.get("Node", "n1").spec.unschedulable:
            assert not cluster.get("Node", "n2").spec.unschedulable, "both"

    one = KUBE.step(start, Cordon("n1")).state
    both = KUBE.step(one, Cordon("n2")).state
    assert messages(second_node_stays_open, start, one, start, both) == [[], [], [], ["both"]]


def reads_a_field(cluster):
    assert cluster.objects("Node") and cluster.clock < 5, "late"


def checks_the_class(cluster):
    assert not isinstance(cluster, ControlPlane) or cluster.clock < 5, "late"


def catches_everything(cluster):
    try:
        clock = cluster.clock
    except BaseException:
        clock = 0
    assert clock < 5, "late"


@pytest.mark.parametrize("function", [reads_a_field, checks_the_class, catches_everything])
def test_any_other_read_gets_the_state_itself(start, function):
    assert messages(function, start, start, evolve(start, clock=5)) == [[], [], ["late"]]
