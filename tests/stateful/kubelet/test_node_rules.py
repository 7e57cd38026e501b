"""Rules of nodes whose tests need faults, traffic or cgroups, and so run only on the model."""

import pytest

from tests.checks import small_inputs as small
from tests.report.explanation.scenarios import explain
from wavetank import Behaviour
from wavetank.stateful import KubeMachine, NetworkMachine

pytestmark = pytest.mark.slow

CLAIM = small.obj(
    "PersistentVolumeClaim",
    "data",
    spec={"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
)
MOUNTS_CLAIM = {
    "containers": [
        {"name": "db", "image": "db:1", "volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    ],
    "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
}


def app(name, port=80, **spec):
    labels = {"app": name}
    spec = {"containers": [{"name": name, "image": f"{name}:1"}], **spec}
    template = {"metadata": {"labels": labels}, "spec": spec}
    return [
        small.obj(
            "Deployment", name, spec={"selector": {"matchLabels": labels}, "template": template}
        ),
        small.obj("Service", name, spec={"selector": labels, "ports": [{"port": port}]}),
    ]


def cause(cluster):
    return " ".join(explain(cluster, lambda state: state.serving_pods("db")).lines())


@pytest.fixture
def start(tank_simulation, tmp_path):
    def start(*objects, **options):
        path = tmp_path / "app.yaml"
        path.write_text(small.as_text(objects))
        return tank_simulation(path, **options)

    return start


@pytest.mark.parametrize(("timeout", "least", "most"), [(0, 400, 560), (None, 0, 60)])
def test_a_deleted_node_holds_a_mounted_volume_for_six_minutes(start, timeout, least, most):
    cluster = start(CLAIM, *app("db", **MOUNTS_CLAIM))
    node = cluster.state.pods_of("db")[0].spec.node_name
    began = cluster.state.clock
    assert cluster.kubectl.delete_node(node, drain_timeout=timeout)
    assert cluster.run_until(
        lambda state: any(each.spec.node_name != node for each in state.ready_pods("db")),
        within=most,
    )
    assert cluster.state.clock - began >= least


@pytest.mark.costly
def test_a_cause_names_the_deleted_node_that_holds_a_volume(start):
    cluster = start(CLAIM, *app("db", **MOUNTS_CLAIM))
    cluster.kubectl.delete_node("n1", drain_timeout=0)
    cluster.run_for(100)
    assert "node n1 was deleted with it mounted" in cause(cluster)
    assert cluster.converge()
    assert cluster.state.ready_pods("db")


@pytest.mark.parametrize(
    ("behaviour", "seconds"),
    [(Behaviour(memory="70Mi"), 1), (Behaviour(memory="44Mi", leaks="1Mi"), 21)],
)
def test_the_memory_limit_of_a_pod_binds_the_sum_of_its_containers(start, behaviour, seconds):
    containers = [{"name": name, "image": "db:1"} for name in "ab"]
    objects = app("db", containers=containers, resources={"limits": {"memory": "128Mi"}})
    cluster = start(*objects, behaviours={"db:1": behaviour}, start_converged=False)
    cluster.run_for(seconds + 6)
    killed, other = cluster.state.pods_of("db")[0].status.container_statuses
    ended = killed.last_state.terminated
    assert ended.reason == "OOMKilled"
    assert ended.finished_at - other.state.running.started_at >= seconds
    assert other.restart_count == 0
    assert cluster.run_until(lambda state: not state.ready_pods("db"), within=60)
    assert "OOMKilled at its pod's limit of 128Mi" in cause(cluster)


@pytest.mark.parametrize("machine", [KubeMachine, NetworkMachine])
@pytest.mark.parametrize(("broken", "healthy"), [("a", "b"), ("b", "a")])
def test_pods_that_share_a_host_do_not_answer_for_each_other(start, machine, broken, healthy):
    spec = {"hostNetwork": True, "nodeSelector": {"kubernetes.io/hostname": "n1"}}
    behaviours = {f"{broken}:1": Behaviour(closes_after=100)}
    cluster = start(
        *app("a", 80, **spec), *app("b", 81, **spec), machine=machine, behaviours=behaviours
    )
    assert len({each.status.pod_ip for each in cluster.state.objects("Pod")}) == 1
    assert not cluster.state.failing_requests(broken)
    assert cluster.converge()
    cluster.run_for(101)
    assert cluster.state.failing_requests(broken)
    assert not cluster.state.failing_requests(healthy)
