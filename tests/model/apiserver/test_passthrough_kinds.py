"""Kinds that no controller acts on, such as roles and network policies, are still validated."""

from __future__ import annotations

from typing import Any

import pytest

from tests.model.apiserver.conftest import Client

ACCESS = "/apis/rbac.authorization.k8s.io/v1"
NETWORK = "/apis/networking.k8s.io/v1"
BINDINGS = f"{ACCESS}/namespaces/default/rolebindings"
POLICIES = f"{NETWORK}/namespaces/default/networkpolicies"
READER = {"kind": "Role", "name": "reader"}


def test_role_binding_role_ref_is_defaulted_and_validated(client: Client) -> None:
    subjects = [{"kind": "ServiceAccount", "name": "a"}, {"kind": "User", "name": "eve"}]
    binding = {"metadata": {"name": "a:b"}, "roleRef": READER, "subjects": subjects}
    code, made = client.ask("POST", BINDINGS, binding)
    assert (code, made["roleRef"]["apiGroup"]) == (201, "rbac.authorization.k8s.io")
    assert [each.get("apiGroup", "") for each in made["subjects"]] == ["", ACCESS[6:-3]]
    other = {"roleRef": {"name": "writer"}}
    code, refused = client.ask("PATCH", f"{BINDINGS}/a:b", other, "application/merge-patch+json")
    assert (code, refused["details"]["causes"][0]["field"]) == (422, "roleRef")


def test_network_policy_types_default_to_ingress(client: Client) -> None:
    spec = {"podSelector": {}, "ingress": [{"ports": [{"port": 80}]}]}
    _, made = client.ask("POST", POLICIES, {"metadata": {"name": "a"}, "spec": spec})
    assert made["spec"]["policyTypes"] == ["Ingress"]
    assert made["spec"]["ingress"] == [{"ports": [{"port": 80, "protocol": "TCP"}]}]
    spec = {"podSelector": {}, "egress": [{}]}
    _, made = client.ask("POST", POLICIES, {"metadata": {"name": "b"}, "spec": spec})
    assert made["spec"]["policyTypes"] == ["Ingress", "Egress"]


ROLES = f"{ACCESS}/namespaces/default/roles"
BLOCK = {"cidr": "10.0.0.0/8", "except": ["10.0.0.0/8"]}


@pytest.mark.parametrize(
    ("path", "said", "field"),
    [
        (ROLES, {"rules": [{"apiGroups": [""], "resources": ["pods"]}]}, "rules[0].verbs"),
        (ROLES, {"rules": [{"verbs": ["get"], "nonResourceURLs": ["/"]}]}, "rules[0].nonRes"),
        (BINDINGS, {"roleRef": {"kind": "Group", "name": "a"}}, "roleRef.kind"),
        (BINDINGS, {"roleRef": READER, "subjects": [{"kind": "X", "name": "a"}]}, "subjects[0]"),
        (POLICIES, {"spec": {"podSelector": {}, "policyTypes": ["In"]}}, "spec.policyTypes[0]"),
        (
            POLICIES,
            {"spec": {"podSelector": {}, "ingress": [{"from": [{"ipBlock": BLOCK}]}]}},
            "spec.ingress[0].from[0].ipBlock.except[0]",
        ),
        (f"{NETWORK}/ingressclasses", {"spec": {"controller": "nginx"}}, "spec.controller"),
    ],
)
def test_invalid_object_is_rejected_with_its_field(
    client: Client, path: str, said: dict[str, Any], field: str
) -> None:
    code, refused = client.ask("POST", path, {"metadata": {"name": "a"}} | said)
    (cause,) = refused["details"]["causes"]
    assert (code, cause["field"][: len(field)]) == (422, field)
