"""A candidate is rejected if any Service fares worse in a default question."""

import pytest

from tests.checks import small_inputs as small
from wavetank.engine.fixes import remedies
from wavetank.engine.fixes.candidates import Change, Workloads
from wavetank.engine.fixes.proposals import Proposal, Remedy
from wavetank.engine.fixes.question_trials import QuestionTrials
from wavetank.manifests.fixes.edits import edit_manifests
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.manifests.read import read_manifests_text
from wavetank.report.explanation.causes import Cause, CauseKind
from wavetank.search.assumptions.durations import DurationRanges, Range

WEB = "Deployment default/web"
PROBED = small.container(readinessProbe={"tcpSocket": {"port": 80}})


def workloads_of(*objects):
    manifests = read_manifests_text([("input.yaml", small.as_text(objects))])
    return Workloads([manifests], {}, DurationRanges({}, Range(0, 2)))


def only(*chosen):
    return frozenset(Change(each, WEB) for each in chosen)


def setting(path, value):
    return Remedy(lambda of, _: Proposal(path, (of.edit_pod(path, value),)))


@pytest.mark.costly
def test_honouring_taints_on_two_nodes_adds_an_outage_after_a_drain(monkeypatch):
    spread = {
        "maxSkew": 1,
        "topologyKey": "kubernetes.io/hostname",
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": {"matchLabels": {"app": "web"}},
        "matchLabelKeys": ["pod-template-hash"],
    }
    web = small.workload(PROBED, replicas=2, pod={"topologySpreadConstraints": [spread]})
    workloads = workloads_of(small.node("a"), small.node("b"), web)
    honour = setting("topologySpreadConstraints[0].nodeTaintsPolicy", "Honor")
    monkeypatch.setattr("wavetank.engine.fixes.candidates.REMEDIES", (*remedies.REMEDIES, honour))
    trials = QuestionTrials(workloads)
    assert "Deployment web fares worse" in trials.find_harm(only(honour)).reason
    assert trials.find_harm(only(remedies.NODE_SPREAD)) is None
    assert workloads.extended(frozenset(), remedies.HONOUR_TAINTS, WEB) is None


@pytest.mark.costly
def test_a_replica_that_takes_the_room_of_another_service_is_withdrawn():
    large = small.container(cpu="1200m", readinessProbe={"tcpSocket": {"port": 80}})
    strategy = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    web, api = small.workload(large, strategy=strategy), small.workload(large, name="api")
    workloads = workloads_of(*map(small.node, "abc"), web, api)
    repair = QuestionTrials(workloads).repair(only(remedies.MORE_REPLICAS), may_scale=False)
    assert not repair.candidate and "fares worse" in repair.rejected[WEB]


def test_a_single_pod_is_not_kept_apart_from_itself():
    workloads = workloads_of(*map(small.node, "abc"), small.workload())
    apart = only(remedies.NODE_SPREAD, remedies.ANTI_AFFINITY, remedies.BUDGET)
    assert not workloads.permitted(apart)
    assert workloads.permitted(apart | only(remedies.MORE_REPLICAS)) > apart


@pytest.mark.parametrize(
    ("annotations", "has_zones"),
    [({}, False), ({"service.beta.kubernetes.io/aws-load-balancer-type": "nlb"}, True)],
)
def test_a_spread_over_zones_needs_a_sign_of_zones(annotations, has_zones):
    service = small.service()
    service["metadata"]["annotations"] = annotations
    workloads, spread = (
        workloads_of(small.workload(replicas=2), service),
        only(remedies.ZONE_SPREAD),
    )
    assert bool(workloads.permitted(spread)) == has_zones
    workloads.learn((), [Cause(kind=CauseKind.SAME_ZONE, text="", workload=WEB)])
    assert workloads.permitted(spread)


def test_two_spreads_do_not_replace_each_other():
    workloads = workloads_of(*map(small.node, "abc"), small.workload(replicas=2))
    source = workloads.source_of(WEB)
    edits = workloads.edits(only(remedies.NODE_SPREAD, remedies.ZONE_SPREAD), source)
    (fixed,) = all_pod_sources(edit_manifests(source, edits))
    assert len({each.topology_key for each in fixed.spec.topology_spread_constraints}) == 2


@pytest.mark.parametrize("replicas", [1, 3])
def test_a_data_store_gets_no_replica(replicas):
    workloads = workloads_of(small.workload(small.container("kafka"), replicas=replicas))
    assert workloads.extended(frozenset(), remedies.MORE_REPLICAS, WEB) is None


def test_a_priority_joins_the_highest_class_before_it_outranks_it():
    dns = small.workload(name="dns", pod={"priorityClassName": "critical"})
    workloads = workloads_of(small.workload(), dns, small.obj("PriorityClass", "critical", value=9))
    equal, higher = (workloads.proposal(Change(remedies.PRIORITY, WEB, n)) for n in (1, 2))
    assert equal.text == "priorityClassName: critical" and "preempt" not in equal.caveat
    assert "can then preempt those of Deployment dns" in higher.caveat
    assert "larger nodes" in equal.caveat
