"""``whatif`` and ``feasible`` admit the same pods as a simulation of the whole control plane."""

from collections import Counter

import pytest
from attrs import evolve
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.checks.whatif.dumps import decode_items, node, run_whatif, zonal_storage_class
from tests.manifests.inventory.generated import policies, workloads
from tests.support.clock import HANG_SECONDS
from wavetank.checks.whatif.load import load_cluster
from wavetank.core.models import OPERATIONS_MODEL, model_named
from wavetank.engine.placement import decide_placement
from wavetank.engine.placing.questions import Question
from wavetank.invariants.feasibility.deadline import start_deadline
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.inventory.demand import PodDemand
from wavetank.manifests.inventory.workloads import all_workloads, kind_and_key_of
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.users import Apply, Drain, Scale

pytestmark = pytest.mark.slow

NODES = node("n1", cpu=64), node("n2", cpu=64)
SCALABLE = ("Deployment", "StatefulSet")
EXAMPLES = settings.default.max_examples // 8


class Simulation:
    """A cluster to which a user applies objects one at a time."""

    def __init__(self, initial, later):
        config, _ = build_kube_config(Manifests(initial))
        self.model = model_named(OPERATIONS_MODEL)
        self.plane = self.model.start(
            evolve(config, edits=later, max_user_operations=100, warm_up=1)
        )

    def do(self, action):
        """Take the action, then run all components until the pods have stopped changing."""
        self.plane, quiet = self.model.step(self.plane, action).state, 0
        while quiet < 3:
            before = self.plane.objects("Pod")
            for step in self.model.recovery(self.plane):
                if self.model.why_not(self.plane, step) is None:
                    self.plane = self.model.step(self.plane, step).state
            quiet = quiet + 1 if self.plane.objects("Pod") == before else 0

    def pods(self):
        return Counter(pod.metadata.labels["app"] for pod in self.plane.objects("Pod"))


@st.composite
def applications(draw):
    """One to three workloads, of which the one named ``web`` can be scaled."""
    others = [draw(workloads(name)) for name in ("db", "log")[: draw(st.integers(0, 2))]]
    return draw(st.permutations([draw(workloads("web", SCALABLE)), *others]))


@pytest.mark.costly
@settings(max_examples=EXAMPLES)
@given(policies(), applications(), st.integers(0, 6))
def test_whatif_scale_admits_as_many_pods_as_the_model(policy, application, replicas):
    initial, later = (
        decode_items(*NODES, zonal_storage_class(), *policy),
        decode_items(*application),
    )
    manifests, model = Manifests((*initial, *later)), Simulation(initial, later)
    for obj in later:
        model.do(Apply(kind_and_key_of(obj)))

    base = load_cluster(manifests)
    assert Counter({owner.name: n for owner, n in base.ready.items()}) == model.pods()
    wanted = PodDemand(manifests, manifests.of_kind("Node"))
    lacking = {title: each.wanted - each.admitted for title, each in wanted.rejected.items()}
    for each in all_workloads(manifests):
        desired = len(NODES) if each.kind == "DaemonSet" else each.replicas
        assert desired - lacking.get(each.title, 0) == model.pods()[each.name]
    verdict = decide_placement(wanted, Question(), start_deadline(HANG_SECONDS)).verdict
    assert verdict == ("infeasible" if lacking else "feasible")

    web = next(obj for obj in later if obj.metadata.name == "web")
    if replicas != web.spec.replicas:
        model.do(Scale(key_of(web) if web.kind == "Deployment" else kind_and_key_of(web), replicas))
    answer, admitted = run_whatif(f"scale web={replicas}", base), model.pods()["web"]
    assert answer.figures == f"{admitted} of {replicas} replicas ready"
    assert answer.verdict == ("works" if admitted == replicas else "fails")


@pytest.mark.costly
@settings(max_examples=EXAMPLES)
@given(policies(), st.tuples(workloads("web", SCALABLE), workloads("db", ("Deployment",))))
def test_replacements_are_admitted_as_in_the_model(policy, application):
    """The pods are older than the LimitRanges and quotas, so their replacements may be rejected."""
    classes = [each for each in policy if each["kind"].endswith("Class")]
    initial, later = (
        decode_items(*NODES, zonal_storage_class(), *classes),
        decode_items(*application),
    )
    rules = decode_items(*(each for each in policy if each not in classes))
    model = Simulation(initial, (*later, *rules))
    for obj in later:
        model.do(Apply(kind_and_key_of(obj)))
    kinds = (*SCALABLE, "ReplicaSet", "Pod", "PersistentVolumeClaim")
    live = (obj for kind in kinds for obj in model.plane.objects(kind))
    dump, before = Manifests((*initial, *rules, *live)), model.pods()
    for obj in rules:
        model.do(Apply(kind_and_key_of(obj)))
    model.do(Drain("n1"))
    expected = "works" if model.pods() == before else "fails"

    answer = run_whatif("drain n1", load_cluster(dump))
    assert (answer.plan, answer.verdict) == (expected, expected)
    assert run_whatif("lose n1", load_cluster(dump)).verdict == expected
    placement = decide_placement(
        PodDemand(dump, dump.of_kind("Node")), Question(drain=("n1",)), start_deadline(HANG_SECONDS)
    )
    assert placement.verdict in (
        ("feasible", "undecided") if expected == "works" else ("infeasible",)
    )


def test_the_overhead_of_a_runtime_leaves_a_pod_best_effort():
    quota = {"scopes": ["NotBestEffort"], "hard": {"limits.cpu": "200m"}}
    runtime = {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": "vm"}}
    labels = {"app": "db"}
    pod = {"containers": [{"name": "db", "image": "db"}], "runtimeClassName": "vm"}
    template = {"metadata": {"labels": labels}, "spec": pod}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    policy = [
        {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "q"}, "spec": quota},
        runtime | {"handler": "vm", "overhead": {"podFixed": {"cpu": "100m"}}},
    ]
    db = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "db"}, "spec": spec}
    test_replacements_are_admitted_as_in_the_model.hypothesis.inner_test(policy, (db,))
