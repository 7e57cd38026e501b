"""Custom resources among manifests are held to the schema of their definition there."""

from __future__ import annotations

from typing import Any

import pytest

from wavetank.core.errors import BadInput
from wavetank.manifests.read import read_manifests_text
from wavetank.model.api.json_mapping import thaw

DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ships.sea.io}
spec:
  group: sea.io
  names: {kind: Ship, plural: ships}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec: {type: object, properties: {masts: {type: integer, default: 3}}}
---
apiVersion: sea.io/v1
kind: Ship
metadata: {name: vasa}
spec: """


def ship(spec: str) -> Any:
    return read_manifests_text([("ship.yaml", DEFINITION + spec)]).objects[1]


def test_custom_resource_gets_the_defaults_of_its_crd() -> None:
    assert thaw(ship("{}").spec) == {"masts": 3}


@pytest.mark.parametrize(
    ("spec", "why"),
    [("{masts: two}", "spec.masts: .* must be of type integer"), ("{oars: 2}", "unknown field")],
)
def test_schema_violation_is_reported_with_its_line(spec: str, why: str) -> None:
    with pytest.raises(BadInput, match=rf"ship.yaml: .*Ship vasa.*line 22.*{why}"):
        ship(spec)


def test_custom_resource_is_validated_by_cel_rules() -> None:
    pytest.importorskip("cel", reason="pip install 'wavetank[cel]'")
    ruled = DEFINITION.replace("default: 3", "x-kubernetes-validations: [{rule: self < 5}]")
    with pytest.raises(BadInput, match="masts: failed rule: self < 5"):
        read_manifests_text([("ship.yaml", ruled + "{masts: 7}")])
