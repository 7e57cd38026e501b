"""The classes of which the states of Raft, etcd and the API server consist.

Import them to annotate an invariant. They have their own module because ``Node``, ``Lease`` and
``Event`` are also Kubernetes kinds. docs/reference/states.md says how to reach each from a state.
"""

from wavetank.model.apiserver.api_server import ApiServer
from wavetank.model.apiserver.watch_cache import (
    CachedObject,
    EventWindow,
    WatchCache,
    WatchCacheEvent,
)
from wavetank.model.assembled.full_state import FullState
from wavetank.model.cluster.cluster import ControlPlane, Informer
from wavetank.model.etcd.backend import Backend
from wavetank.model.etcd.call import InFlightCall
from wavetank.model.etcd.client import EtcdClientState, WatchSubscription
from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.etcd.leases import Lease
from wavetank.model.etcd.member_requests import Peer
from wavetank.model.etcd.membership import Membership
from wavetank.model.etcd.mvcc import Event, Store
from wavetank.model.etcd.requests import KeyValue, Put, PutReply, Range, RangeReply
from wavetank.model.etcd.server import Server
from wavetank.model.etcd.watch import Watch
from wavetank.model.network.messages import Network
from wavetank.model.raft.conf_change import ConfChange, Configuration
from wavetank.model.raft.group.disk import Disk
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.member import Member, VolatileState
from wavetank.model.raft.log import Entry, Log, Snapshot
from wavetank.model.raft.message import Message, MessageType
from wavetank.model.raft.node import HardState, Node, PersistentState, Role, Unstable
from wavetank.model.raft.progress import Progress, ProgressState
from wavetank.model.semantic_types import Index, MemberId, Term

__all__ = [
    "ApiServer",
    "Backend",
    "CachedObject",
    "ConfChange",
    "Configuration",
    "ControlPlane",
    "Disk",
    "Entry",
    "EtcdClientState",
    "EtcdState",
    "Event",
    "EventWindow",
    "FullState",
    "HardState",
    "InFlightCall",
    "Index",
    "Informer",
    "KeyValue",
    "Lease",
    "Log",
    "Member",
    "MemberId",
    "Membership",
    "Message",
    "MessageType",
    "Network",
    "Node",
    "Peer",
    "PersistentState",
    "Progress",
    "ProgressState",
    "Put",
    "PutReply",
    "RaftGroup",
    "Range",
    "RangeReply",
    "Role",
    "Server",
    "Snapshot",
    "Store",
    "Term",
    "Unstable",
    "VolatileState",
    "Watch",
    "WatchCache",
    "WatchCacheEvent",
    "WatchSubscription",
]
