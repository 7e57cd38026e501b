"""The store, and the specification of the invariants, which was written apart from it."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given, settings

from wavetank.invariants.etcd.specification import SPECIFIED_REQUESTS, KeySpace, apply_with_changes
from wavetank.model.etcd.lease_requests import LeaseGrant
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.validation import request_validation_error
from wavetank.selftest.conformance.etcd.sequences import request_sequences


def is_simulated_request(request: Any) -> bool:
    """Servers refuse what is ill-formed and round short leases; no key is about users."""
    if isinstance(request, LeaseGrant):
        return bool(request.id) and 2 <= request.ttl <= 1000
    return isinstance(request, SPECIFIED_REQUESTS) and not request_validation_error(request)


@pytest.mark.slow
@settings(max_examples=40)
@given(request_sequences())
def test_store_and_specification_agree_on_replies_and_events(steps: list[Any]) -> None:
    store, state = Store(), KeySpace()
    for request in filter(is_simulated_request, steps):
        before = store.revision
        store, reply = store.do(request)
        state, expected, changes = apply_with_changes(state, request)
        assert reply == expected
        assert (store.revision, store.keys) == (state.revision, state.keys)
        events = store.events_after(before)
        assert tuple((each.kind, each.current, each.previous) for each in events) == changes
