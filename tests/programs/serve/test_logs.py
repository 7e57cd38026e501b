"""The logs of a served cluster's pods."""

import json
import subprocess

import pytest
from attrs import evolve

from tests.programs.serve.api_client import Client, path_of, pod_spec
from tests.support.real_programs import require_program
from wavetank import Behaviour
from wavetank.http_api.handler import IncomingRequest, handle_request
from wavetank.model.api.rbac import User
from wavetank.model.frozen_map import FrozenMap
from wavetank.programs.serve import serving
from wavetank.programs.serve.cluster import empty_cluster_config

pytestmark = pytest.mark.slow


@pytest.mark.costly
def test_kubectl_follows_a_log_until_its_container_exits(tmp_path):
    behaviour = Behaviour(ends_after=100, logs=["start", (70, "late")], logs_at_exit=["done"])
    config = evolve(empty_cluster_config(), behaviours=FrozenMap({"etl:1": behaviour}))
    with serving(config=config, time="manual") as cluster:
        kubectl = [require_program("kubectl"), f"--kubeconfig={cluster.kubeconfig}"]
        options = {"env": {"HOME": str(tmp_path)}, "text": True, "stdout": subprocess.PIPE}
        run = [*kubectl, "run", "etl", "--image=etl:1", "--restart=Never"]
        subprocess.run(run, check=True, **options)
        cluster.settle()
        with subprocess.Popen([*kubectl, "logs", "-f", "etl"], **options) as follower:
            assert follower.stdout.readline() == "start\n"
            cluster.pass_time(80)
            assert follower.stdout.readline() == "late\n"
            cluster.pass_time(20)
            assert follower.stdout.read() == "done\n"
        assert follower.returncode == 0


@pytest.mark.parametrize(("resource", "code"), [("pods/log", 200), ("pods", 403)])
def test_a_log_needs_its_own_permission_only(resource, code):
    client = Client()
    client.create("pods", "web", spec=pod_spec())
    rule = {"apiGroups": [""], "resources": [resource], "verbs": ["get"]}
    client.create("clusterroles", "reader", rules=[rule])
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "reader"}
    client.create("rolebindings", "ann", roleRef=role, subjects=[{"kind": "User", "name": "ann"}])
    request = IncomingRequest("GET", path_of("pods/web/log"), user=User("ann"))
    assert handle_request(client.session, request).code == code


@pytest.mark.parametrize(
    ("target", "code", "message"),
    [
        ("two/log", 400, "a container name must be specified for pod two, choose one of: [i a b]"),
        ("two/log?container=a", 404, 'pods "nowhere" not found'),
        (
            "none/log?tailLines=-1&limitBytes=0",
            422,
            'PodLogOptions "none" is invalid: [tailLines: Invalid value: -1: must be greater than '
            "or equal to 0, limitBytes: Invalid value: 0: must be greater than 0]",
        ),
    ],
)
def test_errors_are_those_of_kube_apiserver_1_34(target, code, message):
    client = Client()
    init, *containers = ({"name": name, "image": "web:1"} for name in "iab")
    spec = {"initContainers": [init], "containers": containers, "nodeName": "nowhere"}
    client.create("pods", "two", spec=spec)
    response = handle_request(client.session, IncomingRequest("GET", path_of(f"pods/{target}")))
    assert (response.code, json.loads(response.content)["message"]) == (code, message)
