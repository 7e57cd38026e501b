"""The stock program, and its arguments, that stands in for each of the model's controllers."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from attrs import frozen

from wavetank.model.client.flags import MODEL_FLAGS
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.initial_state import binds_claims
from wavetank.model.controllers.root_ca import PLACEHOLDER_CERTIFICATE, ROOT_CA_PUBLISHER
from wavetank.model.scheduler.config import SchedulerConfig
from wavetank.model.scheduler.scheduler import NAMES as SCHEDULERS
from wavetank.programs.kubernetes.features import gates_to_enable
from wavetank.programs.kubernetes.releases import Release
from wavetank.programs.kubernetes.scheduler_file import scheduler_file, without_volume_plugins
from wavetank.programs.operators.process.clock import GO_VARIABLES as GO_VARIABLES
from wavetank.programs.operators.process.process_group import KUBECONFIG_PLACEHOLDER, kubeconfig_in

SCHEDULER = "scheduler"
AUTOSCALER = "horizontal-pod-autoscaler"
NODE_LIFECYCLE = "node-lifecycle-controller"
BINDER, ATTACH_DETACH = "persistentvolume-binder-controller", "attachdetach-controller"


@frozen
class Program:
    """How a component runs.

    - ``controller``: its name in ``--controllers``; "" for kube-scheduler.
    - ``workers``: the word in its ``--concurrent-*-syncs`` flag; "" if it has none.
    - ``workers_since``: the first minor release with that flag.
    - ``short_timers``: seconds within which it finishes work that the model does at once, such as
      batching events or retrying.
    - ``discovers``: it acts on every kind that discovery lists.
    """

    controller: str
    workers: str = ""
    workers_since: int = 0
    short_timers: float = 0.11
    discovers: bool = False


_COLLECTOR = Program("garbagecollector", "gc", discovers=True)

PROGRAMS: Mapping[str, Program] = {
    **dict.fromkeys(SCHEDULERS, Program("", short_timers=2.01)),
    ATTACH_DETACH: Program("attachdetach", short_timers=1.01),
    "batch-garbage-collector": _COLLECTOR,
    "clusterrole-aggregation-controller": Program("clusterrole-aggregation"),
    "config-garbage-collector": _COLLECTOR,
    "cronjob-controller": Program("cronjob", "cron-job", 28),
    "daemonset-controller": Program("daemonset", "daemonset", 32),
    "deployment-controller": Program("deployment", "deployment"),
    "disruption-controller": Program("disruption"),
    "endpoint-controller": Program("endpoint", "endpoint"),
    "endpointslice-controller": Program("endpointslice", "service-endpoint", short_timers=1.01),
    "endpointslice-mirroring-controller": Program("endpointslicemirroring"),
    "ephemeral-volume-controller": Program("ephemeral-volume", "ephemeralvolume"),
    "garbage-collector": _COLLECTOR,
    AUTOSCALER: Program("horizontalpodautoscaling", "horizontal-pod-autoscaler", 26),
    "job-controller": Program("job", "job", 28, short_timers=1.01),
    "namespace-controller": Program("namespace", "namespace", short_timers=5.01, discovers=True),
    NODE_LIFECYCLE: Program("nodelifecycle"),
    BINDER: Program("persistentvolume-binder"),
    "persistentvolume-protection-controller": Program("pv-protection"),
    "persistentvolumeclaim-protection-controller": Program("pvc-protection"),
    "pod-garbage-collector": Program("podgc"),
    "replicaset-controller": Program("replicaset", "replicaset"),
    "replication-controller": Program("replicationcontroller"),
    "resourceclaim-controller": Program("resource-claim-controller"),
    "resourcequota-controller": Program("resourcequota", "resource-quota", discovers=True),
    ROOT_CA_PUBLISHER.name: Program("root-ca-cert-publisher"),
    "serviceaccount-controller": Program("serviceaccount"),
    "sets-garbage-collector": _COLLECTOR,
    "statefulset-controller": Program("statefulset", "statefulset"),
    "ttl-after-finished-controller": Program("ttl-after-finished", "ttl-after-finished"),
}
"""The components that can be real, by their names in the model."""

_COMMON_FLAGS = ("--secure-port=0", "--bind-address=127.0.0.1")  # it listens on no port
_MANAGER_FLAGS = (
    f"--kubeconfig={KUBECONFIG_PLACEHOLDER}",
    "--leader-elect=false",  # the model holds the elections, and starts the winner
    "--kube-api-content-type=application/json",
    "--kube-api-qps=-1",
    "--kube-api-burst=9999",
)
_SEPARATE_TAINT_EVICTION = 29
"""The minor release since which taint-based eviction is a controller of its own."""


def command_for(component: str, release: Release, config: KubeConfig, home: Path) -> list[str]:
    """Return the command that runs one component, with one worker. Its files go in ``home``."""
    program = PROGRAMS[component]
    gates = gates_to_enable(component, release.minor, config)
    flags = [*_COMMON_FLAGS, *(f"--feature-gates={gate}=true" for gate in gates)]
    if not program.controller:
        settings = (config.schedulers or (SchedulerConfig(),))[SCHEDULERS.index(component)]
        file = home / "scheduler.json"
        settings = settings if binds_claims(config) else without_volume_plugins(settings)
        data = scheduler_file(settings, release.minor, str(kubeconfig_in(home)))
        file.write_text(json.dumps(data), encoding="utf-8")
        return [str(release.scheduler), *flags, f"--config={file}"]
    controllers = program.controller
    if component == NODE_LIFECYCLE and release.minor >= _SEPARATE_TAINT_EVICTION:
        controllers += ",taint-eviction-controller"
    flags += [
        *_MANAGER_FLAGS,
        f"--controllers={controllers}",
        f"--flex-volume-plugin-dir={home}/flex",
    ]
    if component == ROOT_CA_PUBLISHER.name:
        (home / "ca.crt").write_text(config.root_ca or PLACEHOLDER_CERTIFICATE)
        flags.append(f"--root-ca-file={home / 'ca.crt'}")
    if program.workers and release.minor >= program.workers_since:
        flags.append(f"--concurrent-{program.workers}-syncs=1")
    for flag, value in config.flags.items():
        if flag not in MODEL_FLAGS:
            flags.append(f"--{flag}={value}{'s' * flag.endswith('period')}")
    return [str(release.controller_manager), *flags]
