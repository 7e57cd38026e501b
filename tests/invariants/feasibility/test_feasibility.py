"""Answers to small problems, and their reasons in words."""

from attrs import evolve

from wavetank.invariants.feasibility import (
    Feasible,
    Infeasible,
    PlacementProblem,
    PodGroup,
    Undecided,
    build_problem,
    decide_feasibility,
)
from wavetank.model.api.affinity import Affinity, PodAffinity, PodAffinityTerm
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.node import Node, NodeSpec, NodeStatus
from wavetank.model.api.pod import (
    Container,
    ContainerPort,
    Pod,
    PodSpec,
    ResourceRequirements,
    TopologySpreadConstraint,
)
from wavetank.model.api.selectors import LabelSelector, Taint, Toleration
from wavetank.model.frozen_map import FrozenMap

HOST = "kubernetes.io/hostname"


def node(name: str, cpu: int, *, zone: str = "a", taint: str = "") -> Node:
    labels = FrozenMap({HOST: name, "zone": zone})
    taints = (Taint(taint, "", "NoSchedule"),) if taint else ()
    status = NodeStatus(FrozenMap({"cpu": cpu, "pods": 10}))
    return Node(ObjectMeta(name, "", labels=labels), NodeSpec(taints=taints), status)


def group(
    name: str, count: int, cpu: int, *, apart: str = "", tolerates: str = "", zone: str = ""
) -> PodGroup:
    labels = FrozenMap({"app": name})
    affinity = None
    if apart:
        affinity = Affinity(
            pod_anti_affinity=PodAffinity((PodAffinityTerm(LabelSelector(labels), apart),))
        )
    spec = PodSpec(
        (Container("c", resources=ResourceRequirements(FrozenMap({"cpu": cpu}))),),
        affinity=affinity,
        tolerations=(Toleration(tolerates, "Exists"),) if tolerates else (),
        node_selector=FrozenMap({"zone": zone}) if zone else FrozenMap(),
    )
    return PodGroup(f"Deployment {name}", count, "default", labels, spec)


def test_z3_finds_a_placement_that_first_fit_misses() -> None:
    """Two large pods and three small ones fill two nodes exactly, in one way only."""
    machines = [node("n1", 6), node("n2", 6)]
    problem = build_problem(machines, (), [group("a", 2, 3), group("b", 3, 2)])
    assert isinstance(decide_feasibility(problem), Feasible)


def test_infeasibility_reasons_are_minimal() -> None:
    machines = [node("n1", 4), node("n2", 4, taint="ship")]
    problem = build_problem(machines, (), [group("web", 2, 1, apart=HOST), group("tiny", 1, 0)])
    answer = decide_feasibility(problem)
    assert isinstance(answer, Infeasible)
    assert answer.reasons == (
        "2 pods of Deployment web, requesting cpu 1m each, must be placed",
        "Deployment web does not tolerate the taint ship:NoSchedule of n2",
        "anti-affinity of Deployment web: no two matching pods in the same "
        "kubernetes.io/hostname (2 domains)",
    )


def test_request_larger_than_any_node_is_infeasible() -> None:
    answer = decide_feasibility(build_problem([node("n1", 2000)], (), [group("web", 3, 40000)]))
    assert isinstance(answer, Infeasible)
    assert answer.reasons == (
        "3 pods of Deployment web, requesting cpu 40 each, must be placed",
        "free cpu: 2 in total on 1 node, at most 2 on one node",
    )


# -- the rules that are asked when a pod comes ------------------------------------------------


def constrained_group(
    name: str, count: int, *, port: int = 0, near: str = "", spread: str = ""
) -> PodGroup:
    """Pods with a host port, that follow those of ``near``, or are spread over a label."""
    labels = FrozenMap({"app": name})
    ports = (ContainerPort(port, host_port=port),) if port else ()
    follow = LabelSelector(FrozenMap({"app": near}))
    spec = PodSpec(
        (Container("c", ports=ports),),
        affinity=Affinity(None, PodAffinity((PodAffinityTerm(follow, "zone"),))) if near else None,
        topology_spread_constraints=(
            (TopologySpreadConstraint(spread, label_selector=LabelSelector(labels)),)
            if spread
            else ()
        ),
    )
    return PodGroup(f"Deployment {name}", count, "default", labels, spec)


def full_problem(machines: list[Node], groups: list[PodGroup]) -> PlacementProblem:
    """The problem with every rule of a real scheduler."""
    return build_problem(machines, (), groups, whole=True)


def test_a_host_port_is_taken_once_on_a_node() -> None:
    machines = [node(f"n{i}", 10) for i in range(3)]
    answer = decide_feasibility(full_problem(machines, [constrained_group("edge", 4, port=443)]))
    assert isinstance(answer, Infeasible)
    assert answer.reasons == (
        "4 pods of Deployment edge must be placed",
        "host port 443/TCP of Deployment edge allows one pod per node",
    )


def test_host_network_makes_every_port_a_host_port() -> None:
    edge = constrained_group("edge", 4)
    container = Container("c", ports=(ContainerPort(443),))
    spec = evolve(edge.spec, containers=(container,), rest=FrozenMap({"hostNetwork": True}))
    machines = [node(f"n{i}", 10) for i in range(3)]
    answer = decide_feasibility(full_problem(machines, [evolve(edge, spec=spec)]))
    assert isinstance(answer, Infeasible)
    assert "host port 443/TCP of Deployment edge allows one pod per node" in answer.reasons


def test_affinity_to_absent_pods_is_infeasible() -> None:
    answer = decide_feasibility(
        full_problem([node("n1", 10)], [constrained_group("worker", 2, near="cache")])
    )
    assert isinstance(answer, Infeasible)
    assert any(reason.startswith("affinity of Deployment worker") for reason in answer.reasons)


def test_all_infeasibility_reasons_are_reported() -> None:
    machines = [node("n1", 4000), node("n2", 4000)]
    wanted = [
        group("a", 1, 40000),
        group("b", 1, 50000),
        group("c", 1, 1, zone="x"),
        group("d", 1, 1),
    ]
    answer = decide_feasibility(build_problem(machines, (), wanted))
    assert isinstance(answer, Infeasible)
    reported = [answer.reasons, *answer.further]
    assert [reasons[0].split(",")[0] for reasons in reported] == [
        "1 pod of Deployment a",
        "1 pod of Deployment b",
        "1 pod of Deployment c",
    ]


def test_resource_totals_refute_any_number_of_pods() -> None:
    machines = [node(f"n{i}", 4000) for i in range(3)]
    answer = decide_feasibility(
        build_problem(machines, (), [group("web", 10**27, 1), group("db", 1, 1)])
    )
    assert isinstance(answer, Infeasible)
    assert len(answer.reasons) == 2, "the small one has no part in it"


def test_constraint_on_some_pods_does_not_order_all_others() -> None:
    machines = [node(f"n{i}", 10**6) for i in range(30)]
    machines = [evolve(m, status=NodeStatus(FrozenMap({"pods": 10**5}))) for m in machines]
    many = [group("web", 90_000, 0), group("db", 3, 0, apart=HOST)]
    assert isinstance(decide_feasibility(build_problem(machines, (), many)), Feasible)


def test_too_many_pods_are_reported_without_solving() -> None:
    roomy = Node(ObjectMeta("big", ""), NodeSpec(), NodeStatus(FrozenMap({"pods": 10**9})))
    answer = decide_feasibility(build_problem([roomy], (), [group("web", 10**8, 0)]))
    assert isinstance(answer, Undecided)
    assert "100,000,000 pods" in answer.why


def test_identical_ownerless_pods_form_one_group() -> None:
    pods = [Pod(ObjectMeta(f"p{i}"), PodSpec((Container("c"),))) for i in range(40)]
    (one,) = build_problem([node("n1", 1)], pods).groups
    assert (one.name, one.count) == ("Pod p0 and 39 similar", 40)
