"""Reads the timeouts of a control plane from the flags of its pods in a dump."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator
from typing import Any

from attrs import evolve

from wavetank.core.errors import BadInput
from wavetank.core.files.input_warnings import report_warning
from wavetank.model.api.durations import SECOND, parse_duration
from wavetank.model.api.pod import Container
from wavetank.model.client.flags import FLAG_DEFAULTS, GRACE_PERIOD_FLAG
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.control_plane_config import ControlPlaneConfig
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.stated_fields import is_stated

_ELECTION_FLAGS = {
    "leader-elect-lease-duration": "lease_duration",
    "leader-elect-renew-deadline": "renew_deadline",
    "leader-elect-retry-period": "retry_period",
}

_OPTIONS_BY_COMPONENT = {
    "kube-controller-manager": _ELECTION_FLAGS,
    "kube-scheduler": _ELECTION_FLAGS,
    "kube-apiserver": {"request-timeout": "request_timeout"},
    "etcd": {"election-timeout": "election_timeout"},
}
"""By the name of a static pod: the option of ``ControlPlaneConfig`` for each of its flags."""


def with_dumped_timeouts(topology: ControlPlaneConfig, cluster: KubeConfig) -> ControlPlaneConfig:
    """Return the topology with the dump's value for each timeout that it does not state.

    The model has one value for all hosts and components, so the longest counts. Raises ``BadInput``
    if the result is not a valid set of timeouts.
    """
    found: dict[str, Any] = {}
    for component, options in _OPTIONS_BY_COMPONENT.items():
        for flag, option in options.items():
            default = getattr(topology, option)
            if is_stated(topology, option):
                continue
            for seconds in _flag_seconds(cluster, component, flag, default):
                found[option] = max(seconds, found.get(option, 0))
    try:
        return evolve(topology, **found)
    except ValueError as error:
        values = ", ".join(f"{option}={seconds}" for option, seconds in found.items())
        raise BadInput(
            f"control_plane: with {values} from the dump's pods: {error}; "
            "state these timeouts in ControlPlaneConfig"
        ) from None


def flags_with_dumped_grace_period(cluster: KubeConfig) -> FrozenMap[str, int]:
    """Return a cluster's flags with the dump's grace period for nodes, unless they state one."""
    if GRACE_PERIOD_FLAG in cluster.flags:
        return cluster.flags
    default = FLAG_DEFAULTS[GRACE_PERIOD_FLAG]
    found = _flag_seconds(cluster, "kube-controller-manager", GRACE_PERIOD_FLAG, default)
    longest = max(found, default=default)
    return cluster.flags if longest == default else cluster.flags.set(GRACE_PERIOD_FLAG, longest)


def _flag_seconds(cluster: KubeConfig, component: str, flag: str, default: int) -> Iterator[int]:
    """Yield a flag's value in each pod of a component, rounded up to seconds."""
    for pod in cluster.static_pods:
        if pod.metadata.name != component:
            continue
        text = _flag_value(pod.spec.containers[0], flag)
        if text is None:
            yield default
            continue
        # etcd's flag is a number of milliseconds.
        nanoseconds = parse_duration(f"{text}ms" if component == "etcd" else text)
        if nanoseconds is not None and nanoseconds > 0:
            yield math.ceil(nanoseconds / SECOND)
        else:
            report_warning(
                f"pod {component}-{pod.spec.node_name}: --{flag}={text:.40} is not a duration, so "
                f"{default} s is assumed; state the value in the test"
            )
            yield default


def _flag_value(container: Container, flag: str) -> str | None:
    """Return the last value of a flag in a command line, which may also be a shell's argument."""
    words = (*(container.rest.get("command") or ()), *(container.rest.get("args") or ()))
    values = re.findall(rf"(?<!\S)--{flag}[=\s]+[\"']?([^\s\"']+)", " ".join(map(str, words)))
    return values[-1] if values else None
