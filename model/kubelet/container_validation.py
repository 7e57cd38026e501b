"""Containers that the kubelet refuses to create, whatever exists in the cluster.

Models ``ParseNormalizedNamed`` (github.com/distribution/reference), which the image manager calls,
and ``verifyRunAsNonRoot`` (pkg/kubelet/kuberuntime). Images are not inspected, so their user is
assumed not to be root. A placeholder such as ``${IMAGE}`` is assumed to become a valid name.
"""

from __future__ import annotations

import re
from functools import lru_cache

from wavetank.model.api.pod import Container, PodSpec
from wavetank.model.api.untyped_fields import within

INVALID_IMAGE, CONFIG_ERROR = "InvalidImageName", "CreateContainerConfigError"

_HOST = r"[a-zA-Z0-9](?:[-a-zA-Z0-9]*[a-zA-Z0-9])?"
_PART = r"[a-z0-9]++(?:(?:[._]|__|-++)[a-z0-9]++)*"
_REFERENCE = re.compile(
    rf"(?:(?:{_HOST}(?:\.{_HOST})*|\[[a-fA-F0-9:]+\])(?::[0-9]+)?/)?(?P<path>{_PART}(?:/{_PART})*)"
    r"(?::\w[\w.-]{0,127})?"
    r"(?:@(?:sha256:[a-f0-9]{64}|sha384:[a-f0-9]{96}|sha512:[a-f0-9]{128}))?",
    re.ASCII,
)
_PLACEHOLDER = re.compile(
    r"\$|\{|<(?!nil>|no value>)|%(?!!)|^ko://|(?:^|/)_*[A-Z][-A-Z0-9_]*(?:[/:]|$)|__[A-Z]"
    r"|\[(?:\[|[A-Z][-A-Z_]+])"
)
_LONGEST_PATH = 255


@lru_cache(maxsize=1024)
def is_image_name(image: str) -> bool:
    """Return whether the kubelet can parse this image reference."""
    found = _REFERENCE.fullmatch(image)
    if found is None:
        return _PLACEHOLDER.search(image) is not None
    return len(found["path"]) <= _LONGEST_PATH and not re.fullmatch("[a-f0-9]{64}", image)


def runs_as_forbidden_root(spec: PodSpec, container: Container) -> bool:
    """Return whether the container has, or inherits, both ``runAsNonRoot`` and ``runAsUser: 0``."""
    if "securityContext" not in spec.rest and "securityContext" not in container.rest:
        return False
    context = within(spec.rest, "securityContext").update(within(container.rest, "securityContext"))
    return context.get("runAsNonRoot") is True and context.get("runAsUser") == 0
