"""The request of a kubectl command that writes nothing, but needs its API server all the same."""

from __future__ import annotations

from wavetank.model.api.namespace import Namespace
from wavetank.model.apiserver.requests import Get
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import ControllerRegistry
from wavetank.model.cluster.kubectl import send_request
from wavetank.model.cluster.users import KubectlOperation, is_operation_named, user_operation_rule
from wavetank.model.interface import Action, Rule
from wavetank.model.values import frozen

_READ = KubectlOperation(send_request, (Get(Namespace.kind, "default"),), "default")


@frozen
class KubectlRead(Action):
    """kubectl makes a consistent read. Only whether it gets an answer matters."""

    def sentence(self) -> str:
        return "kubectl reads from the API server"


def kubectl_read_rule(registry: ControllerRegistry) -> Rule[ControlPlane]:
    """Return the rule of ``KubectlRead``, which happens only if the configuration names it."""
    return user_operation_rule(
        registry,
        KubectlRead,
        lambda plane, action: _READ,
        lambda plane: (),
        allowed=lambda plane: is_operation_named(plane, KubectlRead),
    )
