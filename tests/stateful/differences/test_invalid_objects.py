"""A pass warns of an object that Kubernetes may reject, in the runs that have one."""

import pytest

from tests.checks import small_inputs as small
from tests.stateful.clients.kubectl.test_kubectl_requests import policy, webhook_in
from tests.stateful.differences.runs import warnings_of
from wavetank.stateful.passes.weak_passes import note_differences

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
    pytest.mark.filterwarnings("ignore:uncompiled-cel"),
]


def definition(**size):
    root = {"type": "object", "properties": {"size": {"type": "integer", **size}}}
    versions = [
        {"name": name, "served": True, "storage": name == "v1", "schema": {"openAPIV3Schema": root}}
        for name in ("v1", "v2")
    ]
    names = {"kind": "Ship", "plural": "ships"}
    spec = {"group": "a.io", "scope": "Namespaced", "names": names, "versions": versions}
    version = "apiextensions.k8s.io/v1"
    return small.obj("CustomResourceDefinition", "ships.a.io", apiVersion=version, spec=spec)


def device_claim(**request):
    requests = [{"name": "a", "exactly": {"deviceClassName": "gpu", **request}}]
    spec = {"devices": {"requests": requests}}
    return small.obj("ResourceClaim", "c", apiVersion="resource.k8s.io/v1", spec=spec)


@pytest.mark.parametrize("expression", ["True", "true.", "/a", "object.a = 1", "object.a == 1"])
def test_an_expression_of_a_policy(start, expression):
    pytest.importorskip("cel")
    found = warnings_of(start(*policy("secrets", expression)))
    assert ("may not compile" in found) is (expression != "object.a == 1")


def test_a_valid_expression_that_is_not_evaluated(start, is_met):
    pytest.importorskip("cel")
    expressions = [
        'authorizer.group("a").resource("b").check("get").allowed()',
        'object.?spec.labels[?"a"].hasValue()',
        'cel.bind(a, url(object.a), a.getHost() == "a")',
    ]
    typo = ' && "a".startWith("a")' if is_met else ""
    webhook = webhook_in("other")
    webhook["webhooks"][0]["matchConditions"] = [
        {"name": f"a{number}", "expression": each + typo} for number, each in enumerate(expressions)
    ]
    assert warnings_of(start(webhook)).count("may not compile") == 3 * is_met


def test_the_expressions_of_other_kinds(start, is_met):
    expression = "TRUE" if is_met else "true"
    cluster = start(
        definition(**{"x-kubernetes-validations": [{"rule": expression}]}),
        device_claim(selectors=[{"cel": {"expression": expression}}]),
    )
    webhook = webhook_in("other")
    webhook["webhooks"][0]["matchConditions"] = [{"name": "a", "expression": expression}]
    assert cluster.kubectl.apply(webhook)
    assert warnings_of(cluster).count("may not compile") == 3 * is_met


def test_only_the_first_run_checks_the_initial_objects(start):
    execution = start(device_claim(selectors=[{"cel": {"expression": "TRUE"}}]))._wavetank
    gaps = {}
    note_differences(execution, gaps)
    [cause] = filter(None, gaps.values())
    del gaps[cause]
    note_differences(execution, gaps)
    assert not any(gaps.values())
