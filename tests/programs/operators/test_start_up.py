"""An operator gets what its pod needs to start, and the summary names it."""

import json
import os
import re
import sys
from base64 import b64decode
from pathlib import Path
from textwrap import dedent

import pytest

from tests.programs.operators.support import (
    CASES,
    hunt_for,
    run_creation_scenario,
    write_operator_file,
)
from tests.support.real_programs import require_program
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.installation import load_operator_cluster
from wavetank.programs.operators.mock_skeleton import mock_skeleton
from wavetank.programs.operators.mocks import EXEC, HTTP, mocks_for
from wavetank.programs.operators.process.hunt import ProcessHunt
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.serve.controller_selection import with_controllers

SITE = str(CASES / "site.yaml")
ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
MANAGER = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator, namespace: default, annotations: {wavetank.dev/operator: "true"}}
spec:
  selector: {matchLabels: {app: operator}}
  template:
    metadata: {labels: {app: operator}}
    spec:
      containers:
        - name: manager
          image: operator:1
          args: [--key-file=/etc/cloud/key.json]
          env:
            - {name: TOKEN, valueFrom: {secretKeyRef: {name: cloud, key: token}}}
            - {name: URL, valueFrom: {configMapKeyRef: {name: settings, key: apiUrl}}}
            - {name: EXTRA, valueFrom: {secretKeyRef: {name: extra, key: a, optional: true}}}
          envFrom: [{secretRef: {name: all}}]
          volumeMounts: [{name: cloud, mountPath: /etc/cloud}, {name: tls, mountPath: /etc/tls}]
      volumes: [{name: cloud, secret: {secretName: cloud}}, {name: tls, secret: {secretName: tls}}]
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {level: debug}}
"""


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(dedent(text))
    return str(path)


def data_by_name(config, kind):
    return {e.metadata.name: dict(e.data) for e in config.objects if e.kind == kind}


def test_required_objects_and_keys_get_placeholders(tmp_path):
    supplied = []
    config = load_operator_cluster([SITE, write(tmp_path / "m.yaml", MANAGER)], supplied=supplied)
    secrets = data_by_name(config, "Secret")
    assert secrets.keys() == {"cloud", "all"}
    cloud = {key: b64decode(value) for key, value in secrets["cloud"].items()}
    assert cloud == {"key.json": b"{}", "token": b"placeholder"}
    settings = data_by_name(config, "ConfigMap")["settings"]
    assert settings == {"level": "debug", "apiUrl": "https://placeholder.example"}
    assert sorted(
        each.removeprefix("a placeholder for ").split(", which")[0] for each in supplied
    ) == [
        "ConfigMap default/settings (apiUrl)",
        "Secret default/all (no keys)",
        "Secret default/cloud (key.json, token)",
    ]


SAMPLE_SECRETS = """
def reconcile(site):
    if ask("GET", f"{SECRETS}/output")["code"] == 404:
        ask("POST", SECRETS, {"metadata": {"name": "output"}})
    BODY

def main():
    while True:
        for site in ask("GET", "/apis/example.com/v1/namespaces/NAMESPACE/sites")["items"]:
            reconcile(site)
        time.sleep(60)
"""
READS = 'ask("GET", f"{SECRETS}/login").get("data", {}).get("user") or print("Error: no login")'
STARTS_POD = """ask("POST", "/api/v1/namespaces/default/pods", {"metadata": {"name": "a"}, "spec": {
    "containers": [{"name": "a", "image": "a", "envFrom": [{"secretRef": {"name": "env"}}]}]}})"""


def hunt_creation(folder, source, *manifests):
    script = write(folder / "script.yaml", "{version: 1, operations: [{create: Site/home}]}")
    command = ["hunt", "--operator", str(write_operator_file(folder, source)), *manifests]
    return main([*command, "--script", script, "--faults", "none", "--steps", "1"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "supplied"),
    [(READS, ["login (user)"]), (STARTS_POD, ["login (user)", "env (no keys)"]), ("pass", [])],
    ids=["operator", "pod", "unused"],
)
def test_secrets_that_a_sample_names_get_placeholders_if_needed(tmp_path, capsys, body, supplied):
    spec = "{size: 1, loginSecret: {name: login, key: user}, credentials: env, "
    spec += "outputSecret: {name: output, key: a}, secretRef: {name: b, key: a, optional: true}}"
    text = Path(SITE).read_text().replace("{size: 1}", spec)
    text = text.replace("required: [size]", "x-kubernetes-preserve-unknown-fields: true")
    source = SAMPLE_SECRETS.replace("BODY", body).replace("NAMESPACE", "default")
    assert hunt_creation(tmp_path, source, write(tmp_path / "site.yaml", text)) == 0
    assert re.findall(r"placeholder for Secret default/(.*),", capsys.readouterr().out) == supplied


@pytest.mark.costly
def test_a_hunt_with_placeholders_starts_again_in_the_watched_namespace(tmp_path, capsys):
    source = SAMPLE_SECRETS.replace("BODY", "pass").replace("NAMESPACE", "own")
    site = write(tmp_path / "site.yaml", Path(SITE).read_text().replace(", namespace: default", ""))
    manager = write(tmp_path / "m.yaml", MANAGER.replace("namespace: default", "namespace: own"))
    assert hunt_creation(tmp_path, source, site, manager) == 0
    assert "it watches only its own namespace; starting again" in capsys.readouterr().out


# -- Charts ---------------------------------------------------------------------------------------

SCHEMA = {
    "type": "object",
    "required": ["cloud"],
    "properties": {
        "cloud": {"$ref": "#/$defs/cloud"},
        "name": {"type": "string", "minLength": 1},
        "unused": {"type": "object", "required": ["a"]},
    },
    "$defs": {
        "cloud": {
            "type": "object",
            "required": ["region", "zones"],
            "oneOf": [{"required": ["apiKey"]}, {"required": ["existingSecret"]}],
            "properties": {"region": {"enum": ["eu", "us"]}, "zones": {"type": "integer"}},
        }
    },
}


@pytest.fixture
def chart(tmp_path, monkeypatch):
    folder = Path(require_program("helm")).parent
    monkeypatch.setenv("PATH", f"{folder}{os.pathsep}{os.environ['PATH']}")
    write(tmp_path / "chart/Chart.yaml", "{apiVersion: v2, name: operator, version: 1.0.0}")
    write(tmp_path / "chart/values.yaml", "{name: '', auth: {}, tracing: {enabled: false}}")
    return tmp_path / "chart"


def render(chart, data, values=()):
    head = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\n"
    write(chart / "templates/settings.yaml", f"{head}data:\n  {data}")
    supplied = []
    config = load_operator_cluster([str(chart), SITE], values=values, supplied=supplied)
    return data_by_name(config, "ConfigMap")["settings"], [e.split(",")[0] for e in supplied]


@pytest.mark.costly
def test_values_that_templates_require_get_placeholders(chart):
    helper = '{{ define "url" }}{{ .Values.auth.url | required "give a \\"URL\\"" }}{{ end }}'
    write(chart / "templates/_helpers.tpl", helper)
    data = """a: {{ required "a token is needed" .Values.auth.token }}
  b: {{ include "url" . }}
  {{- if not .Values.name }}{{ fail "name the cluster" }}{{ end }}
  {{- if .Values.tracing.enabled }}
  c: {{ required "set a collector" .Values.tracing.host }}
  {{- end }}"""
    assert render(chart, data) == (
        {"a": "placeholder", "b": "https://placeholder.example"},
        [
            'auth.token="placeholder"',
            'auth.url="https://placeholder.example"',
            'name="placeholder"',
        ],
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("values", "region", "supplied"),
    [
        ("{}", "eu", ["cloud.region", "cloud.zones", "cloud.apiKey", "name"]),
        ("{name: a, cloud: {region: us, existingSecret: s}}", "us", ["cloud.zones"]),
    ],
)
def test_values_that_a_schema_requires_get_placeholders(chart, values, region, supplied):
    write(chart / "values.schema.json", json.dumps(SCHEMA))
    files = [("", write(chart.parent / "own.yaml", values))]
    data, named = render(chart, "a: {{ .Values.cloud.region }}", files)
    assert (data, [each.partition("=")[0] for each in named]) == ({"a": region}, supplied)


@pytest.mark.slow
def test_a_chart_that_fails_for_another_reason_gets_no_placeholder(chart):
    write(chart / "templates/check.yaml", '{{ fail "unsupported" }}')
    notes, supplied = [], []
    load_operator_cluster([str(chart), SITE], tell=notes.append, supplied=supplied)
    assert "unsupported" in notes[0] and supplied == []


# -- The service account --------------------------------------------------------------------------

CLIENTS = {
    "requests": f"""
        import requests
        def names():
            token = open("{ACCOUNT}/token").read()
            url, headers = f"https://kubernetes.default.svc{{MAPS}}", {{"Authorization": token}}
            return requests.get(url, headers=headers, verify="{ACCOUNT}/ca.crt").json()["items"]
        """,
    "pykube": """
        import pykube
        def names():
            client = pykube.HTTPClient(pykube.KubeConfig.from_service_account())
            return list(pykube.ConfigMap.objects(client))
        """,
    "lightkube": """
        import lightkube
        from lightkube.resources.core_v1 import ConfigMap
        def names():
            client = lightkube.Client(lightkube.KubeConfig.from_service_account())
            return list(client.list(ConfigMap))
        """,
    "kubernetes": f"""
        import os, kubernetes, pathlib
        def names():
            assert os.path.exists("{ACCOUNT[4:]}/token") and pathlib.Path("{ACCOUNT}").is_dir()
            kubernetes.config.load_incluster_config()
            return kubernetes.client.CoreV1Api().list_namespaced_config_map("default").items
        """,
}


@pytest.mark.costly
@pytest.mark.parametrize("client", CLIENTS)
def test_a_python_operator_uses_the_files_of_its_service_account(tmp_path, client):
    pytest.importorskip(client)
    source = f"""{CLIENTS[client]}
        def main():
            ask("POST", MAPS, {{"metadata": {{"name": f"saw-{{len(names())}}"}}}})
            time.sleep(10_000)
        """
    cluster = run_creation_scenario(hunt_for(tmp_path, source)).cluster
    assert ([each.metadata.name for each in cluster.created], cluster.refused) == (["saw-1"], {})
    assert any(ACCOUNT in each for each in cluster.notes)


@pytest.mark.costly
def test_kopf_logs_in_with_the_service_account(tmp_path):
    pytest.importorskip("kopf")
    source = """
    import kopf
    kopf.on.login()(kopf.login_with_service_account)
    kopf.on.create("sites")(lambda **_: "done")
    """
    program = OperatorProgram(write(tmp_path / "site_operator.py", source))
    hunt = OperatorHunt(program, with_controllers(load_operator_cluster([SITE]), "none"))
    cluster = run_creation_scenario(hunt).cluster
    assert cluster.writes and not cluster.refused


@pytest.mark.slow
def test_a_command_finds_the_files_in_a_private_directory(tmp_path):
    source = """
    import os, sys
    folder = os.environ["WAVETANK_SERVICE_ACCOUNT_DIR"]
    sys.exit(f"{folder.startswith(os.environ['HOME'])} {open(folder + '/namespace').read()}")
    """
    command = [sys.executable, "-S", write(tmp_path / "command.py", source)]
    hunt = ProcessHunt(command, with_controllers(load_operator_cluster([SITE]), "none"))
    with pytest.raises(BadInput, match="True default"):
        run_creation_scenario(hunt)


# -- The skeleton of a mock -----------------------------------------------------------------------


def test_the_skeleton_has_one_mock_for_each_service_that_can_be_mocked():
    skeleton = mock_skeleton(
        [
            "resolve api.example.com",
            "connect to api.example.com:443",
            "connect to 127.0.0.1:8200",
            "call GET web.default.svc:8080/health",
            "use the subresource exec of pods/db-0",
            "connect to db.default.svc:5432",
            "run ssh-keygen",
        ]
    )
    exec(skeleton, {})
    assert skeleton.count("@mock_") == 4
    hosts = "api.example.com", "127.0.0.1:8200", "web.default.svc"
    assert all(mocks_for(HTTP, each) for each in hosts) and mocks_for(EXEC, "db-1")
    assert mock_skeleton(["run ssh-keygen"]) == ""


CALLS_ITS_SERVICE = """
import os
from urllib.request import urlopen

def call():
    return json.load(urlopen(f"{os.environ['URL']}/{os.environ['TOKEN']}"))

def main():
    START
    while True:
        for site in ask("GET", "/apis/example.com/v1/sites")["items"]:
            try:
                ask("POST", MAPS, {"metadata": {"name": "home"}, "data": call()})
            except OSError as error:
                print(error)
        time.sleep(60)
"""


@pytest.mark.costly
@pytest.mark.parametrize("start", ["call()", "pass"])
@pytest.mark.usefixtures("no_nodes")
def test_the_printed_skeleton_lets_the_next_hunt_run(tmp_path, capsys, start):
    operator = write_operator_file(tmp_path, CALLS_ITS_SERVICE.replace("START", start))
    script = write(tmp_path / "script.yaml", "{version: 1, operations: [{create: Site/home}]}")
    command = ["hunt", "--operator", str(operator), SITE, write(tmp_path / "m.yaml", MANAGER)]
    command += ["--script", script, "--faults", "none", "--steps", "1"]
    assert main(command) in (2, 3)
    printed = capsys.readouterr()
    assert "supplied: a placeholder for Secret default/cloud" in printed.out + printed.err
    lines = printed.out[printed.out.index("# Save this") :].partition("return 200, {}")[:2]
    assert main([*command, "--with", write(tmp_path / "mocks.py", "".join(lines))]) == 0
    assert "supplied: a placeholder for Secret default/cloud" in capsys.readouterr().out
