"""Reads manifests as they are written, and redirects what would need a network or a driver.

wavetank's own loader is not used, because it is among the things that the real cluster judges.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest
import yaml

from tools.real_cluster.api import Json
from tools.real_cluster.node import VOLUME_FOLDER
from tools.real_cluster.unsupported import unsupported
from tools.real_cluster.webhooks import client_config
from wavetank import BadInput, encode_object
from wavetank.plugin.simulations import SimulationFactory

_PROBE_FIELDS = ("readinessProbe", "livenessProbe", "startupProbe")
_HANDLER_FIELDS = (*_PROBE_FIELDS, "preStop", "postStart")
_NETWORK_HANDLERS = ("httpGet", "tcpSocket", "grpc")
_HOST_VOLUMES = ("hostPath", "local")
_ATTACHED_VOLUMES = ("csi", "iscsi", "fc")
_BUILD_FILES = ("Chart.yaml", "kustomization.yaml", "kustomization.yml")


def read_objects(source: Any, test_file: Path) -> list[Json]:
    """Return the objects of YAML text, a path, a dict, a model object, or a sequence of those."""
    if source is None:
        return []
    if isinstance(source, Mapping):
        return list(source["items"]) if source.get("kind") == "List" else [dict(source)]
    if isinstance(source, list | tuple):
        return [obj for each in source for obj in read_objects(each, test_file)]
    if isinstance(source, str) and ("\n" in source or source.startswith("{")):
        return read_objects(list(yaml.safe_load_all(source)), test_file)
    if isinstance(source, str | os.PathLike):
        texts = [f"{each.read_text()}\n" for each in _find_files(Path(source), test_file)]
        return read_objects(texts, test_file)
    return [encode_object(source)]


def _find_files(path: Path, test_file: Path) -> list[Path]:
    for folder in (*test_file.parents, Path.cwd()):
        if (folder / path).is_file():
            return [folder / path]
        if (folder / path).is_dir():
            files = sorted((folder / path).rglob("[!.]*"))
            if any(each.name in _BUILD_FILES for each in files):
                unsupported("charts and kustomizations")
            return [each for each in files if each.suffix in (".yaml", ".yml", ".json")]
    raise BadInput(f"{path}: not found next to {test_file} or in a folder above it")


def initial_objects(item: pytest.Item, manifests: Any) -> list[Json]:
    """Return a test's objects. If it has no nodes or no manifests, the model supplies them."""
    objects = read_objects(manifests, item.path)
    if any(each["kind"] == "Node" for each in objects):
        return objects
    with SimulationFactory(item, is_trial=True) as simulate:
        config = simulate(manifests, start_converged=False).state.config
    supplied = (*config.nodes, *config.objects) if manifests is None else config.nodes
    return [*map(encode_object, supplied), *objects]


def check_supported(value: Any) -> None:
    """Skip the test if a manifest or a patch needs something that only the model has."""
    if isinstance(value, list | tuple):
        for each in value:
            check_supported(each)
    elif isinstance(value, Mapping):
        if value.get("kind") == "HorizontalPodAutoscaler":
            unsupported("the metrics of an autoscaler")
        for key in value.get("annotations") or ():
            if "wavetank.dev/" in key:
                unsupported(f"the annotation {key}")
        if "op" in value:
            for field in value.get("path", "").split("/"):
                if field in (*_HANDLER_FIELDS, *_HOST_VOLUMES, "clientConfig"):
                    unsupported(f"a JSON patch of {field}")
        check_supported(list(value.values()))


def redirected(value: Any, webhook_server: Mapping[str, str], field: str = "") -> Any:
    """Return a manifest or a patch whose probes, hooks, webhooks and volumes reach the fakes."""
    if isinstance(value, list | tuple):
        return [redirected(each, webhook_server) for each in value]
    if not isinstance(value, Mapping):
        return value
    result = {key: redirected(each, webhook_server, key) for key, each in value.items()}
    if field in _PROBE_FIELDS and result.get("exec"):
        result["exec"] = {"command": [field, "exec", ""]}
    for handler in _NETWORK_HANDLERS if field in _HANDLER_FIELDS else ():
        if target := result.pop(handler, None):
            result["exec"] = {"command": [field, handler, str(target.get("port", ""))]}
    if "clientConfig" in result and "name" in result:
        result["clientConfig"] = client_config(result, webhook_server)
    if field in _HOST_VOLUMES and "path" in result:  # a kubelet creates and changes files there
        return {"path": VOLUME_FOLDER}
    for source in _ATTACHED_VOLUMES if result.get("kind") == "PersistentVolume" else ():
        if result.get("spec", {}).pop(source, None):
            result["spec"]["flexVolume"] = {"driver": "played/disk"}
    return result
