"""A client of the simulated etcd, with its requests and responses::

etcd = self.etcd_client()
is_free = Compare("lock", "create_revision", 0)
if (response := etcd.txn([is_free], [Put("lock", "mine")])) and response.succeeded:
    ...
"""

from wavetank.model.etcd.lease_requests import (
    LeaseGrantReply,
    LeaseKeepAliveReply,
    LeaseLeasesReply,
    LeaseRevokeReply,
    LeaseTimeToLiveReply,
)
from wavetank.model.etcd.requests import (
    CompactReply,
    Compare,
    DeleteRange,
    DeleteRangeReply,
    KeyValue,
    Put,
    PutReply,
    Range,
    RangeReply,
    Txn,
    TxnReply,
    prefix_range,
)
from wavetank.model.etcd.watch_stream import WatchedEvent, WatchResponse
from wavetank.stateful.clients.etcd_client import EtcdClient, EtcdError, EtcdWatch

__all__ = [
    "CompactReply",
    "Compare",
    "DeleteRange",
    "DeleteRangeReply",
    "EtcdClient",
    "EtcdError",
    "EtcdWatch",
    "KeyValue",
    "LeaseGrantReply",
    "LeaseKeepAliveReply",
    "LeaseLeasesReply",
    "LeaseRevokeReply",
    "LeaseTimeToLiveReply",
    "Put",
    "PutReply",
    "Range",
    "RangeReply",
    "Txn",
    "TxnReply",
    "WatchResponse",
    "WatchedEvent",
    "prefix_range",
]
