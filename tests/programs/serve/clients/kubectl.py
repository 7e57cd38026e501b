"""kubectl, as somebody types it."""

import os
import subprocess

from tests.programs.serve.clients import client_operation
from tests.support.clock import HANG_SECONDS
from tests.support.paths import ROOT
from tests.support.real_programs import require_program
from wavetank.programs.serve import Cluster

OPERATOR = ROOT / "examples" / "operator"


def kubectl(cluster: Cluster, command: str, *, code: int = 0, given: str = "") -> str:
    """What the command prints, on either output; it ends with this exit code."""
    done = subprocess.run(
        [require_program("kubectl"), *command.split()],
        env={**os.environ, **cluster.environment},
        input=given,
        capture_output=True,
        text=True,
        timeout=HANG_SECONDS,
        check=False,
    )
    assert done.returncode == code, f"{command}: {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def create_ready_deployment(cluster: Cluster, name: str, replicas: int = 2) -> None:
    """A Deployment of this name whose pods are ready."""
    kubectl(cluster, f"create deployment {name} --image={name}:1 --replicas={replicas}")
    kubectl(cluster, f"rollout status deployment/{name} --timeout=5m")


CONFIG = """
apiVersion: v1
kind: ConfigMap
metadata: {name: NAME}
data: {colour: COLOUR}
"""


def config_map_manifest(name: str, colour: str) -> str:
    """A manifest."""
    return CONFIG.replace("NAME", name).replace("COLOUR", colour)


@client_operation("kubectl", "get")
def get(cluster: Cluster) -> None:
    head, *rows = kubectl(cluster, "get nodes").splitlines()
    assert head.split() == ["NAME", "STATUS", "ROLES", "AGE", "VERSION"]
    assert [row.split()[:2] for row in rows] == [["n1", "Ready"], ["n2", "Ready"], ["n3", "Ready"]]


@client_operation("kubectl", "get -o wide")
def get_wide(cluster: Cluster) -> None:
    create_ready_deployment(cluster, "wide", 1)
    head, row = kubectl(cluster, "get pods -l app=wide -o wide").splitlines()
    assert "NODE" in head and "10.244." in row and " n" in row


@client_operation("kubectl", "get -w, watch")
def get_watch(cluster: Cluster) -> None:
    create_ready_deployment(cluster, "seen", 1)
    watching = subprocess.Popen(
        [require_program("kubectl"), "get", "pods", "-w", "-l", "app=seen", "--no-headers"],
        env={**os.environ, **cluster.environment},
        stdout=subprocess.PIPE,
        text=True,
    )
    try:
        assert watching.stdout is not None
        assert "Running" in watching.stdout.readline()
        kubectl(cluster, "delete deployment seen")
        assert "Terminating" in watching.stdout.readline()
    finally:
        watching.kill()
        watching.communicate()


@client_operation("kubectl", "describe")
def describe(cluster: Cluster) -> None:
    create_ready_deployment(cluster, "described", 2)
    assert "2 desired | 2 updated | 2 total | 2 available" in kubectl(
        cluster, "describe deployment described"
    )


@client_operation("kubectl", "explain")
def explain(cluster: Cluster) -> None:
    assert "maxSurge" in kubectl(cluster, "explain deployment.spec.strategy.rollingUpdate")


@client_operation("kubectl", "create, delete")
def create_and_delete(cluster: Cluster) -> None:
    kubectl(cluster, "create configmap passing --from-literal=a=b")  # sent as protobuf
    kubectl(cluster, "delete configmap passing")
    assert "NotFound" in kubectl(cluster, "get configmap passing", code=1)


@client_operation("kubectl", "apply, client-side")
def apply(cluster: Cluster) -> None:
    for colour, said in (("red", "created"), ("blue", "configured"), ("blue", "unchanged")):
        assert said in kubectl(cluster, "apply -f -", given=config_map_manifest("applied", colour))
    assert kubectl(cluster, "get configmap applied -o jsonpath={.data.colour}") == "blue"


@client_operation("kubectl", "apply, server-side")
def apply_server_side(cluster: Cluster) -> None:
    command = "apply --server-side -f -"
    assert "serverside-applied" in kubectl(
        cluster, command, given=config_map_manifest("owned", "red")
    )
    kubectl(
        cluster,
        "apply --server-side --field-manager=other -f -",
        given=config_map_manifest("other", "x"),
    )
    other = f"{command} --field-manager=other"
    assert "conflict" in kubectl(cluster, other, given=config_map_manifest("owned", "blue"), code=1)
    kubectl(cluster, f"{other} --force-conflicts", given=config_map_manifest("owned", "blue"))


@client_operation("kubectl", "patch")
def patch(cluster: Cluster) -> None:
    create_ready_deployment(cluster, "patched", 1)
    kubectl(cluster, """patch deployment patched -p {"spec":{"replicas":3}}""")
    kubectl(cluster, "rollout status deployment/patched --timeout=5m")
    assert "3/3" in kubectl(cluster, "get deployment patched")


@client_operation("kubectl", "label, annotate")
def label(cluster: Cluster) -> None:
    kubectl(cluster, "create configmap labelled")
    kubectl(cluster, "label configmap labelled tier=deck")
    kubectl(cluster, "annotate configmap labelled note=x")
    assert kubectl(cluster, "get configmap -l tier=deck -o name") == "configmap/labelled\n"


@client_operation("kubectl", "scale")
def scale(cluster: Cluster) -> None:
    create_ready_deployment(cluster, "scaled", 1)
    kubectl(cluster, "scale deployment scaled --replicas=2")
    kubectl(cluster, "rollout status deployment/scaled --timeout=5m")
    assert len(kubectl(cluster, "get pods -l app=scaled -o name").splitlines()) == 2


@client_operation("kubectl", "set image, rollout status, undo, restart")
def rollout(cluster: Cluster) -> None:
    create_ready_deployment(cluster, "rolled")
    image = "get deployment rolled -o jsonpath={.spec.template.spec.containers[0].image}"
    kubectl(cluster, "set image deployment/rolled *=rolled:2")
    kubectl(cluster, "rollout status deployment/rolled --timeout=5m")
    assert kubectl(cluster, image) == "rolled:2"
    kubectl(cluster, "rollout undo deployment/rolled")
    kubectl(cluster, "rollout status deployment/rolled --timeout=5m")
    assert kubectl(cluster, image) == "rolled:1"
    kubectl(cluster, "rollout restart deployment/rolled")
    kubectl(cluster, "rollout status deployment/rolled --timeout=5m")
    assert len(kubectl(cluster, "get replicasets -l app=rolled -o name").splitlines()) == 3


@client_operation("kubectl", "rollout history; a rollout that fails")
def history(cluster: Cluster) -> None:
    create_ready_deployment(cluster, "recorded", 1)
    kubectl(cluster, "set image deployment/recorded *=web:bad")
    late = kubectl(cluster, "rollout status deployment/recorded --timeout=5m", code=1)
    assert "exceeded its progress deadline" in late
    kubectl(cluster, "rollout undo deployment/recorded --to-revision=1")
    kubectl(cluster, "rollout status deployment/recorded --timeout=5m")
    _, *rows = kubectl(cluster, "rollout history deployment/recorded").strip().splitlines()[1:]
    assert [row.split()[0] for row in rows] == ["2", "3"]


SETS = """
apiVersion: apps/v1
kind: KIND
metadata: {name: NAME}
spec:
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec: {containers: [{name: main, image: "NAME:1"}]}
"""


@client_operation("kubectl", "rollouts of StatefulSets and DaemonSets")
def rollouts_of_sets(cluster: Cluster) -> None:
    for kind, name in (("StatefulSet", "kept"), ("DaemonSet", "everywhere")):
        manifest = SETS.replace("KIND", kind).replace("NAME", name)
        kubectl(cluster, "apply -f -", given=manifest)
        kubectl(cluster, f"set image {kind}/{name} main={name}:2")
        kubectl(cluster, f"rollout status {kind}/{name} --timeout=5m")
        kubectl(cluster, f"rollout undo {kind}/{name}")
        kubectl(cluster, f"rollout status {kind}/{name} --timeout=5m")
        images = "jsonpath={.items[*].spec.containers[0].image}"
        ran = kubectl(cluster, f"get pods -l app={name} -o {images}").split()
        assert ran == [f"{name}:1"] * (1 if kind == "StatefulSet" else 3)


@client_operation("kubectl", "delete a namespace")
def delete_namespace(cluster: Cluster) -> None:
    kubectl(cluster, "create namespace passing")
    kubectl(cluster, "create deployment web --image=web:1 -n passing")
    kubectl(cluster, "delete namespace passing --timeout=5m")
    assert "NotFound" in kubectl(cluster, "get namespace passing", code=1)
    assert "No resources" in kubectl(cluster, "get deployments,replicasets,pods -n passing")


@client_operation("kubectl", "delete --cascade")
def cascade(cluster: Cluster) -> None:
    for policy, left in (("background", 0), ("foreground", 0), ("orphan", 1)):
        create_ready_deployment(cluster, policy, 1)
        kubectl(cluster, f"delete deployment {policy} --cascade={policy} --timeout=5m")
        kept = kubectl(cluster, f"get replicasets -l app={policy} -o name").count("replicaset")
        assert kept == left, policy


@client_operation("kubectl", "wait")
def wait(cluster: Cluster) -> None:
    kubectl(cluster, "create deployment awaited --image=awaited:1")
    kubectl(cluster, "wait --for=condition=Available deployment/awaited --timeout=5m")
    kubectl(cluster, "wait --for=condition=Ready pod -l app=awaited --timeout=5m")
    kubectl(cluster, "delete deployment awaited --wait=false")
    kubectl(cluster, "wait --for=delete pod -l app=awaited --timeout=5m")


@client_operation("kubectl", "cordon, drain; a budget that blocks")
def drain(cluster: Cluster) -> None:
    create_ready_deployment(cluster, "guarded", 1)
    node = kubectl(cluster, "get pod -l app=guarded -o jsonpath={.items[0].spec.nodeName}")
    kubectl(cluster, "create pdb guarded --selector=app=guarded --min-available=1")
    command = f"drain {node} --pod-selector=app=guarded --timeout=5m"
    pod = kubectl(cluster, "get pod -l app=guarded -o name")
    words = [require_program("kubectl"), *command.split()]
    environment = {**os.environ, **cluster.environment}
    with subprocess.Popen(
        words, env=environment, stderr=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True
    ) as blocked:
        try:
            assert any("violate the pod's disruption budget" in x for x in blocked.stderr or ())
        finally:
            blocked.kill()
    assert kubectl(cluster, "get pod -l app=guarded -o name") == pod
    kubectl(cluster, "delete pdb guarded")
    assert "drained" in kubectl(cluster, command)
    assert "SchedulingDisabled" in kubectl(cluster, f"get node {node}")
    kubectl(cluster, f"uncordon {node}")


@client_operation("kubectl", "auth can-i")
def auth(cluster: Cluster) -> None:
    assert kubectl(cluster, "auth can-i create pods") == "yes\n"


@client_operation("kubectl", "custom resources")
def custom_resources(cluster: Cluster) -> None:
    kubectl(cluster, f"apply -f {OPERATOR / 'definition.yaml'}")
    kubectl(cluster, f"apply -f {OPERATOR / 'website.yaml'}")
    head, row = kubectl(cluster, "get web home").splitlines()
    assert head.split() == ["NAME", "REPLICAS", "AGE"]
    assert row.split()[:2] == ["home", "2"]


ZONE_DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: zones.dns.example.com}
spec:
  group: dns.example.com
  scope: Cluster
  names: {plural: zones, kind: Zone}
  versions:
  - name: v1beta1
    served: true
    storage: false
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties: {ttl: {type: integer}, hosts: {type: array, items: {type: string}}}
"""
ZONE = "{apiVersion: dns.example.com/%s, kind: Zone, metadata: {name: shop}, spec: %s}"


@client_operation("kubectl", "apply and diff of custom resources")
def changed_custom_resources(cluster: Cluster) -> None:
    kubectl(cluster, "apply -f -", given=ZONE_DEFINITION)
    kubectl(cluster, "apply -f -", given=ZONE % ("v1", "{ttl: 60, hosts: [a, b]}"))
    shortened = ZONE % ("v1", "{hosts: [b]}")
    assert "-  ttl: 60" in kubectl(cluster, "diff -f -", given=shortened, code=1)
    assert kubectl(cluster, "apply -f - -o jsonpath={.spec}", given=shortened) == '{"hosts":["b"]}'
    earlier = ZONE % ("v1beta1", "{ttl: 5}")
    assert kubectl(cluster, "apply -f - -o jsonpath={.spec}", given=earlier) == '{"ttl":5}'
