"""An ordinary day with some manifests: what a rollout or a drain does, shown by a run."""

from pathlib import Path

import pytest

from wavetank.checks.operation_findings import merge_findings
from wavetank.checks.routine_operations import OperationsResult, simulate_operations
from wavetank.checks.runner import adjust_for_generated_nodes, run_static_checks
from wavetank.core.traces.replay import replay
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.engine.operations.plans import OperationKind
from wavetank.manifests import read_manifests
from wavetank.manifests.inventory.configuration import build_kube_config

pytestmark = pytest.mark.slow

NODE = """
apiVersion: v1
kind: Node
metadata: {name: w%d, labels: {kubernetes.io/hostname: w%d, kubernetes.io/os: linux}}
status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110", ephemeral-storage: 50Gi}}
---"""
SHOP = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: %d
  strategy: {rollingUpdate: {maxUnavailable: %s}}
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
        - {name: main, image: "shop:1", resources: {requests: {cpu: "%s"}}, readinessProbe: {exec: {command: [ready]}}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 80}]}
"""  # noqa: E501
LOAD = """
apiVersion: batch/v1
kind: Job
metadata: {name: load}
spec:
  template:
    metadata: {labels: {app: load}}
    spec: {restartPolicy: Never, containers: [{name: main, image: "load:1"}]}
---
apiVersion: v1
kind: Service
metadata: {name: load}
spec: {selector: {app: load}, ports: [{port: 80}]}
"""
DB = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  replicas: 2
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: main, image: "db:1"}]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: log}
spec:
  selector: {matchLabels: {app: log}}
  template:
    metadata: {labels: {app: log}}
    spec: {containers: [{name: main, image: "log:1"}]}
"""
BUDGET = """---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: shop}
spec: {selector: {matchLabels: {app: shop}}, minAvailable: %d}
"""
NODES = "".join(NODE % (n, n) for n in (1, 2))


def simulate_manifest_operations(tmp_path: Path, text: str) -> OperationsResult:
    path = tmp_path / "shop.yaml"
    path.write_text(text)
    config, _ = build_kube_config(read_manifests([str(path)]))
    return simulate_operations(config, None, lambda progress: None)


@pytest.mark.parametrize(
    ("text", "outcomes"),
    [
        (SHOP % (2, 0, "100m") + BUDGET % 1, []),
        (DB, []),
        (LOAD, []),
        (
            SHOP % (1, 0, "100m"),
            [("service_keeps_ready_pod_during_operations", "Service default/shop")],
        ),
        (
            SHOP % (2, "100%", "100m"),
            [("service_keeps_ready_pod_during_operations", "Service default/shop")],
        ),
        (
            SHOP % (2, 0, "100m") + BUDGET % 2,
            [("planned_node_drain_completes", "PodDisruptionBudget default/shop")],
        ),
        (SHOP % (2, 0, "5"), [("workload_reaches_desired_ready_pods", "Deployment default/shop")]),
    ],
    ids=[
        "fine",
        "stateful",
        "job-ends",
        "one-replica",
        "all-at-once",
        "budget-blocks",
        "too-large",
    ],
)
def test_an_outcome_is_shown_by_a_run_that_can_be_replayed(tmp_path, text, outcomes) -> None:
    day = simulate_manifest_operations(tmp_path, NODES + text)
    assert [(outcome.invariant, outcome.about) for outcome in day.outcomes] == outcomes
    assert len(day.tried) == day.possible
    assert all(replay(outcome.trace).outcome == "same" for outcome in day.outcomes)


def test_static_finding_keeps_its_message_and_gains_a_trace(tmp_path) -> None:
    day = simulate_manifest_operations(tmp_path, NODES + SHOP % (2, 0, "100m") + BUDGET % 2)
    manifests = read_manifests([str(tmp_path / "shop.yaml")])
    config, _ = build_kube_config(manifests)
    (cause,) = merge_findings(tuple(run_static_checks(manifests, config)), day.outcomes)
    assert "minAvailable 2" in cause.story[0]
    assert cause.shown is not None
    assert list(cause.happened)[:2] == ["a user drains node w1", "node w1 is cordoned"]


def test_simulated_finding_names_the_user_operation(tmp_path) -> None:
    """Two pods of 3 CPUs on two nodes of 4: while one node is drained its pod has no place."""
    day = simulate_manifest_operations(tmp_path, NODES + SHOP % (2, 1, "3"))
    (cause,) = merge_findings((), day.outcomes)
    assert cause.name == "a drain leaves pods without a place"
    assert cause.story[0].endswith("has too few ready pods when a user drains node w1")
    assert cause.weight is Severity.WARNING


RECREATE = SHOP.replace("{rollingUpdate: {maxUnavailable: %s}}", "{type: Recreate}")
ONE_A_NODE = "ports: [{containerPort: 80, hostPort: 80}], resources"


@pytest.mark.parametrize(
    ("text", "names"),
    [
        (RECREATE % (2, "1"), {"a rollout takes all pods at once": "use strategy RollingUpdate"}),
        (
            DB.replace("replicas: 2", "replicas: 1")
            + SHOP.split("---")[1].replace("shop", "db").join(("---", "")),
            {
                "a rollout takes all pods at once": "run at least two replicas",
                "a drain is an outage": "run at least 2",
            },
        ),
        (
            SHOP.replace("resources", ONE_A_NODE) % (2, 1, "1"),
            {"a drain leaves pods without a place": "add a node"},
        ),
    ],
    ids=["recreate", "one-stateful-pod", "host-port"],
)
def test_suggested_fixes_are_applicable(tmp_path, text, names) -> None:
    causes = list(merge_findings((), simulate_manifest_operations(tmp_path, NODES + text).outcomes))
    assert {cause.name for cause in causes} == set(names)
    assert all(cause.suggestion.startswith(names[cause.name]) for cause in causes)
    assert all(cause.weight is Severity.WARNING for cause in causes)


def test_pdb_is_not_blamed_for_unschedulable_replacement_pods(tmp_path) -> None:
    """One node: whoever is evicted has nowhere to go, and the other pod is kept."""
    day = simulate_manifest_operations(tmp_path, NODE % (1, 1) + SHOP % (2, 1, "1") + BUDGET % 1)
    (cause,) = merge_findings((), day.outcomes)
    assert (cause.name, cause.weight) == ("a drain never ends", Severity.WARNING)
    assert cause.story[1] == "the budget is waiting for 1 pod to be scheduled"


def test_slow_cluster_is_not_judged_before_it_converges(tmp_path) -> None:
    """Each pod has to be ready for ten minutes before the next one is made."""
    slow = DB.split("---")[0].replace("replicas: 2", "replicas: 2\n  minReadySeconds: 600")
    service = SHOP.split("---")[1].replace("shop", "db")
    assert simulate_manifest_operations(tmp_path, f"{NODES}{slow}---{service}").outcomes == ()


@pytest.mark.parametrize(("more", "names"), [("", ["a quota refuses pods"]), ("LimitRange", [])])
def test_quota_requires_resources_and_is_reported_once(tmp_path, more, names) -> None:
    """Pods that are missing in the runs because of the quota are not reported a second time."""
    quota = "---\n{apiVersion: v1, kind: %s, metadata: {name: q}, spec: {%s}}\n"
    text = NODES + DB.split("---")[0] + quota % ("ResourceQuota", 'hard: {limits.cpu: "4"}')
    if more:
        text += quota % (more, "limits: [{type: Container, default: {cpu: 100m}}]")
    day = simulate_manifest_operations(tmp_path, text)
    manifests = read_manifests([str(tmp_path / "shop.yaml")])
    causes = merge_findings(
        tuple(run_static_checks(manifests, build_kube_config(manifests)[0])), day.outcomes
    )
    assert [cause.name for cause in causes if cause.weight is Severity.WRONG] == names


def test_outage_explanation_is_about_the_named_service(tmp_path) -> None:
    """One Service has one pod, the other two: only of the second it takes two drains."""
    alone = (SHOP % (1, 0, "100m")).replace("shop", "alone")
    nodes = "".join(NODE % (number, number) for number in (1, 2, 3))
    day = simulate_manifest_operations(tmp_path, nodes + alone + "---" + SHOP % (2, 0, "100m"))
    output = {
        outcome.about for outcome in day.outcomes if outcome.plan.kind is OperationKind.DRAINS
    }
    assert output == {"Service default/shop"}


CLAIMS = """
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: fast}
provisioner: disks.example.com
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 1
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: main, image: "db:1"}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {%s accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""


@pytest.mark.costly
@pytest.mark.parametrize("named", ["", "storageClassName: gp2,", "storageClassName: fast,"])
def test_storage_class_absent_from_manifests_is_assumed_to_exist(tmp_path, named) -> None:
    assert not simulate_manifest_operations(tmp_path, CLAIMS % named).outcomes


@pytest.mark.costly
def test_node_count_is_not_assumed_without_node_manifests(tmp_path) -> None:
    """Three pods that keep apart, in three generated zones: a fourth may well be there."""
    term = "{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: shop}}}"
    apart = f"{{podAntiAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: [{term}]}}}}"
    text = SHOP.replace("containers:", f"affinity: {apart}\n      containers:")
    day = simulate_manifest_operations(tmp_path, text % (3, 1, "100m"))
    assert "workload_reaches_desired_ready_pods" in {outcome.invariant for outcome in day.outcomes}
    manifests = read_manifests([str(tmp_path / "shop.yaml")])
    assert not [
        cause
        for cause in adjust_for_generated_nodes(merge_findings((), day.outcomes), manifests)
        if cause.about_nodes
    ]
