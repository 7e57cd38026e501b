"""A run has the real values. Its trace has placeholders, and replays all the same."""

import json
import re
import zlib
from base64 import b64decode
from pathlib import Path
from textwrap import dedent

import pytest
import yaml

from tests.core.variants.shared_starts import shared_starts  # noqa: F401
from tests.support.apart import run_pytest_in_fork
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.core.runs.run import state_digests
from wavetank.core.traces.replay import replay, run_enabled_steps
from wavetank.core.traces.trace import Trace
from wavetank.core.traces.trace_file import dump_trace, load_trace, read_trace
from wavetank.model.api.meta import key_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("no_margins", "shared_starts")]

APP = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: KIND
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop:v1
        ports: [{containerPort: 8080}]
        env: [{name: A, value: "PASSWORD"}]
        lifecycle: {preStop: {exec: {command: [sh, -c, "sleep 12; flush -pPASSWORD"]}}}
"""
OTHERS = """---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {DB: "PASSWORD", name: "PASSWORD"}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: share}
provisioner: smb.csi.k8s.io
mountOptions: ["password=PASSWORD"]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec:
  rules:
  - http:
      paths:
      - path: /hooks/PASSWORD
        pathType: Prefix
        backend: {service: {name: web, port: {number: 80}}}
---
apiVersion: v1
kind: Secret
metadata: {name: db}
stringData: {a: "PASSWORD", b: "SETTING"}
"""
FLUX = """
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: flux-system, namespace: flux-system}
spec: {interval: 1m, url: "https://git.example/shop", ref: {branch: main}}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: apps, namespace: flux-system}
spec:
  interval: 1m
  path: ./app
  prune: true
  targetNamespace: default
  sourceRef: {kind: GitRepository, name: flux-system}
  postBuild: {substituteFrom: [{kind: Secret, name: variables}]}
"""
ENCRYPTED = """---
apiVersion: v1
kind: Secret
metadata: {name: variables, namespace: flux-system}
stringData: {TOKEN: "ENC[AES256_GCM,data:YQ==,type:str]", PIN: "ENC[AES256_GCM,data:YQ==,type:str]"}
sops: {version: 3.9.0}
"""


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def manifests(kind="Deployment", password="MARKER-1", setting="unused"):
    text = (APP + OTHERS).replace("KIND", kind)
    return text.replace("PASSWORD", password).replace("SETTING", setting)


def trace_of(cluster):
    assert cluster.state.objects("Node")
    run = cluster._wavetank.run
    digests = state_digests(run.model, run.config, run.actions)
    invariant = "kubelet_writes_status_only_of_its_own_pods"
    return Trace(run.model.name, run.config, tuple(run.actions), invariant, (), digests=digests)


def pods_after(trace):
    run = run_enabled_steps(trace, trace.config, ())
    assert len(run.actions) == len(trace.actions)
    return [(key_of(e), e.metadata.labels, e.status) for e in run.state.objects("Pod")]


@pytest.mark.parametrize(
    ("kind", "password"),
    [
        *(("Deployment", f"MARKER-{number}") for number in range(3)),  # there are two hashes
        ("StatefulSet", "MARKER-1"),
        ("DaemonSet", "MARKER-1"),
    ],
)
def test_a_saved_trace_has_no_copy_and_the_same_pods(tank_simulation, kind, password):
    Path("app.yaml").write_text(manifests(kind, password))
    cluster = tank_simulation("app.yaml", check_model=False)
    assert cluster.state.get("ConfigMap", "settings").data["DB"] == password
    cluster.kubectl.apply(APP.replace("KIND", kind).replace("PASSWORD", f"{password} again"))
    cluster.run_for(20)
    trace = trace_of(cluster)
    text = dump_trace(trace)
    assert "MARKER" not in text
    saved = load_trace(text, "trace")
    assert pods_after(saved) == pods_after(trace)
    assert replay(saved).drifted is None
    assert dump_trace(saved) == text


@pytest.mark.parametrize("setting", ["sleep 12", "Deployment", "Prefix"])
def test_a_setting_of_the_model_keeps_no_password_in_the_trace(
    tank_simulation, setting, monkeypatch
):
    Path("app.yaml").write_text(manifests(setting=setting))
    cluster = tank_simulation("app.yaml", check_model=False)
    cluster.kubectl.scale("web", 0)
    cluster.run_for(20)
    trace = trace_of(cluster)
    if setting == "sleep 12":
        with pytest.raises(BadInput, match=r"in the field 'command'; set WAVETANK_SAVE_SECRETS=1"):
            dump_trace(trace)
        monkeypatch.setenv("WAVETANK_SAVE_SECRETS", "1")
    text = dump_trace(trace)
    assert "sleep 12; flush -predacted_" in text
    assert "MARKER" not in text
    assert pods_after(load_trace(text, "trace")) == pods_after(trace)


DATABASE = """---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: dbs.a.example}
spec:
  group: a.example
  scope: Namespaced
  names: {plural: dbs, kind: Db}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---
apiVersion: a.example/v1
kind: Db
metadata: {name: main}
spec: {login: MARKER-1, pin: 98712345, size: 5}
"""


def test_a_copy_in_a_custom_resource_is_replaced(tank_simulation):
    Path("app.yaml").write_text(manifests(setting="98712345") + DATABASE)
    text = dump_trace(trace_of(tank_simulation("app.yaml", check_model=False)))
    assert '{"login": "redacted_1", "pin": 0, "size": 5}' in text


def test_an_adopted_pod_keeps_its_revision(tank_simulation):
    items = list(yaml.safe_load_all(manifests("StatefulSet")))
    owner = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "web", "uid": "1"}
    metadata = {"name": "web-0", "labels": {"app": "web"}}
    metadata["ownerReferences"] = [owner | {"controller": True}]
    spec = items[1]["spec"]["template"]["spec"] | {"nodeName": "a"}
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    items.append({"kind": "Pod", "metadata": metadata, "spec": spec, "status": status})
    status = {"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110"}}
    items.append({"kind": "Node", "metadata": {"name": "a"}, "status": status})
    for number, each in enumerate(items):
        each.setdefault("apiVersion", "v1")
        each["metadata"]["uid"] = str(number)
    Path("dump.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    cluster = tank_simulation("dump.json", check_model=False)
    cluster.kubectl.scale("web", 2)
    cluster.run_for(5)
    trace = trace_of(cluster)
    assert trace.config.running
    text = dump_trace(trace)
    assert "MARKER" not in text
    assert pods_after(load_trace(text, "trace")) == pods_after(trace)


def test_a_test_saves_a_trace_that_fails_again_on_its_machine(tmp_path):
    Path("app.yaml").write_text(manifests())
    source = """
        from hypothesis.stateful import invariant
        from wavetank.stateful import KubeMachine, requests_succeed

        class Web(KubeMachine):
            manifests = "app.yaml"
            start_converged = True
            faults = {"crash_node": 1}
            user_operations = []
            fix_seconds = 0
            serves = requests_succeed("web")

            @invariant()
            def has_the_real_setting(self):
                assert self.state.get("ConfigMap", "settings").data["DB"].endswith("-1")

        TestWeb = Web.TestCase
        """
    Path("test_web.py").write_text(dedent(source))
    first = run_pytest_in_fork(tmp_path, "--tank-save", "traces")
    first.assert_outcomes(failed=1)
    (path,) = Path("traces").glob("*.json")
    assert read_trace(path, to_view=True).config.template_hashes
    again = run_pytest_in_fork(tmp_path, str(path))
    again.assert_outcomes(failed=1)
    assert "Cause:" in str(again.stdout)
    assert "has_the_real_setting" not in str(again.stdout)
    assert "MARKER" not in f"{first.stdout} {again.stdout} {path.read_text()}"


@pytest.mark.parametrize("source", [ENCRYPTED, ""], ids=["encrypted", "absent"])
def test_no_output_has_a_variable_from_a_secret(source, capsys, monkeypatch):
    for folder in ("app", "clusters/a"):
        Path(folder).mkdir(parents=True)
    Path("app/web.yaml").write_text(
        APP.replace("KIND", "Deployment").replace("PASSWORD", "${TOKEN}")
    )
    Path("clusters/a/apps.yaml").write_text(FLUX + source)
    variables = ["--variable=TOKEN=MARKER-1", "--variable=PIN=1234"]
    outputs = ["--write-test=web", "--save=out", "--save-all", "--html=page.html"]
    main(
        [
            "check",
            ".",
            "--steps=1",
            "--no-timelines",
            "--no-patch",
            "--jobs=1",
            *variables,
            *outputs,
        ]
    )
    page, test = Path("page.html").read_text(), Path("test_web.py").read_text()
    packed = json.loads(re.search(r'"traces":(\[.*?\])', page)[1])
    drawn = "".join(zlib.decompress(b64decode(each)).decode() for each in packed)
    traces = "".join(each.read_text() for each in Path("out").iterdir())
    assert "redacted_1" in drawn and "redacted_1" in traces
    assert "MARKER" not in "".join([*capsys.readouterr(), page, drawn, traces, test])
    assert "1234" not in test
    monkeypatch.setenv("TOKEN", "from the environment")
    written = {"__name__": __name__}
    exec(test, written)
    expected = {"TOKEN": "from the environment", "PIN": "redacted"}
    assert written["APPLICATION"]["read_options"].variables == expected


def test_a_variable_is_hidden_without_the_flux_object_that_reads_its_secret():
    web = APP.replace("KIND", "Deployment").replace("PASSWORD", "${TOKEN}")
    Path("app.yaml").write_text(web + ENCRYPTED)
    flags = ["--steps=1", "--no-timelines", "--no-questions", "--no-patch", "--jobs=1"]
    main(["check", ".", *flags, "--variable=TOKEN=MARKER-1", "--save=out", "--save-all"])
    traces = "".join(each.read_text() for each in Path("out").iterdir())
    assert "redacted_1" in traces and "MARKER" not in traces


MACHINES = """
    from hypothesis import strategies as st
    from hypothesis.stateful import Bundle, rule
    from wavetank.stateful import KubeMachine, requests_succeed

    class Web(KubeMachine):
        manifests = "app.yaml"
        start_converged = True
        faults = {}
        user_operations = []
        fix_seconds = 0

    class Deleted(Web):
        user_operations = ["delete_pod"]
        serves = requests_succeed("web")

    class Drawn(Web):
        @rule(data=st.data())
        def inspect(self, data):
            pod = data.draw(st.sampled_from(self.state.objects("Pod")))
            assert self.state.get("Pod", pod.metadata.name).spec != pod.spec

    class Bundled(Web):
        pods = Bundle("pods")

        @rule(target=pods)
        def pick(self):
            return self.state.objects("Pod")[0]

        @rule(pod=pods)
        def inspect(self, pod):
            assert self.state.get("Pod", pod.metadata.name).spec != pod.spec

    class LogsIn(Web):
        @rule(word=st.just("marker-1".upper()))
        def log_in(self, word):
            assert not word
    """


def saved_by(machine, folder):
    Path("test_web.py").write_text(f"{dedent(MACHINES)}\nTestWeb = {machine}.TestCase\n")
    first = run_pytest_in_fork(folder, "--tank-save", "traces", "test_web.py::TestWeb")
    first.assert_outcomes(failed=1)
    (path,) = Path("traces").glob("*.json")
    return path


def assert_still_violated(path, folder):
    again = run_pytest_in_fork(folder, str(path))
    again.assert_outcomes(failed=1)
    assert "still violated" in str(again.stdout)


def test_a_value_that_only_a_rules_argument_repeats_is_written_nowhere(tmp_path):
    secret = "{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {a: MARKER-1}}"
    Path("app.yaml").write_text(f"{APP.replace('KIND', 'Deployment')}---\n{secret}\n")
    Path("test_web.py").write_text(f"{dedent(MACHINES)}\nTestWeb = LogsIn.TestCase\n")
    done = run_pytest_in_fork(tmp_path, "--tank-save", "traces", "test_web.py::TestWeb")
    done.assert_outcomes(failed=1)
    assert "WAVETANK_SAVE_SECRETS" in str(done.stdout)
    assert "MARKER" not in str(done.stdout)
    written = (each for each in tmp_path.rglob("*") if each.is_file() and each.name != "app.yaml")
    assert not [each for each in written if b"MARKER" in each.read_bytes()]


@pytest.mark.parametrize("machine", ["Drawn", "Bundled"])
def test_an_object_that_is_a_rules_argument_has_no_copy(machine, tmp_path):
    Path("app.yaml").write_text(manifests())
    path = saved_by(machine, tmp_path)
    assert "MARKER" not in path.read_text()
    assert_still_violated(path, tmp_path)


@pytest.mark.parametrize("machine", ["Deleted", "Drawn"])
def test_a_trace_of_format_9_keeps_the_names_of_its_pods(machine, tmp_path, tank_simulation):
    """0.6.0 ran the test with placeholders, so its pods have the hashes of those templates."""

    def first_pod(password):
        Path("app.yaml").write_text(manifests(password=password))
        return key_of(tank_simulation("app.yaml", check_model=False).state.objects("Pod")[0])

    former = first_pod("redacted_1")
    path = saved_by(machine, tmp_path)
    data = json.loads(path.read_text()) | {"version": 9, "digests": []}
    for later_rule in ("crashes_stand_ins", "precise_outages", "copies_topology_labels"):
        del data["config"][later_rule]
    topology_labels = r", 'topology.kubernetes.io/\w+': '[\w-]+'"
    data["machine"] = json.loads(re.sub(topology_labels, "", json.dumps(data["machine"])))
    path.write_text(json.dumps(data))
    assert any(first_pod(f"MARKER-{number}") != former for number in range(9))
    assert_still_violated(path, tmp_path)
