"""One machine for each built-in model."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, TypeVar

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from wavetank.stateful.base import ModelMachine
from wavetank.stateful.kubectl import Kubectl

if TYPE_CHECKING:
    from wavetank.model.cluster.cluster import ControlPlane  # noqa: F401
    from wavetank.model.etcd.cluster import EtcdWorld  # noqa: F401
    from wavetank.model.raft.group.group import RaftGroup  # noqa: F401
    from wavetank.model.worlds.full_world import FullWorld  # noqa: F401

W = TypeVar("W")


class RaftMachine(ModelMachine["RaftGroup"]):
    """A Raft group with its disks and network. ``state`` is a ``RaftGroup``."""

    model = "raft"
    default_examples = 100


class EtcdMachine(ModelMachine["EtcdWorld"]):
    """A replicated etcd with clients, watches and leases. ``state`` is an ``EtcdWorld``."""

    model = "etcd"
    default_examples = 50


class ClusterMachine(ModelMachine[W]):
    """The base of the Kubernetes machines. It adds manifests and user operations."""

    manifests: ClassVar[str | Path | Sequence[str | Path] | None] = None
    """Files or folders with the cluster's objects, relative to the test file or a folder above it.
    Nodes are generated if they have none. Without manifests and ``config``, each run of
    ``KubeMachine`` and ``FullMachine`` generates a cluster; with own rules or ``start_converged``,
    and in ``NetworkMachine``, it has one Deployment and Service named ``web``.
    """

    clusters: ClassVar[st.SearchStrategy[Any] | None] = None
    """A strategy for each run's cluster, from ``wavetank.strategies.clusters``. None for any
    cluster, including those of the seed corpus.
    """

    user_operations: ClassVar[Sequence[str] | None] = None
    """The operations that users perform, such as ``rollout``, ``scale`` and ``drain``. None for all
    common ones, which include deleting objects.
    """

    max_user_operations: ClassVar[int | None] = None
    """The maximum number of user operations per run. None for the configuration's, by default 4."""

    default_examples = 60
    default_rules = 20

    @property
    def kubectl(self) -> Kubectl:
        """User operations for your own rules."""
        return Kubectl(self)

    @precondition(lambda self: self._any_enabled(self._setup.user_operations))
    @rule(data=st.data())
    def perform_user_operation(self, data: st.DataObject) -> None:
        """Perform one of ``user_operations``."""
        self._take_one_of(self._setup.user_operations, data)


class KubeMachine(ClusterMachine["ControlPlane"]):
    """The Kubernetes control plane and kubelets over one store. ``state`` is a ``ControlPlane``."""

    model = "kube"


class NetworkMachine(ClusterMachine["ControlPlane"]):
    """``KubeMachine`` with kube-proxy, DNS, Ingresses and client requests."""

    model = "network"
    default_examples = 30


class FullMachine(ClusterMachine["FullWorld"]):
    """``KubeMachine`` over a Raft-backed etcd. ``state`` is a ``FullWorld``."""

    model = "full"
    default_examples = 15
