"""A node's readiness is text, and true only if the node is Ready."""

import pytest

from wavetank.model.api.meta import Condition
from wavetank.model.api.node import NodeStatus

pytestmark = pytest.mark.filterwarnings("ignore:the truth value of a condition")


@pytest.mark.parametrize("status", ["True", "False", "Unknown"])
def test_readiness_compares_as_text_and_is_true_only_if_ready(status):
    ready = NodeStatus(conditions=(Condition("Ready", status),)).ready
    assert ready == status
    assert bool(ready) is (status == "True")


def test_a_node_without_the_condition_is_not_ready():
    assert not NodeStatus().ready
