"""The kubelet refuses malformed image names, and root under ``runAsNonRoot``."""

import pytest

from wavetank.model.api.codec import decode
from wavetank.model.api.pod import PodSpec
from wavetank.model.kubelet.container_validation import (
    is_valid_image_name,
    violates_run_as_non_root,
)

DIGEST = "sha256:" + "a" * 64


@pytest.mark.parametrize(
    "image",
    ["web", "a/b__c:V1.2_x", "Example.com:5000/a", "[::1]:80/a", f"a:v1@{DIGEST}", "a:${TAG}"],
)
def test_valid_image_names_and_placeholders_are_accepted(image):
    assert is_valid_image_name(image)


@pytest.mark.parametrize(
    "image",
    ["web:", ":v1", "/web", "a//b", "a/Web", "a:1+b", f"a:{DIGEST}", "a@sha256:1", "a:<nil>"],
)
def test_malformed_image_names_are_refused(image):
    assert not is_valid_image_name(image)


@pytest.mark.parametrize(
    ("of_pod", "of_container", "is_refused"),
    [
        ({"runAsNonRoot": True}, {"runAsUser": 0}, True),
        ({"runAsUser": 0}, {"runAsNonRoot": True}, True),
        ({"runAsNonRoot": True}, {"runAsUser": 0, "runAsNonRoot": False}, False),
        ({"runAsNonRoot": True, "runAsUser": 0}, {"runAsUser": 1}, False),
        ({"runAsNonRoot": True}, {}, False),
    ],
)
def test_a_container_overrides_the_security_context_of_its_pod(of_pod, of_container, is_refused):
    container = {"name": "web", "image": "web", "securityContext": of_container}
    spec = decode(PodSpec, {"securityContext": of_pod, "containers": [container]})
    assert violates_run_as_non_root(spec, spec.containers[0]) == is_refused
