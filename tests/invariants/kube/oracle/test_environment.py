"""The reference and the model compute the documented environment of a container."""

import pytest

from wavetank.invariants.kube.oracle.environment import variables_of
from wavetank.model.api.codec import decode
from wavetank.model.api.pod import Container
from wavetank.model.machines.environment import container_environment
from wavetank.model.machines.shell_words import UNKNOWN


@pytest.mark.parametrize("compute", [variables_of, container_environment])
def test_variables_follow_precedence_and_references(compute):
    def from_key(name, config_map, key):
        return {"name": name, "valueFrom": {"configMapKeyRef": {"name": config_map, "key": key}}}

    fields = {
        "name": "web",
        "envFrom": [{"configMapRef": {"name": "c"}, "prefix": "P_"}, {"secretRef": {"name": "s"}}],
        "env": [
            {"name": "P_A", "value": "$(P_B) $$(P_B) $(KEY)"},
            from_key("KEY", "c", "A"),
            from_key("ABSENT", "c", "Z"),
            from_key("UNREAD", "other", "A"),
        ],
    }
    assert dict(compute(decode(Container, fields), {"c": {"A": "1", "B": "2"}})) == {
        "P_A": "2 $(P_B) $(KEY)",
        "P_B": "2",
        "KEY": "1",
        "UNREAD": UNKNOWN,
        UNKNOWN: "",
    }
