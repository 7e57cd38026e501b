"""Limits, quotas and classes bound what the model's own controllers make, as they do users."""

from __future__ import annotations

from typing import Any

from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.meta import KubeObject
from wavetank.model.api.object_codec import decode_object
from wavetank.model.api.pod import Pod
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.apiserver.atomic_runner import handle_atomically
from wavetank.model.apiserver.requests import Create
from wavetank.model.apiserver.transaction import IdGenerator
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import kube_model
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.cluster.users import Apply
from wavetank.model.etcd.mvcc import Store

MODEL = kube_model()


def manifest(kind: str, api_version: str = "v1", **body: Any) -> KubeObject:
    """An object as a user would write it."""
    metadata = {"name": kind.lower()} | ({"namespace": "default"} if api_version == "v1" else {})
    head = {"apiVersion": api_version, "kind": kind, "metadata": metadata}
    made: KubeObject = decode_object(head | body)
    return made


def cluster_after_rounds(number: int, *objects: KubeObject) -> ControlPlane:
    """The state of these objects after fair rounds."""
    return run_fair_rounds(MODEL.start(KubeConfig(objects=objects)), number)


def run_fair_rounds(plane: ControlPlane, number: int) -> ControlPlane:
    """The state after so many fair rounds."""
    for _ in range(number):
        plane = run_fair_round(MODEL, plane)
    return plane


def quota_usage(plane: ControlPlane) -> dict[str, str]:
    (quota,) = plane.objects(ResourceQuota.kind)
    found: dict[str, str] = thaw(quota.status.rest["used"])
    return found


def test_a_replica_set_makes_no_more_pods_than_the_quota_allows() -> None:
    quota = manifest("ResourceQuota", spec={"hard": {"pods": "2", "requests.cpu": "10"}})
    plane = MODEL.start(KubeConfig(objects=(quota,), edits=(web_deployment(5),)))
    plane = MODEL.step(run_fair_rounds(plane, 2), Apply("Deployment default/web")).state
    plane = run_fair_rounds(plane, 8)
    assert len(plane.objects(Pod.kind)) == 2
    assert quota_usage(plane) == {"pods": "2", "requests.cpu": "1"}


def test_quota_controller_counts_preexisting_objects() -> None:
    quota = manifest("ResourceQuota", spec={"hard": {"pods": "9", "count/deployments.apps": "1"}})
    plane = cluster_after_rounds(8, web_deployment(3), quota)
    assert quota_usage(plane) == {"pods": "3", "count/deployments.apps": "1"}


def test_controller_pods_get_limit_range_defaults_and_priority() -> None:
    item = {"type": "Container", "default": {"memory": "2Gi"}, "defaultRequest": {"memory": "1Gi"}}
    bounds = manifest("LimitRange", spec={"limits": [item]})
    high = manifest("PriorityClass", "scheduling.k8s.io/v1", value=7, globalDefault=True)
    plane = cluster_after_rounds(4, bounds, high, web_deployment(1))
    (pod,) = plane.objects(Pod.kind)
    assert dict(pod.spec.containers[0].limits) == {"memory": 2 * 1024**3}
    assert pod.spec.priority == 7


def test_custom_resource_from_a_controller_is_checked_against_its_crd() -> None:
    masts = {"type": "integer", "default": 3, "maximum": 4}
    schema = {"type": "object", "properties": {"spec": {"type": "object", "properties": {}}}}
    schema["properties"]["spec"]["properties"]["masts"] = masts  # type: ignore[index]
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    names = {"kind": "Ship", "plural": "ships"}
    definition = decode_object(
        {
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": "ships.sea.example.com"},
            "spec": {
                "group": "sea.example.com",
                "scope": "Namespaced",
                "names": names,
                "versions": [version],
            },
        }
    )
    store, mint, made = handle_atomically(Store(), IdGenerator(), Create(definition), 0)
    assert made.ok
    for spec, code in (({"oars": 2}, 201), ({"masts": 5}, 422)):
        ship = decode_object(
            {"apiVersion": "sea.example.com/v1", "kind": "Ship", "spec": spec}
            | {"metadata": {"name": f"ship-{code}"}},
            undefined=True,
        )
        store, mint, answer = handle_atomically(store, mint, Create(ship), 0)
        assert answer.code == code
        if answer.ok:
            assert isinstance(answer.obj, CustomResource)
            assert thaw(answer.obj.spec) == {"masts": 3}
