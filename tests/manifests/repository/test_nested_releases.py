"""Releases that are discovered inside a repository: their grading, duplicates and advice."""

import pytest

from tests.checks.small_inputs import claim, claim_volumes, container, obj, service, workload
from tests.manifests.repository.layouts import read, replicas, write
from tests.manifests.repository.test_evidence import reported_ids
from tests.manifests.repository.test_surroundings import as_files
from wavetank.checks.assumptions import Assumption
from wavetank.checks.entry_point import check
from wavetank.checks.grading import grade_finding
from wavetank.checks.rules.claims import check_claims
from wavetank.engine.fixes.obstacles import find_obstacle
from wavetank.engine.fixes.proposals import Target
from wavetank.engine.fixes.remedies import BUDGET, NODE_SPREAD
from wavetank.manifests.inventory.addresses import addresses_in_command
from wavetank.manifests.inventory.prepared_input import prepare_manifests
from wavetank.manifests.inventory.workloads import top_level_workloads
from wavetank.search.assumptions.durations import DurationRanges


def kustomization(*objects):
    return as_files({"web/a.yaml": objects}) | {"web/kustomization.yaml": "resources: [a.yaml]"}


@pytest.mark.slow
@pytest.mark.parametrize(("path", "doubts"), [(".", (Assumption.ATTACHED,)), ("web", ())])
def test_discovered_release_implies_nothing_about_its_cluster(kustomize, path, doubts):
    files = kustomization(workload(pod=claim_volumes(), replicas=2), claim())
    manifests = prepare_manifests(*read(files, path).environments)
    found = {
        each.type.id: grade_finding(each, manifests).doubts for each in check_claims(manifests)
    }
    assert found == {"pvc-shared-across-nodes": doubts, "rollout-blocked-by-volume": doubts}


@pytest.mark.parametrize(
    ("readme", "is_reported"),
    [
        ("minikube start", False),
        ("kind create cluster", False),
        ("k3d cluster create", False),
        ("Enable Kubernetes in Docker Desktop.", False),
        ("minikube start --nodes 3", True),
        ("kind create cluster --config kind.yaml", True),
        ("Use minikube or EKS.", True),
        ("Build this kind of image with Docker Desktop.", True),
    ],
)
def test_a_local_cluster_has_one_node(readme, is_reported):
    objects = [workload(pod=claim_volumes(), replicas=2), claim(storageClassName="longhorn")]
    assert bool(reported_ids(objects, {"README.md": readme})) == is_reported


@pytest.mark.slow
@pytest.mark.parametrize(("count", "environments"), [(2, 1), (3, 2)])
def test_a_chart_and_a_kustomization_count_once_if_equal(helm, kustomize, count, environments):
    files = kustomization(workload(replicas=2))
    files |= as_files({"web/templates/a.yaml": [workload(replicas=count)]})
    files["web/Chart.yaml"] = "{apiVersion: v2, name: web, version: 1.0.0}"
    assert len(replicas(read(files))) == environments


def test_a_fully_encrypted_file_is_skipped_without_its_ciphertext():
    value = "ENC[AES256_GCM,data:YQ==,type:str]"
    locked = obj("Secret", value) | {"apiVersion": value, "kind": value, "sops": {"mac": value}}
    (found,) = prepare_manifests(*read(as_files({"web/a.yaml": [locked]})).environments).unread
    assert found.describe() == "web/a.yaml: it is encrypted with SOPS"
    assert found.fix == "decrypt it, or --exclude it"
    assert type(found.fix) is str


@pytest.mark.costly
def test_no_surge_is_advised_for_a_host_port_on_one_node():
    server = workload(
        container(ports=[{"containerPort": 80}]),
        pod={"hostNetwork": True, "nodeSelector": {"kubernetes.io/hostname": "a"}},
        strategy={"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}},
    )
    write(as_files({"web/a.yaml": [server, service()]}))
    causes = check(["."], budget="1", all_traces=False).causes
    (found,) = (each for each in causes if each.type.id == "rollout-outage")
    assert "a host port blocks a surge pod" in found.suggestion


@pytest.mark.parametrize("remedy", [BUDGET, NODE_SPREAD])
@pytest.mark.parametrize(
    ("pod", "advice"),
    [
        ({"nodeSelector": {"kubernetes.io/hostname": "a"}}, "pinned"),
        (claim_volumes(), "ReadWriteMany"),
    ],
)
def test_pods_that_cannot_separate_get_no_budget_or_spread(remedy, pod, advice):
    files = as_files({"web/a.yaml": [workload(pod=pod, replicas=2), claim()]})
    manifests = prepare_manifests(*read(files).environments)
    (web,) = top_level_workloads(manifests)
    assert advice in find_obstacle(manifests, web).advice
    target = Target(web, manifests, {}, DurationRanges({}, None))
    assert not remedy.propose(target, 1).edits


@pytest.mark.parametrize(
    ("command", "hosts"),
    [("apt-get install curl jq", []), ("sudo apk add wget git", []), ("sudo curl web", ["web"])],
)
def test_installing_a_client_calls_nothing(command, hosts):
    assert [each.host for each in addresses_in_command(command.split())] == hosts
