"""``--fault-client``, ``--allow-host`` and ``--as-is``."""

import json
import sys
from contextlib import closing

import pytest

from tests.checks import small_inputs as small
from tests.programs.serve.test_access import POD, PODS
from tests.programs.serve.test_webhooks import MAPS, config_map_body
from tests.programs.serve.webhook_server import connect, secret_path
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.programs.serve import serving
from wavetank.programs.serve.cluster import load_cluster_config
from wavetank.programs.serve.cross_origin import cross_origin_refusal_reason, parse_allowed_host
from wavetank.programs.serve.faults import MANAGER_IF_NAMED, FaultOptions, parse_fault
from wavetank.programs.serve.recorded_session import read_session

SUITE = "manager.test/v0.0.0 (linux/amd64) kubernetes/$Format"
MANAGER = f"{SUITE}/manager"


def status_code_of(cluster, method, path, body=None, **headers):
    connection = connect(cluster)
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    connection.request(method, secret_path(cluster) + path, body and json.dumps(body), headers)
    code = connection.getresponse().status
    connection.close()
    return code


def get(cluster, path):
    with closing(connect(cluster)) as connection:
        connection.request("GET", secret_path(cluster) + path)
        return json.load(connection.getresponse())


def test_faults_spare_other_clients_and_start_up(tmp_path):
    given = (parse_fault("unavailable:POST"), parse_fault("throttled:GET"))
    faults = FaultOptions(given=given, client="manager")
    crds = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    with serving(controllers="none", time="manual", faults=faults) as cluster:
        for agent, method, path, body, code in [
            (SUITE, "POST", MAPS, config_map_body("before"), 201),
            (MANAGER, "GET", MAPS, None, 200),
            (SUITE, "POST", MAPS, config_map_body("a"), 201),
            (SUITE, "GET", MAPS, None, 200),
            (MANAGER, "GET", crds, None, 200),
            (MANAGER, "GET", MAPS, None, 429),
            (MANAGER, "POST", MAPS, config_map_body("b"), 503),
            (MANAGER, "POST", MAPS, config_map_body("b"), 201),
        ]:
            assert status_code_of(cluster, method, path, body, user_agent=agent) == code
        assert str(cluster.fault_coverage).startswith("faults hit 2 of 3 eligible requests (8 in")
        cluster.record(tmp_path / "session.json")
    assert read_session(tmp_path / "session.json").fault_client == "manager"


def test_all_clients_get_faults_until_one_is_named_manager():
    given = (parse_fault("unavailable:POST"), parse_fault("throttled@2:POST"))
    faults = FaultOptions(given=given, client=MANAGER_IF_NAMED)
    with serving(controllers="none", time="manual", faults=faults) as cluster:
        codes = [
            status_code_of(cluster, "POST", MAPS, config_map_body(name), user_agent=agent)
            for name, agent in (("a", SUITE), ("b", MANAGER), ("c", SUITE))
        ]
        assert (codes[0], codes[2], cluster.fault_coverage.eligible) == (503, 201, 2)


def test_components_that_are_switched_off_do_not_crash():
    faults = FaultOptions(given=(parse_fault("collector"), parse_fault("node@2")))
    with serving(controllers="none", faults=faults) as cluster:
        assert [status_code_of(cluster, "POST", MAPS, config_map_body(name)) for name in "abc"] == [
            201
        ] * 3
        assert cluster.fault_coverage.crashes == 0


@pytest.mark.slow
def test_faults_need_no_name_but_a_name_that_no_client_has_is_undecided(capfd):
    program = (
        "import json, os, http.client; "
        "url = json.load(open(os.environ['KUBECONFIG']))['clusters'][0]['cluster']['server']; "
        "host, path = url.split('/')[2:]; c = http.client.HTTPConnection(host); "
        "c.request('GET', f'/{path}/api/v1/pods'); c.getresponse()"
    )
    serve, command = (
        ["serve", "--envtest", "--faults", "all"],
        ["--", sys.executable, "-c", program],
    )
    assert main([*serve, *command]) == 0
    assert "of 1 eligible request (1 in all)" in capfd.readouterr().err
    assert main([*serve, "--fault-client", "manager", *command]) == 3
    errors = capfd.readouterr().err
    assert "0 of 0 eligible requests (1 in all)" in errors and "rest.AddUserAgent" in errors


def test_an_allowed_host_is_served_and_no_other():
    with serving(controllers="none", time="manual", allow_hosts=["Kube.test"]) as cluster:
        assert status_code_of(cluster, "GET", MAPS, host="kube.TEST:8443") == 200
        assert status_code_of(cluster, "GET", MAPS, host="a.kube.test") == 403
    assert cross_origin_refusal_reason(
        {"host": "kube.test", "origin": "http://b.test"}, "http", ["kube.test"]
    )
    for name in ("", "*", "kube.test:80", "http://kube.test"):
        with pytest.raises(BadInput, match="expected a host name"):
            parse_allowed_host(name)


def test_as_is_adds_no_objects_and_no_admission():
    assert {each.kind for each in load_cluster_config((), as_is=True).objects} == {"Namespace"}
    pod = {**POD, "spec": {**POD["spec"], "serviceAccountName": "absent"}}
    with serving(time="manual", as_is=True) as cluster:
        assert status_code_of(cluster, "POST", PODS, pod) == 201
        assert status_code_of(cluster, "GET", MAPS, impersonate_user="bob") == 403


@pytest.mark.slow
def test_as_is_assumes_accounts_although_the_default_one_is_configured(tmp_path):
    account = small.obj("ServiceAccount", "default", automountServiceAccountToken=False)
    path = tmp_path / "app.yaml"
    web = small.workload(kind="StatefulSet", pod={"serviceAccountName": "absent"})
    path.write_text(small.as_text([account, web]))
    pod = {**POD, "spec": {**POD["spec"], "serviceAccountName": "absent"}}
    with serving(str(path), time="manual", as_is=True) as cluster:
        cluster.settle()
        assert status_code_of(cluster, "GET", f"{PODS}/web-0") == 200
        assert status_code_of(cluster, "POST", PODS, pod) == 201


@pytest.mark.slow
@pytest.mark.parametrize("controllers", ["*", "none"])
@pytest.mark.parametrize("as_is", [False, True])
def test_declared_default_accounts_are_served(tmp_path, as_is, controllers):
    accounts = {
        "blank": {},
        "labelled": {"metadata": {"labels": {"team": "shop"}}},
        "configured": {"imagePullSecrets": [{"name": "registry"}]},
    }
    for namespace, account in accounts.items():
        account.update(apiVersion="v1", kind="ServiceAccount")
        account.setdefault("metadata", {}).update(name="default", namespace=namespace)
    path = tmp_path / "app.yaml"
    path.write_text(small.as_text(accounts.values()))
    with serving(str(path), time="manual", as_is=as_is, controllers=controllers) as cluster:
        for namespace, account in accounts.items():
            served = get(cluster, f"/api/v1/namespaces/{namespace}/serviceaccounts/default")
            assert account["metadata"].items() <= served["metadata"].items()
            assert served.get("imagePullSecrets") == account.get("imagePullSecrets")


@pytest.mark.slow
@pytest.mark.parametrize("as_is", [False, True])
def test_a_declared_replication_controller_keeps_its_kind(tmp_path, as_is):
    template = {"metadata": {"labels": {"app": "web"}}, "spec": POD["spec"]}
    path = tmp_path / "app.yaml"
    web = small.obj("ReplicationController", "web", spec={"template": template})
    path.write_text(small.as_text([web]))
    with serving(str(path), time="manual", as_is=as_is) as cluster:
        cluster.settle()
        served = get(cluster, "/api/v1/namespaces/default/replicationcontrollers/web")
        assert served["status"]["readyReplicas"] == 1
        assert not get(cluster, "/apis/apps/v1/replicasets")["items"]
        assert not cluster.broken
