"""No output has a literal password, wherever the input has it, and the traces still replay.

Each password has ``Zq`` and is otherwise different, so that none is hidden as another's copy.
"""

import json
import re
import subprocess
import zlib
from base64 import b64decode, b64encode
from pathlib import Path
from textwrap import dedent

import pytest
import yaml

from tests.core.traces.test_secret_copies import DATABASE, pods_after, trace_of
from tests.support.apart import run_pytest_in_fork
from wavetank import KubeConfig
from wavetank.cli import main
from wavetank.core.secrets.secret_texts import register_passwords
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace import Trace
from wavetank.core.traces.trace_file import dump_trace, load_trace, read_trace
from wavetank.manifests.fixes.diffs import secret_lines
from wavetank.model.api.config import ConfigMap, Secret
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.cluster.clients import Call
from wavetank.model.frozen_map import FrozenMap
from wavetank.programs.operators.plan import (
    OperatorPlan,
    UserOperation,
    attach_plan,
    plan_from_trace,
)
from wavetank.programs.operators.request_text import changed_fields
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.recorded_session import client_requests_in, describe_divergence
from wavetank.programs.serve.session import Session
from wavetank.report.model_views.objects import describe_changes

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("no_margins")]

APP = r"""apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data:
  SMTP_PASSWORD: Zq1
  app.ini: |
    [db]
    password = Zq two words
  app.json: '{"db": {"password": "Zq\"3"}}'
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  annotations:
    kubectl.kubernetes.io/last-applied-configuration: |
      {"spec":{"template":{"spec":{"containers":[{"env":[{"name":"OLD_PASSWORD","value":"Zq4"}],"name":"web"}]}}}}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      initContainers:
      - name: migrate
        image: migrate:v1
        command: [sh, -c, "PGPASSWORD='Zq 5' migrate --token Zq6"]
      containers:
      - name: web
        image: shop:v1
        ports: [{containerPort: 8080}]
        envFrom: [{configMapRef: {name: settings}}]
        args:
        - --password=Zq7-madeUp
        - --api-key
        - Zq8
        env:
        - {name: TOKEN_TTL, value: "3600"}
        - {name: DATABASE_URL, value: "postgres://app:Zq%409@orders.default.svc:5432/shop"}
        - name: DB_PASSWORD
          value: Zq10
        - name: ADMIN_PASSWORD
          value: >-
            Zq'11
            and Zq"12
"""


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("app.yaml").write_text(APP)


def assert_no_password(text):
    assert re.findall(r".{,40}(?<![\w+/])Zq.{,20}", text) == []


def written_files():
    texts = {e: e.read_text() for e in Path().rglob("*.*") if e.is_file() and e.suffix != ".pyc"}
    del texts[Path("app.yaml")]
    for text in texts.values():
        if packed := re.search(r'"traces":(\[.*?\])', text):
            yield from (zlib.decompress(b64decode(e)).decode() for e in json.loads(packed[1]))
        yield re.sub(r"[\w+/]{200,}", "", text)


QUICK = ["--steps=1", "--no-timelines", "--jobs=1"]


@pytest.mark.parametrize("format", ["text", "json", "sarif", "junit", "markdown"])
def test_no_report_of_check_has_a_password(format, capsys):
    main(["check", "app.yaml", *QUICK, "--no-questions", f"--format={format}", "--verbose"])
    output = "".join(capsys.readouterr())
    assert "orders" in output  # the host in the URL is still read
    assert_no_password(output + "".join(written_files()))


def test_no_file_of_check_has_a_password(capsys):
    outputs = ["--write-test=web", "--save=out", "--save-all", "--html=page.html"]
    main(["check", "app.yaml", *QUICK, *outputs])
    assert "lifecycle" in Path("out/fixes.patch").read_text()
    assert_no_password("".join([*capsys.readouterr(), *written_files()]))
    traces = [read_trace(each) for each in Path("out").glob("*.json")]
    assert traces and all(replay(each).drifted is None for each in traces)
    subprocess.run(["patch", "-p0", "-i", "out/fixes.patch"], check=True)
    assert 'and Zq"12\n        lifecycle:' in Path("app.yaml").read_text()


def test_the_context_of_a_patch_has_no_password_from_a_comment():
    text = "kind: Pod\nenv:\n# - name: DB_PASSWORD\n#   value: Zq1\na: b  # --token=Zq2\n# a note\n"
    assert secret_lines(text, []) == {3, 4}


def test_a_rejected_upgrade_does_not_quote_the_changed_password(capsys):
    job = """{apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, spec: {template: {spec: {
      restartPolicy: Never, containers: [{name: a, image: a, env: [{name: PW, value: Zq1}]}]}}}}"""
    Path("old.yaml").write_text(job)
    Path("app.yaml").write_text(job.replace("Zq1", "Zq2"))
    main(["check", "app.yaml", "--from=old.yaml", "--quick", "--no-save"])
    output = "".join(capsys.readouterr())
    assert "env[0].value changes from 'redacted_1' to 'redacted_2'" in output
    assert_no_password(output)


def test_the_description_of_an_update_has_no_password():
    old, new = (
        ConfigMap(ObjectMeta("a", "default"), data=FrozenMap({"password": each}))
        for each in ("Zq1", "Zq2")
    )
    register_passwords("password=Zq1")
    assert describe_changes(old, new) == "data.password: redacted_1 → redacted_2"
    changes = changed_fields(old, new, hide_passwords=True)
    assert changes == [("data.password", "redacted_1", "redacted_2")]


def test_a_password_changes_no_verdict(capsys):
    def verdicts():
        code = main(["check", "app.yaml", *QUICK, "--no-patch", "--format=json"])
        data = json.loads(capsys.readouterr().out)
        return code, data["answers"], [each["stable_id"] for each in data["causes"]]

    with_passwords = verdicts()
    Path("app.yaml").write_text(re.sub("(?i)password|token|api-key", "colour", APP))
    assert verdicts() == with_passwords


TESTS = {
    "machine": """
        from wavetank.stateful import KubeMachine, requests_succeed

        class Web(KubeMachine):
            manifests = "app.yaml"
            start_converged = True
            faults = {}
            user_operations = ["delete_pod"]
            serves = requests_succeed("web")

        TestWeb = Web.TestCase
        """,
    "drawn pod": """
        from hypothesis import strategies as st
        from hypothesis.stateful import rule
        from wavetank.stateful import KubeMachine

        class Web(KubeMachine):
            manifests = "app.yaml"
            start_converged = True
            faults = {}
            user_operations = []

            @rule(data=st.data())
            def inspect(self, data):
                pod = data.draw(st.sampled_from(self.state.objects("Pod")))
                assert self.state.get("Pod", pod.metadata.name).spec != pod.spec

        TestWeb = Web.TestCase
        """,
    "plain test": """
        SHORT = "Z" + "q13"
        LONG = "Z" + "q14-madeUp"

        def test_web(tank_simulation):
            cluster = tank_simulation("app.yaml")
            cluster.kubectl.apply("app.yaml")
            container = {"name": "web", "env": [{"name": "PW", "value": SHORT}]}
            pod = {"containers": [container]}
            cluster.kubectl.patch("deployment/web", {"spec": {"template": {"spec": pod}}})
            cluster.kubectl.patch("cm/settings", {"data": {"token": LONG, "url": f"a://b:{SHORT}@c"}})
            cluster.run_for(20)
            assert cluster.state.get("ConfigMap", "settings").data["token"] == ""
        """,
}


@pytest.mark.parametrize("test", TESTS)
def test_pytest_shows_no_password_and_its_trace_fails_again(test, tmp_path):
    Path("test_web.py").write_text(dedent(TESTS[test]))
    options = ["--tank-fix-seconds=0", "--junitxml=junit.xml", "-v"]
    first = run_pytest_in_fork(tmp_path, "--tank-save=traces", *options)
    first.assert_outcomes(failed=1)
    (path,) = Path("traces").glob("*.json")
    main(["show", str(path), "-o", "page.html", "--with", "test_web.py"])
    assert_no_password("".join([str(first.stdout), *written_files()]))
    if test != "plain test":
        again = run_pytest_in_fork(tmp_path, str(path))
        assert "still violated" in str(again.stdout)
        assert_no_password(str(again.stdout))


def assert_saved_without_passwords(trace):
    text = dump_trace(trace)
    assert_no_password(text)
    saved = load_trace(text, "trace")
    assert pods_after(saved) == pods_after(trace)
    assert dump_trace(saved) == text
    return saved


def test_a_dump_and_a_custom_resource_leave_no_password(tank_simulation):
    items = [each for each in yaml.safe_load_all(APP + DATABASE) if each]
    spec = items[2]["spec"]["template"]["spec"]
    items[-1]["spec"] = {"password": "Zq15", "template": {"spec": spec}}
    debugger = {"name": "debug", "image": "sh", "env": [{"name": "TOKEN", "value": "Zq16"}]}
    pod = spec | {"nodeName": "a", "ephemeralContainers": [debugger]}
    items.append({"kind": "Pod", "metadata": {"name": "old"}, "spec": pod})
    status = {"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110"}}
    items.append({"kind": "Node", "metadata": {"name": "a"}, "status": status})
    for number, each in enumerate(items):
        each.setdefault("apiVersion", "v1")
        each["metadata"]["uid"] = str(number)
    Path("dump.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    cluster = tank_simulation("dump.json", check_model=False)
    cluster.kubectl.scale("web", 2)
    cluster.run_for(5)
    assert_saved_without_passwords(trace_of(cluster))


def test_objects_that_are_built_in_python_leave_no_password():
    encoded = b64encode(b"Zq17").decode()
    objects = (
        ConfigMap(ObjectMeta("a", "default"), data=FrozenMap({"password": "Zq18"})),
        Secret(ObjectMeta("b", "default"), data=FrozenMap({"password": encoded})),
    )
    trace = Trace("kube", KubeConfig(objects=objects), (), "no_step_raises", ())
    assert encoded not in dump_trace(trace)
    assert_saved_without_passwords(trace)


def test_a_session_and_the_plan_of_an_operator_leave_no_password():
    _, settings, deployment = map(json.dumps, yaml.safe_load_all(APP))
    path = "/api/v1/namespaces/default/configmaps"
    calls = [
        Call("client", "POST", path, body=settings),
        Call("client", "POST", "/apis/apps/v1/namespaces/default/deployments", body=deployment),
    ]
    session = Session(empty_cluster_config())
    assert [session.call(each).code for each in calls] == [201, 201]
    operation = UserOperation("creates it", "POST", path, body=settings)
    trace = attach_plan(session.trace(), OperatorPlan(0, (operation,)), "operator")
    saved = assert_saved_without_passwords(trace)
    recorded = client_requests_in(saved.actions)
    assert describe_divergence(recorded, calls) == ""
    assert plan_from_trace(saved, "trace").operations[0].body == recorded[0].body
