# The only list of the public names. Type checkers and editors follow it, and lazy-loader reads it
# at run time.

from .base import ModelMachine as ModelMachine
from .calls.concurrency.scheduler import BackgroundTask as BackgroundTask
from .claims.control_plane_claims import controllers_reconcile as controllers_reconcile
from .claims.control_plane_claims import (
    no_acknowledged_write_is_lost as no_acknowledged_write_is_lost,
)
from .claims.control_plane_claims import writes_succeed as writes_succeed
from .claims.operation_claims import operations_finish as operations_finish
from .claims.own_invariants import within_seconds as within_seconds
from .claims.request_claims import requests_succeed as requests_succeed
from .claims.subjects import for_each as for_each
from .clients.api_client import ApiCall as ApiCall
from .clients.api_client import ApiClient as ApiClient
from .clients.etcdctl import EtcdAnswer as EtcdAnswer
from .clients.etcdctl import Etcdctl as Etcdctl
from .clients.hosts import HostAnswer as HostAnswer
from .clients.hosts import Hosts as Hosts
from .clients.kubectl.kubectl import Kubectl as Kubectl
from .clients.kubectl.requests import RejectedRequestWarning as RejectedRequestWarning
from .clients.node_operations import NodeOperationResult as NodeOperationResult
from .clients.worker_nodes import WorkerAnswer as WorkerAnswer
from .clients.worker_nodes import Workers as Workers
from .execution.container_history import RunOfContainer as RunOfContainer
from .machines import ClusterMachine as ClusterMachine
from .machines import ConsensusMachine as ConsensusMachine
from .machines import EtcdMachine as EtcdMachine
from .machines import FullMachine as FullMachine
from .machines import KubeMachine as KubeMachine
from .machines import NetworkMachine as NetworkMachine
from .machines import RaftMachine as RaftMachine
from .machines import RunbookMachine as RunbookMachine
from .machines import Tank as Tank
from .module_state.kept import across_runs as across_runs
from .options.behaviours import UnusedBehaviourWarning as UnusedBehaviourWarning
from .options.read_options import ReadOptions as ReadOptions
from .pass_warnings import WeakPassWarning as WeakPassWarning
from .procedures import atomic as atomic
from .procedures import procedure as procedure
