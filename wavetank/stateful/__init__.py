"""Hypothesis state machines for each model. Subclass one to test your own properties::

    class Shop(KubeMachine):
        manifests = "k8s/"
        start_converged = True

        @invariant()
        def web_is_available(self):
            assert self.state.ready_pods("web")

    TestShop = Shop.TestCase

Everything that depends on Hypothesis's state machines belongs here.

May import: ``core``, ``manifests``, ``search`` and ``report``.
"""

from wavetank.stateful.base import ModelMachine
from wavetank.stateful.execution.own_invariants import within_seconds
from wavetank.stateful.kubectl import Kubectl, RejectedRequestWarning
from wavetank.stateful.machines import (
    ClusterMachine,
    EtcdMachine,
    FullMachine,
    KubeMachine,
    NetworkMachine,
    RaftMachine,
)

__all__ = [
    "ClusterMachine",
    "EtcdMachine",
    "FullMachine",
    "KubeMachine",
    "Kubectl",
    "ModelMachine",
    "NetworkMachine",
    "RaftMachine",
    "RejectedRequestWarning",
    "within_seconds",
]
