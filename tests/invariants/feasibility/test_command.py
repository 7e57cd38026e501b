"""``wavetank feasible`` on manifests and dumps: its questions, what it assumes, what it refuses."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.invariants.feasibility.clusters import HOST, REQUIRED, ZONE, placement_problem
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.invariants.feasibility.grouping import scheduling_signature
from wavetank.manifests import read_manifests
from wavetank.manifests.dump import read_dump

Ask = Callable[..., tuple[int, str]]
WEB = {"matchLabels": {"app": "web"}}
APART = {"labelSelector": WEB, "topologyKey": HOST}
DISK = {"accessModes": ["ReadWriteOnce"], "storageClassName": "disks"}
CLAIM = {**DISK, "resources": {"requests": {"storage": "1Gi"}}}
SIZELESS = {
    "metadata": {"name": "d"},
    "spec": CLAIM | {"resources": {"requests": {"storage": None}}},
}


@pytest.fixture
def ask(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> Ask:
    def run(objects: list[Any], *options: str) -> tuple[int, str]:
        path = tmp_path / "cluster.json"
        path.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
        code = main(["feasible", str(path), *options])
        return code, " ".join(" ".join(capsys.readouterr()).split())

    return run


def obj(kind: str, name: str, version: str = "v1", labels: Any = None, **parts: Any) -> Any:
    return {
        "apiVersion": version,
        "kind": kind,
        "metadata": {"name": name, "labels": labels},
        **parts,
    }


def nodes(zones: str = "abc", cpu: str = "4") -> list[Any]:
    status = {"allocatable": {"cpu": cpu, "pods": "110"}}
    return [
        obj("Node", f"n{n}", labels={ZONE: zone}, status=status) for n, zone in enumerate(zones)
    ]


def spec(cpu: str = "1", said: str = "requests", **more: Any) -> dict[str, Any]:
    return {"containers": [{"name": "c", "image": "i", "resources": {said: {"cpu": cpu}}}], **more}


def pod(name: str, cpu: str = "1", **more: Any) -> Any:
    return obj("Pod", name, labels={"app": name.partition("-")[0]}, spec=spec(cpu, **more))


def web_workload(of: Any, kind: str = "Deployment", **more: Any) -> Any:
    template = {"metadata": {"labels": {"app": "web"}}, "spec": of}
    return obj(kind, "web", "apps/v1", spec={"selector": WEB, "template": template, **more})


def assert_output(done: tuple[int, str], code: int, words: str = "") -> None:
    assert done[0] == code and words in done[1], done


def test_lose_option_checks_node_loss(ask: Ask) -> None:
    cluster = [*nodes("aab"), web_workload(spec("2"), replicas=4)]
    assert_output(ask(cluster, "--lose", "1"), 0, "after losing any 1 node (3 cases")
    assert_output(ask(cluster, "--lose", "zone"), 1, f"after losing {ZONE}=a (2 nodes)")
    assert json.loads(ask(cluster, "--lose", "2", "--format=json")[1])["without_nodes"] == [
        "n0",
        "n1",
    ]


def test_a_zone_that_is_not_ready_still_counts_for_a_spread(ask: Ask) -> None:
    spread = APART | {"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
    cluster = [*nodes(), web_workload(spec(topologySpreadConstraints=[spread]), replicas=3)]
    assert_output(ask(cluster, "--lose", "zone"), 0, "assumed: lost nodes are deleted")
    assert_output(
        ask(cluster, "--lose", "zone", "--not-ready"), 1, "topology spread of Deployment web"
    )


def test_a_drain_within_a_budget(ask: Ask) -> None:
    def cluster(least: int) -> list[Any]:
        budget = obj(
            "PodDisruptionBudget", "b", "policy/v1", spec={"selector": WEB, "minAvailable": least}
        )
        return [*nodes("ab"), pod("web-1", nodeName="n0"), pod("web-2", nodeName="n0"), budget]

    assert_output(
        ask(cluster(1), "--drain", "n0"),
        0,
        "remove pod web-1 from n0 - schedule 1 pod of Pod web-1 and 1 similar on n1",
    )
    assert_output(ask(cluster(2), "--drain", "n0"), 1, "PodDisruptionBudget b allows 0 disruptions")


def test_rollout_needs_a_spare_node_unless_anti_affinity_is_per_revision(ask: Ask) -> None:
    def cluster(**keys: Any) -> list[Any]:
        return [
            *nodes(),
            web_workload(
                spec(affinity={"podAntiAffinity": {REQUIRED: [APART | keys]}}), replicas=3
            ),
        ]

    assert_output(
        ask(cluster(), "--rollout"), 1, "a surge pod must be scheduled before any old pod"
    )
    assert_output(
        ask(cluster(matchLabelKeys=["pod-template-hash"]), "--rollout", "deployment/web"), 0
    )


def test_a_daemon_set_that_surges_needs_room_for_two(ask: Ask) -> None:
    surge = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    assert_output(ask([*nodes(), web_workload(spec("3"), "DaemonSet")], "--rollout"), 0)
    assert_output(
        ask([*nodes(), web_workload(spec("3"), "DaemonSet", updateStrategy=surge)], "--rollout"),
        1,
        "free cpu",
    )


def test_preemption_uses_the_templates_priority_class(ask: Ask) -> None:
    high = obj("PriorityClass", "high", "scheduling.k8s.io/v1", value=10)
    cluster = [
        *nodes("a"),
        pod("batch", "3", nodeName="n0"),
        web_workload(spec("2", priorityClassName="high")),
    ]
    assert_output(ask([*cluster, high]), 1, "use --preempt to allow their preemption")
    assert_output(ask([*cluster, high], "--preempt"), 0, "remove pod batch from n0")
    assert_output(ask([*cluster, high | {"preemptionPolicy": "Never"}], "--preempt"), 1)


def test_resources_added_by_admission_are_counted(ask: Ask) -> None:
    assert_output(ask([*nodes(), web_workload(spec("5", "limits"))]), 1, "requesting cpu 5")
    limits = obj(
        "LimitRange", "l", spec={"limits": [{"type": "Container", "default": {"cpu": "6"}}]}
    )
    assert_output(
        ask([*nodes(), limits, web_workload({"containers": [{"name": "c", "image": "i"}]})]),
        1,
        "cpu 6",
    )
    vm = obj(
        "RuntimeClass", "vm", "node.k8s.io/v1", handler="vm", overhead={"podFixed": {"cpu": "6"}}
    )
    assert_output(
        ask([*nodes(), vm, web_workload(spec(runtimeClassName="vm"))]), 1, "requesting cpu 7"
    )


def test_operator_owned_workload_is_counted(ask: Ask) -> None:
    owned = web_workload(spec("5"))
    owner = {"apiVersion": "x.org/v1", "kind": "Shop", "name": "s", "uid": "1", "controller": True}
    owned["metadata"]["ownerReferences"] = [owner]
    assert_output(ask([*nodes(), owned]), 1)


def stateful_set_cluster(replicas: int, provisioner: str) -> list[Any]:
    templates = [{"metadata": {"name": "data"}, "spec": CLAIM}]
    waits = {"provisioner": provisioner, "volumeBindingMode": "WaitForFirstConsumer"}
    return [
        *nodes("ab"),
        obj("StorageClass", "disks", "storage.k8s.io/v1", **waits),
        web_workload(spec(), "StatefulSet", replicas=replicas, volumeClaimTemplates=templates),
    ]


def local_volume(name: str, node: str) -> Any:
    terms = [{"matchExpressions": [{"key": HOST, "operator": "In", "values": [node]}]}]
    where = {"local": {"path": "/d"}, "nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}
    return obj("PersistentVolume", name, spec={**DISK, **where, "capacity": {"storage": "2Gi"}})


def test_each_pod_of_a_stateful_set_needs_a_volume_and_stays_with_it(ask: Ask) -> None:
    by_hand, volumes = (
        "kubernetes.io/no-provisioner",
        [local_volume("v0", "n0"), local_volume("v1", "n1")],
    )
    assert_output(ask([*stateful_set_cluster(2, by_hand), *volumes], "--rollout"), 0)
    assert_output(
        ask([*stateful_set_cluster(3, by_hand), *volumes]), 1, "match 2 available volumes: v0, v1"
    )
    bound = obj("PersistentVolumeClaim", "data-web-0", spec=CLAIM | {"volumeName": "v1"})
    assert_output(
        ask([*stateful_set_cluster(1, by_hand), *volumes, bound], "--lose", "1"),
        1,
        "has no volume accessible from n0",
    )


def test_node_volume_attach_limit_is_respected(ask: Ask) -> None:
    drivers = {"drivers": [{"name": "disk", "nodeID": "n", "allocatable": {"count": 2}}]}
    limits = [obj("CSINode", name, "storage.k8s.io/v1", spec=drivers) for name in ("n0", "n1")]
    assert_output(ask([*stateful_set_cluster(4, "disk"), *limits]), 0)
    assert_output(
        ask([*stateful_set_cluster(5, "disk"), *limits]),
        1,
        "free volume attachments of disk: 4 in total",
    )
    assert_output(
        ask(stateful_set_cluster(5, "disk")), 0, "assumed: nodes have no volume attach limit"
    )


@pytest.mark.parametrize(
    ("more", "code", "words"),
    [
        (
            [obj("Node", "bare")],
            0,
            "assumed: nodes without status.allocatable offer no cpu or memory: bare",
        ),
        ([pod("a", "5", nodeName="x"), pod("b", nodeName="x")], 1, "2 pods must be rescheduled: x"),
        (
            [pod("a", "5", nodeName="n0")],
            0,
            "assumed: running pods stay on nodes where requests exceed",
        ),
        (
            [obj("Shop", "s", "x.org/v1")],
            0,
            "assumed: objects of unknown kinds create no additional pods",
        ),
        ([pod("a", schedulerName="mine")], 3, "not evaluated: custom schedulers: mine"),
        (
            [pod("a", volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}])],
            3,
            "default/c",
        ),
        (
            [web_workload(spec(), "StatefulSet", volumeClaimTemplates=[SIZELESS])],
            2,
            "volumeClaimTemplates",
        ),
        ([pod("a", "1e30")], 2, "larger than the largest quantity"),
        ([obj("Pod", "a")], 2, "(Pod a), line 1: spec.containers"),
        ([pod(f"p{n}") for n in range(12)], 0, "12 pods in 1 group"),
    ],
)
def test_unusual_input_is_reported_once(ask: Ask, more: list[Any], code: int, words: str) -> None:
    done = ask([*nodes(), *more])
    assert (done[0], done[1].count(words)) == (code, 1), done


@pytest.mark.parametrize(
    "options", ["--lose 0", "--lose 4", "--lose rack", "--drain n9", "--rollout db", "--not-ready"]
)
def test_option_naming_a_missing_object_is_bad_input(ask: Ask, options: str) -> None:
    assert_output(ask(nodes(), *options.split()), 2, options)


def test_timeout_includes_reading(ask: Ask, monkeypatch, clock) -> None:
    monkeypatch.setattr("wavetank.cli.feasible.read_pod_demand", lambda paths: clock.compute(6))
    assert_output(ask(nodes(), "--timeout", "5"), 3, "took more than 5 s")


# -- large texts --------------------------------------------------------------------------------

FORMS: dict[str, Callable[[list[Any]], str]] = {
    "json": lambda items: json.dumps(
        {"apiVersion": "v1", "items": items, "kind": "List"}, indent=1
    ),
    "json lines": lambda items: "\n".join(map(json.dumps, items)),
    "yaml": lambda items: yaml.dump({"apiVersion": "v1", "items": items, "kind": "List"}),
    "documents": yaml.dump_all,
}


def dump_objects(cpu: str) -> list[Any]:
    token = [{"name": "kube-api-access-abcde", "emptyDir": {}}]
    apart = {"podAntiAffinity": {REQUIRED: [APART]}}
    running = [pod(f"web-{n}", nodeName=f"n{n}", affinity=apart, volumes=token) for n in (0, 1)]
    ended = pod("job", nodeName="n0") | {"status": {"phase": "Succeeded"}}
    shops = [obj("Shop", name, "x.org/v1") for name in "st"]
    every = [
        *nodes("ab"),
        *running,
        ended,
        *shops,
        web_workload(spec(), replicas=3),
        pod("db", cpu),
    ]
    return json.loads(json.dumps(every))


@pytest.mark.slow
@pytest.mark.parametrize("form", FORMS)
def test_a_dump_is_read_as_the_ordinary_reader_reads_it(form: str, tmp_path: Path) -> None:
    def seen(manifests: Any) -> Any:
        asked = placement_problem(manifests.objects)
        running = [
            (r.node, r.free, p.name, scheduling_signature(p.group))
            for r in asked.nodes
            for p in r.running
        ]
        return asked.groups, running, manifests.skipped

    path = tmp_path / "dump"
    path.write_text(FORMS[form](dump_objects("2")))
    quick = read_dump([str(path)], large=0)
    assert seen(quick) == seen(read_manifests([str(path)]))
    assert quick.objects[2].spec.containers is quick.objects[3].spec.containers
    for wrong in (FORMS[form](dump_objects("two")), FORMS[form](dump_objects("2")) + "\n: ]"):
        path.write_text(wrong)
        with pytest.raises(BadInput) as ordinary:
            read_manifests([str(path)])
        with pytest.raises(BadInput) as ours:
            read_dump([str(path)], large=0)
        assert str(ours.value) == str(ordinary.value)
