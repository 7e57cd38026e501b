"""Controllers, corpora and replays of 0.7.0 keep their results."""

import pytest
import yaml
from attrs import evolve, frozen

from tests.core.extensions.test_stock_checks import first_finding
from tests.support.paths import ROOT
from wavetank import (
    Action,
    ApiEvent,
    Budget,
    Component,
    CrashNode,
    Model,
    Restrictions,
    Rule,
    Transition,
    add_model,
    always,
    check,
    hunt,
    invariants_for,
    model_named,
    read_trace,
    replay,
    transition,
)
from wavetank.search.hunts.request import HuntRequest
from wavetank.search.walks.corpus import corpus_sequences

pytestmark = pytest.mark.slow

EARLIER = {"wavetank": "0.7.0"}

SERVICE_CONTROLLER = """
from wavetank import Create, CustomKind, Service, add_controller, controller
from wavetank import decode_object, evolve, owner_of

WEBSITE = CustomKind("example.com/v1", "Website")

def reconcile(view, key):
    if (site := view.get(WEBSITE, key)) is None:
        return
    port = 80 + site.spec.get("replicas", 0)
    spec = {"type": "NodePort", "ports": [{"port": port, "nodePort": NODE_PORT}]}
    metadata = {"name": site.metadata.name, "namespace": site.metadata.namespace}
    new = decode_object({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec})
    if (old := view.get(Service, key)) is None:
        yield Create(evolve(new, metadata=evolve(new.metadata, owner_references=(owner_of(site),))))
    elif REPLACES and old.spec.ports[0].port != port:
        yield view.delete(old)

add_controller(controller("sites", WEBSITE, reconcile, owns=(Service,)), singleton=True)
"""


def test_the_allocations_of_a_service_are_not_children_of_its_controller(tmp_path):
    assert first_finding(f"NODE_PORT = None\nREPLACES = True{SERVICE_CONTROLLER}", tmp_path) == ""


def test_an_outdated_service_is_found_although_it_holds_its_node_port(tmp_path):
    found = first_finding(f"NODE_PORT = 30001\nREPLACES = False{SERVICE_CONTROLLER}", tmp_path)
    assert "Service default/home is out of date" in found


def test_an_invariant_sees_each_revision_and_who_has_written_an_address(tank_simulation):
    writes = {}

    @transition("kube", sees=(ApiEvent,))
    def writes_are_recorded(before, action, after, observed):
        writes.update({(each.resource_version, each.kind): each.by for each in observed})
        yield from ()

    cluster = tank_simulation()
    assert cluster.kubectl.delete("service/web")
    writes.clear()
    assert cluster.kubectl.apply(yaml.safe_load(BARE_POD.partition("---")[2]))
    revisions = {revision for revision, _ in writes}
    assert revisions == set(range(min(revisions), max(revisions) + 1))
    assert {kind: by for (_, kind), by in writes.items()}.items() >= {
        ("IPAddress", "kube-apiserver"),
        ("RangeAllocation", "kube-apiserver"),
        ("Service", "kubectl"),
    }
    writes.clear()
    assert cluster.kubectl.delete(cluster.state.stored_objects("IPAddress")[0])
    assert [by for (_, kind), by in writes.items() if kind == "IPAddress"] == ["kubectl"]


BARE_POD = """
{apiVersion: v1, kind: Pod, metadata: {name: x, labels: {app: web}},
 spec: {containers: [{name: c, image: "web:1"}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web},
 spec: {selector: {app: web}, ports: [{port: 80}]}}
"""
DATABASE = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 1
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: c, image: "db:1", volumeMounts: [{name: d, mountPath: /d}]}]}
  volumeClaimTemplates:
  - metadata: {name: d}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""


@pytest.mark.parametrize(
    "manifests, is_converged, key_in_0_7",
    [
        (BARE_POD, False, "kube-0419a63c962c249e"),
        (DATABASE, False, "kube-7d54cb33a99eb779"),
        (DATABASE, True, "kube-e5386f7e796db1a9"),
    ],
    ids=["pod", "storage", "converged"],
)
def test_a_hunt_of_manifests_finds_its_corpus(manifests, is_converged, key_in_0_7, tmp_path):
    (tmp_path / "app.yaml").write_text(manifests)
    restrictions = Restrictions(start_converged=is_converged)
    request = HuntRequest.of(model=str(tmp_path / "app.yaml"), restrictions=restrictions)
    corpus = {key_in_0_7: {"a_target": [[{"do": "crash_node", "node": "n1"}]]}}
    assert list(corpus_sequences(corpus, request.model, request.config)) == [[CrashNode("n1")]]


def test_a_trace_holds_once_a_program_removes_its_defect():
    trace = read_trace(next(ROOT.glob("traces/raft-R3-raft_match_index*")))
    assert replay(evolve(trace, made_by=EARLIER, defect=None)).outcome == "holds"


@frozen
class Count:
    value: int = 0


@frozen
class Increment(Action):
    pass


def test_the_fix_of_a_custom_model_is_not_taken_for_a_correction():
    limit = 9
    rule = Rule(Increment, lambda state, _: Transition(Count(min(state.value + 1, limit))))
    add_model(
        Model(
            name="count",
            config=Count,
            start=lambda config: config,
            rules=(rule,),
            components=(Component("count", lambda state: state),),
            recovery=lambda state: (),
        )
    )

    @always("count")
    def count_stays_small(state):
        assert state.value < 3

    model = model_named("count")
    (trace,) = hunt(model, Count(), invariants_for(model), budget=Budget(steps=50), seed=0).traces
    limit = 2
    assert replay(evolve(trace, made_by=EARLIER)).outcome == "holds"


def test_the_shipped_traces_leave_a_hunt_its_random_walks():
    def actions_of_hunt():
        return HuntRequest.of(model="raft", budget="100").carry_out().kinds

    without_claim = actions_of_hunt()

    @always("raft")
    def group_has_members(group):
        assert group.ids

    assert actions_of_hunt() == without_claim


def test_a_drain_reports_a_bare_pod_once(tmp_path):
    (tmp_path / "pod.yaml").write_text(BARE_POD.partition("---")[0])
    checked = check([str(tmp_path)], budget="1", timelines=False, questions=False)
    assert [line for each in checked.causes for line in each.story].count(
        "it has no controller"
    ) == 1
