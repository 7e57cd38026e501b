"""Admission policies, and the checks of a CustomResourceDefinition and its objects."""

import json

import pytest

from tests.programs.serve.api_client import Client, workload_spec
from wavetank.model.api.structural.cel_compilation import compile_error
from wavetank.model.cluster.clients import Call

ITEM = {"type": "object", "properties": {"name": {"type": "string"}}}
SPEC = {
    "type": "object",
    "properties": {
        "size": {"type": "integer"},
        "max-size": {"type": "integer"},
        "items": {"type": "array", "items": ITEM},
        "byName": {"type": "object", "additionalProperties": ITEM},
    },
}


@pytest.mark.parametrize(
    "rule",
    [
        "self.size <= self.max__dash__size && self.size >= oldSelf.size",
        "self.items.all(a, self.items.exists_one(b, a.name == b.name))",
        "self.byName.all(key, value, key != '') && self.byName.any.name != self.byName['x'].name",
        "self.?items.orValue([]).size() < 1e3 // it's self.fine",
        r"""self.items.filter(i, has(i.name))[0].name.matches(r'^\(self.x') || type(1) == int""",
        "cel.bind(n, self.size, n > 0) && {'a': 1}.a == 1 && !format.dns1123Label().validate('')",
    ],
)
def test_a_valid_rule_compiles(rule):
    assert compile_error(rule, SPEC) == ""


@pytest.mark.parametrize(
    ("rule", "error"),
    [
        ("self.sise > 0", "undefined field 'sise'"),
        ("has(oldSelf.items[0].nme)", "undefined field 'nme'"),
        ("self.items.all(each, each.nme != '')", "undefined field 'nme'"),
        ("self.byName.a.nme == ''", "undefined field 'nme'"),
        ("size > 0", "undeclared reference to 'size'"),
        ("(self.size > 0", "Syntax error"),
        ("self.size > 0)", "Syntax error"),
        ("self.size >", "Syntax error"),
    ],
)
def test_an_invalid_rule_does_not_compile(rule, error):
    assert error in compile_error(rule, SPEC)


def define_jars(client, schema):
    version = {"name": "v1", "served": True, "storage": True, "subresources": {"status": {}}}
    spec = {"group": "example.com", "scope": "Cluster", "names": {"kind": "Jar", "plural": "jars"}}
    spec["versions"] = [version | {"schema": {"openAPIV3Schema": {"type": "object", **schema}}}]
    return client.post("customresourcedefinitions", "jars.example.com", spec=spec)


def test_a_definition_with_a_misspelt_field_in_a_rule_is_rejected():
    client = Client()
    for rule, code in (("self.spec.sise > 0", 422), ("self.metadata.name != ''", 201)):
        schema = {"properties": {"spec": SPEC}, "x-kubernetes-validations": [{"rule": rule}]}
        assert define_jars(client, schema).code == code


def test_an_empty_status_in_an_update_is_ignored():
    client, path = Client(), "/apis/example.com/v1/jars"
    define_jars(client, {"x-kubernetes-preserve-unknown-fields": True})
    jar = {"metadata": {"name": "a"}, "spec": {"size": 1}}
    created = client.session.call(Call("test", "POST", path, body=json.dumps(jar))).body
    version = created["metadata"]["resourceVersion"]
    jar["metadata"] |= {"resourceVersion": version, "finalizers": ["example.com/x"]}
    body = json.dumps(jar | {"status": {}})
    updated = client.session.call(Call("test", "PUT", f"{path}/a", body=body)).body
    assert updated["metadata"]["generation"] == 1 and "status" not in updated


@pytest.fixture
def client():
    pytest.importorskip("cel")
    client = Client()
    yield client
    client.assert_no_violation()


def create_bound_policy(client, resource, validation, binding=None, **policy):
    rule = {"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["CREATE", "UPDATE"]}
    policy["matchConstraints"] = {"resourceRules": [rule | {"resources": [resource]}]}
    client.create("validatingadmissionpolicies", "p", spec=policy | {"validations": [validation]})
    binding = {"policyName": "p", "validationActions": ["Deny"], **(binding or {})}
    client.create("validatingadmissionpolicybindings", "b", spec=binding)


def deploy(client, name, replicas):
    return client.post("deployments", name, spec=workload_spec() | {"replicas": replicas})


@pytest.mark.slow
def test_a_policy_denies_with_its_parameters_and_variables(client):
    create_bound_policy(
        client,
        "deployments",
        {
            "expression": "object.spec.replicas <= variables.limit",
            "messageExpression": "'at most ' + params.data.limit",
            "reason": "Forbidden",
        },
        {"paramRef": {"name": "limits", "parameterNotFoundAction": "Deny"}},
        paramKind={"apiVersion": "v1", "kind": "ConfigMap"},
        variables=[{"name": "limit", "expression": "int(params.data.limit)"}],
        matchConditions=[{"name": "c", "expression": "object.metadata.name != 'exempt'"}],
    )
    assert "no params found" in deploy(client, "early", 0).body["message"]
    client.create("configmaps", "limits", data={"limit": "0"})
    denied = deploy(client, "big", 1)
    assert denied.code == 403 and denied.body["message"].endswith("denied request: at most 0")
    assert deploy(client, "small", 0).ok and deploy(client, "exempt", 1).ok
    assert client.send("PATCH", "deployments/small", {"spec": {"replicas": 1}}).code == 403


@pytest.mark.slow
def test_a_policy_applies_to_the_pods_of_controllers(client):
    create_bound_policy(client, "pods", {"expression": "'team' in object.metadata.labels"})
    assert deploy(client, "web", 1).ok and client.names("pods") == []
    conditions = client.get("deployments/web")["status"]["conditions"]
    assert any("failed expression" in each["message"] for each in conditions)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("expression", "binding", "policy", "code", "warns"),
    [
        ("false", {"validationActions": ["Warn"]}, {}, 201, True),
        ("false", {"matchResources": {"objectSelector": {"matchLabels": {"a": "b"}}}}, {}, 201, 0),
        ("object.nothing == 1", {}, {}, 422, False),
        ("object.nothing == 1", {}, {"failurePolicy": "Ignore"}, 201, False),
    ],
)
def test_actions_selectors_and_failure_policies(client, expression, binding, policy, code, warns):
    create_bound_policy(client, "secrets", {"expression": expression}, binding, **policy)
    response = client.post("secrets", "s")
    assert (response.code, "Warning" in response.headers) == (code, warns)


def test_an_expression_that_is_not_evaluated_is_reported(client):
    create_bound_policy(
        client, "secrets", {"expression": "authorizer.path('/x').check('get').allowed()"}
    )
    assert client.post("secrets", "s").ok
    assert "authorizer" in client.session.notices[0]
