"""What the fake containers do, according to the options of ``tank_simulation``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from tools.real_cluster.unsupported import unsupported
from wavetank import Behaviour, KubeConfig, Pod
from wavetank.model.kubelet.durations import workload_keys
from wavetank.model.stated_fields import setting_fields

_DURATIONS = ("startup", "shutdown", "run")


class Behaviours:
    """The options ``behaviours``, ``durations`` and ``config`` of one test."""

    def __init__(
        self,
        behaviours: Mapping[str, Behaviour],
        durations: Mapping[str, Any],
        config: KubeConfig | None,
    ) -> None:
        default = KubeConfig()
        config = config or default
        for name in (each.name for each in setting_fields(KubeConfig)):
            if name != "missing_images" and getattr(config, name) != getattr(default, name):
                unsupported(f"KubeConfig.{name}")
        if any(each.binds for each in behaviours.values()):
            unsupported("Behaviour.binds")
        _check_durations(durations)
        self.missing_images = config.missing_images
        self._behaviours = behaviours
        self._durations = durations

    def of_container(self, pod: Pod, name: str, image: str) -> Behaviour:
        """Return what a container does. A declared behaviour overrides the durations."""
        keys = workload_keys(pod)
        workloads = [*(each.partition("/")[2] for each in keys), *keys]
        durations = dict(self._durations)
        for workload in workloads:
            durations.update(self._durations.get(workload, {}))
        fields = {"stops_in": durations.get("shutdown", 0)}
        init = next((each for each in pod.spec.init_containers if each.name == name), None)
        if init is not None and init.restart_policy != "Always":
            fields["ends_after"] = 0
        elif init is None and pod.spec.restart_policy != "Always":
            fields["ends_after"] = durations.get("run", 0)
            fields["sigterm_exit_code"] = 143
        else:
            fields["opens_after"] = durations.get("startup", 0)
        for key in (image, *(f"{workload}/{name}" for workload in workloads)):
            if key in self._behaviours:
                fields.update(self._behaviours[key].as_declaration().named_fields())
        return Behaviour(**fields)


def _check_durations(durations: Mapping[str, Any]) -> None:
    for key, value in durations.items():
        if isinstance(value, Mapping):
            _check_durations(value)
        elif value != 0 and not (key in _DURATIONS and isinstance(value, int)):
            unsupported(f"the duration {key}={value!r}")
