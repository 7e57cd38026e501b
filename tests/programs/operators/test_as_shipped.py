"""What operators ship with: kustomizations, demanding samples, pod webhooks and strict clients."""

import json
import sys
from unittest.mock import Mock

import pytest

from tests.programs.operators.support import (
    CASES,
    EXAMPLES,
    WITH_PODS,
    case_config,
    hunt_for,
    run_creation_scenario,
)
from wavetank.core.errors import BadInput
from wavetank.invariants.served.state_comparison import describe_final_differences
from wavetank.programs.operators.installation import load_operator_cluster
from wavetank.programs.operators.manager import manager_in_config
from wavetank.programs.operators.permissions import MissingRule, describe_missing_rules
from wavetank.programs.operators.plan import OperatorPlan
from wavetank.programs.operators.process.hunt import ProcessHunt
from wavetank.programs.operators.process.volume_files import replace_files_atomically
from wavetank.programs.operators.python_pod import pod_settings
from wavetank.programs.operators.status import unhealthy_status_signals
from wavetank.programs.operators.user_operations import custom_resources_of
from wavetank.programs.serve.controller_selection import with_controllers
from wavetank.search.causes import Cause
from wavetank.search.hunts.budget import Budget

SITE = (CASES / "site.yaml").read_text()
POD_WEBHOOK = """
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: pods}
webhooks:
  - name: pods.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: {service: {namespace: default, name: hook}}
    rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
"""
MANAGER = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator, namespace: default}
spec:
  selector: {matchLabels: {app: operator}}
  template:
    metadata: {labels: {app: operator}}
    spec:
      containers:
        - name: operator
          image: operator
          args: [run, --namespace=$(OWN)]
          env: [{name: OWN, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: operator}
rules: [{apiGroups: ["", example.com], resources: ["*"], verbs: ["*"]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: operator}
subjects: [{kind: ServiceAccount, name: default, namespace: default}]
"""
DENIED_CLIENT = r"""
import http.client, json, os, ssl, sys, urllib.parse
server = json.load(open(os.environ["KUBECONFIG"]))["clusters"][0]["cluster"]["server"]
scheme, address, prefix, *_ = urllib.parse.urlsplit(server)
for attempt in range(int(sys.argv[1])):
    api = http.client.HTTPConnection(address)
    if scheme == "https":
        api = http.client.HTTPSConnection(address, context=ssl._create_unverified_context())
    api.request("GET", prefix + "/api/v1/nodes")
    if api.getresponse().status == 403 and attempt:
        print("ERROR the cache does not sync", flush=True)
sys.exit("stopping" + "\nmain.run\n\t/src/main.go:12" * 3)
"""
HTTPS_CLIENT = """
import base64, http.client, json, os, ssl, sys, time, urllib.parse
cluster = json.load(open(os.environ["KUBECONFIG"]))["clusters"][0]["cluster"]
scheme, address, prefix, *_ = urllib.parse.urlsplit(cluster["server"])
if scheme != "https":
    sys.exit("unsupported protocol")
authority = base64.b64decode(cluster["certificate-authority-data"]).decode()
api = http.client.HTTPSConnection(address, context=ssl.create_default_context(cadata=authority))
body, headers = '{"metadata": {"name": "secure"}}', {"Content-Type": "application/json"}
api.request("POST", prefix + "/api/v1/namespaces/default/configmaps", body, headers)
time.sleep(600)
"""


@pytest.mark.slow
@pytest.mark.usefixtures("kustomize")
def test_a_kustomization_is_rendered(tmp_path):
    (tmp_path / "site.yaml").write_text(SITE)
    (tmp_path / "kustomization.yaml").write_text("namePrefix: my-\nresources: [site.yaml]")
    (site,) = custom_resources_of(load_operator_cluster([str(tmp_path)]))
    assert site.metadata.name == "my-home"


def test_a_manager_that_is_scaled_to_zero_comes_last(tmp_path):
    workload = MANAGER.partition("---")[0].replace("name: operator,", "name: old-operator,")
    retired = workload.replace("\nspec:\n", "\nspec:\n  replicas: 0\n")
    (path := tmp_path / "all.yaml").write_text("---".join((retired, MANAGER, f"\n{SITE}")))
    config = load_operator_cluster([str(path)])
    assert manager_in_config(config).title == "Deployment default/operator"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("version", "is_missing"),
    [("console.example.org/v1", True), ("example.com/v2", False), ("batch/v1beta1", False)],
)
def test_an_exit_for_want_of_a_kind_names_its_definition(version, is_missing):
    error = json.dumps({"error": f'no matches for kind "Plugin" in version "{version}"'})
    hunt = ProcessHunt([sys.executable, "-Sc", f"raise SystemExit({error!r})"], case_config())
    with pytest.raises(BadInput, match="exited with code 1") as raised:
        run_creation_scenario(hunt)
    advice = "no kind Plugin in console.example.org; add its CustomResourceDefinition"
    assert str(raised.value).count("CustomResourceDefinition") == is_missing
    assert (advice in str(raised.value)) == is_missing


def test_only_generated_nodes_are_fitted_to_the_samples(tmp_path):
    text = SITE.replace("required: [size]", "x-kubernetes-preserve-unknown-fields: true")
    pools = "{pools: [{nodeSelector: {disk: ssd}, limits: {example.com/gpu: 1}}]}"
    (path := tmp_path / "site.yaml").write_text(text := text.replace("{size: 1}", pools))
    node = load_operator_cluster([str(path)]).nodes[0]
    assert node.metadata.labels["disk"] == "ssd"
    assert node.status.allocatable["example.com/gpu"] and node.status.allocatable["cpu"] > 16_000
    path.write_text(text + "---\n{apiVersion: v1, kind: Node, metadata: {name: mine}}")
    assert "disk" not in load_operator_cluster([str(path)]).nodes[0].metadata.labels


@pytest.mark.slow
def test_pod_with_a_missing_reference_prevents_a_pass(tmp_path):
    source = """
    def reconcile(site):
        mount = {"name": "v", "mountPath": "/v"}
        spec = {"containers": [{"name": "c", "image": "c", "volumeMounts": [mount]}],
                "volumes": [{"name": "v", "configMap": {"name": "scripts"}}]}
        ask("POST", "/api/v1/namespaces/default/pods", child(site, "p", spec=spec))
    """
    hunt = hunt_for(tmp_path, source, controllers=WITH_PODS)
    hunt.note_attempt(OperatorPlan(0, hunt.user.scenarios()[0].operations), ())
    (doubt,) = hunt.screening.doubts
    assert '"scripts" not found) never starts' in doubt


@pytest.mark.slow
def test_an_operator_that_may_need_its_pod_webhook_is_not_blamed(tmp_path):
    (path := tmp_path / "webhook.yaml").write_text(POD_WEBHOOK)
    source = "def reconcile(site): set_status(site, phase='Pending')"
    (site := tmp_path / "site.yaml").write_text(
        SITE.replace("site", "website").replace("Site", "Website")
    )
    hunt = hunt_for(tmp_path, source, site, path)
    assert hunt.go(Budget(steps=5000), 0).runs == 2  # one run, and its repetition
    assert "limit of wavetank: Webhook pods.example.com" in [*hunt.screening.doubts][-1]


@pytest.mark.slow
def test_a_client_that_refuses_plain_http_gets_https():
    pytest.importorskip("trustme", reason="pip install trustme")
    config = with_controllers(load_operator_cluster([str(EXAMPLES)]), "none")
    hunt = ProcessHunt([sys.executable, "-S", "-c", HTTPS_CLIENT], config, patience=0.2)
    cluster = hunt.run(OperatorPlan(0, hunt.user.scenarios()[0].operations), ()).cluster
    assert [each.metadata.name for each in cluster.created] == ["secure"]


@pytest.mark.slow
def test_a_python_operator_gets_the_settings_of_its_pod(tmp_path):
    (path := tmp_path / "manager.yaml").write_text(MANAGER)
    source = """
    from os import environ
    def reconcile(site):  # as if it chose between load_incluster_config and load_kube_config
        ask("POST", MAPS, child(site, "{OWN}-{KUBERNETES_SERVICE_PORT}".format_map(environ)))
    """
    hunt = hunt_for(tmp_path, source, EXAMPLES, path)
    cluster = run_creation_scenario(hunt).cluster
    assert [each.metadata.name for each in cluster.created] == ["default-6443"]
    assert pod_settings(hunt.program, cluster.config, cluster.session.plane).watched == ["default"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "watched"), [("[]", ["default"]), ("[kopf, run, a.py]", []), ("[-A]", [])]
)
def test_a_python_operator_finds_its_pod_and_keeps_to_its_role(tmp_path, arguments, watched):
    (path := tmp_path / "m.yaml").write_text(
        MANAGER.replace("[run, --namespace=$(OWN)]", arguments)
    )
    source = """
    from os import environ
    def reconcile(site):
        pod = ask("GET", f"/api/v1/namespaces/default/pods/{environ['HOSTNAME']}")
        ask("POST", MAPS, child(site, pod["metadata"]["labels"]["app"]))
    """
    hunt = hunt_for(tmp_path, source, EXAMPLES, path, controllers=WITH_PODS)
    cluster = run_creation_scenario(hunt).cluster
    assert [each.metadata.name for each in cluster.created] == ["operator"]
    assert pod_settings(hunt.program, cluster.config, cluster.session.plane).watched == watched
    assert any("watches only namespace default" in e for e in cluster.notes) == bool(watched)


def test_a_phase_may_be_named_after_the_kind():
    (site,) = custom_resources_of(load_operator_cluster([str(CASES / "site.yaml")]))
    status = {"siteStatus": "Pending", "backupStatus": "Pending"}
    assert unhealthy_status_signals(site.with_status(status)) == ["siteStatus=Pending"]


def test_interrupted_confirmation_reports_the_suspected_violation():
    hunt = ProcessHunt([sys.executable], load_operator_cluster([str(CASES / "site.yaml")]))
    hunt.repeat, outcome = Mock(side_effect=KeyboardInterrupt), Mock()
    outcome.cluster.evidence.return_value = ("Service a/b is missing",)
    with pytest.raises(KeyboardInterrupt):
        hunt._confirm(OperatorPlan(0, ()), outcome, "converges", frozenset((Cause("converges"),)))
    assert "suspected, but not yet confirmed: converges: Service a/b is missing" in hunt.notes


def test_a_reader_of_a_volume_never_sees_a_file_change(tmp_path):
    replace_files_atomically(tmp_path, {"tls.crt": b"old", "gone": b""})
    with (tmp_path / "tls.crt").open("rb") as reader:
        replace_files_atomically(tmp_path, {"tls.crt": b"new", "a/b": b"nested", "../out": b""})
        assert reader.read() == b"old"
    assert [(tmp_path / each).read_bytes() for each in ("tls.crt", "a/b")] == [b"new", b"nested"]
    assert {each.name for each in tmp_path.glob("[!.]*")} == {"tls.crt", "a"}


def test_long_value_is_shown_around_its_difference():
    old, new = ([["Job a/b", {"script": f"{'x' * 500} {v} {'y' * 500}"}]] for v in ("v1", "v2"))
    (line,) = describe_final_differences(old, new)
    assert "x v1 y" in line and "x v2 y" in line and len(line) < 250


def test_a_rule_for_the_cluster_role_is_not_repeated_for_a_role():
    rules = [MissingRule(False, each, "", "secrets", "get") for each in ("", "default")]
    assert [*describe_missing_rules(rules)] == [*describe_missing_rules(rules[:1])]


def _hunt_denied_command(folder, attempts):
    (path := folder / "manager.yaml").write_text(MANAGER)
    config = with_controllers(load_operator_cluster([str(EXAMPLES), str(path)]), "none")
    return ProcessHunt([sys.executable, "-S", "-c", DENIED_CLIENT, attempts], config, patience=0.2)


@pytest.mark.costly
def test_a_command_that_exits_over_a_denied_request_violates_an_invariant(tmp_path):
    hunt = _hunt_denied_command(tmp_path, "5")
    outcome = hunt.oracle.fault_free(OperatorPlan(0, ()))
    assert outcome.ended and outcome.cluster.broken == ("operator_requests_eventually_succeed",)


@pytest.mark.costly
def test_the_exit_of_a_command_shows_denied_requests_and_no_stack_frames(tmp_path):
    with pytest.raises(
        BadInput, match=r"ends with:\n  stopping\n(  stopping\n)*RBAC denied"
    ) as error:
        _hunt_denied_command(tmp_path, "1").run(OperatorPlan(0, ()), ())
    assert 'resources: ["nodes"]' in str(error.value)
