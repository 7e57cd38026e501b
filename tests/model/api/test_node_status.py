"""A node's readiness is text, which has no truth value."""

import pytest

from wavetank.model.api.meta import Condition
from wavetank.model.api.node import NodeStatus


@pytest.mark.parametrize("status", ["True", "False", "Unknown"])
def test_readiness_compares_as_text_and_has_no_truth_value(status):
    ready = NodeStatus(conditions=(Condition("Ready", status),)).ready
    assert ready == status
    with pytest.raises(TypeError, match='ready == "True"'):
        bool(ready)


def test_a_node_without_the_condition_is_not_ready():
    assert NodeStatus().ready == "Unknown"
