"""What a pod needs before it starts: ConfigMaps, Secrets, images."""

from __future__ import annotations

from typing import Any

import pytest

from tests.model.kubelet.scenes import KEY, Scene, container, pod, scene
from wavetank.model.api.config import ConfigMap, Secret
from wavetank.model.api.json_mapping import Rest, freeze
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Create, Delete, Update
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.references import ROOT_CA


def config(**data: str) -> ConfigMap:
    return ConfigMap(ObjectMeta("app"), FrozenMap(data))


def mounting(source: dict[str, Any], **mount: Any) -> Pod:
    """A pod with a volume from this source."""
    main = container(volumeMounts=[{"name": "etc", "mountPath": "/etc/app", **mount}])
    return pod(main, rest=Rest({"volumes": freeze([{"name": "etc", **source}])}))


def env(source: dict[str, Any]) -> Pod:
    """A pod with one variable from this source."""
    return pod(container(env=[{"name": "LEVEL", "valueFrom": source}]))


IN_VOLUME = mounting({"configMap": {"name": "app"}})
KEY_IN_ENV = env({"configMapKeyRef": {"name": "app", "key": "level"}})
PROJECTED = {"projected": {"sources": [{"secret": {"name": "app"}}]}}


@pytest.mark.parametrize(
    ("of", "reason"),
    [
        (IN_VOLUME, "ContainerCreating"),
        (mounting({"secret": {"secretName": "app"}}), "ContainerCreating"),
        (mounting(PROJECTED), "ContainerCreating"),
        (KEY_IN_ENV, "CreateContainerConfigError"),
        (env({"secretKeyRef": {"name": "app", "key": "a"}}), "CreateContainerConfigError"),
        (pod(container(envFrom=[{"configMapRef": {"name": "app"}}])), "CreateContainerConfigError"),
        (mounting({"configMap": {"name": "app", "optional": True}}), ""),
        (env({"configMapKeyRef": {"name": "app", "key": "a", "optional": True}}), ""),
        (mounting({"configMap": {"name": ROOT_CA}}), ""),
        (mounting({"emptyDir": {}}), ""),
    ],
)
def test_what_is_missing_keeps_a_pod_from_starting(of: Pod, reason: str) -> None:
    now = scene(of).kubelet_looks()
    assert now.waits_for() == reason
    assert now.status.phase == ("Pending" if reason else "Running")


def message(now: Scene) -> str:
    """What the API says of why the container waits."""
    said: str = now.status.container_statuses[0].state.waiting.rest["message"]
    return said


def test_it_starts_once_what_it_needs_is_there() -> None:
    now = scene(KEY_IN_ENV).kubelet_looks()
    assert message(now) == 'configmap "app" not found'
    now = now.asks(Create(config(other="1"))).passes(10)
    assert (
        "couldn't find key level" in now.status.container_statuses[0].state.waiting.rest["message"]
    )
    now = now.asks(Update(config(level="info"))).passes(10)
    assert now.status.phase == "Running"


def versions(now: Scene) -> tuple[int, int]:
    """Of the ConfigMap: in the pod's volumes, in the environment of its container; 0 for none."""
    name = "ConfigMap default/app"
    return now.runs.mounted.get(name, 0), now.runs.containers[0].given.get(name, 0)


@pytest.mark.parametrize(
    ("of", "in_volume", "in_env"),
    [
        (IN_VOLUME, True, False),
        (mounting({"configMap": {"name": "app"}}, subPath="app.conf"), False, False),
        (KEY_IN_ENV, False, False),
    ],
)
def test_a_changed_config_map_reaches_volumes_after_a_while_and_nothing_else(
    of: Pod, in_volume: bool, in_env: bool
) -> None:
    before = scene(of, None, config(level="info")).kubelet_looks()
    after = before.asks(Update(config(level="debug")))
    assert versions(after.until(59)) == versions(before)
    changed = tuple(
        a != b for a, b in zip(versions(after.until(60)), versions(before), strict=True)
    )
    assert changed == (in_volume, in_env)


def test_an_image_that_cannot_be_pulled_keeps_its_pod_waiting() -> None:
    now = scene(pod(container()), None, missing_images=("app:1",)).kubelet_looks()
    assert now.waits_for() in ("ErrImagePull", "ImagePullBackOff")
    assert now.status.phase == "Pending"
    now = now.until(100)
    assert now.waits_for() == "ImagePullBackOff"


def test_a_pod_that_never_started_can_be_deleted() -> None:
    now = scene(IN_VOLUME).kubelet_looks().asks(Delete("Pod", KEY)).kubelet_looks()
    assert now.plane.object("Pod", KEY) is None


def test_a_secret_counts_as_a_config_map_does() -> None:
    secret = Secret(ObjectMeta("app"), FrozenMap({"a": "MQ=="}))
    now = scene(env({"secretKeyRef": {"name": "app", "key": "a"}}), None, secret).kubelet_looks()
    assert now.status.phase == "Running"
