"""With ``--base``, the table shows both answers, and a worse cell is a finding."""

import json
from math import inf
from xml.etree import ElementTree

import pytest

from tests.checks.git_inputs import commit, git, write_files
from tests.checks.phases import ask_only
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.checks.small_inputs import as_text, budget, container, node, obj, service, workload
from tests.docs.output import assert_documented
from wavetank.checks.answer_cell import Cell
from wavetank.checks.answer_table import AnswerTable, ServiceRow
from wavetank.cli import main
from wavetank.engine.answers import FAILED_START, NO_ZONES, ON_DELETE, Answer, Answers, Question
from wavetank.engine.question_conditions import ON_ONE_NODE, Condition
from wavetank.engine.questions import LIMIT_REACHED, NOT_STARTED, answer_questions
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.service_roles import ServiceRole
from wavetank.manifests.read import read_manifests_text
from wavetank.model.kubelet.declarations import BEHAVIOUR_ANNOTATION_PREFIX

ZONE = "topology.kubernetes.io/zone"
GRACEFUL = {
    "readinessProbe": {"tcpSocket": {"port": 80}},
    "lifecycle": {"preStop": {"sleep": {"seconds": 5}}},
}
PORTS = [{"containerPort": 80}]
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
REGRESSION = "availability-regression"
UNDECIDED = "availability-undecided"


def app(name="web", replicas=2, fields=GRACEFUL, **pod):
    server = container(name, ports=PORTS, **fields)
    return [workload(server, name=name, replicas=replicas, pod=pod), service(name, {"app": name})]


def resilient_app(replicas=2):
    spread = {
        "topologyKey": "topology.kubernetes.io/zone",
        "maxSkew": 1,
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": {"matchLabels": {"app": "web"}},
        "matchLabelKeys": ["pod-template-hash"],
        "nodeTaintsPolicy": "Honor",
    }
    return [*app(replicas=replicas, topologySpreadConstraints=[spread]), budget(maxUnavailable=1)]


@pytest.fixture
def gate(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    git("init", "-b", "main")

    def gate(old, new, *flags):
        commit(as_text(old))
        write_files(as_text(new))
        quick = ("--steps=1", "--jobs=1", "--no-save", "--no-timelines", "--no-patch")
        return main(["check", "k8s", "--base=main", *quick, *flags]), capsys.readouterr().out

    return gate


def compared(old, new, question=Question.DRAIN):
    before, answer = (Answer("Service default/web", question, **each) for each in (old, new))
    return Cell(answer, Manifests(()), before=before)


@pytest.mark.parametrize(
    ("old", "new", "text", "is_regression"),
    [
        ({}, {}, "survives", False),
        ({}, {"drops_requests": True}, "survives → drops requests", True),
        ({}, {"unfinished": "blocked"}, "survives → blocked", True),
        ({}, {"undecided": "why"}, "survives → undecided", False),
        ({"undecided": "why"}, {"down_seconds": 40}, "undecided → down 40 s", False),
        ({"undecided": FAILED_START}, {"down_seconds": 40}, "undecided → down 40 s", True),
        ({"down_seconds": 34}, {"down_seconds": 50}, "down 34 s → down 50 s", False),
        ({"down_seconds": 34}, {"down_seconds": 420}, "down 34 s → down 7 min", True),
        ({"down_seconds": 420}, {"down_seconds": 480}, "down 7 min → down 8 min", False),
        ({"down_seconds": 420}, {"down_seconds": inf}, "down 7 min → stays down", True),
        ({"down_seconds": inf}, {"down_seconds": inf}, "stays down", False),
        ({"down_seconds": 40}, {"unfinished": "pods Pending"}, "down 40 s → pods Pending", False),
    ],
)
def test_a_cell_is_worse_only_by_more_than_noise(old, new, text, is_regression):
    cell = compared(old, new)
    assert (cell.text, cell.is_regression) == (text, is_regression)


def down(*outages):
    return {"down_seconds": max(n for _, n in outages), "seconds_by_condition": dict(outages)}


CERTAIN = Condition()
SCALED = Condition(is_at_minimum=True)
PACKED = Condition(ON_ONE_NODE)


@pytest.mark.parametrize(
    ("old", "new", "text", "is_regression"),
    [
        ([(PACKED, 40)], [(PACKED, 40)], "down 40 s if on one node", False),
        ([(PACKED, 45)], [(CERTAIN, 40)], "down 45 s if on one node → down 40 s", True),
        ([(SCALED, 40)], [(CERTAIN, 40)], "down 40 s if at HPA minimum → down 40 s", True),
        (
            [(PACKED, 40)],
            [(PACKED, 45), (SCALED, 40)],
            "down 40 s if on one node → down 45 s if at HPA minimum",
            True,
        ),
        ([(CERTAIN, 34)], [(PACKED, 94)], "down 34 s → down 94 s if on one node", False),
        (
            [(PACKED, inf)],
            [(PACKED, inf), (CERTAIN, 40)],
            "stays down if on one node → down 40 s; stays down if on one node",
            True,
        ),
        (
            [(PACKED, 40)],
            [(PACKED, 420)],
            "down 40 s if on one node → down 7 min if on one node",
            True,
        ),
    ],
)
def test_an_outage_is_worse_if_it_needs_less_bad_luck(old, new, text, is_regression):
    cell = compared(down(*old), down(*new))
    assert (cell.text, cell.is_regression) == (text, is_regression)


@pytest.mark.parametrize(
    ("old", "new", "is_new"),
    [
        ({}, down((CERTAIN, 26)), True),
        ({"drops_requests": True}, down((CERTAIN, 26)), True),
        ({"undecided": ON_DELETE}, down((CERTAIN, 26)), True),
        (down((SCALED, 40)), down((CERTAIN, 26)), True),
        (down((PACKED, inf)), down((PACKED, inf), (CERTAIN, 26)), True),
        (down((CERTAIN, 26)), down((CERTAIN, inf)), True),
        (down((CERTAIN, 26)), down((CERTAIN, 26)), False),
        (down((CERTAIN, 26)), down((CERTAIN, 90)), False),
        ({}, down((SCALED, 26)), False),
        ({}, {"drops_requests": True}, False),
        ({"undecided": NOT_STARTED}, down((CERTAIN, 26)), False),
    ],
)
def test_only_an_outage_in_a_rollout_that_becomes_certain_is_new(old, new, is_new):
    cell = compared(old, new, Question.ROLLOUT)
    assert cell.is_new_outage is is_new and cell.is_regression >= is_new
    assert not compared(old, new, Question.BAD_RELEASE).is_new_outage


@pytest.mark.parametrize(
    ("old", "new", "is_new"),
    [
        ({}, {"undecided": NOT_STARTED}, True),
        ({}, {"undecided": LIMIT_REACHED, "drops_requests": True}, True),
        ({"undecided": FAILED_START}, {"undecided": NOT_STARTED}, True),
        ({"undecided": LIMIT_REACHED}, {"down_seconds": 26}, True),
        ({"undecided": LIMIT_REACHED}, {}, False),
        ({"undecided": LIMIT_REACHED}, {"undecided": LIMIT_REACHED}, False),
        ({"undecided": NOT_STARTED}, {"down_seconds": 26}, False),
        ({}, {"undecided": ON_DELETE}, False),
        ({}, {"undecided": NO_ZONES}, False),
    ],
)
def test_a_cell_is_newly_undecided_if_it_may_hide_what_the_change_does(old, new, is_new):
    assert compared(old, new, Question.ROLLOUT).is_newly_undecided is is_new


def test_a_slower_cold_start_is_worse():
    assert compared({"down_seconds": 40}, {"down_seconds": 240}, Question.COLD_START).is_regression


def in_zones(*zones):
    terms = [
        {"matchExpressions": [{"key": ZONE, "operator": "In", "values": [each]}]} for each in zones
    ]
    required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}
    return {"affinity": {"nodeAffinity": required}}


@pytest.mark.parametrize(
    ("pod", "old", "is_regression"),
    [
        ({"nodeSelector": {ZONE: "a"}}, {}, True),
        ({"nodeSelector": {ZONE: "a"}}, {"down_seconds": inf}, False),
        (in_zones("a"), {"down_seconds": 420}, True),
        (in_zones("a", "b"), {}, False),
        ({}, {}, False),
    ],
)
def test_a_service_that_now_requires_one_zone_is_worse(pod, old, is_regression):
    manifests = read_manifests_text([("app.yaml", as_text(app(**pod)))])
    cell = compared(old, {"undecided": NO_ZONES}, Question.ZONE_LOSS)._replace(manifests=manifests)
    assert cell.is_regression is is_regression


@pytest.mark.parametrize(
    ("declared", "is_stated"),
    [
        ("stops_in=10", True),
        ("stops_in=10 accepts_after_sigterm=true", False),
        ("opens_after=1", False),
    ],
)
def test_the_table_says_if_it_assumes_open_ports_after_sigterm(declared, is_stated):
    objects = app()
    annotations = {f"{BEHAVIOUR_ANNOTATION_PREFIX}web": declared}
    objects[0]["spec"]["template"]["metadata"]["annotations"] = annotations
    manifests = read_manifests_text([("app.yaml", as_text(objects))])
    answers = Answers((Answer("Service default/web", Question.ROLLOUT, assumed=("x",)),))
    table = AnswerTable.merged([AnswerTable.of(answers, (), manifests)])
    scope = "\n".join(table.describe_scope())
    assert ("after SIGTERM, which most servers do not: web;" in scope) is is_stated


def table_of(cell, name="Service default/web"):
    return AnswerTable((ServiceRow(name, ServiceRole.INTERNAL, (cell,)),))


def test_a_regression_is_not_hidden_by_an_environment_that_was_worse_already():
    always = compared({"down_seconds": inf}, {"down_seconds": inf})
    newly = compared({}, {"down_seconds": 40})
    assert AnswerTable.merged([table_of(always), table_of(newly)]).rows[0].cells == (newly,)


def test_a_renamed_service_is_compared_with_its_old_row():
    base = table_of(compared({}, {}), "Service default/old")
    head = table_of(compared({"undecided": "why"}, {"down_seconds": 40}))
    (row,) = head.compared_with(base, {"Service default/old": "Service default/web"}).rows
    assert row.cells[0].text == "survives → down 40 s"


@pytest.mark.costly
def test_a_worse_cell_is_a_warning_with_its_cause(gate, tmp_path):
    code, out = gate(resilient_app(), resilient_app(replicas=1), "--strict", "--summary=summary.md")
    assert code == 1 and out.splitlines()[-1].startswith("no new errors, 1 new warning")
    assert_documented(out)
    assert "Deployment web has only 1 replica" in out and "Deployment web (replicas)" in out
    summary = (tmp_path / "summary.md").read_text()
    shown, folded = summary.split("<details>")
    assert "| **survives → down 7 min** |" in shown and "- Compared with: main" in folded


@pytest.mark.costly
def test_a_regression_fails_only_a_strict_gate_and_is_accepted_by_question(gate):
    old, new = app(), app(fields={"readinessProbe": GRACEFUL["readinessProbe"]})
    code, out = gate(old, new, "--format=json")
    data = json.loads(out)
    (finding,) = (each for each in data["causes"] if each["id"] == REGRESSION)
    assert code == 0 and finding["stable_id"] == f"{REGRESSION}=Service default/web#rollout"
    assert "the change edits Deployment web (lifecycle)" in finding["story"]
    cell = data["answers"][0]["rollout"]
    assert cell["regression"] and cell["base"]["answer"] == "survives"
    code, out = gate(old, new, "--strict", "--accept", finding["stable_id"])
    assert code == 0 and "1 accepted" in out and "survives → drops requests" in out


def recreated(objects):
    objects[0]["spec"]["strategy"] = {"type": "Recreate"}
    return objects


def with_image(objects, image):
    objects[0]["spec"]["template"]["spec"]["containers"][0]["image"] = image
    return objects


@pytest.mark.costly
def test_a_newly_certain_outage_in_a_rollout_is_an_error_in_every_format(gate, monkeypatch):
    versions = app(), app(fields={})
    code, out = gate(*versions)
    assert code == 1 and out.splitlines()[-1].startswith("1 new error")
    assert_documented(out)
    ask_only(monkeypatch, Question.ROLLOUT)
    reports = reports_of(gate, versions, 1)
    assert (REGRESSION, "error") in reports["json"] and (REGRESSION, "error") in reports["sarif"]
    assert reports["junit"].find(f"testcase[@name='{REGRESSION}']/failure") is not None
    assert reports["markdown"].startswith("### wavetank: failed, 1 new error")


def reports_of(gate, versions, expected_code):
    texts = {}
    for name in ("json", "sarif", "junit", "markdown"):
        code, texts[name] = gate(*versions, f"--format={name}")
        assert code == expected_code
    results = json.loads(texts["sarif"])["runs"][0]["results"]
    return {
        "json": [(each["id"], each["severity"]) for each in json.loads(texts["json"])["causes"]],
        "sarif": [(each["ruleId"], each["level"]) for each in results],
        "junit": ElementTree.fromstring(texts["junit"]),
        "markdown": texts["markdown"],
    }


@pytest.mark.costly
def test_a_newly_undecided_cell_leaves_every_format_undecided(gate, monkeypatch):
    commit({".wavetank.yaml": "accept: [rollout-blocked-by-volume, pvc-shared-across-nodes]"})
    versions = app(), sharing_a_single_node_volume()
    code, out = gate(*versions, f"--accept={UNDECIDED}")
    assert code == 3 and "survives → undecided" in out
    assert out.splitlines()[-1].startswith("undecided")
    ask_only(monkeypatch, Question.DRAIN)
    reports = reports_of(gate, versions, 3)
    assert (UNDECIDED, "undecided") in reports["json"] and (UNDECIDED, "note") in reports["sarif"]
    assert reports["junit"].find(f"testcase[@name='{UNDECIDED}']/skipped") is not None
    assert reports["markdown"].startswith("### wavetank: undecided")


def sharing_a_single_node_volume():
    mounts = GRACEFUL | {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    return [*app(fields=mounts, volumes=volumes), obj("PersistentVolumeClaim", "data", spec=CLAIM)]


@pytest.mark.costly
@pytest.mark.parametrize(
    ("old", "new", "expected_code"),
    [
        (app(fields={}), app(replicas=3, fields={}), 0),
        (app(), [*app(), *app("api", fields={})], 0),
        (with_image(app(), "shop:1"), with_image(app("db", fields={}), "postgres:1"), 0),
        (with_image(app(), "shop:1"), with_image(app("shop", fields={}), "shop:1"), 1),
    ],
    ids=["unchanged outage", "new Service", "replaced Service", "renamed Service"],
)
def test_only_a_service_of_the_base_can_get_a_new_outage(
    gate, monkeypatch, old, new, expected_code
):
    ask_only(monkeypatch, Question.ROLLOUT)
    code, out = gate(old, new, "--format=markdown")
    assert (code, REGRESSION in out) == (expected_code, bool(expected_code)), out
    assert "down " in out


@pytest.mark.costly
@pytest.mark.parametrize(
    ("flag", "expected_code"),
    [
        ("--write-accepted", 0),
        (f"--accept={REGRESSION}=Service default/web#rollout", 0),
        (f"--accept={REGRESSION}=Service default/web#bad release", 1),
        ("--accept=rollout-outage=Deployment default/web#Recreate", 0),
        ("--accept=rollout-outage=Service default/other", 1),
    ],
)
def test_a_new_outage_can_be_accepted(gate, monkeypatch, flag, expected_code):
    ask_only(monkeypatch, Question.ROLLOUT, Question.BAD_RELEASE)
    code, _ = gate(app(replicas=1), recreated(app(replicas=1)), flag, "--format=json")
    assert code == expected_code


@pytest.mark.costly
@pytest.mark.parametrize(("flags", "expected_code"), [((), 0), (("--strict",), 1)])
def test_an_accepted_rollout_outage_leaves_a_warning(gate, monkeypatch, flags, expected_code):
    ask_only(monkeypatch, Question.ROLLOUT)
    code, out = gate(app(), app(fields={}), "--accept=rollout-outage", "--format=markdown", *flags)
    assert code == expected_code and "Warning: Change reduces availability" in out


@pytest.mark.costly
def test_an_outage_that_becomes_certain_fails_a_strict_gate(gate, monkeypatch):
    ask_only(monkeypatch, Question.NODE_LOSS)
    code, out = gate(app(replicas=4), app(replicas=1), "--strict", "--format=json")
    cell = json.loads(out)["answers"][0]["node_loss"]
    assert (code, cell["regression"]) == (1, True)
    assert cell["answer"] == cell["base"]["answer"] == "down 7 min"
    assert (cell["certain"], cell["condition"]) == (True, None)
    assert (cell["base"]["certain"], cell["base"]["condition"]) == (False, "on one node")


@pytest.mark.costly
def test_fewer_replicas_that_now_fit_on_one_generated_node_are_no_regression():
    def table(replicas):
        objects = app(replicas=replicas, fields=GRACEFUL | {"cpu": "450m"})
        manifests = read_manifests_text([("app.yaml", as_text(objects))])
        answers = answer_questions(manifests, questions=[Question.NODE_LOSS])
        return AnswerTable.of(answers, (), manifests)

    base = table(5)
    (cell,) = table(4).compared_with(base, {}).rows[0].cells
    assert (cell.text, cell.is_regression) == ("down 7 min if on one node", False)


def drain_with_shared_claim(replicas, mode):
    mounts = GRACEFUL | {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    scaling = {"scaleTargetRef": target, "minReplicas": replicas, "maxReplicas": 5}
    others = [
        ("v1", "PersistentVolumeClaim", "data", CLAIM | {"accessModes": [f"ReadWrite{mode}"]}),
        ("autoscaling/v2", "HorizontalPodAutoscaler", "web", scaling),
    ]
    objects = app(replicas=replicas, fields=mounts, volumes=volumes)
    for version, kind, name, spec in others:
        objects.append({"apiVersion": version, "kind": kind, "metadata": {"name": name}})
        objects[-1]["spec"] = spec
    manifests = read_manifests_text([("app.yaml", as_text(objects))])
    (answer,) = answer_questions(manifests, questions=[Question.DRAIN])
    return answer


@pytest.mark.costly
@pytest.mark.parametrize(
    ("replicas", "mode", "condition"),
    [(2, "Many", "on one node"), (1, "Once", ""), (1, "Many", "at HPA minimum")],
)
def test_pods_that_share_a_single_node_volume_need_no_bad_luck(replicas, mode, condition):
    answer = drain_with_shared_claim(replicas, mode)
    assert [str(each) for each, _ in answer.outages] == [condition]


@pytest.mark.slow
def test_a_pod_that_cannot_attach_its_volume_is_not_simulated_without_it():
    assert drain_with_shared_claim(2, "Once").undecided == "its pods do not become ready"


@pytest.mark.costly
def test_an_improvement_passes_a_strict_gate(gate):
    code, out = gate(app(replicas=1, fields={}), app(replicas=1), "--strict")
    assert code == 0 and "→ survives" in out and REGRESSION not in out


@pytest.mark.costly
@pytest.mark.parametrize(
    ("changed", "asked"), [(app(replicas=1, fields={}), ["web"]), (app(), ["api", "web"])]
)
def test_neighbours_on_the_nodes_are_asked_only_if_the_change_takes_room(
    gate, changed, asked, monkeypatch
):
    ask_only(monkeypatch, Question.ROLLOUT)
    others = [node("a"), node("b"), *app("api", 1)]
    out = gate([*others, *app(replicas=1)], [*others, *changed], "--format=json")[1]
    assert [each["service"].rpartition("/")[2] for each in json.loads(out)["answers"]] == asked


@pytest.mark.slow
def test_an_accepted_regression_is_not_obsolete_without_a_base(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    accepted = f"version: 3\naccept: [{REGRESSION}, drain-stuck]\n"
    write_files({".wavetank.yaml": accepted, "app.yaml": as_text([workload(replicas=0)])})
    main(["check", "app.yaml", "--steps=1", "--no-save", "--format=json"])
    (unused,) = json.loads(capsys.readouterr().out)["unused_acceptances"]
    assert unused.startswith("drain-stuck")
