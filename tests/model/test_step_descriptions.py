"""Counterexample steps name their subjects in full and never show internal encodings."""

import pytest

from wavetank.model.apiserver.requests import List, describe
from wavetank.model.etcd.auth_requests import RoleRevokePermission
from wavetank.model.etcd.client_actions import AskFor
from wavetank.model.etcd.lease_actions import USES, UseLease
from wavetank.model.etcd.predefined_requests import DESCRIPTIONS, WISHES
from wavetank.model.etcd.requests import TO_THE_END, prefixed
from wavetank.model.raft.log import Entry, unplaced
from wavetank.model.raft.message import APPEND_THREAD, Message, MessageType


def test_an_entry_labels_its_index_and_term():
    assert Entry(2, 4, "x").sentence() == "(index 4, term 2: x)"
    assert Entry(1, 1).sentence() == "(index 1, term 1: empty)"
    assert unplaced("x").sentence() == "(x)"


def test_a_storage_response_names_the_thread_that_sent_it():
    message = Message(MessageType.STORAGE_APPEND_RESP, APPEND_THREAD, 2, 3, log_term=1, index=5)
    assert message.sentence() == "AppendThread->2 MsgStorageAppendResp term=3 index=5 logTerm=1"


@pytest.mark.parametrize(
    ("keys", "text"),
    [
        (prefixed(""), "all keys"),
        (("a", TO_THE_END), "keys from a"),
        (("a", "c"), "keys [a, c)"),
        (("a", ""), "a"),
    ],
)
def test_a_permission_is_described_without_nul_bytes(keys, text):
    revoke = RoleRevokePermission("reader", *keys)
    assert revoke.sentence() == f"revoke the permission of role reader on {text}"


def test_every_predefined_etcd_request_has_its_own_description():
    assert DESCRIPTIONS.keys() == WISHES.keys()
    assert len({AskFor("client 1", 1, name).sentence() for name in WISHES}) == len(WISHES)
    assert not any(UseLease("client 1", 1, use).sentence().endswith(use) for use in USES)


def test_a_list_request_names_its_namespace():
    assert describe(List("Pod", "shop/")) == "list Pod in namespace shop"
    assert describe(List("Pod")) == "list Pod"
