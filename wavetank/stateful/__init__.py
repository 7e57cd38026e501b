"""Hypothesis state machines for each model. Subclass one to test your own properties::

    class Shop(KubeMachine):
        manifests = "k8s/"
        start_converged = True

        @invariant()
        def web_is_available(self):
            assert self.state.ready_pods("web")

    TestShop = Shop.TestCase

Everything that depends on Hypothesis's state machines belongs here. Begin with ``runner.py``, which
lists the phases of a test. Each line imports only from those below it:

- ``any_model.py``, ``hunt_driver.py``: ``machine_for``, and ``wavetank hunt --driver machine``.
- ``machines.py``, ``base.py``, ``kubectl.py``: what users subclass, with its options and helpers.
- ``procedures.py``: ``@procedure`` and ``@atomic``.
- ``etcdctl.py``, ``api_client.py``: operations on etcd, and requests to one API server.
- ``etcd_client.py``: the client of ``EtcdMachine``, which ``wavetank.etcd`` exports.
- ``hosts.py``, ``worker_nodes.py``: operations on the hosts of the control plane, and on workers.
- ``kubectl_*.py``, ``node_operations.py``: how ``kubectl`` resolves names, acts, waits and warns.
- ``unittest_case.py``: ``Machine.TestCase``, which starts the runner.
- ``hypothesis_hooks.py``: what an instance does when Hypothesis calls it.
- ``runner.py``: set-up, stored failures, timelines, random runs, shrinking and the report.
- ``phases/``: one file for each of those, and their variants without the runner or with real
  components.
- ``plain_summary.py``: the summary of a plain test.
- ``traces/``, ``statistics.py``: the trace of a failure, and the counts of what runs covered.
- ``pass_summary.py``, ``inside_summary.py``: the summary of a pass, and its lines on rules.
- ``weak_passes.py``: what a test has declared, and what had no effect in its runs.
- ``execution/``: one run of one instance. Every step goes through ``execution.py``.
- ``options/``: what a class declares, and the initial states that follow from it.
- ``differences/``: the known differences from Kubernetes, and their detectors.
- ``support/``: helpers for Hypothesis.

May import: ``core``, ``manifests``, ``search``, ``report`` and ``engine``.
"""

from importlib import import_module
from typing import TYPE_CHECKING

from wavetank.manifests.repository import ReadOptions
from wavetank.stateful.api_client import ApiCall, ApiClient
from wavetank.stateful.base import ModelMachine
from wavetank.stateful.kubectl import Kubectl
from wavetank.stateful.kubectl_requests import RejectedRequestWarning
from wavetank.stateful.machines import (
    ClusterMachine,
    ConsensusMachine,
    EtcdMachine,
    FullMachine,
    KubeMachine,
    NetworkMachine,
    RaftMachine,
    RunbookMachine,
)
from wavetank.stateful.node_operations import NodeOperationResult
from wavetank.stateful.options.behaviours import UnusedBehaviourWarning
from wavetank.stateful.options.control_plane_claims import (
    controllers_reconcile,
    no_acknowledged_write_is_lost,
    writes_succeed,
)
from wavetank.stateful.options.operation_claims import operations_finish
from wavetank.stateful.options.own_invariants import within_seconds
from wavetank.stateful.options.request_claims import requests_succeed
from wavetank.stateful.options.subjects import for_each
from wavetank.stateful.procedures import atomic, procedure
from wavetank.stateful.support.pass_warnings import WeakPassWarning
from wavetank.stateful.worker_nodes import WorkerAnswer, Workers

if TYPE_CHECKING:
    from wavetank.stateful.etcdctl import EtcdAnswer, Etcdctl
    from wavetank.stateful.hosts import HostAnswer, Hosts
else:
    _SLOW_MODULES = {
        "EtcdAnswer": "etcdctl",
        "Etcdctl": "etcdctl",
        "HostAnswer": "hosts",
        "Hosts": "hosts",
    }

    def __getattr__(name: str) -> object:
        if name not in _SLOW_MODULES:  # they import Raft, which is slow
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(f"{__name__}.{_SLOW_MODULES[name]}"), name)


__all__ = [
    "ApiCall",
    "ApiClient",
    "ClusterMachine",
    "ConsensusMachine",
    "EtcdAnswer",
    "EtcdMachine",
    "Etcdctl",
    "FullMachine",
    "HostAnswer",
    "Hosts",
    "KubeMachine",
    "Kubectl",
    "ModelMachine",
    "NetworkMachine",
    "NodeOperationResult",
    "RaftMachine",
    "ReadOptions",
    "RejectedRequestWarning",
    "RunbookMachine",
    "UnusedBehaviourWarning",
    "WeakPassWarning",
    "WorkerAnswer",
    "Workers",
    "atomic",
    "controllers_reconcile",
    "for_each",
    "no_acknowledged_write_is_lost",
    "operations_finish",
    "procedure",
    "requests_succeed",
    "within_seconds",
    "writes_succeed",
]
