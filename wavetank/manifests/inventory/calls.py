"""Calls between workloads: the addresses in their environment, commands and mounted ConfigMaps.

Addresses in Secrets are kept apart, so that their values cannot reach a message.
"""

from __future__ import annotations

import re
from base64 import b64decode
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress
from difflib import SequenceMatcher
from functools import lru_cache
from typing import Any, NamedTuple

from wavetank.manifests import Manifests
from wavetank.manifests.inventory.addresses import (
    Address,
    addresses_in_command,
    addresses_in_setting,
    addresses_in_text,
    split_commands,
)
from wavetank.manifests.inventory.container_settings import (
    config_maps_by_key,
    containers_of,
    pod_spec_path,
)
from wavetank.manifests.inventory.workloads import JOB_NAME_LABELS, Workload, all_pod_sources
from wavetank.model.api.config import Secret
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import Container, Pod
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.kubelet.references import volume_references
from wavetank.model.services.resolver import CLUSTER_DOMAIN, is_host_alias

MAX_SEARCHED_CHARACTERS = 100_000
"""The characters of one value or script that are searched."""

_VARIABLE_REFERENCE = re.compile(r"\$\((\w+)\)|\$\{(\w+)(?::?-([^{}$]{0,200}))?\}|\$(\w+)")
_ASSIGNMENT = re.compile(r"""(?m)(?:^|[;\s])(\w+)=["']?([^\s;"']*)""")
_NAMESPACE_FILE_READ = re.compile(r"\$\(\s*(?:cat|<)\s*[\w/.]+/serviceaccount/namespace\s*\)")
_WAIT_LOOP_PATTERN = re.compile(
    r"\b(until|while)\s|wait[-_]?(for|4x)|dockerize|kubectl.{0,80}\s(wait|rollout)"
)
_WRITE_ONLY_COMMAND = re.compile(
    r"^(echo|printf|sed|yq|jq) |\bcert(s|gen|ificates?)?\b|openssl|cfssl"
)
"""Matches a program that puts an address into a file or a certificate, and does not call it."""
_IGNORED_FAILURE_PATTERN = re.compile(r"\|\|\s*(true|:|echo)|\bexit 0|\s-l[te]\s")
_LOCAL_HOST_PATTERN = re.compile(r"localhost|kubernetes(\.default(\.svc.*)?)?|true|false|none|null")


class NetworkCall(NamedTuple):
    """An address that a workload is configured to call.

    - ``caller``, ``container``: the workload, and the container that has the address.
    - ``where``: the setting, for messages, such as ``variable API_URL``.
    - ``field_path``: the field within the caller's object.
    - ``blocks``: an init container waits for the address, so the pod cannot start without it.
    - ``in_file``: it is in a mounted file, of which the program may use only a part.
    - ``port_source``: ``where`` and ``field_path`` of the port, if a separate variable sets it.
    """

    caller: Workload
    container: Container
    address: Address
    where: str
    field_path: str
    blocks: bool = False
    in_file: bool = False
    port_source: tuple[str, str] | None = None
    names: tuple[str, ...] = ()  # of the variable, file or container that ``where`` describes

    @property
    def is_imported(self) -> bool:
        """Whether the address comes with a whole ConfigMap, which other workloads may use too."""
        return self.in_file or ".envFrom[" in self.field_path


def pod_from_template(workload: Workload) -> Pod:
    """Return a pod with the workload's name, labels and spec."""
    labels = workload.labels
    if workload.kind == "Job":
        labels = labels.update(dict.fromkeys(JOB_NAME_LABELS, workload.name))
    return Pod(ObjectMeta(workload.name, workload.namespace, labels=labels), workload.spec)


@memoize_last_call
def all_calls(manifests: Manifests) -> tuple[NetworkCall, ...]:
    """Return the calls of all workloads, one for each caller and address."""
    found: dict[tuple[str, str], NetworkCall] = {}
    for workload in all_pod_sources(manifests):
        pod = pod_from_template(workload)
        is_idle = not workload.replicas and workload.kind != "DaemonSet"
        if not is_idle:
            for call in _workload_calls(manifests, workload):
                # Replace a custom cluster domain with the default one.
                host = re.sub(
                    r"\.svc\.(?!$).*[^.]", f".svc.{CLUSTER_DOMAIN}", call.address.host.lower()
                )
                call = call._replace(address=call.address._replace(host=host))
                key = workload.title, str(call.address)
                if _LOCAL_HOST_PATTERN.fullmatch(host) or is_host_alias(pod, host):
                    continue
                # Of several calls to one address, prefer one that blocks the pod's start.
                if key not in found or call.blocks > found[key].blocks:
                    found[key] = call
    return tuple(found.values())


def _workload_calls(manifests: Manifests, workload: Workload) -> Iterator[NetworkCall]:
    init_last = sorted(containers_of(workload), key=lambda each: "initContainers" in each[0])
    for path, container in init_last:
        is_init = "initContainers" in path and container.restart_policy != "Always"
        yield from _calls_in_container(manifests, workload, container, path, is_init)
    for name, config_map, text in mounted_files(manifests, workload):
        where = f"{name} of {config_map}"
        path = f"{pod_spec_path(workload)}.volumes"
        for address in _addresses_in_file(text):
            address = Address(address.host) if address.is_implied else address
            yield NetworkCall(
                workload,
                workload.spec.containers[0],
                address,
                where,
                path,
                in_file=True,
                names=(name, config_map),
            )


@lru_cache(maxsize=256)
def _addresses_in_file(text: str) -> tuple[Address, ...]:
    return tuple(addresses_in_text(text, bare=False))


def decoded_secret_values(secret: Secret) -> dict[str, str]:
    """Return the decoded values of a Secret."""
    found = {}
    for key, value in secret.data.items():
        with suppress(ValueError):
            found[key] = b64decode(value).decode()
    return found


def calls_in_secrets(manifests: Manifests) -> Iterator[NetworkCall]:
    """Yield the addresses in mounted Secrets. They must not be printed."""
    secrets = {f"Secret {key_of(e)}": decoded_secret_values(e) for e in manifests.of_kind("Secret")}
    for workload in all_pod_sources(manifests):
        container = workload.spec.containers[0]
        path = f"{pod_spec_path(workload)}.volumes"
        for each in dict.fromkeys(volume_references(pod_from_template(workload))):
            files = secrets.get(each.name) or {}
            for name in each.entries or files:
                for address in addresses_in_text(
                    (files.get(name) or "")[:MAX_SEARCHED_CHARACTERS], bare=False
                ):
                    yield NetworkCall(
                        workload, container, address, f"{name} of {each.name}", path, in_file=True
                    )


def mounted_files(manifests: Manifests, workload: Workload) -> Iterator[tuple[str, str, str]]:
    """Yield (key, ConfigMap, text without comments) for each mounted file, except JSON data."""
    for reference in dict.fromkeys(volume_references(pod_from_template(workload))):
        files = config_maps_by_key(manifests).get(reference.key, {})
        if reference.kind == "ConfigMap":
            for name in reference.entries or files:
                text = (
                    files.get(name, "")[:MAX_SEARCHED_CHARACTERS]
                    if not name.endswith(".json")
                    else ""
                )
                yield name, reference.name, re.sub(r"(?m)(^|\s)(#|//|;).*", "", text)


def _calls_in_container(
    manifests: Manifests, workload: Workload, container: Container, path: str, is_init: bool
) -> Iterator[NetworkCall]:
    variables, fields = _container_environment(manifests, workload, container)
    for name in variables:
        blocks = is_init and name.startswith("WAIT_")
        for address in addresses_in_setting(name, variables):
            field_path = f"{path}.{fields[name]}"
            call = NetworkCall(
                workload, container, address, f"variable {name}", field_path, blocks, names=(name,)
            )
            if port := _port_variable(name, address, variables):
                where = f"variables {name} and {port}"
                call = call._replace(port_source=(where, f"{path}.{fields[port]}"))
            yield call
    script = expanded_command_line(manifests, workload, container)
    commands = list(split_commands(script))
    is_client = len(commands) == 1 and not _WRITE_ONLY_COMMAND.search(
        f"{' '.join(commands[0][:1])} {container.name} {container.image}"
    )
    blocks = is_init and (is_client or is_blocking_wait_script(container, script))
    where = f"init container {container.name}" if is_init else f"container {container.name}"
    path += ".args" if container.rest.get("args") else ".command"
    for argv in commands:
        yield from (
            NetworkCall(workload, container, a, where, path, blocks, names=(container.name,))
            for a in addresses_in_command(argv)
        )


def _port_variable(name: str, address: Address, variables: Mapping[str, str]) -> str:
    """Return the variable that gives its port to the address in variable ``name``, or ""."""
    if not address.port or address.is_implied or f":{address.port}" in variables[name]:
        return ""
    ports = [k for k, v in variables.items() if "port" in k.lower() and v == str(address.port)]
    return max(ports, key=lambda each: SequenceMatcher(None, each, name).ratio(), default="")


def is_blocking_wait_script(container: Container, script: str) -> bool:
    """Return whether a container's script waits for something, and never succeeds without it."""
    return bool(
        _WAIT_LOOP_PATTERN.search(f"{container.image} {script}")
    ) and not _IGNORED_FAILURE_PATTERN.search(script)


def expanded_command_line(manifests: Manifests, workload: Workload, container: Container) -> str:
    """Return a container's command and arguments as one text, with known variables expanded."""
    argv: Any = (*(container.rest.get("command") or ()), *(container.rest.get("args") or ()))
    # As in `sh -c SCRIPT`.
    is_shell = len(argv) > 2 and argv[0].endswith("sh") and re.fullmatch(r"-\w*c\w*", argv[1])
    script = " ".join(argv[2:] if is_shell else argv)[:MAX_SEARCHED_CHARACTERS]
    if "$" not in script:
        return script
    script = _NAMESPACE_FILE_READ.sub(workload.namespace, script)
    variables = _container_environment(manifests, workload, container)[0]
    assigned = _ASSIGNMENT.findall(script)
    assignments = Counter(name for name, _ in assigned)
    for name, value in assigned:
        is_constant = value and assignments[name] == 1
        variables[name] = _expand_variables(value, variables) if is_constant else "$?"
    return _expand_variables(script, variables)


def _expand_variables(text: str, variables: Mapping[str, str]) -> str:
    def value(match: re.Match[str]) -> str:
        known = variables.get(match[1] or match[2] or match[4], match[3] or match[0])
        # Treat a long value as unknown ("$?"), so that nested expansion stays small.
        return known if len(known) < 1_000 else "$?"

    return _VARIABLE_REFERENCE.sub(value, text)[:MAX_SEARCHED_CHARACTERS]


def _container_environment(
    manifests: Manifests, workload: Workload, container: Container
) -> tuple[dict[str, str], dict[str, str]]:
    """Return a container's variables, and the field that sets each. ``$?`` is an unknown value."""

    def data(reference: Any) -> Any:
        key = f"{workload.namespace}/{reference.get('name')}"
        return config_maps_by_key(manifests).get(key, {})

    values = {}
    fields = {}
    raw_fields: Any = container.rest
    for number, source in enumerate(raw_fields.get("envFrom") or ()):
        for key, value in data(source.get("configMapRef") or {}).items():
            name = f"{source.get('prefix') or ''}{key}"
            values[name] = value[:MAX_SEARCHED_CHARACTERS]
            fields[name] = f"envFrom[{number}]"
    for number, variable in enumerate(raw_fields.get("env") or ()):
        source = variable.get("valueFrom") or {}
        value = "$?"
        if not source:
            value = _expand_variables(variable.get("value") or "", values)
        elif reference := source.get("configMapKeyRef"):
            value = data(reference).get(reference.get("key"), value)[:MAX_SEARCHED_CHARACTERS]
        elif (source.get("fieldRef") or {}).get("fieldPath") == "metadata.namespace":
            value = workload.namespace
        values[variable["name"]] = value
        fields[variable["name"]] = f"env[{number}]"
    return values, fields
