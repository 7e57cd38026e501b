"""One replica of an operator: its processes, its namespaces, and its way to the API server.

The process gets the arguments, variables and files of the manager's container. Without namespaces,
files cannot be mounted, so the paths in its arguments and variables are replaced instead.
"""

from __future__ import annotations

import re
import shlex
import shutil
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from wavetank.core.errors import BadInput
from wavetank.core.servers.kubeconfigs import build_kubeconfig
from wavetank.model.api.json_text import to_canonical_json
from wavetank.model.api.object_codec import encode_object
from wavetank.model.cluster.clients import Call
from wavetank.model.machines.environment import expand_references
from wavetank.programs.operators.manager import manager_in_config
from wavetank.programs.operators.process import certificates
from wavetank.programs.operators.process.container import (
    FileContents,
    ManagerContainer,
    arguments_after_command,
    flag_name,
)
from wavetank.programs.operators.process.proxy import attach_proxy
from wavetank.programs.operators.process.volume_files import (
    replace_files_atomically,
    write_in_place,
)
from wavetank.programs.operators.process.webhook_routes import (
    certificate_dns_names,
    operator_ports_by_service,
    operator_webhook_names,
)
from wavetank.programs.operators.service_account import (
    SERVICE_ACCOUNT_DIR,
    SERVICE_ACCOUNT_NOTE,
    service_account_contents,
    service_account_token,
)
from wavetank.programs.operators.simulation import OperatorSimulation
from wavetank.programs.processes.host_loopback import RefusedConnections, host_listeners
from wavetank.programs.processes.isolation import LinuxNamespaces, isolation_error
from wavetank.programs.processes.listener import HttpListener
from wavetank.programs.processes.process_group import (
    ProcessGroup,
    inherited_environment,
    kubeconfig_path,
)
from wavetank.programs.serve.faults import OTHER_CLIENT
from wavetank.programs.serve.server import HOST

WEBHOOK_CERT_DIR = "/tmp/k8s-webhook-server/serving-certs"
"""Where controller-runtime looks for the webhook's certificate by default."""

_ACCOUNT = ".account"
_CERTIFICATE = ".certificate"
"""The names of two volumes that wavetank adds. No pod can have them."""
_ACCOUNT_VARIABLE = "WAVETANK_SERVICE_ACCOUNT_DIR"
_SYSTEM_PATHS = ("/bin/sh", "/usr/lib", "/etc/passwd", sys.prefix, sys.base_prefix)
_WILDCARD_BIND_ADDRESS = re.compile(r"(^|=)(?:0\.0\.0\.0|\[::])?(:\d+)$")


def volume_path(home: Path, volume: str, within: str) -> Path:
    """Return where a file of a volume is kept. Raises ``BadInput`` unless that is in ``home``."""
    path = Path(volume, within)
    if path.is_absolute() or ".." in path.parts:
        raise BadInput(
            f"volume {volume!r} of the operator: its name, its subPath and the paths of its items "
            "must be relative, and must not contain '..'"
        )
    return home / "volumes" / path


class OperatorPod:
    """The ``process`` that runs ``command``, and the ``listener`` that passes its requests on.

    Each has its own ``namespaces``, where the system allows them, and needs its own ``home``.
    Without a manager in the manifests, ``hostname`` tells replicas apart.
    ``on_start`` is called with lines that say what a start takes from the manifests.
    """

    def __init__(
        self,
        simulation: OperatorSimulation,
        name: str,
        command: Sequence[str],
        home: Path,
        hostname: str = "",
    ) -> None:
        self._simulation = simulation
        self._command = command
        self._home = home
        self._manager = manager_in_config(simulation.config)
        self._name = hostname
        self._namespace = "default" if self._manager is None else self._manager.namespace
        self._container: ManagerContainer | None = None
        self._mounts: dict[str, tuple[str, str]] = {}
        self._written: dict[str, FileContents] = {}
        self._revision = 0
        self._refused = RefusedConnections()
        self._blocked_ports: set[int] = set()
        self.on_start: Callable[[Sequence[str]], None] = lambda taken: None
        self.namespaces = LinuxNamespaces()
        is_isolated = self.namespaces.is_isolated
        with self.namespaces.entered():
            self.listener = HttpListener(
                simulation.ask, certificates.api_server_tls_context, is_isolated=is_isolated
            )
        self._proxy = attach_proxy(simulation, self.listener, home, is_isolated=is_isolated)
        self.process = ProcessGroup(
            name,
            command,
            home,
            self.listener.url,
            variables=self._proxy,
            inside=self.namespaces.entered,
            conceal=simulation.conceal,
            namespace=self._namespace,
        )

    def start(self, now: float | None = None) -> None:
        """Start the operator, with ``now`` on a controlled clock. See :class:`ProcessGroup`."""
        arguments: list[str] = []
        variables: dict[str, str] = {}
        is_first = self._container is None
        container = self._container = self._read_container()
        if self._manager is not None:
            variables = container.variables(inherited_environment())
            words = arguments_after_command(self._manager.container, self._command)
            arguments = [expand_references(word, variables) for word in words]
        if is_first:
            self._mount(container, variables)
        if is_first and self.namespaces.is_isolated:
            self._relay_allowed_ports()
        if not self.namespaces.is_isolated:
            arguments = list(self._without_namespaces(arguments))
            variables = {name: self._relocated(value) for name, value in variables.items()}
        self.on_start(list(self._describe(container, arguments, variables)))
        if self.namespaces.is_isolated:
            port = self.listener.url.rpartition(":")[2]
            variables |= {"KUBERNETES_SERVICE_HOST": HOST, "KUBERNETES_SERVICE_PORT": port}
        variables[_ACCOUNT_VARIABLE] = str(self._source(SERVICE_ACCOUNT_DIR))
        where = SERVICE_ACCOUNT_DIR if self.namespaces.is_isolated else f"${_ACCOUNT_VARIABLE}"
        self._note(SERVICE_ACCOUNT_NOTE.format(where))
        if self._name:
            variables["HOSTNAME"] = self._name
            self.namespaces.set_hostname(self._name)
        if WEBHOOK_CERT_DIR in self._mounts:
            variables["TMPDIR"] = self._temporary_folder()
        if self._simulation.needs_tls:
            self._write_tls_kubeconfig()
        self.process.configure(arguments, variables | self._proxy)
        self.process.start(now)

    def close(self) -> None:
        """Kill the operator and release everything."""
        self.process.kill()
        self.listener.close()
        self._refused.close()
        self.namespaces.close()

    def _relay_allowed_ports(self) -> None:
        addresses = host_listeners()
        allowed = self._simulation.allowed_ports
        # wavetank itself is refused at these until the operator listens.
        webhooks = operator_ports_by_service(self._simulation.config).values()
        self._blocked_ports = {port for _, port in addresses}.difference(allowed, webhooks)
        relayed = [each for each in addresses if each[1] in allowed]
        with self.namespaces.entered(network_only=True):
            self.listener.relay.listen(relayed, self._note_host_service)
            self._refused.observe()

    def note_blocked_ports(self) -> None:
        """Record the attempts since the last call to reach a service of the host."""
        for port in self._refused.take_ports():
            if port in self._blocked_ports:
                self._simulation.note_refusal(
                    f"reach port {port} of this machine without --allow-port {port}"
                )

    def _note_host_service(self, port: int) -> None:
        self._note(
            f"the operator used the service on port {port} of this machine, which got no faults, "
            "and kept its state between runs"
        )

    def _note(self, note: str) -> None:
        if note not in self._simulation.notes:
            self._simulation.notes.append(note)

    # -- The Pod ----------------------------------------------------------------------------------

    def _read_container(self) -> ManagerContainer:
        names = certificate_dns_names(self._simulation.config)
        return ManagerContainer(
            self._simulation.session.plane,
            {"spec": {}} if self._manager is None else self._own_pod(),
            {} if self._manager is None else self._manager.container,
            lambda: certificates.serving_certificate(names),
            service_account_token,
        )

    def _own_pod(self) -> dict[str, Any]:
        """Return a pod of the manager that no other replica has, and create one if necessary."""
        assert self._manager is not None
        session = self._simulation.session
        manager = self._manager
        taken = self._simulation.pod_names
        metadata = manager.template.get("metadata", {})
        taken.discard(self._name)
        for is_created in (False, True):
            pods = [
                each
                for each in session.plane.objects("Pod")
                if each.metadata.namespace == manager.namespace
                and each.metadata.name not in taken
                and metadata.get("labels", {}).items() <= dict(each.metadata.labels).items()
            ]
            if pods:
                pod = max(pods, key=lambda each: each.metadata.name == self._name)
                taken.add(pod.metadata.name)
                self._name = pod.metadata.name
                return encode_object(pod)
            name = f"{manager.workload['metadata']['name'][:56]}-{len(taken)}"
            data = {"metadata": metadata | {"name": name, "namespace": manager.namespace}}
            data["spec"] = manager.template["spec"]
            if not is_created:
                path = f"/api/v1/namespaces/{manager.namespace}/pods"
                session.call(Call(OTHER_CLIENT, "POST", path, body=to_canonical_json(data)))
        self._name = name  # admission has refused it, or its namespace is gone
        return data

    # -- Files ------------------------------------------------------------------------------------

    def _mount(self, container: ManagerContainer, variables: dict[str, str]) -> None:
        for path, volume, within in container.mounts(variables):
            if not (path.rstrip("/") + "/").startswith(("/proc/", "/sys/", "/dev/")):
                self._mounts[str(Path("/", path))] = volume, within
        self._mounts[SERVICE_ACCOUNT_DIR] = _ACCOUNT, ""
        if operator_webhook_names(self._simulation.config):
            self._mounts.setdefault(WEBHOOK_CERT_DIR, (_CERTIFICATE, ""))
        self._write_files(container)
        sources = {Path(path): self._source(path) for path in self._mounts}
        for source in sources.values():
            if not source.exists():
                source.mkdir(parents=True)
        program = shutil.which(self._command[0]) or self._command[0]
        keep = [Path(each) for each in (*_SYSTEM_PATHS, program, *self._command[1:2])]
        try:
            self.namespaces.mount(sources, [*keep, self._home])
        except OSError as error:
            raise isolation_error(
                f"its volumes cannot be mounted ({error}); change their mountPath"
            ) from None

    def _write_tls_kubeconfig(self) -> None:
        config = build_kubeconfig(
            self.listener.url.replace("http:", "https:"),
            authority=certificates.ca_certificate_pem().decode(),
            token=service_account_token().decode(),
            namespace=self._namespace,
        )
        kubeconfig_path(self._home).write_text(to_canonical_json(config), encoding="utf-8")

    def _source(self, path: str) -> Path:
        volume, within = self._mounts[path]
        return volume_path(self._home, volume, within)

    def update_files(self) -> None:
        """Bring the mounted files up to date, as a kubelet does after a Secret has changed."""
        store = self._simulation.session.plane.store
        known = self._revision
        self._revision = store.revision
        if self._container is None or self._manager is None or known == store.revision:
            return
        kinds = {each.current.value.kind for each in store.events_after(known)}
        if not kinds.isdisjoint(("Secret", "ConfigMap")):
            self._container.plane = self._simulation.session.plane
            self._write_files(self._container)

    def _write_files(self, container: ManagerContainer) -> None:
        for volume in {volume for volume, _ in self._mounts.values()}:
            files = self._files(container, volume)
            before = self._written.get(volume, {})
            self._written[volume] = files
            if files != before:
                for name in files:
                    volume_path(self._home, volume, name)  # raises if it leaves the volume
                has_sub_path = any(v == volume and within for v, within in self._mounts.values())
                write = write_in_place if has_sub_path else replace_files_atomically
                write(volume_path(self._home, volume, ""), files)

    def _files(self, container: ManagerContainer, volume: str) -> FileContents:
        if volume == _CERTIFICATE:
            return certificates.serving_certificate(certificate_dns_names(self._simulation.config))
        if volume == _ACCOUNT:
            return service_account_contents(self._namespace)
        return container.files(volume)

    # -- Without namespaces -----------------------------------------------------------------------

    def _without_namespaces(self, arguments: Sequence[str]) -> Iterator[str]:
        """Bind to loopback, and elect no leader, which needs the namespace file."""
        for word in arguments:
            if flag_name(word) not in ("leader-elect", "enable-leader-election"):
                yield _WILDCARD_BIND_ADDRESS.sub(rf"\g<1>{HOST}\2", self._relocated(word))

    def _relocated(self, text: str) -> str:
        for path in sorted(self._mounts, key=len, reverse=True):
            if found := re.search(rf"(?:^|(?<==)){re.escape(path)}(?=/|$)", text):
                return f"{text[: found.start()]}{self._source(path)}{text[found.end() :]}"
        return text

    def _temporary_folder(self) -> str:
        """Return a ``TMPDIR`` below which controller-runtime finds the certificate."""
        if self.namespaces.is_isolated:
            return "/tmp"
        link = self._home / WEBHOOK_CERT_DIR[1:]
        if not link.is_symlink():
            link.parent.mkdir(parents=True)
            link.symlink_to(self._source(WEBHOOK_CERT_DIR))
        return str(self._home / "tmp")

    def _describe(
        self, container: ManagerContainer, arguments: Sequence[str], variables: dict[str, str]
    ) -> Iterator[str]:
        """Yield lines for the user. Values of variables may be secret, and are not shown."""
        if webhooks := operator_webhook_names(self._simulation.config):
            yield f"webhooks to call: {', '.join(webhooks)}"
        if self._manager is None:
            return
        written = arguments_after_command(self._manager.container, self._command)
        is_expanded = any("$(" in word for word in written)
        if arguments:
            yield f"arguments: {shlex.join(written if is_expanded else arguments)}"
        if variables:
            inherited = inherited_environment()
            names = (f"{n} (from your environment)" if n in inherited else n for n in variables)
            yield f"variables: {', '.join(names)}"
        if paths := [path for path, (volume, _) in self._mounts.items() if volume[0] != "."]:
            how = "" if self.namespaces.is_isolated else " (only where a setting names them)"
            yield f"volumes{how}: {', '.join(paths)}"
        if container.absent:
            yield f"not in the manifests: {', '.join(container.absent)}"
        spec = self._manager.template["spec"]
        others = [each["name"] for each in (*spec.get("initContainers", ()), *spec["containers"])]
        others.remove(self._manager.container["name"])
        if others:
            yield f"containers that are not run: {', '.join(others)}"
