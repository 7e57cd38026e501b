"""Counterexample steps name their subjects in full and never show internal encodings."""

import pytest

from wavetank.model.apiserver.requests import List, describe_request
from wavetank.model.etcd.auth_requests import RoleRevokePermission
from wavetank.model.etcd.client_actions import AskFor
from wavetank.model.etcd.lease_actions import LEASE_OPERATIONS, UseLease
from wavetank.model.etcd.predefined_requests import PREDEFINED_REQUESTS, REQUEST_DESCRIPTIONS
from wavetank.model.etcd.requests import FROM_KEY_RANGE_END, prefix_range
from wavetank.model.raft.log import Entry, new_proposal_entry
from wavetank.model.raft.message import APPEND_THREAD, Message, MessageType


def test_an_entry_labels_its_index_and_term():
    assert Entry(2, 4, "x").sentence() == "(index 4, term 2: x)"
    assert Entry(1, 1).sentence() == "(index 1, term 1: empty)"
    assert new_proposal_entry("x").sentence() == "(x)"


def test_a_storage_response_names_the_thread_that_sent_it():
    message = Message(MessageType.STORAGE_APPEND_RESP, APPEND_THREAD, 2, 3, log_term=1, index=5)
    assert message.sentence() == "AppendThread->2 MsgStorageAppendResp term=3 index=5 logTerm=1"


@pytest.mark.parametrize(
    ("keys", "text"),
    [
        (prefix_range(""), "all keys"),
        (("a", FROM_KEY_RANGE_END), "keys from a"),
        (("a", "c"), "keys [a, c)"),
        (("a", ""), "a"),
    ],
)
def test_a_permission_is_described_without_nul_bytes(keys, text):
    revoke = RoleRevokePermission("reader", *keys)
    assert revoke.sentence() == f"revoke the permission of role reader on {text}"


def test_every_predefined_etcd_request_has_its_own_description():
    assert REQUEST_DESCRIPTIONS.keys() == PREDEFINED_REQUESTS.keys()
    assert len({AskFor("client 1", 1, name).sentence() for name in PREDEFINED_REQUESTS}) == len(
        PREDEFINED_REQUESTS
    )
    assert not any(
        UseLease("client 1", 1, use).sentence().endswith(use) for use in LEASE_OPERATIONS
    )


def test_a_list_request_names_its_namespace():
    assert describe_request(List("Pod", "shop/")) == "list Pod in namespace shop"
    assert describe_request(List("Pod")) == "list Pod"
