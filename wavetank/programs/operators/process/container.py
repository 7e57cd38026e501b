"""What a kubelet would give the manager's container: arguments, variables and volumes.

Follows ``makeEnvironmentVariables`` in pkg/kubelet/kubelet_pods.go. Nothing here touches a file.
"""

from __future__ import annotations

import json
import re
from base64 import b64decode
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import dropwhile
from pathlib import PurePosixPath
from typing import Any

from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.quantity import parse_quantity
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.machines.environment import expand_references

FileContents = dict[str, bytes]
"""File contents by relative path."""

_SUBSCRIPTED_FIELD_PATH = re.compile(r"metadata\.(labels|annotations)\['(.*)']")
_INTERPRETER = re.compile(r"(python|node|java|ruby|dotnet|kopf|tini|dumb-init|env|uv)[\d.]*")
_SHELL = re.compile(r"(ba|da|a)?sh")


def arguments_after_command(container: Mapping[str, Any], command: Sequence[str]) -> list[str]:
    """Return the container's arguments that follow ``command``, which replaces its program.

    Flags that the command has are left out, as is a script or a subcommand if it names its own.
    """
    words: list[str] = [*(container.get("command") or [""]), *container.get("args", ())]
    program = PurePosixPath(words.pop(0)).name
    if _SHELL.fullmatch(program) and words[:1] and re.fullmatch("-[a-z]*c[a-z]*", words[0]):
        return []
    if _INTERPRETER.fullmatch(program):
        words = list(dropwhile(lambda word: not word.startswith("--"), words))
    elif _SHELL.fullmatch(program) or (command[1:] and not command[1].startswith("-")):
        words = list(dropwhile(lambda word: not word.startswith("-"), words))
    given = {flag_name(word) for word in command[1:]} - {""}
    kept = []
    is_value = False
    for word in words:
        is_dropped = flag_name(word) in given or (is_value and not word.startswith("-"))
        is_value = flag_name(word) in given and "=" not in word
        if not is_dropped:
            kept.append(word)
    return kept


def flag_name(word: str) -> str:
    """Return ``port`` for ``--port=80`` or ``-port``, and "" for a word that is no flag."""
    return word.lstrip("-").partition("=")[0] if word.startswith("-") else ""


class ManagerContainer:
    """The ``container`` of a ``pod``, both as JSON data, in the present state of a cluster.

    - ``plane``: that state.
    - ``certificate``: returns the files of a serving certificate, for a Secret that lacks one.
    - ``token``: returns the service account's token.
    - ``absent``: the required objects and keys that were not found so far.
    """

    def __init__(
        self,
        plane: ControlPlane,
        pod: dict[str, Any],
        container: dict[str, Any],
        certificate: Callable[[], FileContents],
        token: Callable[[], bytes],
    ) -> None:
        self.plane = plane
        self._pod = pod
        self._container = container
        self._certificate = certificate
        self._token = token
        self.absent: dict[str, None] = {}

    def variables(self, overrides: Mapping[str, str]) -> dict[str, str]:
        """Return the container's environment variables. A value in ``overrides`` wins."""
        found: dict[str, str] = {}
        for source in self._container.get("envFrom", ()):
            kind = "Secret" if "secretRef" in source else "ConfigMap"
            data = self._data(kind, source.get("secretRef") or source.get("configMapRef", {}))
            for key, content in (data or {}).items():
                name = source.get("prefix", "") + key
                found[name] = overrides.get(name, _decode_env_value(content))
        for each in self._container.get("env", ()):
            name = each["name"]
            value = overrides.get(each["name"])
            if value is None and each.get("valueFrom"):
                value = self._value(each["valueFrom"])
            elif value is None:
                value = expand_references(each.get("value", ""), found)
            if value is not None:
                found[name] = value
        return found

    def mounts(self, variables: Mapping[str, str]) -> Iterator[tuple[str, str, str]]:
        """Yield the path, the volume's name and the path within the volume for each mount."""
        for each in self._container.get("volumeMounts", ()):
            within = each.get("subPath") or expand_references(
                each.get("subPathExpr", ""), variables
            )
            yield each["mountPath"], each["name"], within

    def files(self, volume_name: str) -> FileContents:
        """Return the files of a volume. Volumes that no API object fills are empty."""
        volumes = (v for v in self._pod["spec"].get("volumes", ()) if v["name"] == volume_name)
        volume: dict[str, Any] = next(volumes, {})
        files: FileContents = {}
        for source in volume.get("projected", {}).get("sources") or (volume,):
            if "secret" in source:
                files |= self._projected("Secret", source["secret"])
            if "configMap" in source:
                files |= self._projected("ConfigMap", source["configMap"])
            for item in source.get("downwardAPI", {}).get("items", ()):
                files[item["path"]] = (self._value(item) or "").encode()
            if "serviceAccountToken" in source:
                files[source["serviceAccountToken"]["path"]] = self._token()
        return files

    def _projected(self, kind: str, source: Mapping[str, Any]) -> FileContents:
        data = self._data(kind, source)
        if kind == "Secret":
            is_awaited = data is None and not source.get("optional")
            is_placeholder = data and data.get("tls.crt") and b"-----BEGIN" not in data["tls.crt"]
            if is_awaited or is_placeholder:
                data = (data or {}) | self._certificate()
        data = data or {}
        if not source.get("items"):
            return data
        return {each["path"]: data[each["key"]] for each in source["items"] if each["key"] in data}

    def _data(self, kind: str, reference: Mapping[str, Any]) -> FileContents | None:
        name = reference.get("name") or reference.get("secretName")
        key = f"{self._pod['metadata']['namespace']}/{name}"
        if (obj := self.plane.object(kind, key)) is None:
            if not reference.get("optional"):
                self.absent[f"{kind} {key}"] = None
            return None
        data = encode_object(obj)
        texts = data.get("stringData" if kind == "Secret" else "data") or {}
        encoded = data.get("data" if kind == "Secret" else "binaryData") or {}
        files = {key: b64decode(value) for key, value in encoded.items()}
        return files | {key: text.encode() for key, text in texts.items()}

    def _value(self, source: Mapping[str, Any]) -> str | None:
        for kind, field in (("Secret", "secretKeyRef"), ("ConfigMap", "configMapKeyRef")):
            if reference := source.get(field):
                data = self._data(kind, reference)
                key = reference["key"]
                if data is not None and key not in data and not reference.get("optional"):
                    self.absent[f"key {key} of {kind} {reference.get('name')}"] = None
                return _decode_env_value(data[key]) if data and key in data else None
        if reference := source.get("resourceFieldRef"):
            return self._resource(reference)
        return self._field(source["fieldRef"]["fieldPath"]) if "fieldRef" in source else None

    def _field(self, path: str) -> str:
        if path.startswith("status."):
            return "127.0.0.1"  # the only address that the process has
        if found := _SUBSCRIPTED_FIELD_PATH.fullmatch(path):
            return str(self._pod["metadata"].get(found[1], {}).get(found[2], ""))
        part, _, name = path.partition(".")
        value = self._pod[part].get(name, "default" if name == "serviceAccountName" else "")
        if isinstance(value, dict):
            quoted = (json.dumps(value[key], ensure_ascii=False) for key in sorted(value))
            return "\n".join(map("{}={}".format, sorted(value), quoted, strict=False))
        return str(value)

    def _resource(self, reference: Mapping[str, Any]) -> str:
        """Return a request or limit in units of the divisor. No limit means that of the node."""
        containers = {each["name"]: each for each in self._pod["spec"]["containers"]}
        container = containers.get(reference.get("containerName"), self._container)
        part, _, name = reference["resource"].partition(".")
        amount = container.get("resources", {}).get(part, {}).get(name)
        node = self.plane.object("Node", self._pod["spec"].get("nodeName", ""))
        if amount is None and part == "limits" and node is not None:
            amount = encode_object(node)["status"].get("allocatable", {}).get(name)
        divisor = parse_quantity(str(reference.get("divisor", 1)), 1000) or 1000
        return str(-(-parse_quantity(str(amount or 0), 1000) // divisor))


def _decode_env_value(content: bytes) -> str:
    return content.decode(errors="surrogateescape").partition("\0")[0]
