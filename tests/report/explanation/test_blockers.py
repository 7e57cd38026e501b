"""A cause names the object in the way and each disturbance, and blames nothing else."""

from pathlib import Path

import pytest
import yaml
from hypothesis.stateful import invariant

from tests.report.explanation.scenarios import (
    PROBE,
    budget,
    explain,
    node,
    requests,
    resource,
    service,
    serving,
    start,
    workload,
)
from tests.report.explanation.test_control_plane import lines
from tests.stateful.apps import cause_of, counterexample
from tests.support.cause_oracle import unmentioned
from wavetank import Behaviour
from wavetank.core.traces.trace import with_section
from wavetank.report.explanation.causes import CauseKind
from wavetank.stateful import FullMachine, KubeMachine, within_seconds

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:.*nothing reads the cluster")]

NODES = node("n1"), node("n2")
HOST_PORT = {"ports": [{"containerPort": 8080, "hostPort": 80}]}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def ready(state):
    return state.ready_pods("web")


def on(name):
    return {"nodeSelector": {"kubernetes.io/hostname": name}}


def apart_from(*apps):
    key = "kubernetes.io/hostname"
    terms = [{"labelSelector": {"matchLabels": {"app": e}}, "topologyKey": key} for e in apps]
    rules = {"requiredDuringSchedulingIgnoredDuringExecution": terms}
    return {"affinity": {"podAntiAffinity": rules}}


def needing(name, replicas, needed, **options):
    found = workload(name, replicas, {"readinessProbe": PROBE}, **options)
    found["spec"]["template"]["metadata"]["annotations"] = {"wavetank.dev/probe-needs": needed}
    return found


def simulate(tank_simulation, *objects, **options):
    Path("app.yaml").write_text(yaml.safe_dump_all(objects))
    return tank_simulation("app.yaml", check_model=False, **options)


def details(cluster):
    found = explain(cluster, serving).lines()
    return [each.strip().partition(" (app.yaml")[0] for each in found if each.startswith("  ")]


@pytest.mark.parametrize(
    ("web", "cache", "why"),
    [
        ({}, {"pod": apart_from("web")}, "their podAntiAffinity selects it"),
        ({"pod": apart_from("cache")}, {}, "its podAntiAffinity selects them"),
        ({"container": HOST_PORT}, {"container": HOST_PORT}, "they use its host port"),
    ],
)
def test_the_neighbour_that_excludes_a_pod(tank_simulation, web, cache, why):
    others = workload("cache", 1, **cache), workload("docs", 2)
    cluster = start(tank_simulation, *NODES, workload("web", 0, **web), *others)
    cluster.kubectl.scale("cache", 2)
    cluster.run_for(1)
    cluster.kubectl.scale("web", 1)
    cluster.run_for(1)
    assert details(cluster) == [
        f"the pods of Deployment cache keep it off n1, n2: {why}",
        "a user scaled Deployment cache from 1 to 2 2 s ago",
    ]


def test_the_autoscaler_of_the_neighbour_that_fills_the_eligible_node(tank_simulation):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "cache"}
    spec = {"scaleTargetRef": target, "minReplicas": 1, "maxReplicas": 2}
    cluster = start(
        tank_simulation,
        *NODES,
        workload("web", 0, requests(cpu="1"), pod=on("n1")),
        workload("cache", 1, requests(cpu="600m"), pod=on("n1")),
        workload("elsewhere", 1, requests(cpu="2"), pod=on("n2")),
        resource("autoscaling/v2", "HorizontalPodAutoscaler", "cache", spec=spec),
    )
    cluster.kubectl.set_load("cache", cpu="2")
    cluster.run_for(60)
    cluster.kubectl.scale("web", 1)
    cluster.run_for(1)
    assert explain(cluster, serving).lines()[2].startswith("Deployment cache holds the most cpu")
    (scaled,) = details(cluster)
    assert scaled.startswith("HorizontalPodAutoscaler cache scaled Deployment cache from 1 to 2")


def test_the_neighbour_that_takes_the_last_pod_slots(tank_simulation):
    small = node("n1")
    small["status"]["allocatable"]["pods"] = "3"
    cluster = start(tank_simulation, small, workload("web", 2), workload("cache", 1))
    cluster.kubectl.scale("web", 3)
    cluster.run_for(1)
    assert details(cluster)[-2].startswith("Deployment cache holds ")


def test_the_neighbour_that_uses_the_quota(tank_simulation):
    quota = resource("v1", "ResourceQuota", "team", spec={"hard": {"requests.cpu": "1"}})
    web, cache = (
        workload("web", 1, requests(cpu="300m")),
        workload("cache", 2, requests(cpu="300m")),
    )
    cluster = start(tank_simulation, *NODES, quota, web, cache)
    cluster.kubectl.scale("web", 2)
    cluster.run_for(1)
    assert details(cluster) == ["Deployment cache uses requests.cpu=600m"]


def test_the_pod_that_holds_the_volume(tank_simulation):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    volumes = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    mount = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    cluster = start(
        tank_simulation,
        *NODES,
        resource("v1", "PersistentVolumeClaim", "data", spec=spec),
        workload("web", 0, mount, pod=volumes | on("n2")),
        workload("backup", 1, mount, pod=volumes | on("n1")),
    )
    cluster.kubectl.scale("web", 1)
    cluster.run_for(30)
    (holder,) = details(cluster)
    assert holder.endswith("of Deployment backup uses the claim data on n1")


@pytest.mark.filterwarnings("ignore:.*drain")
def test_the_budget_that_blocks_a_drain_is_named_after_a_cascade(tank_simulation):
    dns = workload("dns", 1, pod=on("n1")), service("dns")
    web = needing("web", 2, "dns", pod=apart_from("web"))
    cluster = simulate(tank_simulation, *NODES, web, budget("web", minAvailable=2), *dns)
    cluster.kubectl.drain("n1")
    cluster.run_for(120)
    text = "\n".join(explain(cluster, ready).lines())
    assert "needs dns" in text and "was evicted by the drain of n1 120 s ago" in text
    assert text.count("PodDisruptionBudget web refuses the eviction") == 1


@pytest.mark.costly
def test_a_webhook_that_has_recovered_is_named_with_what_it_needs(tank_simulation):
    webhook = {
        "name": "guard.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {"service": {"name": "guard", "namespace": "default", "port": 80}},
        "objectSelector": {"matchLabels": {"app": "web"}},
        "rules": [
            {
                "apiGroups": [""],
                "apiVersions": ["v1"],
                "operations": ["CREATE"],
                "resources": ["pods"],
            }
        ],
    }
    kind = "ValidatingWebhookConfiguration"
    cluster = simulate(
        tank_simulation,
        *NODES,
        *(workload("web", 1), needing("guard", 1, "dns"), workload("dns", 1)),
        *(service("guard"), service("dns")),
        resource("admissionregistration.k8s.io/v1", kind, "guard", webhooks=[webhook]),
        durations={"web": {"startup": 100}},
    )
    cluster.kubectl.scale("dns", 0)
    cluster.run_for(60)
    cluster.kubectl.delete(cluster.state.pods_of("web")[0])
    cluster.run_for(40)
    cluster.kubectl.scale("dns", 1)
    cluster.run_for(70)
    text = "\n".join(explain(cluster, serving).lines())
    assert "before it listens" in text
    assert " s ago: the API server rejects a new Pod: webhook guard.example.com" in text
    assert "fails its readiness probe, which needs dns" in details(cluster)[0]
    assert details(cluster)[1].startswith("a user scaled Deployment dns from 1 to 0")


def test_a_rollout_is_not_blamed_for_a_leak_that_the_old_pods_had(tank_simulation):
    limit = {"resources": {"limits": {"memory": "128Mi"}}}
    leak = Behaviour(memory="60Mi", leaks="2Mi")
    web = workload("web", 1, limit, strategy={"type": "Recreate"})
    cluster = start(tank_simulation, *NODES, web, behaviours={"web:v1": leak})
    cluster.run_for(50)
    cluster.kubectl.rollout_restart("web")
    cluster.run_for(20)
    assert cluster.run_until(lambda state: not state.serving_pods("web"), within=200)
    killed = explain(cluster, serving).causes[0]
    assert killed.kind is CauseKind.OOM_KILLED and killed.trigger is None


@pytest.mark.costly
def test_a_cause_mentions_each_disturbance_that_survives_shrinking():
    web, cache = workload("web", 1, pod=apart_from("cache")), workload("cache", 1)
    Path("app.yaml").write_text(yaml.safe_dump_all([*NODES, node("n3"), web, cache]))

    class Crowded(KubeMachine):
        manifests = "app.yaml"
        start_converged = True
        faults, user_operations, vary = {}, ["drain"], ()
        max_user_operations = 2

        @invariant()
        @within_seconds(60)
        def web_serves(self):
            assert self.state.serving_pods("web")

    trace = counterexample(Crowded, examples=20, stateful_step_count=20)
    assert "the pods of Deployment cache keep it off" in cause_of(trace)
    assert not unmentioned(trace)
    assert len(unmentioned(with_section(trace, "Cause", ["web is down"]))) == 2


@pytest.mark.costly
def test_an_own_invariant_is_explained_by_an_outage_only_if_it_read_what_that_affects(
    tank_simulation,
):
    Path("app.yaml").write_text(yaml.safe_dump_all([workload("web", 2), service("web")]))
    cluster = tank_simulation("app.yaml", machine=FullMachine, check_model=False)
    assert cluster.inject("crash", 2) and cluster.inject("crash", 3)
    cluster.run_for(10)

    def revisions(state):
        assert all(server.store.revision == 1 for _, server in state.etcd.servers())

    def nodes(state):
        assert len(state.objects("Node")) == 7

    def pods(state):
        assert len(state.pods_of("web")) == 7

    def endpoints(state):
        assert len(state.ready_endpoints("web")) == 1

    assert lines(cluster, revisions) == lines(cluster, nodes) == lines(cluster, pods) == ()
    assert cluster.inject("crash_node", cluster.state.pods_of("web")[0].spec.node_name)
    cluster.run_for(100)
    assert lines(cluster, endpoints)[1].startswith("etcd has no quorum")
    assert lines(cluster, nodes) == ()


def test_the_time_of_a_loss_counts_from_the_failure(tank_simulation):
    cluster = start(tank_simulation, *NODES, workload("web", 1, pod=on("n1")))
    cluster.inject("crash_node", "n1")
    cluster.run_for(500)
    assert "ran on node n1, which went down 500 s ago" in "\n".join(explain(cluster, ready).lines())


def test_a_dependency_that_is_starting_is_described_as_it_is_now(tank_simulation):
    cache = workload("cache", 1, {"readinessProbe": PROBE}, strategy={"type": "Recreate"})
    objects = needing("web", 1, "cache"), cache, service("cache")
    cluster = start(tank_simulation, *objects, options={"durations": {"cache": {"startup": 90}}})
    cluster.kubectl.rollout_restart("cache")
    cluster.run_for(60)
    (starting,) = [e for e in explain(cluster, ready).causes if e.kind is CauseKind.STARTING]
    assert 55 <= starting.seconds <= 60
