"""etcd error messages and their gRPC status codes (etcd ``api/v3rpc/rpctypes/error.go``).

An error is identified by its message, as it is in etcd clients.
"""

from __future__ import annotations

from collections.abc import Mapping

EMPTY_KEY = "etcdserver: key is not provided"
KEY_NOT_FOUND = "etcdserver: key not found"
VALUE_PROVIDED = "etcdserver: value is provided"
LEASE_PROVIDED = "etcdserver: lease is provided"
TOO_MANY_OPERATIONS = "etcdserver: too many operations in txn request"
DUPLICATE_KEY = "etcdserver: duplicate key given in txn request"
REVISION_COMPACTED = "etcdserver: mvcc: required revision has been compacted"
FUTURE_REVISION = "etcdserver: mvcc: required revision is a future revision"
LEASE_NOT_FOUND = "etcdserver: requested lease not found"
LEASE_EXISTS = "etcdserver: lease already exists"
LEASE_TTL_TOO_LARGE = "etcdserver: too large lease TTL"

USER_EXISTS = "etcdserver: user name already exists"
EMPTY_USER_NAME = "etcdserver: user name is empty"
USER_NOT_FOUND = "etcdserver: user name not found"
ROLE_EXISTS = "etcdserver: role name already exists"
ROLE_NOT_FOUND = "etcdserver: role name not found"
EMPTY_ROLE_NAME = "etcdserver: role name is empty"
ROLE_NOT_GRANTED = "etcdserver: role is not granted to the user"
PERMISSION_NOT_GRANTED = "etcdserver: permission is not granted to the role"

REQUEST_TOO_LARGE = "etcdserver: request is too large"
NO_SPACE = "etcdserver: mvcc: database space exceeded"
CORRUPT_CLUSTER = "etcdserver: corrupt cluster"

NO_ROOT_USER = "etcdserver: root user does not exist"
NO_ROOT_ROLE = "etcdserver: root user does not have root role"
AUTH_NOT_ENABLED = "etcdserver: authentication is not enabled"
AUTH_FAILED = "etcdserver: authentication failed, invalid user ID or password"
INVALID_TOKEN = "etcdserver: invalid auth token"
PERMISSION_DENIED = "etcdserver: permission denied"
INVALID_AUTH_MANAGEMENT = "etcdserver: invalid auth management"

MEMBER_EXISTS = "etcdserver: member ID already exist"
MEMBER_NOT_FOUND = "etcdserver: member not found"
PEER_URL_EXISTS = "etcdserver: Peer URLs already exists"
MEMBER_BAD_URLS = "etcdserver: given member URLs are invalid"
NOT_ENOUGH_MEMBERS = "etcdserver: re-configuration failed due to not enough started members"
UNHEALTHY_CLUSTER = "etcdserver: unhealthy cluster"
NOT_A_LEARNER = "etcdserver: can only promote a learner member"
LEARNER_NOT_READY = "etcdserver: can only promote a learner member which is in sync with leader"
TOO_MANY_LEARNERS = "etcdserver: too many learner members in cluster"
NOT_SUPPORTED_FOR_LEARNER = "etcdserver: rpc not supported for learner"
NO_LEADER = "etcdserver: no leader"
LEADER_CHANGED = "etcdserver: leader changed"
REQUEST_TIMED_OUT = "etcdserver: request timed out"
NOT_LEADER = "etcdserver: not leader"
BAD_TRANSFEREE = "etcdserver: bad leader transferee"

EMPTY_WATCH_RANGE = "mvcc: watcher range is empty"
DUPLICATE_WATCH_ID = "mvcc: duplicate watch ID provided on the WatchStream"
"""Reasons why a watch cannot be created. They have no gRPC status code."""

GRPC_CODES: Mapping[str, str] = {
    EMPTY_KEY: "INVALID_ARGUMENT",
    KEY_NOT_FOUND: "INVALID_ARGUMENT",
    VALUE_PROVIDED: "INVALID_ARGUMENT",
    LEASE_PROVIDED: "INVALID_ARGUMENT",
    TOO_MANY_OPERATIONS: "INVALID_ARGUMENT",
    DUPLICATE_KEY: "INVALID_ARGUMENT",
    REVISION_COMPACTED: "OUT_OF_RANGE",
    FUTURE_REVISION: "OUT_OF_RANGE",
    LEASE_NOT_FOUND: "NOT_FOUND",
    LEASE_EXISTS: "FAILED_PRECONDITION",
    LEASE_TTL_TOO_LARGE: "OUT_OF_RANGE",
    USER_EXISTS: "FAILED_PRECONDITION",
    EMPTY_USER_NAME: "INVALID_ARGUMENT",
    USER_NOT_FOUND: "FAILED_PRECONDITION",
    ROLE_EXISTS: "FAILED_PRECONDITION",
    ROLE_NOT_FOUND: "FAILED_PRECONDITION",
    EMPTY_ROLE_NAME: "INVALID_ARGUMENT",
    ROLE_NOT_GRANTED: "FAILED_PRECONDITION",
    PERMISSION_NOT_GRANTED: "FAILED_PRECONDITION",
    REQUEST_TOO_LARGE: "INVALID_ARGUMENT",
    NO_SPACE: "RESOURCE_EXHAUSTED",
    CORRUPT_CLUSTER: "DATA_LOSS",
    NO_ROOT_USER: "FAILED_PRECONDITION",
    NO_ROOT_ROLE: "FAILED_PRECONDITION",
    AUTH_NOT_ENABLED: "FAILED_PRECONDITION",
    AUTH_FAILED: "INVALID_ARGUMENT",
    INVALID_TOKEN: "UNAUTHENTICATED",
    PERMISSION_DENIED: "PERMISSION_DENIED",
    INVALID_AUTH_MANAGEMENT: "INVALID_ARGUMENT",
    MEMBER_EXISTS: "FAILED_PRECONDITION",
    MEMBER_NOT_FOUND: "NOT_FOUND",
    PEER_URL_EXISTS: "FAILED_PRECONDITION",
    MEMBER_BAD_URLS: "INVALID_ARGUMENT",
    NOT_ENOUGH_MEMBERS: "UNKNOWN",
    UNHEALTHY_CLUSTER: "UNAVAILABLE",
    NOT_A_LEARNER: "FAILED_PRECONDITION",
    LEARNER_NOT_READY: "FAILED_PRECONDITION",
    TOO_MANY_LEARNERS: "FAILED_PRECONDITION",
    NOT_SUPPORTED_FOR_LEARNER: "UNAVAILABLE",
    NO_LEADER: "UNAVAILABLE",
    NOT_LEADER: "FAILED_PRECONDITION",
    BAD_TRANSFEREE: "FAILED_PRECONDITION",
}
"""The gRPC status code of each error message."""
