"""The worst placements, compared with an exhaustive search and run under all invariants."""

from collections import Counter
from random import Random

import pytest
import yaml
from attrs import evolve

from tests.docs.output import assert_documented
from wavetank import FrozenMap, load_manifest_model
from wavetank.core.errors import BadInput
from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.core.runs.fair_schedule import FairSchedule
from wavetank.core.runs.run import Run
from wavetank.core.traces.codec import from_json_data, to_json_data
from wavetank.core.variants.convergence import pending_work
from wavetank.core.variants.restrictions import Restrictions, with_cluster_config
from wavetank.invariants.checker import Checker
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.feasibility import PodGroup, Undecided, build_problem
from wavetank.invariants.feasibility.placement_checker import PlacementChecker
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.node import Node
from wavetank.model.api.selectors import Taint
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.cluster.users import Drain, RollOut
from wavetank.model.scheduler.config import ProfileConfig, SchedulerConfig
from wavetank.programs.kubernetes.scheduler_file import scheduler_config_json
from wavetank.search.assumptions.found_placements import FoundPlacements
from wavetank.search.assumptions.layouts import NODE, Domain
from wavetank.search.assumptions.placement import WorstPlacements, worst_placements
from wavetank.search.assumptions.placement_trials import Candidate

HOST, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"


def selecting(app):
    return {"matchLabels": {"app": app}}


def spread(key=HOST, skew=1, when="DoNotSchedule", app="web", **more):
    each = {"maxSkew": skew, "topologyKey": key, "whenUnsatisfiable": when, **more}
    return {"topologySpreadConstraints": [each | {"labelSelector": selecting(app)}]}


def apart(key=HOST, required=True, app="web", kind="podAntiAffinity"):
    term = {"topologyKey": key, "labelSelector": selecting(app)}
    if required:
        return {"affinity": {kind: {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}}
    terms = [{"weight": 100, "podAffinityTerm": term}]
    return {"affinity": {kind: {"preferredDuringSchedulingIgnoredDuringExecution": terms}}}


def workload(name="web", replicas=3, cpu=100, kind="Deployment", container=None, **pod):
    main = {"name": name, "image": f"{name}:1", "resources": {"requests": {"cpu": f"{cpu}m"}}}
    template = {
        "metadata": {"labels": {"app": name}},
        "spec": {"containers": [main | (container or {})], **pod},
    }
    spec = {"selector": selecting(name), "template": template}
    spec |= {} if kind == "DaemonSet" else {"replicas": replicas}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


@pytest.fixture
def cluster(tmp_path):
    def build(*documents, zones="abc", **changes):
        (file := tmp_path / "app.yaml").write_text(yaml.safe_dump_all(documents))
        nodes = tuple(example_node(f"n{n}", f"zone-{z}") for n, z in enumerate(zones, 1))
        settings = {"nodes": nodes, "warm_up": 0, "user_operations": ("roll_out",)} | changes
        return evolve(load_manifest_model([str(file)]).config, **settings)

    return build


def converged(config, model=KUBE):
    return model.start(Restrictions(start_converged=True).apply(model, config))


def where(state, name="web"):
    return Counter(pod.spec.node_name for pod in control_plane_of(state).ready_pods(name))


def labels(config, model=KUBE):
    return [each.label for each in worst_placements(model, config).placements]


def peaks(config, layouts):
    """Return the most pods in one domain, by topology key and workload."""
    most = Counter()
    for layout in layouts:
        for key in (HOST, ZONE):
            domain = {node.metadata.name: node.metadata.labels[key] for node in config.nodes}
            for (name, _), count in Counter((n, domain[node]) for n, node in layout).items():
                most[key, name] = max(most[key, name], count)
    return most


def all_layouts(config):
    """Return every complete placement that some order of scheduling reaches."""
    groups = [
        PodGroup(each.metadata.name, each.spec.replicas, "default", pod.labels, pod.spec)
        for each in config.objects
        for pod in (each.spec.template,)
    ]
    checker, seen = PlacementChecker(build_problem(config.nodes, (), groups, whole=True)), set()

    def search(placed):
        waiting = [g for g in groups if sum(name == g.name for name, _ in placed) < g.count]
        if not waiting:
            yield placed
        for group in waiting:
            for node in checker.rooms:
                then = tuple(sorted((*placed, (group.name, node))))
                if then not in seen and checker.objection(group, node) is None:
                    seen.add(then)
                    checker.place(group, node)
                    yield from search(then)
                    checker.place(group, node, -1)

    return list(search(()))


def reached_layouts(config):
    for each in (
        config,
        *(placement.config for placement in worst_placements(KUBE, config).placements),
    ):
        pods = converged(each).objects("Pod")
        yield [(pod.metadata.labels["app"], pod.spec.node_name) for pod in pods]


def random_workloads(random):
    names = ["a", "b", "c"][: random.choice((2, 2, 3))]
    for name in names:
        rule = random.choice(
            [
                *({}, {}, apart(app=name), apart(app=name, required=False)),
                *(spread(app=name), spread(skew=2, app=name), spread(ZONE, 2, app=name)),
                apart(app=random.choice(names)),
                apart(ZONE, app=names[0], kind="podAffinity"),
                {"nodeSelector": {ZONE: "zone-a"}},
            ]
        )
        replicas = random.randint(1, 7 - len(names) * 3 // 2)
        yield workload(name, replicas, random.choice((100, 400, 600, 900)), **rule)


@pytest.mark.costly
@pytest.mark.parametrize("seed", (0, 2, 4, 5, 6, 7, 8, 9))
def test_each_workload_reaches_the_maximum_of_an_exhaustive_search(cluster, seed):
    random = Random(seed)
    workloads = list(random_workloads(random))
    config = cluster(*workloads, zones=random.choice(("abc", "aab", "abab")))
    assert peaks(config, reached_layouts(config)) == peaks(config, all_layouts(config))


def checked_run(config, *actions):
    """Take each action and two fair minutes under all built-in invariants; return the state."""
    config = Restrictions(faults={}).apply(KUBE, config)
    run = Run(KUBE, config, Checker.of(KUBE, invariants_for(KUBE)))
    schedule = FairSchedule(KUBE, lambda: run.state)

    def take(steps):
        for step in steps:
            before = run.state
            assert not run.step(step)
            schedule.note(before, step, run.state)

    take(schedule.run_for(30))
    for action in actions:
        take([action])
        take(schedule.run_for(120))
    return run.state


ROLL_OUT = RollOut("default/web", "web:2")
CROWDED = (workload("api", 2, 700), workload("web", 3, 600))
ON_N1 = ["packed on node n1"]
HOST_PORT = {"ports": [{"containerPort": 80, "hostPort": 80}]}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("web", "zones", "expected", "most"),
    [
        (workload(), "abc", ON_N1, 3),
        (workload(**apart(required=False)), "abc", ON_N1, 3),
        (workload(**spread(when="ScheduleAnyway")), "abc", ON_N1, 3),
        (workload(replicas=2, **spread(skew=2)), "abc", ON_N1, 2),
        (workload(cpu=900), "abc", ON_N1, 2),
        (workload(replicas=2, **apart()), "abcabc", ["packed in zone zone-a"], 1),
        (workload(replicas=4, cpu=900), "abcabc", ["packed on node n1 and in zone zone-a"], 2),
        (workload(), "a", [], None),
        (workload(replicas=1), "abc", [], None),
        (workload(**apart()), "abc", [], None),
        (workload(container=HOST_PORT), "abc", [], None),
        (workload(nodeName="n2"), "abc", [], None),
        (workload(replicas=2, **spread()), "abc", [], None),
        (workload(replicas=2, **spread(ZONE)), "abcabc", [], None),
        (workload(**spread(matchLabelKeys=["pod-template-hash"])), "abc", [], None),
    ],
)
def test_one_workload_is_packed_as_far_as_it_allows(cluster, web, zones, expected, most):
    placements = worst_placements(KUBE, cluster(web, zones=zones)).placements
    assert [each.label for each in placements] == expected
    assert all(where(converged(each.config))["n1"] == most for each in placements)


@pytest.mark.slow
def test_a_rollout_defeats_a_spread_constraint_that_counts_old_pods(cluster):
    config = cluster(workload(replicas=2, **spread()), zones="ab", images=("web:2",))
    (placement,) = worst_placements(KUBE, config).placements
    assert where(checked_run(placement.config)) == {"n1": 1, "n2": 1}
    state = checked_run(placement.config, ROLL_OUT)
    assert where(state) == {"n1": 2}
    assert "pod-template-hash" in placement.explain(state)


@pytest.mark.slow
def test_evicted_pods_are_packed_again(cluster):
    (placement,) = worst_placements(KUBE, cluster(workload(), user_operations=None)).placements
    state = checked_run(placement.config, Drain("n1"))
    assert where(state) == {"n2": 3}
    assert placement.explain(state).startswith("All 3 pods of Deployment web are on node n2.")


def test_a_single_replica_is_packed_if_users_can_scale_it(cluster):
    config = cluster(workload(replicas=1), user_operations=None, scales=(2,))
    assert labels(config) == ["scheduled by preference on node n1"]


@pytest.mark.costly
def test_a_plan_packs_the_workload_that_others_crowd_out(cluster):
    placement = worst_placements(KUBE, cluster(*CROWDED, images=("web:2",))).placements[-1]
    assert placement.label.startswith("Deployment web packed on node n1")
    assert where(checked_run(placement.config)) == {"n1": 3}
    assert sum(where(checked_run(placement.config, ROLL_OUT)).values()) == 3
    stored = to_json_data(placement.config)
    assert from_json_data(KubeConfig, stored, "trace", "$") == placement.config
    with pytest.raises(BadInput, match="a real kube-scheduler cannot follow"):
        scheduler_config_json(placement.config.schedulers[0], 34, "kubeconfig")


@pytest.mark.slow
@pytest.mark.parametrize(
    "other",
    [workload("z", 1, 900, nodeSelector={HOST: "n1"}), workload("z", 0, 900, "DaemonSet")],
)
def test_packing_leaves_room_for_pods_that_need_the_node(cluster, other):
    config = cluster(workload(cpu=500), other)
    states = [converged(each.config) for each in worst_placements(KUBE, config).placements]
    most = max(max(where(state).values()) for state in states)
    assert most == (2 if other["kind"] == "DaemonSet" else 3)


@pytest.mark.costly
def test_twelve_workloads_need_few_placements(cluster):
    config = cluster(*(workload(f"w{n}", 3, 150) for n in range(12)), zones="abcab")
    layouts = list(reached_layouts(config))
    assert len(layouts) <= 3
    assert set(peaks(config, layouts).values()) == {3}


@pytest.mark.slow
def test_nodes_are_chosen_by_name_and_not_if_tainted(cluster):
    config = cluster(workload(), zones="abc")
    tainted = evolve(config.nodes[0].spec, taints=(Taint("control-plane", "", "NoSchedule"),))
    unlabelled = [Node(ObjectMeta(n, ""), status=config.nodes[0].status) for n in ("x.y", "z")]
    config = evolve(config, nodes=(evolve(config.nodes[0], spec=tainted), *unlabelled))
    (placement,) = worst_placements(KUBE, config).placements
    assert placement.label == "packed on node x.y"
    assert where(converged(placement.config)) == {"x.y": 3}


@pytest.mark.costly
def test_volumes_that_wait_for_their_pods_do_not_prevent_a_plan(cluster):
    storage_class = {
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": {"name": "disk"},
        "provisioner": "ebs.csi.aws.com",
        "volumeBindingMode": "WaitForFirstConsumer",
    }
    claim = {
        "storageClassName": "disk",
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": "1Gi"}},
    }
    database = workload("web", 3, 600, "StatefulSet")
    database["spec"]["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": claim}]
    config = cluster(storage_class, CROWDED[0], database)
    assert converged(config).objects("PersistentVolume")
    assert peaks(config, reached_layouts(config))[HOST, "web"] == 3


@pytest.mark.slow
@pytest.mark.parametrize(
    "profile",
    [
        ProfileConfig(disabled=("score/*",)),
        ProfileConfig(disabled=("NodeAffinity",)),
        ProfileConfig(weights=FrozenMap({"PodTopologySpread": 5000})),
        ProfileConfig(release="1.20"),
    ],
)
def test_custom_profiles_pack_too(cluster, profile):
    config = cluster(*CROWDED, schedulers=(SchedulerConfig((profile,)),))
    states = [checked_run(each.config) for each in worst_placements(KUBE, config).placements]
    assert max(max(where(state).values()) for state in states) == 3


@pytest.mark.slow
@pytest.mark.parametrize("name", ["kube", "network", "full"])
def test_a_converged_start_stays_converged_in_each_model(name):
    model = model_named(name)
    config = Restrictions(start_converged=True).apply(model, model.config())
    (placement,) = worst_placements(model, config).placements
    state = model.start(placement.config)
    assert not pending_work(state)
    assert len(where(state)) == 1


def test_a_model_without_a_cluster_has_no_placement():
    assert labels(model_named("raft").config(), model_named("raft")) == []


@pytest.mark.slow
def test_a_cluster_that_never_converges_is_packed_all_the_same(cluster):
    assert labels(cluster(workload(), workload("huge", 1, 9000))) == ON_N1


@pytest.mark.slow
def test_the_pods_of_a_dump_stay_until_they_are_replaced(cluster):
    config = cluster(workload(), images=("web:2",))
    state = converged(config)
    kinds = ("Lease", "Deployment", "ReplicaSet", "Pod")
    running = tuple(each for kind in kinds for each in state.objects(kind))
    config = with_cluster_config(config, nodes=state.objects("Node"), objects=(), running=running)
    (placement,) = worst_placements(KUBE, config).placements
    start = KUBE.start(placement.config)
    assert where(start) == {"n1": 1, "n2": 1, "n3": 1}
    assert placement.explain(start).startswith("The scheduler prefers to put new pods on node n1.")
    assert where(checked_run(placement.config, ROLL_OUT)) == {"n1": 3}


PREFERS_N3 = {
    "weight": 100,
    "preference": {"matchExpressions": [{"key": HOST, "operator": "In", "values": ["n3"]}]},
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pod", "soft"),
    [
        ({}, None),
        (apart(required=False, app="other"), None),
        (apart(required=False), f"preferred pod anti-affinity on {HOST}"),
        (
            spread(ZONE, when="ScheduleAnyway"),
            f"ScheduleAnyway topology spread constraint on {ZONE}",
        ),
    ],
)
def test_the_explanation_names_the_soft_constraint(cluster, pod, soft):
    (placement,) = worst_placements(KUBE, cluster(workload(**pod))).placements
    shared, history, constraints = placement.explain(converged(placement.config)).splitlines()
    assert shared == "All 3 pods of Deployment web are on node n1."
    assert "full, cordoned or not yet there" in history
    if soft is None:
        assert constraints == "No constraint in the manifests was overridden."
    else:
        assert constraints.endswith(f"legal but less likely: the {soft} of Deployment web.")
    if pod == apart(required=False):
        assert_documented("\n".join((shared, history, constraints)))


@pytest.mark.slow
def test_packing_outweighs_a_preferred_node(cluster):
    affinity = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [PREFERS_N3]}}
    config = cluster(workload("api", 2), workload(affinity=affinity))
    (placement,) = worst_placements(KUBE, config).placements
    state = converged(placement.config)
    assert where(state) == {"n1": 3}
    assert "the preferred node affinity of Deployment web" in placement.explain(state)


@pytest.mark.slow
def test_an_undecided_question_is_a_gap(cluster, monkeypatch):
    config, module = cluster(*CROWDED), "wavetank.search.assumptions.packing_problem"
    assert worst_placements(KUBE, config).gaps == ()
    monkeypatch.setattr(f"{module}.decide_feasibility", lambda *_, **__: Undecided("no work left"))
    monkeypatch.setattr(f"{module}.first_fit", lambda problem: None)
    assert worst_placements(KUBE, config).gaps == ("the solver reached its work limit",)


def test_the_second_placement_of_a_kind_is_numbered_under_its_former_label_too():
    found = FoundPlacements([Domain(NODE, "n1", ("n1",))], {}, frozenset())
    for config in ("first", "second"):
        found.add(Candidate(config, {}), "preferred in zone a", former_label="packed in zone a")
    worst = WorstPlacements(tuple(each.placement for each in found.accepted))
    assert worst.named("packed in zone a").config == "first"
    assert worst.named("packed in zone a (2)").config == "second"
