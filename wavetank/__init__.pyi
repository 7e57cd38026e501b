# The only list of the public names. Type checkers and editors follow it, and lazy-loader reads it
# at run time. Each later comment is a heading of docs/reference/api.md.
# isort: skip_file

__version__: str

# Invariants
from .invariants.invariant import always as always
from .invariants.invariant import transition as transition
from .invariants.invariant import eventually as eventually
from .invariants.invariant import sometimes as sometimes
from .invariants.invariant import history as history
from .invariants.ghosts import ghost as ghost
from .invariants.triggers import trigger as trigger
from .invariants.topics import Only as Only
from .stateful.claims.request_claims import requests_succeed as requests_succeed
from .stateful.claims.operation_claims import operations_finish as operations_finish
from .stateful.claims.control_plane_claims import writes_succeed as writes_succeed
from .stateful.claims.control_plane_claims import controllers_reconcile as controllers_reconcile
from .stateful.claims.control_plane_claims import (
    no_acknowledged_write_is_lost as no_acknowledged_write_is_lost,
)
from .invariants.invariant import Invariant as Invariant
from .invariants.invariant import InvariantViolation as InvariantViolation

# States and queries
from .model.api.queries import Queries as Queries
from .model.api.queries import ClusterQueries as ClusterQueries
from .model.api.kind_names import QueryError as QueryError
from .model.services.outcome import FailingRequest as FailingRequest
from .model.cluster.api_requests import Exchanged as Exchanged
from .model.cluster.cluster import ControlPlane as ControlPlane
from .model.assembled.full_state import FullState as FullState
from .model.cluster.host_status import HostStatus as HostStatus
from .model.cluster.worker_status import WorkerStatus as WorkerStatus
from .model.api.config import StaleContainer as StaleContainer
from .model.raft.group.group import RaftGroup as RaftGroup
from .model.etcd.cluster import EtcdState as EtcdState
from .model.raft.node import Role as Role

# Configuration
from .model.cluster.config import KubeConfig as KubeConfig
from .model.raft.group.config import RaftConfig as RaftConfig
from .model.etcd.cluster import EtcdConfig as EtcdConfig
from .model.etcd.config import ServerConfig as ServerConfig
from .model.etcd.config import OperatorConfig as OperatorConfig
from .model.assembled.full_state import FullConfig as FullConfig
from .model.scheduler.config import SchedulerConfig as SchedulerConfig
from .model.scheduler.config import ProfileConfig as ProfileConfig
from .model.assembled.network import NetworkConfig as NetworkConfig
from .model.cluster.edits import ObjectPatch as ObjectPatch
from .model.cluster.edits import ObjectDeletion as ObjectDeletion
from .model.machines.behaviour import Behaviour as Behaviour
from .model.cluster.node_pool_config import NodePool as NodePool
from .model.cluster.control_plane_config import ControlPlaneConfig as ControlPlaneConfig
from .core.variants.restrictions import Restrictions as Restrictions
from .manifests.inventory.configuration import load_manifest_model as load_manifest_model

# Kubernetes objects
from .model.api.pod import Pod as Pod
from .model.api.node import Node as Node
from .model.api.namespace import Namespace as Namespace
from .model.api.workloads import Deployment as Deployment
from .model.api.workloads import ReplicaSet as ReplicaSet
from .model.api.stateful_set import StatefulSet as StatefulSet
from .model.api.daemon_set import DaemonSet as DaemonSet
from .model.api.batch import Job as Job
from .model.api.batch import CronJob as CronJob
from .model.api.service import Service as Service
from .model.api.service import EndpointSlice as EndpointSlice
from .model.api.ingress import Ingress as Ingress
from .model.api.config import ConfigMap as ConfigMap
from .model.api.config import Secret as Secret
from .model.api.account import ServiceAccount as ServiceAccount
from .model.api.storage import PersistentVolumeClaim as PersistentVolumeClaim
from .model.api.policy import PodDisruptionBudget as PodDisruptionBudget
from .model.api.coordination import Lease as Lease
from .model.api.workloads import ReplicationController as ReplicationController
from .model.api.controller_revision import ControllerRevision as ControllerRevision
from .model.api.autoscaling import HorizontalPodAutoscaler as HorizontalPodAutoscaler
from .model.api.storage import PersistentVolume as PersistentVolume
from .model.api.storage import StorageClass as StorageClass
from .model.api.storage import CSINode as CSINode
from .model.api.devices import DeviceClass as DeviceClass
from .model.api.devices import ResourceClaim as ResourceClaim
from .model.api.devices import ResourceClaimTemplate as ResourceClaimTemplate
from .model.api.devices import ResourceSlice as ResourceSlice
from .model.api.quota import ResourceQuota as ResourceQuota
from .model.api.quota import LimitRange as LimitRange
from .model.api.quota import PriorityClass as PriorityClass
from .model.api.endpoints import Endpoints as Endpoints
from .model.api.event import Event as Event
from .model.api.address import IPAddress as IPAddress
from .model.api.runtime_class import RuntimeClass as RuntimeClass
from .model.api.network_policy import NetworkPolicy as NetworkPolicy
from .model.api.network_policy import IngressClass as IngressClass
from .model.api.stored_kinds import CSIDriver as CSIDriver
from .model.api.stored_kinds import CSIStorageCapacity as CSIStorageCapacity
from .model.api.stored_kinds import VolumeAttachment as VolumeAttachment
from .model.api.stored_kinds import VolumeAttributesClass as VolumeAttributesClass
from .model.api.stored_kinds import ServiceCIDR as ServiceCIDR
from .model.api.stored_kinds import CertificateSigningRequest as CertificateSigningRequest
from .model.api.stored_kinds import ValidatingAdmissionPolicy as ValidatingAdmissionPolicy
from .model.api.stored_kinds import (
    ValidatingAdmissionPolicyBinding as ValidatingAdmissionPolicyBinding,
)
from .model.api.stored_kinds import APIService as APIService
from .model.api.stored_kinds import FlowSchema as FlowSchema
from .model.api.stored_kinds import PriorityLevelConfiguration as PriorityLevelConfiguration
from .model.api.rbac import RbacRole as RbacRole
from .model.api.rbac import ClusterRole as ClusterRole
from .model.api.rbac import RoleBinding as RoleBinding
from .model.api.rbac import ClusterRoleBinding as ClusterRoleBinding
from .model.api.webhooks import MutatingWebhookConfiguration as MutatingWebhookConfiguration
from .model.api.webhooks import ValidatingWebhookConfiguration as ValidatingWebhookConfiguration
from .model.api.custom_resources import CustomResourceDefinition as CustomResourceDefinition
from .model.api.custom_resources import CustomKind as CustomKind
from .model.api.custom_resources import CustomResource as CustomResource

# Parts of Kubernetes objects
from .model.api.meta import ObjectMeta as ObjectMeta
from .model.api.meta import OwnerReference as OwnerReference
from .model.api.meta import Condition as Condition
from .model.api.selectors import LabelSelector as LabelSelector
from .model.api.pod import Container as Container
from .model.api.pod import ResourceRequirements as ResourceRequirements
from .model.api.pod import PodSpec as PodSpec
from .model.api.pod import PodStatus as PodStatus
from .model.api.pod import PodTemplate as PodTemplate
from .model.api.node import NodeStatus as NodeStatus
from .model.api.node import IS_READY as IS_READY
from .model.api.workloads import DeploymentSpec as DeploymentSpec
from .model.api.workloads import ReplicaSetSpec as ReplicaSetSpec
from .model.api.stateful_set import StatefulSetSpec as StatefulSetSpec
from .model.api.daemon_set import DaemonSetSpec as DaemonSetSpec
from .model.api.batch import JobSpec as JobSpec
from .model.api.service import ServiceSpec as ServiceSpec
from .model.api.service import ServicePort as ServicePort
from .model.api.service import Endpoint as Endpoint
from .model.api.node import NodeSpec as NodeSpec
from .model.api.selectors import Taint as Taint
from .model.api.selectors import Toleration as Toleration
from .model.api.meta import KubeObject as KubeObject

# Functions on objects and values
from .model.api.meta import key_of as key_of
from .model.api.meta import is_deleting as is_deleting
from .model.api.pod import is_active as is_active
from .model.api.meta import condition as condition
from .model.api.condition_status import is_condition_true as is_condition_true
from .model.api.meta import controller_of as controller_of
from .model.api.kinds import owner_of as owner_of
from .model.api.selectors import matches as matches
from .model.api.pod import pod_template as pod_template
from .model.api.object_codec import decode_object as decode_object
from .model.api.object_codec import encode_object as encode_object
from .model.frozen_map import FrozenMap as FrozenMap
from .model.attrs_names import evolve as evolve
from .model.attrs_names import frozen as frozen
from .model.attrs_names import field as field

# Actions
from .model.cluster.edit_operations import PatchObject as PatchObject
from .model.cluster.edit_operations import DeleteMatching as DeleteMatching
from .model.cluster.suspension import SuspendHandler as SuspendHandler
from .model.cluster.users import Scale as Scale
from .model.cluster.users import RollOut as RollOut
from .model.cluster.users import Apply as Apply
from .model.cluster.users import DeleteObject as DeleteObject
from .model.cluster.users import DeletePod as DeletePod
from .model.cluster.users import Cordon as Cordon
from .model.cluster.users import Uncordon as Uncordon
from .model.cluster.users import Drain as Drain
from .model.cluster.users import RemoveNode as RemoveNode
from .model.cluster.users import AddNode as AddNode
from .model.cluster.rare_user_operations import RollBack as RollBack
from .model.cluster.rare_user_operations import TaintNode as TaintNode
from .model.cluster.rare_user_operations import UntaintNode as UntaintNode
from .model.cluster.rare_user_operations import LabelNode as LabelNode
from .model.cluster.traffic import AskFromOutside as AskFromOutside
from .model.cluster.service_calls import CallService as CallService
from .model.cluster.failures import CrashNode as CrashNode
from .model.cluster.failures import CutNode as CutNode
from .model.cluster.failures import HealNode as HealNode
from .model.cluster.failures import BreakWatch as BreakWatch
from .model.cluster.zone_loss import LoseZone as LoseZone
from .model.cluster.host_faults import CrashHost as CrashHost
from .model.cluster.host_faults import CutHost as CutHost
from .model.cluster.host_faults import PauseHost as PauseHost
from .model.cluster.host_faults import PauseMember as PauseMember
from .model.cluster.host_faults import SlowDisk as SlowDisk
from .model.cluster.host_outages import EndOutage as EndOutage
from .model.cluster.host_operations import AddHost as AddHost
from .model.cluster.host_operations import RebootHost as RebootHost
from .model.cluster.host_operations import ShutDownHost as ShutDownHost
from .model.cluster.host_operations import PowerOnHost as PowerOnHost
from .model.cluster.host_operations import RemoveHost as RemoveHost
from .model.cluster.worker_operations import RebootWorker as RebootWorker
from .model.cluster.worker_operations import ShutDownWorker as ShutDownWorker
from .model.cluster.worker_operations import PowerOnWorker as PowerOnWorker
from .model.cluster.stalls import StallServer as StallServer
from .model.cluster.stalls import ResumeServer as ResumeServer
from .model.cluster.servers import CrashServer as CrashServer
from .model.cluster.servers import RestartServer as RestartServer
from .model.cluster.containers import BecomeReady as BecomeReady
from .model.cluster.containers import LoseReadiness as LoseReadiness
from .model.cluster.containers import ContainerCrashes as ContainerCrashes
from .model.cluster.process_actions import Reconcile as Reconcile
from .model.assembled.action_aliases import CrashProcess as CrashProcess
from .model.assembled.action_aliases import RestartProcess as RestartProcess
from .model.assembled.action_aliases import CrashMember as CrashMember
from .model.assembled.action_aliases import RestartMember as RestartMember
from .model.raft.group.clocks import TimeOut as TimeOut
from .model.raft.group.requests import Propose as Propose
from .model.raft.group.links import Deliver as Deliver
from .model.raft.group.links import Drop as Drop
from .model.raft.group.links import Cut as Cut
from .model.raft.group.links import Isolate as Isolate
from .model.raft.group.links import Heal as Heal
from .model.raft.group.administration import TransferLeadership as TransferLeadership

# Observations
from .model.cluster.observed import ApiEvent as ApiEvent
from .model.cluster.observed import Bound as Bound
from .model.cluster.observed import Corrupted as Corrupted
from .model.cluster.observed import StoppedLeading as StoppedLeading
from .model.cluster.host_outages import HostBooted as HostBooted
from .model.cluster.worker_status import WorkerBooted as WorkerBooted
from .model.cluster.real_components import ComponentFailed as ComponentFailed
from .model.cluster.real_components import ReleasesCompared as ReleasesCompared
from .model.client.observed import NodesEvaluated as NodesEvaluated
from .model.client.observed import Notified as Notified
from .model.client.observed import ReconcileBegan as ReconcileBegan
from .model.client.observed import Asked as Asked
from .model.client.observed import Answered as Answered
from .model.client.observed import ReconcileRan as ReconcileRan
from .model.client.observed import Reserves as Reserves
from .model.client.observed import MakesRoom as MakesRoom
from .model.client.observed import OfElection as OfElection
from .model.cluster.clients import Responded as Responded
from .model.cluster.operators import LeftAlone as LeftAlone
from .model.cluster.operators import MockAssertionFailed as MockAssertionFailed
from .model.cluster.operators import MockStateRecorded as MockStateRecorded
from .model.machines.observed import PodStarted as PodStarted
from .model.machines.observed import PodStopped as PodStopped
from .model.machines.observed import PodRejected as PodRejected
from .model.machines.observed import RulesWritten as RulesWritten
from .model.services.outcome import Requested as Requested
from .model.services.outcome import Called as Called
from .model.services.outcome import Continued as Continued
from .model.services.outcome import Resolved as Resolved
from .model.etcd.observed import Invoked as Invoked
from .model.etcd.observed import Executed as Executed
from .model.etcd.observed import Returned as Returned
from .model.etcd.observed import GaveUp as GaveUp
from .model.etcd.observed import WatchOpened as WatchOpened
from .model.etcd.observed import Watched as Watched
from .model.etcd.observed import ProgressSeen as ProgressSeen
from .model.etcd.observed import WatchCancelled as WatchCancelled
from .model.etcd.observed import SecondPassed as SecondPassed
from .model.raft.group.observed import BecameLeader as BecameLeader
from .model.raft.group.observed import Committed as Committed
from .model.raft.group.observed import Applied as Applied
from .model.raft.group.observed import Handled as Handled
from .model.raft.group.observed import Promised as Promised
from .model.raft.group.observed import ReadInvoked as ReadInvoked
from .model.raft.group.observed import ReadConfirmed as ReadConfirmed
from .model.raft.group.observed import Crashed as Crashed
from .model.raft.group.observed import Restarted as Restarted
from .model.raft.group.observed import Restored as Restored

# Controllers
from .model.client.controller import controller as controller
from .core.registration import add_controller as add_controller
from .model.client.controller import Controller as Controller
from .model.client.view import View as View
from .model.client.controller import WatchEvent as WatchEvent
from .model.client.effects import Reconciled as Reconciled
from .model.client.effects import Reconciling as Reconciling
from .model.client.effects import try_again as try_again
from .model.client.effects import Look as Look
from .model.client.effects import Remember as Remember
from .model.client.effects import Recall as Recall
from .model.apiserver.requests import Request as Request
from .model.apiserver.requests import Response as Response
from .model.apiserver.requests import Get as Get
from .model.apiserver.requests import Create as Create
from .model.apiserver.requests import Update as Update
from .model.apiserver.requests import UpdateStatus as UpdateStatus
from .model.apiserver.requests import Delete as Delete
from .model.apiserver.requests import Evict as Evict
from .model.apiserver.requests import Bind as Bind

# Scheduler plugins
from .core.registration import add_plugin as add_plugin
from .model.scheduler.plugin import Plugin as Plugin
from .model.scheduler.snapshot import NodeInfo as NodeInfo
from .model.scheduler.snapshot import Snapshot as Snapshot
from .model.scheduler.rejection import Refusal as Refusal
from .model.scheduler.plugin import Wait as Wait

# Adapters for custom kinds
from .manifests.adapters import adapter as adapter
from .manifests.resource import Resource as Resource
from .manifests.adapters import Inputs as Inputs
from .manifests.resource import Problem as Problem
from .manifests.adapters import Replace as Replace

# Faults, defects and models
from .core.registration import add_rule as add_rule
from .model.faults import fault_rule as fault_rule
from .model.faults import Faults as Faults
from .model.interface import Action as Action
from .model.interface import Rule as Rule
from .model.interface import Row as Row
from .model.interface import Schedule as Schedule
from .model.interface import Steps as Steps
from .model.interface import Transition as Transition
from .model.interface import Observation as Observation
from .model.raft.group.group import founding_disk as founding_disk
from .core.registration import add_defect as add_defect
from .core.defects.defect import Defect as Defect
from .core.defects.defect import Replacement as Replacement
from .core.defects.source_edit import SourceEdit as SourceEdit
from .core.registration import add_model as add_model
from .model.interface import Model as Model
from .model.interface import Component as Component
from .model.renaming import Symmetry as Symmetry

# Display of custom models
from .core.scene import Scene as Scene
from .core.scene import Lane as Lane
from .core.scene import Card as Card
from .core.scene import Fact as Fact
from .core.scene import Arrow as Arrow
from .core.scene import Fate as Fate
from .core.scene import Standing as Standing

# Proofs
from .invariants.proofs.language.system import Proof as Proof
from .invariants.proofs.language.interpreter import Execution as Execution
from .invariants.proofs.language.logic import Sort as Sort
from .invariants.proofs.language.logic import INT as INT
from .invariants.proofs.language.logic import BOOL as BOOL
from .invariants.proofs.language.logic import forall as forall
from .invariants.proofs.language.logic import exists as exists
from .invariants.proofs.language.logic import implies as implies
from .invariants.proofs.language.logic import if_else as if_else
from .invariants.proofs.language.logic import minimum as minimum
from .invariants.proofs.language.logic import maximum as maximum
from .core.proofs.catalogue import add_proof as add_proof
from .core.proofs.prover import prove as prove
from .core.proofs.prover import ProofResult as ProofResult
from .core.proofs.refinement import refinement_invariants as refinement_invariants

# Simulations
from .plugin.simulations import SimulationFactory as SimulationFactory
from .search.hunts.hunt import hunt as hunt
from .search.hunts.budget import Budget as Budget
from .search.hunts.hunt import HuntResult as HuntResult
from .model.assembled.raft import RAFT as RAFT
from .model.assembled.etcd import ETCD as ETCD
from .model.assembled.kube import KUBE as KUBE
from .model.assembled.network import NETWORK as NETWORK
from .model.assembled.full import FULL as FULL
from .core.models import model_named as model_named
from .core.extensions import invariants_for as invariants_for
from .stateful.any_model import machine_for as machine_for
from .core.defects.bank import defect_named as defect_named
from .core.defects.bank import put_back as put_back
from .core.traces.trace import Trace as Trace
from .core.traces.trace_file import read_trace as read_trace
from .core.traces.trace_file import save_trace as save_trace
from .core.traces.replay import replay as replay
from .core.traces.replay import ReplayResult as ReplayResult
from .programs.serve.cluster import serving as serving
from .stateful.guard.permission import allow_real_cluster as allow_real_cluster
from .programs.operators.mocks import mock_http as mock_http
from .programs.operators.mocks import mock_exec as mock_exec
from .programs.operators.mocks import MockRequest as MockRequest
from .programs.operators.mocks import MockCommand as MockCommand
from .programs.serve.cluster import Cluster as Cluster
from .checks.entry_point import check as check
from .checks.result import CheckResult as CheckResult
from .engine.placement import place as place
from .engine.placing.pod_fit import pod_fits as pod_fits
from .engine.placing.questions import Question as Question
from .invariants.feasibility.z3_checks import Z3Disagreement as Z3Disagreement
from .core.errors import BadInput as BadInput

# API server admission and Raft state traces
from .model.apiserver.admission.config import Admission as Admission
from .model.apiserver.admission.config import plugins as plugins
from .model.apiserver.apply import apply as apply
from .model.apiserver.managed_fields import track_update as track_update
from .selftest.conformance.raft_trace.record import Plan as Plan
from .selftest.conformance.raft_trace.record import record as record
from .selftest.conformance.raft_trace.write import as_lines as as_lines
