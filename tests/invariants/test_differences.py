"""Evidence names the fields in which two values differ."""

from attrs import evolve

from wavetank.invariants.differences import describe_differences
from wavetank.model.cluster.config import web_deployment


def test_nested_fields_and_map_keys_are_named():
    found, expected = web_deployment(2), web_deployment(3)
    found = evolve(
        found, metadata=evolve(found.metadata, labels=found.metadata.labels.set("a", "b"))
    )
    assert describe_differences(found, expected) == (
        "metadata.labels.a is 'b', expected None; spec.replicas is 2, expected 3"
    )
    assert describe_differences(expected, web_deployment(3)) == ""
