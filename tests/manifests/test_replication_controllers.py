"""A ReplicationController is read as a ReplicaSet, but its errors are about what was written."""

import pytest

from tests.checks.small_inputs import as_text, obj, template
from wavetank import BadInput
from wavetank.manifests.read import read_manifests_text


def controller(**spec):
    pods = template("web", (), None, None)
    return obj("ReplicationController", "web", spec={"template": pods, **spec})


@pytest.mark.parametrize(
    ("objects", "message"),
    [
        ([controller(replicas=-1)], "spec.replicas"),
        ([controller(replica=1)], "spec.replica"),
        ([controller(selector={"app": 1})], "spec.selector"),
        ([controller(selector={"app": "db"})], "spec.template.metadata.labels"),
        ([controller() | {"apiVersion": "apps/v1"}], "use v1"),
        ([controller(), controller()], "duplicate"),
    ],
)
def test_an_error_names_the_written_kind(objects, message):
    with pytest.raises(BadInput, match=message) as error:
        read_manifests_text([("web.yaml", as_text(objects))])
    assert "ReplicationController" in str(error.value)
    assert "ReplicaSet" not in str(error.value) and "matchLabels" not in str(error.value)
