"""Known differences between etcd releases and the model, which follows the newest release.

A difference is a bug in a release, or behaviour that was added later. It is injected into the model
while the model is compared with that release. Each entry cites its source.

Only 3.4.23, 3.5.1 and 3.5.30 have been run; other versions come from change logs and source code.

The suite never sends:

- a transaction that deletes from a key to the end and then puts one of those keys with
  ``ignore_value`` or ``ignore_lease``. etcd panics when it applies this, and on every restart (etcd
  issues 22376 and 22445);
- from users other than root, an inverted range or, after 3.5.1, anything but key and user requests;
- authentication and alarms, or two kinds of alarm, in one sequence (etcd pull request 22386);
- a membership change directly after another (etcd issue 15528), or once a release lists a learner
  as a voter;
- a new watch on a stream that was opened with an earlier token;
- AuthStatus before 3.5, or HashKV of a compacted revision after 3.5.1.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from attrs import frozen

from wavetank.core.defects.bank import put_back
from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.etcd.e13_watch_at_compact_revision import DEFECT as E13
from wavetank.core.errors import BadInput
from wavetank.model.etcd.alarms import alarm_reply, quota_cost, txn_branch_quota_cost
from wavetank.model.etcd.auth import ROOT_ROLE, reported_role_permissions
from wavetank.model.etcd.auth_requests import AuthRequest, AuthStatus
from wavetank.model.etcd.errors import (
    EMPTY_USER_NAME,
    FUTURE_REVISION,
    GRPC_CODES,
    INVALID_TOKEN,
    KEY_NOT_FOUND,
    LEASE_NOT_FOUND,
    PERMISSION_DENIED,
    REVISION_COMPACTED,
)
from wavetank.model.etcd.maintenance_requests import AlarmReply, Defragment, HashKV
from wavetank.model.etcd.member_requests import Peer
from wavetank.model.etcd.membership import with_peer_urls
from wavetank.model.etcd.mvcc import Store, select_txn_error
from wavetank.model.etcd.permissions import txn_operations_to_check
from wavetank.model.etcd.records import is_too_old_to_hash
from wavetank.model.etcd.requests import (
    FROM_KEY_RANGE_END,
    Operation,
    Put,
    Range,
    Refused,
    Reply,
    Request,
    Txn,
)
from wavetank.model.etcd.watch_stream import (
    denied_cancel_reason,
    denied_watch_id,
    is_start_revision_rejected,
    should_send_progress,
    watched_range,
)
from wavetank.selftest.conformance.etcd.steps import Step

Version = tuple[int, int, int]


@frozen
class ReleaseDifference:
    """One way in which older releases behave differently.

    - ``what``: a one-sentence description.
    - ``source``: where etcd documents it.
    - ``since``: for each minor version, the first patch release that behaves like the model. Later
      minor versions do so too; earlier ones do not.
    - ``replaces``: the functions to replace in the model for older releases.
    """

    what: str
    source: str
    since: Mapping[tuple[int, int], int]
    replaces: tuple[Replacement, ...]

    def is_in(self, version: Version) -> bool:
        """Return whether this release has the difference."""
        major, minor, patch = version
        fixed = self.since.get((major, minor))
        return (major, minor) < max(self.since) if fixed is None else patch < fixed


def _function_replacement(
    function: Callable[..., Any], replacement: Callable[..., Any]
) -> tuple[Replacement, ...]:
    return (Replacement(function.__module__, function.__name__, replacement),)


def _pick_error_puts_first(refusals: tuple[str, ...], alone: bool) -> str:
    """Return the error that releases before 3.6 report, or "": range errors come last.

    ``alone`` is true for a put outside a transaction, which validates its lease before its key.
    """
    order = (LEASE_NOT_FOUND, KEY_NOT_FOUND) if alone else ()
    range_errors = (REVISION_COMPACTED, FUTURE_REVISION)
    return next(
        iter(
            sorted(refusals, key=lambda error: (error in range_errors, *_error_rank(error, order)))
        ),
        "",
    )


def _error_rank(error: str, order: tuple[str, ...]) -> tuple[int, ...]:
    return (order.index(error),) if error in order else ()


def _operations_without_put_options(txn: Txn) -> tuple[Operation, ...]:
    operations = (*txn.success, *txn.failure)
    return tuple(Put(each.key, "") if isinstance(each, Put) else each for each in operations)


def _without_nested_txns(operations: tuple[Operation, ...]) -> tuple[Operation, ...]:
    return tuple(each for each in operations if not isinstance(each, Txn))


RELEASE_DIFFERENCES = (
    ReleaseDifference(
        "A watch that starts at the compaction revision misses the delete events of that revision.",
        "etcd issue 19179; CHANGELOG-3.5, v3.5.18",
        {(3, 4): 36, (3, 5): 18, (3, 6): 0},
        E13.replaces,
    ),
    ReleaseDifference(
        "A watch with a negative start revision is created, then cancelled as compacted.",
        "etcd pull request 20709; CHANGELOG-3.5, v3.5.24",
        {(3, 5): 24, (3, 6): 6},
        _function_replacement(is_start_revision_rejected, lambda start_revision: False),
    ),
    ReleaseDifference(
        "A progress request gets a response even if a watch starts at a future revision.",
        "etcd pull request 20290; CHANGELOG-3.5, v3.5.22",
        {(3, 5): 22, (3, 6): 1},
        _function_replacement(
            should_send_progress,
            lambda watches, revision: bool(watches) and not any(w.is_cancelled for w in watches),
        ),
    ),
    ReleaseDifference(
        "A progress request gets a response at once, even if watches still have events to send.",
        "etcd issue 15220; CHANGELOG-3.5, v3.5.8",
        {(3, 4): 25, (3, 5): 8, (3, 6): 0},
        _function_replacement(should_send_progress, lambda watches, revision: True),
    ),
    ReleaseDifference(
        "RoleGet for the root role returns only the permissions that were explicitly granted.",
        "etcd server/auth/store.go (RoleGet) of 3.5 and of 3.6",
        {(3, 6): 0},
        _function_replacement(reported_role_permissions, lambda name, held: held),
    ),
    ReleaseDifference(
        "A transaction validates all puts before any range, and a standalone put validates its "
        "lease before its key.",
        "etcd server/etcdserver/apply.go of release 3.5; server/etcdserver/txn of 3.6",
        {(3, 6): 0},
        _function_replacement(select_txn_error, _pick_error_puts_first),
    ),
    ReleaseDifference(
        "HashKV fails at exactly the compaction revision.",
        "etcd server/storage/mvcc/kvstore.go (hashByRev) of 3.5 and of 3.6",
        {(3, 6): 0},
        _function_replacement(
            is_too_old_to_hash, lambda revision, compacted: revision <= compacted
        ),
    ),
    ReleaseDifference(
        "A put in a transaction skips the permission checks for its lease and for prev_kv.",
        "etcd pull request 21677; CHANGELOG-3.5, v3.5.30",
        {(3, 4): 44, (3, 5): 30, (3, 6): 11},
        _function_replacement(txn_operations_to_check, _operations_without_put_options),
    ),
    ReleaseDifference(
        "A nested transaction skips all permission checks.",
        "CVE-2026-33343; CHANGELOG-3.5, v3.5.28",
        {(3, 4): 42, (3, 5): 28, (3, 6): 9},
        _function_replacement(
            txn_operations_to_check,
            lambda txn: _without_nested_txns(_operations_without_put_options(txn)),
        ),
    ),
    ReleaseDifference(
        "A nested transaction does not count against the quota, and can write during a NOSPACE "
        "alarm.",
        "etcd pull request 22167; CHANGELOG-3.5, v3.5.33",
        {(3, 5): 33, (3, 6): 14},
        _function_replacement(
            txn_branch_quota_cost,
            lambda operations: sum(map(quota_cost, _without_nested_txns(operations))),
        ),
    ),
    ReleaseDifference(
        "Read permission on one key allows a watch on all keys from that key onwards.",
        "GHSA-xg4h-6gfc-h4m8; CHANGELOG-3.5, v3.5.33",
        {(3, 5): 33, (3, 6): 14},
        _function_replacement(
            watched_range, lambda key, end: Range(key, "" if end == FROM_KEY_RANGE_END else end)
        ),
    ),
    ReleaseDifference(
        "A denied watch is cancelled with the requested watch ID, and the reason is always "
        "permission denied, even for an invalid token.",
        "etcd server/etcdserver/api/v3rpc/watch.go (InvalidWatchID)",
        {(3, 4): 22, (3, 5): 6},
        _function_replacement(denied_watch_id, lambda asked_for: asked_for)
        + _function_replacement(
            denied_cancel_reason, lambda error: denied_cancel_reason(PERMISSION_DENIED)
        ),
    ),
    ReleaseDifference(
        "A learner is listed as a voter after its peer URLs are updated.",
        "etcd pull request 21737; CHANGELOG-3.5, v3.5.31",
        {(3, 5): 31, (3, 6): 12},
        _function_replacement(with_peer_urls, lambda peer, urls: Peer(peer.id, urls)),
    ),
    ReleaseDifference(
        "An alarm response has no revision in its header.",
        "etcd server/etcdserver/api/v3rpc/maintenance.go (Alarm) of 3.4 and of 3.5",
        {(3, 5): 0},
        _function_replacement(alarm_reply, lambda revision, alarms: AlarmReply(0, alarms)),
    ),
)
"""All known differences."""

NEWEST_FULLY_TESTED_RELEASE: Version = (3, 5, 1)
"""The newest release that receives every kind of request. Later ones receive fewer."""

_UNTRANSLATED_ERROR_MESSAGES = {
    PERMISSION_DENIED: "auth: permission denied",
    EMPTY_USER_NAME: "auth: user name is empty",
    INVALID_TOKEN: "auth: invalid auth token",
}


def error_in_release(version: Version, request: Request, error: str) -> tuple[str, str]:
    """Return the error message and gRPC code with which a release rejects the request.

    Before 3.6 the maintenance service passes on the auth store's error without a code.
    """
    if (
        version < (3, 6, 0)
        and isinstance(request, HashKV | Defragment)
        and error in _UNTRANSLATED_ERROR_MESSAGES
    ):
        return _UNTRANSLATED_ERROR_MESSAGES[error], "UNKNOWN"
    return error, GRPC_CODES[error]


def reply_in_release(version: Version, request: Request, reply: Reply) -> tuple[Reply, str]:
    """Return the model's reply as a client of this release receives it, with its gRPC code."""
    if not isinstance(reply, Refused):
        return reply, "OK"
    error, code = error_in_release(version, request, reply.error)
    return Refused(0, error), code


def is_skipped_for_release(version: Version, step: Step, store: Store, user: str) -> bool:
    """Return whether this user's step is not sent to this release (see the module docstring)."""
    auth = store.auth
    if isinstance(step, AuthStatus) and version < (3, 5, 0):
        return True
    is_compacted = isinstance(step, HashKV) and 0 < step.revision <= store.compact_revision
    if is_compacted and version > NEWEST_FULLY_TESTED_RELEASE:
        return True  # a compaction stores its hash, and the model does not
    is_root = not auth.enabled or (user in auth.sessions and ROOT_ROLE in auth.users[user])
    is_unknown = version > NEWEST_FULLY_TESTED_RELEASE and not isinstance(
        step, Operation | AuthRequest
    )
    return not is_root and (is_unknown or _has_inverted_range(step))


def _has_inverted_range(step: Any) -> bool:
    """Return whether the step has an inverted range.

    Whether such a range is permitted depends on the shape of etcd's interval tree.
    """
    if isinstance(step, Txn):
        return any(map(_has_inverted_range, (*step.compares, *step.success, *step.failure)))
    return (
        getattr(step, "range_end", "") not in ("", FROM_KEY_RANGE_END)
        and step.range_end <= step.key
    )


def parse_version(text: str) -> Version:
    """Parse a version such as ``3.5.1`` or ``3.6.0-rc.1``. Raises ``BadInput`` if it is
    malformed.
    """
    numbers = text.split("-")[0].split(".")
    if len(numbers) != 3 or not all(each.isdecimal() for each in numbers):
        raise BadInput(f"etcd reports version {text!r}; expected a version such as 3.5.1")
    major, minor, patch = map(int, numbers)
    return major, minor, patch


@contextmanager
def emulate_release(version: str) -> Iterator[tuple[ReleaseDifference, ...]]:
    """Make the model behave like this release within the block. Yields the differences applied."""
    found = tuple(each for each in RELEASE_DIFFERENCES if each.is_in(parse_version(version)))
    replaces = tuple(one for each in found for one in each.replaces)
    release = Defect(
        id="", name="", title=version, source="", model="etcd", breaks=(), replaces=replaces
    )
    with put_back(release):
        yield found
