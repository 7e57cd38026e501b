"""A cell of the table is as bad as a test of its one disturbance can show."""

import json
from collections import Counter

import pytest

from tests.checks.small_inputs import as_text, budget, container, node, service, workload
from tests.checks.test_answers import GRACEFUL, SPREAD, app, cells, front
from tests.stateful.traffic_apps import ingress
from tests.support.old_rules import defaults_of_format
from wavetank.cli import main
from wavetank.engine.answers import Question
from wavetank.engine.question_clusters import QuestionClusters
from wavetank.engine.questions import ServiceSurvey, answer_questions
from wavetank.engine.setups import Setups
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.inventory.nodes import get_or_generate_nodes
from wavetank.manifests.inventory.service_roles import ServiceRole, service_role
from wavetank.manifests.inventory.zone_nodes import with_zone_nodes
from wavetank.manifests.read import read_manifests_text
from wavetank.model.cluster.node_copies import zone_of
from wavetank.stateful import KubeMachine
from wavetank.stateful.options.setup import load_machine_setup

HOST, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
PROBED = {"readinessProbe": GRACEFUL["readinessProbe"]}


def read(objects):
    return read_manifests_text([("app.yaml", as_text(objects))])


def spread(*keys, skew=1):
    strict = {"nodeTaintsPolicy": "Honor", "matchLabelKeys": ["pod-template-hash"], "maxSkew": skew}
    return {"topologySpreadConstraints": [SPREAD | strict | {"topologyKey": e} for e in keys]}


def apart(key):
    term = {"topologyKey": key, "labelSelector": {"matchLabels": {"app": "web"}}}
    required = {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
    return {"affinity": {"podAntiAffinity": required}}


def autoscaler(least):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    return {
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": "web"},
        "spec": {"scaleTargetRef": target, "minReplicas": least, "maxReplicas": 4},
    }


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)

    def check(objects, *flags):
        (tmp_path / "app.yaml").write_text(as_text(objects))
        code = main(["check", "app.yaml", "--no-timelines", "--steps", "1", *flags])
        return code, capsys.readouterr().out

    return check


@pytest.mark.parametrize(
    ("replicas", "pod", "largest_zone"),
    [
        (3, {}, 1),
        (1, spread(HOST), 1),
        (2, spread(HOST), 2),
        (4, spread(HOST), 4),
        (4, spread(HOST, skew=2), 2),
        (2, spread(HOST, ZONE), 1),
        (4, spread(HOST, ZONE), 2),
        (2, apart(HOST), 2),
        (2, apart(ZONE), 1),
        (2, apart(HOST) | spread(ZONE), 1),
        (2, spread(HOST) | {"nodeSelector": {ZONE: "only"}}, 3),
    ],
)
def test_a_zone_has_nodes_for_the_replicas_that_may_be_in_it(replicas, pod, largest_zone):
    config = build_kube_config(read(app(replicas=replicas, pod=pod)))[0]
    nodes = with_zone_nodes(config).nodes
    assert max(Counter(map(zone_of, nodes)).values()) == largest_zone
    assert len({each.metadata.labels[HOST] for each in nodes}) == len(nodes)


def zones_by_pool(*selectors, **options):
    objects = [workload(name=f"w{n}", pod={"nodeSelector": e}) for n, e in enumerate(selectors)]
    nodes = get_or_generate_nodes(read(objects), **options)
    return Counter((zone_of(each), each.metadata.labels.get("pool")) for each in nodes)


@pytest.mark.parametrize("step", [1, -1])
def test_a_workload_that_requires_a_zone_has_its_own_pool(step):
    selectors = [{ZONE: "eu-1a"}, {"pool": "apps"}][::step]
    spread_out = {(f"zone-{each}", "apps"): 1 for each in "abc"}
    assert zones_by_pool(*selectors) == spread_out | {("eu-1a", "apps"): 3}
    assert zones_by_pool(*selectors, for_format_10=True) == {("eu-1a", "apps"): 3}


@pytest.mark.costly
def test_a_zonal_neighbour_does_not_hide_a_zone_loss():
    objects = [*app(), *app("train", 1, pod={"nodeSelector": {ZONE: "eu-1a"}})]
    answers = answer_questions(read(objects), questions=[Question.ZONE_LOSS])
    assert {each.describe() for each in answers} == {"down 7 min if in one zone", "stays down"}


@pytest.mark.slow
@pytest.mark.parametrize(("trace_format", "zones"), [(9, 1), (10, 1), (11, 4)])
def test_an_old_trace_has_all_nodes_in_a_required_zone(tmp_path, trace_format, zones):
    (tmp_path / "app.yaml").write_text(as_text(app(pod={"nodeSelector": {ZONE: "eu-1a"}})))

    class Web(KubeMachine):
        manifests = tmp_path / "app.yaml"

    nodes = load_machine_setup(Web, defaults_of_format(trace_format)).start.config.nodes
    assert len(set(map(zone_of, nodes))) == zones


def test_a_zone_has_room_for_replicas_that_fill_a_node():
    config = build_kube_config(read([workload(container(cpu="1"), replicas=3)]))[0]
    nodes = [each for each in with_zone_nodes(config).nodes if zone_of(each) == "zone-a"]
    assert sum(each.status.allocatable["cpu"] for each in nodes) >= 3000


@pytest.mark.slow
@pytest.mark.parametrize(("fault", "count"), [("lose_zone", 4), ("crash_node", 3)])
def test_only_a_test_that_loses_a_zone_has_more_nodes(tmp_path, fault, count):
    (tmp_path / "app.yaml").write_text(as_text(app(pod=spread(HOST))))

    class Web(KubeMachine):
        manifests = tmp_path / "app.yaml"
        faults = {fault: 1}

    assert len(Web().state.config.nodes) == count


@pytest.mark.costly
def test_a_spread_over_nodes_does_not_survive_a_zone_loss():
    questions = Question.NODE_LOSS, Question.ZONE_LOSS
    assert cells(app(pod=spread(HOST)), *questions) == ["survives", "down 7 min"]
    assert cells(app(pod=spread(HOST, ZONE)), *questions) == ["survives", "survives"]


@pytest.mark.costly
def test_the_partition_of_a_large_cluster_keeps_the_nodes_of_a_zone(monkeypatch):
    monkeypatch.setattr("wavetank.engine.question_clusters.is_large_cluster", lambda _: True)
    nodes = [node(f"w{number}") for number in range(9)]
    for number, each in enumerate(nodes):
        each["metadata"]["labels"] = {HOST: f"w{number}", ZONE: f"z{number % 3}"}
    assert cells([*app(replicas=3, pod=apart(HOST)), *nodes], Question.ZONE_LOSS) == ["down 7 min"]


@pytest.mark.costly
def test_a_long_rollout_is_played_to_its_end():
    slow = {"behaviour.wavetank.dev/web": "opens_after=100"}
    members = app(kind="StatefulSet", replicas=6, annotations=slow)
    assert cells(members, Question.ROLLOUT) == ["survives"]


@pytest.mark.slow
def test_a_rollout_is_played_until_the_old_pod_has_gone():
    objects = app(replicas=1, fields=PROBED, minReadySeconds=3)
    assert cells(objects, Question.ROLLOUT) == ["drops requests"]


@pytest.mark.costly
def test_a_proxy_without_a_probe_may_listen_last():
    server = container("web", **GRACEFUL | {"readinessProbe": {"tcpSocket": {"port": 9000}}})
    server["ports"] = [{"containerPort": 9000}]
    proxy = container("proxy", lifecycle=GRACEFUL["lifecycle"], ports=[{"containerPort": 80}])
    deployment = workload(server, proxy, replicas=2)
    (answer,) = answer_questions(read([deployment, front("web")]), questions=[Question.ROLLOUT])
    assert 10 < answer.down_seconds < 30


@pytest.mark.costly
def test_packed_members_are_drained_with_a_slow_shutdown():
    objects = [*app(kind="StatefulSet"), ingress()]
    (answer,) = answer_questions(read(objects), questions=[Question.DRAIN])
    assert answer.down_seconds > 60
    assert answer.worst.placement
    assert "shutdown" in answer.worst.timeline.assumptions.longest


@pytest.mark.slow
def test_a_lost_neighbour_can_preempt_the_last_pod():
    critical = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "value": 1000}
    urgent = {"priorityClassName": "critical"}
    nodes = [node("a"), node("b")]
    objects = [
        critical | {"metadata": {"name": "critical"}},
        *app(fields=GRACEFUL | {"cpu": "800m"}, pod=apart(HOST)),
        workload(container("api", cpu="1"), name="api", replicas=2, pod=urgent),
    ]
    assert cells([*objects, *nodes], Question.NODE_LOSS) == ["stays down"]


@pytest.mark.slow
@pytest.mark.parametrize(("least", "cell"), [(1, "down 7 min"), (2, "survives")])
def test_an_autoscaled_workload_is_tried_at_its_minimum(least, cell):
    assert cells([*app(pod=apart(ZONE)), autoscaler(least)], Question.NODE_LOSS) == [cell]


def beside_web(strength):
    term = {"topologyKey": HOST, "labelSelector": {"matchLabels": {"app": "web"}}}
    rule = term if strength == "required" else {"weight": 100, "podAffinityTerm": term}
    return {"podAffinity": {f"{strength}DuringSchedulingIgnoredDuringExecution": [rule]}}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("objects", "text"),
    [
        (app(replicas=1), "down 7 min"),
        (app(), "down 7 min if on one node"),
        (app(pod={"affinity": beside_web("preferred")}), "down 7 min if on one node"),
        (app(pod={"affinity": beside_web("required")}), "stays down"),
        (app(pod={"nodeSelector": {HOST: "n1"}}), "stays down"),
        ([*app(), autoscaler(1)], "down 7 min if at HPA minimum"),
        ([*app(replicas=1), autoscaler(1)], "down 7 min if at HPA minimum"),
    ],
)
def test_a_cell_has_the_condition_of_its_outage(objects, text):
    (answer,) = answer_questions(read(objects), questions=[Question.NODE_LOSS])
    assert answer.describe() == text


@pytest.mark.costly
def test_the_likelier_condition_explains_a_cell_and_a_zone_has_its_own():
    questions = Question.NODE_LOSS, Question.ZONE_LOSS
    zone_loss = answer_questions(read(app()), questions=questions).answers[1]
    assert zone_loss.describe() == "down 7 min if in one zone"
    (answer,) = answer_questions(read([*app(), autoscaler(1)]), questions=questions[:1])
    assert answer.worst.is_at_minimum and answer.counterexample.placement


@pytest.mark.costly
def test_a_minimum_that_does_not_start_is_down_or_undecided():
    term = {"topologyKey": HOST, "labelSelector": {"matchLabels": {"app": "cache"}}}
    one_per_node = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    pod = {"affinity": beside_web("required") | one_per_node}
    cache = workload(container("cache"), name="cache", replicas=2, pod=pod)
    objects = [*app(pod=apart(ZONE)), autoscaler(1), cache]
    assert cells(objects, Question.BAD_RELEASE, Question.NODE_LOSS) == ["undecided", "down 7 min"]


@pytest.mark.slow
def test_a_placement_that_does_not_start_leaves_its_cell_undecided(monkeypatch):
    monkeypatch.setattr(Setups, "can_start", lambda _, assumptions: not assumptions.placement)
    assert cells(app(), Question.NODE_LOSS) == ["undecided"]


@pytest.mark.costly
def test_the_patch_raises_the_minimum_and_adds_no_needless_spread(check):
    objects = [*app(pod=apart(ZONE)), budget(maxUnavailable=1), autoscaler(1)]
    out = " ".join(check(objects)[1].split())
    assert "web may have only one pod" in out
    assert "minReplicas: 2" in out
    assert "a spread over" not in out


@pytest.mark.costly
def test_each_workload_has_its_own_limit_in_any_number_of_processes():
    manifests = read([*app("api", 1, PROBED), *app("web", 1)])

    def play(steps, jobs, services=None):
        survey = ServiceSurvey(manifests, None, services, [Question.ROLLOUT, Question.DRAIN])
        survey.play(steps, jobs=jobs)
        return survey.answers

    alone = play(10**6, 1)
    forked = play(0.75 * alone.steps, 2)
    assert not any(each.undecided for each in forked)
    assert (list(map(str, forked)), forked.steps) == (list(map(str, alone)), alone.steps)
    found = alone.answers[-1].counterexample
    sent = forked.answers[-1].counterexample
    assert sent.known_start is None
    assert list(map(str, sent.explanation.causes)) == list(map(str, found.explanation.causes))


@pytest.mark.slow
def test_workloads_that_differ_only_in_ample_room_share_their_answers():
    small, large = (GRACEFUL | {"cpu": cpu} for cpu in ("10m", "20m"))
    objects = [*app("api", 1, small), *app("web", 1, large), node("a"), node("b")]
    api, web = answer_questions(read(objects), questions=[Question.DRAIN])
    assert web.counterexample.service == api.service


@pytest.mark.costly
def test_the_last_line_counts_undecided_cells(check, monkeypatch):
    monkeypatch.setattr("wavetank.checks.runner.QUESTION_STEPS_FACTOR", 0)
    code, out = check(app(replicas=1), "--no-patch")
    assert code == 0
    assert ", 6 undecided cells; " in out.splitlines()[-1]
    answers = json.loads(check(app(replicas=1), "--format", "json", "--no-patch")[1])["answers"]
    assert answers[0]["drain"]["survives"] is None


@pytest.mark.parametrize(
    ("name", "port", "role"),
    [
        ("web", {"name": "http-metrics", "port": 8080}, ServiceRole.INTERNAL),
        ("web", {"name": "api-metrics", "port": 80}, ServiceRole.INTERNAL),
        ("web", {"name": "metrics", "port": 9090}, ServiceRole.METRICS),
        ("web-metrics", {"name": "http-metrics", "port": 80}, ServiceRole.METRICS),
    ],
)
def test_a_main_port_that_is_also_scraped_is_not_only_for_metrics(name, port, role):
    manifests = read([service(name, {"app": "web"}, ports=[port])])
    assert service_role(manifests, manifests.of_kind("Service")[0]) is role


@pytest.mark.slow
def test_zone_loss_is_undecided_if_the_cluster_with_further_nodes_does_not_start(monkeypatch):
    monkeypatch.setattr(QuestionClusters, "_variant", lambda *_: None)
    objects = app(replicas=2, pod=spread(HOST))
    (answer,) = answer_questions(read(objects), questions=[Question.ZONE_LOSS])
    assert str(answer) == "undecided"


@pytest.mark.costly
def test_a_slice_that_starts_only_as_placed_gives_way_to_the_whole_cluster():
    """Without the bystander, the rival takes the only node on which ``web`` can run."""
    pinned = {"nodeSelector": {HOST: "n1"}}
    objects = [
        *map(node, ("n1", "n2")),
        workload(container(cpu="500m"), name="bystander", pod=pinned),
        workload(name="rival", pod=apart(HOST)),
        *app(replicas=1, pod=pinned),
    ]
    assert cells(objects, Question.NODE_LOSS) == ["stays down"]
