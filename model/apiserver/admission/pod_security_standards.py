"""Pod Security Standards: the checks of the baseline and restricted levels, by policy version.

Models ``pod-security-admission/policy``, with its messages and its order of checks. A version is
the minor number of a Kubernetes release. Checks up to 1.34 are compared with a real API server.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import NamedTuple

from wavetank.model.api.codec import encode
from wavetank.model.api.json_mapping import Rest, freeze
from wavetank.model.api.json_text import json_text
from wavetank.model.api.pod import Pod, PodTemplate
from wavetank.model.api.untyped_fields import items_of, text_of, within


class Violation(NamedTuple):
    """A failed check: a short ``reason``, and a ``detail`` that names the fields."""

    reason: str
    detail: str

    def __str__(self) -> str:
        """Return the violation as the API server words it."""
        return f"{self.reason} ({self.detail})"


class _Subject(NamedTuple):
    """The pod under review as JSON, and the policy version."""

    annotations: Mapping[str, str]
    spec: Rest
    containers: tuple[Rest, ...]
    version: int

    @property
    def context(self) -> Rest:
        return within(self.spec, "securityContext")

    @property
    def is_windows(self) -> bool:
        """Whether the pod is exempt from the restricted checks that apply only to Linux."""
        return self.version >= 25 and within(self.spec, "os").get("name") == "windows"

    @property
    def has_user_namespace(self) -> bool:
        """Whether the pod is exempt from the checks that a user namespace makes unnecessary."""
        return self.version >= 35 and self.spec.get("hostUsers") is False

    def where(self, is_bad: Callable[[Rest], object]) -> list[str]:
        """Return the names of the containers whose security context satisfies the predicate."""
        return [text_of(c, "name") for c in self.containers if is_bad(within(c, "securityContext"))]

    def setters(self, is_bad: Callable[[Rest], object]) -> list[str]:
        """Describe who has such a security context: the pod, some containers, both or neither."""
        names = self.where(is_bad)
        return ["pod"] * bool(is_bad(self.context)) + [_containers(names)] * bool(names)

    def values(self, *path: str) -> set[str]:
        """Return the values of a string field in the security contexts of pod and containers."""
        contexts = (self.context, *(within(c, "securityContext") for c in self.containers))
        return {text_of(within(each, *path[:-1]), path[-1]) for each in contexts} - {""}


def _quoted(words: Iterable[str]) -> str:
    return ", ".join(map(json_text, words))


def _counted(noun: str, items: Sequence[str]) -> str:
    return noun if len(items) == 1 else f"{noun}s"


def _containers(names: Sequence[str]) -> str:
    return f"{_counted('container', names)} {_quoted(names)}"


def _use(items: Sequence[str]) -> str:
    return "uses" if len(items) == 1 else "use"


_APP_ARMOR = "container.apparmor.security.beta.kubernetes.io/"
_CONFINED = ("", "RuntimeDefault", "Localhost")


def _is_unconfined(context: Rest, field: str) -> bool:
    return text_of(within(context, field), "type") not in _CONFINED


# -- baseline -----------------------------------------------------------------------------------


def _app_armor(pod: _Subject) -> Violation | None:
    setters = pod.setters(lambda context: _is_unconfined(context, "appArmorProfile"))
    annotations = sorted(
        f"{key}={json_text(value)}"
        for key, value in pod.annotations.items()
        if key.startswith(_APP_ARMOR)
        and value not in ("", "runtime/default")
        and not value.startswith("localhost/")
    )
    values = [*sorted(pod.values("appArmorProfile", "type").difference(_CONFINED)), *annotations]
    if not values:
        return None
    setters += [_counted("annotation", annotations)] * bool(annotations)
    listed = ", ".join(f'"{each}"' for each in values)
    return Violation(
        _counted("forbidden AppArmor profile", values),
        f"{' and '.join(setters)} must not set AppArmor profile type to {listed}",
    )


_DEFAULT_CAPABILITIES = frozenset(
    (
        *("AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD"),
        *("NET_BIND_SERVICE", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"),
    )
)


def _added_capabilities(pod: _Subject, allowed: frozenset[str]) -> str:
    """Describe the added capabilities that are not ``allowed``; "" if there are none."""

    def added(context: Rest) -> set[str]:
        return set(within(context, "capabilities").get("add") or ()) - allowed

    found = {name for each in pod.containers for name in added(within(each, "securityContext"))}
    if not found:
        return ""
    who, what = _containers(pod.where(added)), _quoted(sorted(found))
    return f"{who} must not include {what} in securityContext.capabilities.add"


def _default_capabilities(pod: _Subject) -> Violation | None:
    detail = _added_capabilities(pod, _DEFAULT_CAPABILITIES)
    return Violation("non-default capabilities", detail) if detail else None


def _host_namespaces(pod: _Subject) -> Violation | None:
    shared = [f"{key}=true" for key in ("hostNetwork", "hostPID", "hostIPC") if pod.spec.get(key)]
    return Violation("host namespaces", ", ".join(shared)) if shared else None


def _host_paths(pod: _Subject) -> Violation | None:
    names = [text_of(v, "name") for _, v in items_of(pod.spec, "volumes") if "hostPath" in v]
    detail = f"{_counted('volume', names)} {_quoted(names)}"
    return Violation("hostPath volumes", detail) if names else None


def _host_ports(pod: _Subject) -> Violation | None:
    used = [
        (text_of(container, "name"), str(port["hostPort"]))
        for container in pod.containers
        for _, port in items_of(container, "ports")
        if port.get("hostPort")
    ]
    if not used:
        return None
    names, ports = list(dict(used)), sorted({port for _, port in used})
    listed = f"{_counted('hostPort', ports)} {', '.join(ports)}"
    return Violation("hostPort", f"{_containers(names)} {_use(names)} {listed}")


_HANDLERS = (
    *(("livenessProbe",), ("readinessProbe",), ("startupProbe",)),
    *(("lifecycle", "postStart"), ("lifecycle", "preStop")),
)


def _probe_hosts(pod: _Subject) -> Violation | None:
    used = [
        (text_of(container, "name"), host)
        for container in pod.containers
        for path in _HANDLERS
        for action in ("httpGet", "tcpSocket")
        if (host := text_of(within(container, *path, action), "host"))
    ]
    if not used or pod.version < 34:
        return None
    names, hosts = sorted(dict(used)), sorted({host for _, host in used})
    listed = f"{_counted('probe or lifecycle host', hosts)} {_quoted(hosts)}"
    return Violation("probe or lifecycle host", f"{_containers(names)} {_use(names)} {listed}")


def _privileged(pod: _Subject) -> Violation | None:
    names = pod.where(lambda context: context.get("privileged"))
    detail = f"{_containers(names)} must not set securityContext.privileged=true"
    return Violation("privileged", detail) if names else None


def _masked_proc(pod: _Subject) -> Violation | None:
    names = pod.where(lambda context: text_of(context, "procMount") not in ("", "Default"))
    types = _quoted(sorted(pod.values("procMount") - {"Default"}))
    detail = f"{_containers(names)} must not set securityContext.procMount to {types}"
    return Violation("procMount", detail) if names else None


def _host_proc(pod: _Subject) -> Violation | None:
    return None if pod.has_user_namespace else _masked_proc(pod)


def _se_linux(pod: _Subject) -> Violation | None:
    allowed = {"", "container_t", "container_init_t", "container_kvm_t"}
    allowed |= {"container_engine_t"} if pod.version >= 31 else set()

    def is_bad(context: Rest) -> object:
        options = within(context, "seLinuxOptions")
        return text_of(options, "type") not in allowed or options.get("user") or options.get("role")

    setters = pod.setters(is_bad)
    if not setters:
        return None
    types = sorted(pod.values("seLinuxOptions", "type") - allowed)
    parts = [f"{_counted('type', types)} {_quoted(types)}"] * bool(types)
    parts += [f"{k} may not be set" for k in ("user", "role") if pod.values("seLinuxOptions", k)]
    detail = f"{' and '.join(setters)} set forbidden securityContext.seLinuxOptions"
    return Violation("seLinuxOptions", f"{detail}: {'; '.join(parts)}")


def _seccomp_annotations(pod: _Subject) -> Violation | None:
    prefix = "container.seccomp.security.alpha.kubernetes.io/"
    keys = [prefix + text_of(each, "name") for each in pod.containers]
    found = sorted(
        f"{key}={json_text(value)}"
        for key in ("seccomp.security.alpha.kubernetes.io/pod", *keys)
        if (value := pod.annotations.get(key)) not in (None, "runtime/default", "docker/default")
        and not str(value).startswith("localhost/")
    )
    detail = f"forbidden {_counted('annotation', found)} {', '.join(found)}"
    return Violation("seccompProfile", detail) if found else None


def _confined_seccomp(pod: _Subject) -> Violation | None:
    if pod.version < 19:
        return _seccomp_annotations(pod)
    setters = pod.setters(lambda context: _is_unconfined(context, "seccompProfile"))
    types = _quoted(sorted(pod.values("seccompProfile", "type").difference(_CONFINED)))
    detail = f"{' and '.join(setters)} must not set securityContext.seccompProfile.type to {types}"
    return Violation("seccompProfile", detail) if setters else None


_SAFE_SYSCTLS = {
    "kernel.shm_rmid_forced": 0,
    "net.ipv4.ip_local_port_range": 0,
    "net.ipv4.tcp_syncookies": 0,
    "net.ipv4.ping_group_range": 0,
    "net.ipv4.ip_unprivileged_port_start": 0,
    "net.ipv4.ip_local_reserved_ports": 27,
    "net.ipv4.tcp_keepalive_time": 29,
    "net.ipv4.tcp_fin_timeout": 29,
    "net.ipv4.tcp_keepalive_intvl": 29,
    "net.ipv4.tcp_keepalive_probes": 29,
    "net.ipv4.tcp_rmem": 32,
    "net.ipv4.tcp_wmem": 32,
}
"""The first policy version that allows each sysctl."""


def _sysctls(pod: _Subject) -> Violation | None:
    names = (text_of(each, "name") for _, each in items_of(pod.context, "sysctls"))
    unsafe = [name for name in names if _SAFE_SYSCTLS.get(name, pod.version + 1) > pod.version]
    return Violation("forbidden sysctls", ", ".join(unsafe)) if unsafe else None


def _host_process(pod: _Subject) -> Violation | None:
    setters = pod.setters(lambda context: within(context, "windowsOptions").get("hostProcess"))
    detail = f"{' and '.join(setters)} must not set securityContext.windowsOptions.hostProcess=true"
    return Violation("hostProcess", detail) if setters else None


# -- restricted ---------------------------------------------------------------------------------


def _privilege_escalation(pod: _Subject) -> Violation | None:
    names = pod.where(lambda context: context.get("allowPrivilegeEscalation") is not False)
    if not names or pod.is_windows:
        return None
    detail = f"{_containers(names)} must set securityContext.allowPrivilegeEscalation=false"
    return Violation("allowPrivilegeEscalation != false", detail)


def _dropped_capabilities(pod: _Subject) -> Violation | None:
    names = pod.where(lambda each: "ALL" not in (within(each, "capabilities").get("drop") or ()))
    drop = f'{_containers(names)} must set securityContext.capabilities.drop=["ALL"]'
    parts = (drop if names else "", _added_capabilities(pod, frozenset({"NET_BIND_SERVICE"})))
    if not any(parts) or pod.is_windows:
        return None
    return Violation("unrestricted capabilities", "; ".join(filter(None, parts)))


_SAFE_VOLUMES = frozenset(
    (
        *("configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "image"),
        *("persistentVolumeClaim", "projected", "secret"),
    )
)


def _volume_types(pod: _Subject) -> Violation | None:
    used = [
        (text_of(volume, "name"), source)
        for _, volume in items_of(pod.spec, "volumes")
        for source in volume
        if source != "name" and source not in _SAFE_VOLUMES
    ]
    if not used:
        return None
    names, types = list(dict(used)), sorted({source for _, source in used})
    listed = f"{_counted('restricted volume type', types)} {_quoted(types)}"
    detail = f"{_counted('volume', names)} {_quoted(names)} {_use(names)} {listed}"
    return Violation("restricted volume types", detail)


def _non_root(pod: _Subject) -> Violation | None:
    if pod.has_user_namespace:
        return None
    if setters := pod.setters(lambda context: context.get("runAsNonRoot") is False):
        detail = f"{' and '.join(setters)} must not set securityContext.runAsNonRoot=false"
    elif names := pod.where(
        lambda c: not (c.get("runAsNonRoot") or pod.context.get("runAsNonRoot"))
    ):
        detail = f"pod or {_containers(names)} must set securityContext.runAsNonRoot=true"
    else:
        return None
    return Violation("runAsNonRoot != true", detail)


def _non_root_user(pod: _Subject) -> Violation | None:
    setters = pod.setters(lambda context: context.get("runAsUser") == 0)
    if not setters or pod.has_user_namespace:
        return None
    return Violation("runAsUser=0", f"{' and '.join(setters)} must not set runAsUser=0")


def _required_seccomp(pod: _Subject) -> Violation | None:
    if pod.is_windows:
        return None
    names = pod.where(lambda c: not (c.get("seccompProfile") or pod.context.get("seccompProfile")))
    detail = (
        f"pod or {_containers(names)} must set securityContext.seccompProfile.type to "
        '"RuntimeDefault" or "Localhost"'
    )
    return _confined_seccomp(pod) or (Violation("seccompProfile", detail) if names else None)


_Check = Callable[[_Subject], Violation | None]

_BASELINE: tuple[_Check, ...] = (
    *(_app_armor, _default_capabilities, _host_namespaces, _host_paths, _host_ports, _probe_hosts),
    *(_privileged, _host_proc, _se_linux, _confined_seccomp, _sysctls, _host_process),
)

_RESTRICTED: tuple[tuple[_Check, int, _Check | None], ...] = (
    (_privilege_escalation, 8, None),
    (_dropped_capabilities, 22, _default_capabilities),
    (_masked_proc, 35, _host_proc),
    (_volume_types, 0, _host_paths),
    (_non_root, 0, None),
    (_non_root_user, 23, None),
    (_required_seccomp, 19, _confined_seccomp),
)
"""Each restricted check, its first version, and the baseline check that it replaces."""


def _with_app_armor_field(container: Rest, pod: _Subject) -> Rest:
    """Copy an ``unconfined`` annotation to the container's field, as the creation of a pod does."""
    context = within(container, "securityContext")
    is_annotated = pod.annotations.get(_APP_ARMOR + text_of(container, "name")) == "unconfined"
    is_inherited = _is_unconfined(pod.context, "appArmorProfile")
    if not is_annotated or is_inherited or "appArmorProfile" in context:
        return container
    profile = freeze({"type": "Unconfined"})
    return container.set("securityContext", context.set("appArmorProfile", profile))


def violations(obj: Pod | PodTemplate, *, restricted: bool, version: int) -> tuple[Violation, ...]:
    """Return the pod's violations of the baseline level or, with ``restricted``, of that level."""
    data = freeze(encode(obj.spec))
    lists = ("initContainers", "containers", "ephemeralContainers")
    containers = tuple(each for key in lists for _, each in items_of(data, key))
    pod = _Subject(obj.metadata.annotations, data, containers, version)
    if isinstance(obj, Pod):
        pod = pod._replace(containers=tuple(_with_app_armor_field(c, pod) for c in containers))
    stricter = {new: old for new, since, old in _RESTRICTED if restricted and since <= version}
    checks = (*(each for each in _BASELINE if each not in stricter.values()), *stricter)
    return tuple(filter(None, (check(pod) for check in checks)))
