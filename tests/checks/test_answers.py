"""The table of answers, the findings that follow from it, and the test that ``check`` writes."""

from __future__ import annotations

import json
import re

import pytest

from tests.checks.small_inputs import as_text, budget, container, job, node, service, workload
from tests.stateful.traffic_apps import ingress
from wavetank.cli import main
from wavetank.engine.answers import Question
from wavetank.engine.questions import answer_questions
from wavetank.manifests.read import read_manifests_text

pytestmark = pytest.mark.slow

GRACEFUL = {
    "readinessProbe": {"tcpSocket": {"port": 80}},
    "lifecycle": {"preStop": {"sleep": {"seconds": 5}}},
}
SPREAD = {
    "topologyKey": "kubernetes.io/hostname",
    "maxSkew": 1,
    "whenUnsatisfiable": "DoNotSchedule",
    "labelSelector": {"matchLabels": {"app": "web"}},
}


def app(name="web", replicas=2, fields=GRACEFUL, **spec):
    return [workload(container(name, **fields), name=name, replicas=replicas, **spec), front(name)]


def front(name, app=None, **fields):
    return service(name, {"app": app or name}, **fields)


def cells(objects, *questions, **options):
    manifests = read_manifests_text([("app.yaml", as_text(objects))])
    answers = answer_questions(manifests, questions=questions, **options)
    return [str(each) for each in answers]


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)

    def check(objects, *flags):
        (tmp_path / "app.yaml").write_text(as_text(objects))
        code = main(["check", "app.yaml", "--no-timelines", "--no-patch", "--steps", "1", *flags])
        return code, *capsys.readouterr()

    return check


@pytest.mark.costly
@pytest.mark.parametrize(
    ("objects", "question", "cell"),
    [
        (app(), Question.ROLLOUT, "survives"),
        (app(fields={}), Question.ROLLOUT, "down 26 s"),
        (
            app(fields={"readinessProbe": {"tcpSocket": {"port": 80}}}),
            Question.ROLLOUT,
            "drops requests",
        ),
        (app(strategy={"type": "Recreate"}), Question.BAD_RELEASE, "stays down"),
        ([*app(), budget(maxUnavailable=1)], Question.DRAIN, "survives"),
        ([*app(), budget(minAvailable=2)], Question.DRAIN, "blocked"),
        (app(), Question.NODE_LOSS, "down 7 min"),
        (app(fields={}), Question.COLD_START, "down 34 s"),
        ([*app(fields={}), job(app="web")], Question.COLD_START, "down 34 s"),
        (app(kind="StatefulSet", replicas=1), Question.NODE_LOSS, "stays down"),
        (
            app(kind="StatefulSet", updateStrategy={"type": "OnDelete"}),
            Question.BAD_RELEASE,
            "OnDelete",
        ),
        ([*app(), node("a")], Question.ZONE_LOSS, "no zones"),
    ],
)
def test_a_cell_has_the_worst_outcome(objects, question, cell):
    assert cells(objects, question) == [cell]


def test_what_the_limit_leaves_out_is_undecided():
    assert cells(app(), Question.ROLLOUT, Question.NODE_LOSS, steps=10) == ["undecided"] * 2


def test_a_workload_that_never_starts_leaves_the_others_answered():
    huge = workload(container(cpu="64"), name="huge")
    objects = [*app(), huge, front("huge"), node("a"), node("b")]
    assert cells(objects, Question.ROLLOUT) == ["survives", "undecided"]


def test_a_question_that_was_not_played_is_undecided(monkeypatch):
    monkeypatch.setattr("wavetank.engine.setups.Setups.can_start", lambda *_: False)
    assert cells(app(), Question.NODE_LOSS) == ["undecided"]


@pytest.mark.costly
def test_a_note_names_the_workloads_without_a_readiness_probe(check):
    probed = {"readinessProbe": GRACEFUL["readinessProbe"]}
    out = check([*app("api", 1, fields={}), *app("web", 1, probed)], "--no-questions")[1]
    out, start = " ".join(out.split()), "would drop requests during a rollout"
    assert re.search(f"api {start};? fix: add a readinessProbe and a preStop sleep", out)
    assert re.search(f"web {start};? fix: add a preStop sleep", out)


def test_an_annotation_lengthens_the_outage():
    slow = app(replicas=1, annotations={"behaviour.wavetank.dev/web": "opens_after=200"})
    assert cells(slow, Question.COLD_START) == ["down 4 min"]


def test_an_annotation_keeps_the_durations_that_it_does_not_name():
    sized = app(fields={}, annotations={"behaviour.wavetank.dev/web": "memory=100Mi"})
    assert cells(sized, Question.ROLLOUT) == cells(app(fields={}), Question.ROLLOUT) != ["survives"]


@pytest.mark.costly
def test_rows_are_ranked_by_role_and_merged(check):
    metrics = front("a-metrics", "agent", ports=[{"name": "metrics", "port": 80}])
    objects = [
        *app("api", 1),
        app("agent", 1)[0],
        metrics,
        *app("cart", 1),
        *app("web", 1),
        ingress(),
    ]
    lines = check(objects)[1].splitlines()
    first = next(n for n, each in enumerate(lines) if each.startswith("Service  "))
    names = [each.split("  ")[0] for each in lines[first + 1 : first + 4]]
    assert names == ["web (exposed)", "api, cart", "a-metrics (metrics)"]


@pytest.mark.costly
def test_outages_that_need_a_placement_are_one_note(check):
    code, out, _ = check(app(), "--strict")
    assert code == 0
    assert "would be down in a drain, a node loss or a zone loss, if all pods are on one" in out


@pytest.mark.costly
def test_that_note_counts_the_workloads_if_some_survive_an_event(check):
    spec = {"minAvailable": 1, "selector": {"matchLabels": {"app": "api"}}}
    kept = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "api"}}
    out = " ".join(check([*app(), *app("api"), kept | {"spec": spec}])[1].split())
    assert "2 workloads would be down in a node loss or a zone loss (1 also in a drain)" in out


@pytest.mark.costly
def test_an_exposed_service_gets_one_warning_whose_trace_replays(check, tmp_path):
    _, out, _ = check([*app(), ingress()], "--format", "json", "--save-all", "--save", "traces")
    data = json.loads(out)
    (warning,) = (each for each in data["causes"] if each["weight"] == "warning")
    assert warning["id"] == "node-loss-outage"
    assert data["answers"][0]["node_loss"]["survives"] is False
    assert data["answers"][0]["rollout"] == {
        "answer": "survives",
        "survives": True,
        "down_seconds": None,
    }
    traces = [each for each in tmp_path.glob("traces/*.json") if "crash_node" in each.read_text()]
    assert traces
    assert main(["replay", str(traces[0])]) == 1


@pytest.mark.costly
def test_a_hard_spread_that_a_rollout_defeats_is_a_warning(check):
    objects = [*app(pod={"topologySpreadConstraints": [SPREAD]}), node("a"), node("b")]
    out = " ".join(check(objects)[1].split())
    assert "warning: Node loss causes an outage [node-loss-outage]" in out
    assert "had a rollout; nothing moves the pods back" in out


@pytest.mark.costly
def test_a_slow_readiness_probe_does_not_hide_dropped_requests(check):
    probe = {"readinessProbe": {"tcpSocket": {"port": 80}, "initialDelaySeconds": 180}}
    out = check(app(fields=probe), "--no-questions")[1]
    assert "[rollout-drops-requests]" in out
    assert "cold start" not in out


@pytest.mark.costly
def test_the_written_test_has_what_was_inferred(check, tmp_path):
    calling = GRACEFUL | {"env": [{"name": "DB_URL", "value": "http://db:80"}]}
    slow = {"behaviour.wavetank.dev/web": "opens_after=40"}
    objects = [*app(replicas=1, fields=calling, annotations=slow), *app("db", 1)]
    messages = check(objects, "--write-test", "web", "--exclude", "old/*")[2]
    assert "wrote test_web.py" in messages
    source = (tmp_path / "test_web.py").read_text()
    compile(source, "test_web.py", "exec")
    assert "ReadOptions(exclude=('old/*',))" in source
    assert '    # "web": ["db"],\n' in source
    assert "Behaviour(" not in source  # the test reads the annotation itself
    code, _, error = check(app(replicas=1), "--write-test", "web")
    assert (code, (tmp_path / "test_web.py").read_text()) == (2, source)
    assert "move or delete it first" in error


@pytest.mark.costly
def test_the_written_cold_start_assumes_no_start_up_that_a_probe_kills(check, tmp_path):
    hasty = {"livenessProbe": {"tcpSocket": {"port": 80}, "periodSeconds": 3}}
    check([*app(replicas=1, fields=GRACEFUL | hasty)], "--write-test", "web")
    assert 0 < int(re.search(r'"startup": (\d+)', (tmp_path / "test_web.py").read_text())[1]) < 9


@pytest.mark.costly
def test_a_test_for_an_unknown_service_is_an_error(check):
    code, _, error = check(app(replicas=1), "--write-test", "wep")
    assert code == 2
    assert "did you mean 'web'" in error


def test_a_test_cannot_be_written_without_questions(check):
    code, output, error = check(app(), "--write-test", "web", "--no-questions")
    assert (code, output) == (2, "") and "remove --no-questions" in error


@pytest.mark.costly
@pytest.mark.parametrize(("nodes", "holds_now"), [(("a", "a"), True), (("a", "b"), False)])
def test_a_dump_without_nodes_shows_whether_the_pods_are_together_now(check, nodes, holds_now):
    pods = [
        {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {
                "name": f"web-{number}",
                "labels": {"app": "web"},
                "ownerReferences": [
                    {
                        "apiVersion": "apps/v1",
                        "kind": "ReplicaSet",
                        "name": "web-1",
                        "uid": "1",
                        "controller": True,
                    }
                ],
            },
            "spec": {"nodeName": f"worker-{name}", "containers": [container("web")]},
            "status": {"phase": "Running"},
        }
        for number, name in enumerate(nodes)
    ]
    _, output, _ = check([*app(), *pods])
    assert "if on one node" in output
    assert ("if on one node (as now)" in output) == holds_now
    assert ("when node worker-a loses power" in output) == holds_now


def test_a_plain_file_beside_a_kustomization_may_not_be_applied_with_it(
    check, tmp_path, capsys, kustomize
):
    for folder, name in (("app", "web"), ("other", "web-prod")):
        (tmp_path / folder).mkdir()
        named = workload() | {"metadata": {"name": name, "namespace": "shop"}}
        (tmp_path / folder / "web.yaml").write_text(as_text([named]))
    (tmp_path / "app" / "kustomization.yaml").write_text("resources: [web.yaml]")
    main(["check", ".", "--quick", "--no-questions"])
    assert "note: app/web.yaml:1: assuming that the plain file is" in capsys.readouterr().out
