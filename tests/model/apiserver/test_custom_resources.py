"""Custom resources over HTTP: examples of how the definition's schema is applied."""

from __future__ import annotations

from typing import Any

import pytest

from tests.model.apiserver.conftest import Client
from wavetank.model.api.structural.cel_rules import load_cel_evaluator
from wavetank.model.apiserver.admission.config import Admission

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
SHIPS = "/apis/sea.example.com/v1/namespaces/default/ships"
MERGE = "application/merge-patch+json"
APPLY = "application/apply-patch+yaml"


def create_crd(client: Client, spec: dict[str, Any], **version: Any) -> None:
    """Ships, with this schema of their spec."""
    schema = {"type": "object", "properties": {"spec": spec, "status": KEEPS}}
    first = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    defined = {
        "metadata": {"name": "ships.sea.example.com"},
        "spec": {
            "group": "sea.example.com",
            "names": {"kind": "Ship", "plural": "ships"},
            "scope": "Namespaced",
            "versions": [first | version],
        },
    }
    code, made = client.ask("POST", DEFINITIONS, defined)
    assert code == 201, made


KEEPS = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}


def struct(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties}


def ship(**spec: Any) -> dict[str, Any]:
    return {
        "apiVersion": "sea.example.com/v1",
        "kind": "Ship",
        "metadata": {"name": "vasa"},
        "spec": spec,
    }


def test_a_definition_is_served_at_once(client: Client) -> None:
    create_crd(client, struct())
    _, found = client.ask("GET", f"{DEFINITIONS}/ships.sea.example.com")
    conditions = {each["type"]: each["status"] for each in found["status"]["conditions"]}
    assert conditions == {"NamesAccepted": "True", "Established": "True"}
    assert client.ask("GET", SHIPS)[0] == 200


def test_unknown_fields_are_pruned_and_defaults_filled_in(client: Client) -> None:
    create_crd(client, struct(masts={"type": "integer", "default": 3}, crew=struct(), cargo=KEEPS))
    sent = ship(crew={"captain": "S"}, cargo={"guns": 64}, oars=2)
    code, made = client.ask("POST", SHIPS, sent)
    assert (code, made["spec"]) == (201, {"crew": {}, "cargo": {"guns": 64}, "masts": 3})
    _, refused = client.ask("POST", f"{SHIPS}?fieldValidation=Strict", sent)
    assert refused["message"] == (
        'strict decoding error: unknown field "spec.crew.captain", unknown field "spec.oars"'
    )


def test_a_default_that_came_later_shows_in_old_objects(client: Client) -> None:
    create_crd(client, struct())
    client.ask("POST", SHIPS, ship())
    later = {"name": "v1", "served": True, "storage": True}
    schema = struct(spec=struct(flag={"type": "string", "default": "blue"}))
    patch = {"spec": {"versions": [later | {"schema": {"openAPIV3Schema": schema}}]}}
    assert client.ask("PATCH", f"{DEFINITIONS}/ships.sea.example.com", patch, MERGE)[0] == 200
    assert client.ask("GET", f"{SHIPS}/vasa")[1]["spec"] == {"flag": "blue"}
    assert client.ask("GET", SHIPS)[1]["items"][0]["spec"] == {"flag": "blue"}


@pytest.mark.parametrize(
    ("schema", "value", "field", "reason"),
    [
        ({"type": "integer"}, "3", "spec.it", "FieldValueTypeInvalid"),
        ({"type": "integer", "maximum": 5}, 9, "spec.it", "FieldValueInvalid"),
        ({"type": "integer", "minimum": 5, "exclusiveMinimum": True}, 5, "spec.it", "Invalid"),
        ({"type": "string", "enum": ["a", "b"]}, "c", "spec.it", "FieldValueNotSupported"),
        ({"type": "string", "pattern": "^[a-z]+$"}, "a\n", "spec.it", "FieldValueInvalid"),
        ({"type": "string", "maxLength": 2}, "abc", "spec.it", "FieldValueTooLong"),
        ({"type": "string", "format": "date-time"}, "today", "spec.it", "FieldValueTypeInvalid"),
        ({"x-kubernetes-int-or-string": True}, True, "spec.it", "FieldValueTypeInvalid"),
        (struct() | {"required": ["of"]}, {}, "spec.it.of", "FieldValueRequired"),
        (
            {"type": "array", "items": {"type": "string"}, "maxItems": 1},
            ["a", "b"],
            "spec.it",
            "FieldValueTooMany",
        ),
        ({"type": "array", "items": {"type": "string"}}, ["a", 2], "spec.it[1]", "TypeInvalid"),
        (
            {"type": "array", "items": {"type": "string"}, "x-kubernetes-list-type": "set"},
            ["a", "a"],
            "spec.it[1]",
            "FieldValueDuplicate",
        ),
        (
            {
                "type": "array",
                "items": struct(name={"type": "string"}, size={"type": "integer"})
                | {"required": ["name"]},
                "x-kubernetes-list-type": "map",
                "x-kubernetes-list-map-keys": ["name"],
            },
            [{"name": "a", "size": 1}, {"name": "a", "size": 2}],
            "spec.it[1]",
            "FieldValueDuplicate",
        ),
        (
            {"type": "integer", "oneOf": [{"minimum": 3}, {"maximum": 5}]},
            4,
            "spec.it",
            "FieldValueInvalid",
        ),
        ({"type": "integer", "not": {"minimum": 3}}, 4, "spec.it", "FieldValueInvalid"),
        (
            KEEPS | {"x-kubernetes-embedded-resource": True},
            {"kind": "Pod"},
            "spec.it.apiVersion",
            "FieldValueRequired",
        ),
    ],
)
def test_schema_violation_is_rejected_with_field_and_reason(
    client: Client, schema: dict[str, Any], value: Any, field: str, reason: str
) -> None:
    create_crd(client, struct(it=schema))
    code, refused = client.ask("POST", SHIPS, ship(it=value))
    assert (code, refused["reason"]) == (422, "Invalid")
    (cause,) = refused["details"]["causes"]
    assert (cause["field"], cause["reason"].endswith(reason)) == (field, True)


def test_validation_ratcheting_accepts_unchanged_fields(client: Client) -> None:
    create_crd(client, struct(masts={"type": "integer"}, flag={"type": "string"}))
    client.ask("POST", SHIPS, ship(masts=9))
    at = f"{DEFINITIONS}/ships.sea.example.com"
    bound = [{"op": "add", "path": f"{MASTS}/maximum", "value": 3}]
    assert client.ask("PATCH", at, bound, "application/json-patch+json")[0] == 200
    assert client.ask("PATCH", f"{SHIPS}/vasa", {"spec": {"flag": "blue"}}, MERGE)[0] == 200
    assert client.ask("PATCH", f"{SHIPS}/vasa", {"spec": {"masts": 8}}, MERGE)[0] == 422


MASTS = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/masts"


def test_status_subresource_is_updated_separately(client: Client) -> None:
    create_crd(client, struct(masts={"type": "integer"}), subresources={"status": {}})
    _, made = client.ask("POST", SHIPS, ship(masts=3) | {"status": {"afloat": True}})
    assert "status" not in made
    change = {"metadata": {"labels": {"a": "b"}}, "spec": {"masts": 1}, "status": {"afloat": False}}
    _, sunk = client.ask("PATCH", f"{SHIPS}/vasa/status", change, MERGE)
    assert (sunk["spec"], sunk["status"]) == ({"masts": 3}, {"afloat": False})
    assert (sunk["metadata"]["generation"], "labels" in sunk["metadata"]) == (1, False)


def test_a_custom_kind_can_be_scaled(client: Client) -> None:
    scale = {
        "specReplicasPath": ".spec.boats",
        "statusReplicasPath": ".status.boats",
        "labelSelectorPath": ".status.selector",
    }
    create_crd(
        client, struct(boats={"type": "integer"}), subresources={"status": {}, "scale": scale}
    )
    client.ask("POST", SHIPS, ship(boats=2))
    status = {"status": {"boats": 1, "selector": "of=vasa"}}
    client.ask("PATCH", f"{SHIPS}/vasa/status", status, MERGE)
    _, found = client.ask("GET", f"{SHIPS}/vasa/scale")
    assert found["spec"] == {"replicas": 2}
    assert found["status"] == {"replicas": 1, "selector": "of=vasa"}
    code, _ = client.ask("PATCH", f"{SHIPS}/vasa/scale", {"spec": {"replicas": 5}}, MERGE)
    assert (code, client.ask("GET", f"{SHIPS}/vasa")[1]["spec"]) == (200, {"boats": 5})


def test_object_is_served_in_the_requested_version(client: Client) -> None:
    create_crd(client, struct(masts={"type": "integer"}))
    schema = struct(spec=struct(masts={"type": "integer"}, flag={"default": "x", "type": "string"}))
    second = {"name": "v2", "served": True, "storage": False, "schema": {"openAPIV3Schema": schema}}
    more = [{"op": "add", "path": "/spec/versions/-", "value": second}]
    at = f"{DEFINITIONS}/ships.sea.example.com"
    assert client.ask("PATCH", at, more, "application/json-patch+json")[0] == 200
    client.ask("POST", SHIPS, ship(masts=3))
    _, found = client.ask("GET", f"{SHIPS.replace('/v1/', '/v2/')}/vasa")
    assert found["apiVersion"] == "sea.example.com/v2"
    assert found["spec"] == {"masts": 3}, "defaults are those of the stored version"


def test_two_managers_own_entries_of_one_list(client: Client) -> None:
    guns = {
        "type": "array",
        "items": struct(name={"type": "string"}, pounds={"type": "integer"})
        | {"required": ["name"]},
        "x-kubernetes-list-type": "map",
        "x-kubernetes-list-map-keys": ["name"],
    }
    create_crd(client, struct(guns=guns))
    for manager, name in (("a", "bow"), ("b", "stern")):
        sent = ship(guns=[{"name": name, "pounds": 24}])
        code, made = client.ask("PATCH", f"{SHIPS}/vasa?fieldManager={manager}", sent, APPLY)
        assert code in (200, 201)
    assert [each["name"] for each in made["spec"]["guns"]] == ["bow", "stern"]
    taken = ship(guns=[{"name": "bow", "pounds": 12}])
    assert client.ask("PATCH", f"{SHIPS}/vasa?fieldManager=b", taken, APPLY)[0] == 409


def test_update_requires_a_resource_version(client: Client) -> None:
    create_crd(client, struct())
    client.ask("POST", SHIPS, ship())
    assert client.ask("PUT", f"{SHIPS}/vasa", ship())[0] == 422


def test_unevaluated_cel_rules_produce_a_warning(client: Client) -> None:
    rules = [{"rule": "self.masts > 1", "message": "too few"}]
    create_crd(client, struct(masts={"type": "integer"}) | {"x-kubernetes-validations": rules})
    answer = client.answer("POST", SHIPS, ship(masts=1))
    assert answer.code == 201
    assert (
        "x-kubernetes-validations: rule not evaluated: self.masts > 1" in answer.headers["Warning"]
    )


def test_deleted_crd_is_removed_with_its_last_object(client: Client) -> None:
    create_crd(client, struct())
    client.ask("POST", SHIPS, ship())
    held = ship() | {"metadata": {"name": "held", "finalizers": ["example.com/harbour"]}}
    client.ask("POST", SHIPS, held)
    at = f"{DEFINITIONS}/ships.sea.example.com"
    _, going = client.ask("DELETE", at)
    assert going["metadata"]["finalizers"] == ["customresourcecleanup.apiextensions.k8s.io"]
    assert [each["metadata"]["name"] for each in client.ask("GET", SHIPS)[1]["items"]] == ["held"]
    client.ask("PATCH", f"{SHIPS}/held", {"metadata": {"finalizers": None}}, MERGE)
    assert client.ask("GET", at)[0] == 404
    create_crd(client, struct())
    assert client.ask("GET", SHIPS)[1]["items"] == []


@pytest.mark.parametrize(
    ("policy", "finalizer"), [("Orphan", "orphan"), ("Foreground", "foregroundDeletion")]
)
def test_deleted_crd_keeps_the_policy_of_an_earlier_deletion(
    client: Client, policy: str, finalizer: str
) -> None:
    create_crd(client, struct())
    client.ask("POST", SHIPS, ship())
    client.ask("DELETE", f"{SHIPS}/vasa", {"propagationPolicy": policy})
    client.ask("DELETE", f"{DEFINITIONS}/ships.sea.example.com")
    code, kept = client.ask("GET", f"{SHIPS}/vasa")
    assert code == 200
    assert kept["metadata"]["finalizers"] == [finalizer]


def test_crd_status_records_stored_versions(client: Client) -> None:
    create_crd(client, struct())
    at = f"{DEFINITIONS}/ships.sea.example.com"
    second = {"name": "v2", "served": True, "storage": True}
    second["schema"] = {"openAPIV3Schema": struct()}
    change = [
        {"op": "replace", "path": "/spec/versions/0/storage", "value": False},
        {"op": "add", "path": "/spec/versions/-", "value": second},
    ]
    _, changed = client.ask("PATCH", at, change, "application/json-patch+json")
    assert changed["status"]["storedVersions"] == ["v1", "v2"]


def test_a_field_that_is_not_declared_cannot_be_applied(client: Client) -> None:
    create_crd(client, struct(masts={"type": "integer"}))
    code, refused = client.ask("PATCH", f"{SHIPS}/vasa?fieldManager=a", ship(oars=1), APPLY)
    assert (code, ".spec.oars: field not declared in schema" in refused["message"]) == (500, True)


# -- rules in CEL -------------------------------------------------------------------------------


@pytest.fixture
def strict() -> Client:
    """A client of a server that can evaluate rules."""
    pytest.importorskip("cel", reason="needs the extra cel")
    client = Client()
    client.server.admission = Admission(rules=load_cel_evaluator())
    return client


def create_crd_with_rule(client: Client, rule: str, **said: str) -> None:
    fields = struct(masts={"type": "integer"}, load={"type": "number"}, flag={"type": "string"})
    create_crd(client, fields | {"x-kubernetes-validations": [{"rule": rule} | said]})


@pytest.mark.slow
def test_failed_cel_rule_returns_its_message(strict: Client) -> None:
    create_crd_with_rule(strict, "self.masts > 1", message="too few", reason="FieldValueForbidden")
    assert strict.ask("POST", SHIPS, ship(masts=2))[0] == 201
    code, refused = strict.ask("POST", SHIPS, ship(masts=1))
    assert (code, refused["details"]["causes"]) == (
        422,
        [{"field": "spec", "reason": "FieldValueForbidden", "message": "Forbidden: too few"}],
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rule", "spec", "why"),
    [
        ("self.load / 2.0 < 1.0", {"load": 3}, "failed rule: self.load / 2.0 < 1.0"),
        ("self.flag.find('[0-9]+') == ''", {"flag": "a1"}, "failed rule: "),
        ("self.masts > 1", {}, "rule evaluation error: no such key: masts"),
    ],
)
def test_a_rule_is_evaluated_as_cel_does(
    strict: Client, rule: str, spec: dict[str, Any], why: str
) -> None:
    create_crd_with_rule(strict, rule)
    _, refused = strict.ask("POST", SHIPS, ship(**spec))
    assert refused["details"]["causes"][0]["message"].startswith(f"Invalid value: {why}")


def test_transition_rule_applies_only_to_updates(strict: Client) -> None:
    create_crd_with_rule(strict, "self.masts >= oldSelf.masts", message="masts only grow")
    assert strict.ask("POST", SHIPS, ship(masts=3))[0] == 201
    assert strict.ask("PATCH", f"{SHIPS}/vasa", {"spec": {"masts": 4}}, MERGE)[0] == 200
    assert strict.ask("PATCH", f"{SHIPS}/vasa", {"spec": {"masts": 2}}, MERGE)[0] == 422


def test_cel_rules_are_skipped_for_a_value_of_the_wrong_type(strict: Client) -> None:
    create_crd_with_rule(strict, "self.masts > 1")
    _, refused = strict.ask("POST", SHIPS, ship(masts="many"))
    assert [each["field"] for each in refused["details"]["causes"]] == ["spec.masts", "<nil>"]


def test_cel_rule_with_an_unsupported_function_produces_a_warning(strict: Client) -> None:
    create_crd_with_rule(strict, "quantity(self.flag).isInteger()")
    warning = strict.answer("POST", SHIPS, ship(flag="1")).headers["Warning"]
    assert "rule not evaluated: quantity(self.flag).isInteger()" in warning
