"""An object is not rejected for what is filled in before it reaches a cluster."""

import pytest

from tests.manifests.repository.layouts import read
from tests.manifests.repository.test_deployer_findings import (
    check,
    layout,
    release,
    sync,
    variables,
)
from wavetank.manifests.unread import UnreadReason

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("kustomize")]

FRAGMENT = """
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: NAME}
spec: {suspend: true}
"""
MISSING = ("gitops-field-missing", "warning")


@pytest.mark.parametrize(
    ("path", "name", "is_refused"),
    [
        ("laptop/patches/apps/pause.yaml", "other", False),
        ("laptop/pause.yaml", "web", False),
        ("laptop/pause.yaml", "other", True),
        ("web/patches/pause.yaml", "web", True),  # Flux applies this directory
    ],
)
def test_a_patch_needs_no_required_field_unless_it_is_deployed(path, name, is_refused):
    files = layout(sync()) | {path: FRAGMENT.replace("NAME", name)}
    assert (MISSING in check(files)) == is_refused


@pytest.mark.parametrize(("folder", "is_refused"), [("cache/base", False), ("web/base", True)])
def test_a_base_needs_no_required_field_unless_it_is_deployed(folder, is_refused):
    base = {"kustomization.yaml": "resources: [a.yaml]", "a.yaml": release("values: {}")}
    files = layout(sync()) | {f"{folder}/{name}": text for name, text in base.items()}
    assert (MISSING in check(files)) == is_refused


@pytest.mark.parametrize(
    ("field", "expected"),
    [
        ("clusterIP: '${IP}'", UnreadReason.UNAVAILABLE),
        ("loadBalancerSourceRanges: ['${OFFICE}']", UnreadReason.UNAVAILABLE),
        ("clusterIP: ten, loadBalancerIP: '${IP}'", UnreadReason.INVALID),
    ],
)
def test_a_placeholder_is_found_if_its_error_has_another_path(field, expected):
    service = "apiVersion: v1\nkind: Service\nmetadata: {name: fixed, namespace: shop}\n"
    service += f"spec: {{ports: [{{port: 80}}], type: LoadBalancer, {field}}}"
    files = layout(sync(variables("absent", "Secret"))) | {"web/fixed.yaml": service}
    (environment,) = read(files).environments
    unread = {each.title: each.obstacle for each in environment.manifests().unread}
    assert unread["Service shop/fixed"] is expected
