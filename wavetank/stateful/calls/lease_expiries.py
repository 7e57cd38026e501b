"""Adds a remark to the calls of a rule for each lease of etcd that expires while the rule runs."""

from __future__ import annotations

from typing import Any

from wavetank.invariants.plurals import join_first
from wavetank.model.interface import Action
from wavetank.stateful.calls.call_recorder import CallRecorder
from wavetank.stateful.calls.call_records import Topic
from wavetank.stateful.calls.concurrency.call_texts import MAX_LISTED
lazy from wavetank.model.etcd.lease_actions import RunLessor


class LeaseExpiries:
    """Follows each lease from the end of its TTL until the first server deletes it."""

    def __init__(self, calls: CallRecorder) -> None:
        self._calls = calls
        self._expiring: set[int] = set()

    def note_step(self, before: Any, action: Action, after: Any) -> None:
        """In Raft or etcd, record a lease that a step has deleted because its time was up."""
        if isinstance(action, RunLessor):
            timers = before.running_server(action.server).lessor
            self._expiring.update(number for number in timers if not timers[number].left)
        if not self._expiring:
            return
        for member, earlier in before.servers():
            server = after.server(member)
            if server is not None:
                ended = earlier.store.leases.keys() - server.store.leases.keys()
                for number in sorted(ended & self._expiring):
                    self._expiring.remove(number)
                    self._note_expiry(number, earlier.store.leases[number])

    def _note_expiry(self, number: int, lease: Any) -> None:
        text = f"lease {number} (TTL {lease.ttl} s) expires"
        if lease.keys:
            text += f", which deletes {join_first(list(lease.keys), MAX_LISTED)}"
        topic = Topic.LEASE_WITH_KEYS if lease.keys else Topic.LEASE
        self._calls.add_remark(self._calls.new_record("expiry", ()), topic, text, str(number))
