"""Finds the Kubernetes version and the APIs for lack of which a chart does not render.

A chart words its own errors, so they prove nothing. Each guess is confirmed by rendering again.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping

from wavetank.manifests.repository.chart_versions import satisfies
from wavetank.manifests.target_cluster import TargetCluster
from wavetank.model.api.next_release import NEXT_RELEASE

MAX_TRIED_APIS = 12

_ADD_ON_API = re.compile(r"""["`]([\w-]+\.[\w.-]+/v\d\w*(?:/[A-Z]\w*)?)["`]""")
_KUBERNETES_VERSION = re.compile(r"\b1\.\d\d(?:\.\d+)?")


def find_needed_cluster(
    files: Mapping[str, bytes], constraint: str, error_with: Callable[[TargetCluster], str]
) -> TargetCluster | None:
    """Return the least that must be stated to get past a chart's error, or None if nothing helps.

    ``constraint`` is the chart's ``kubeVersion`` if that is not met, or "". ``error_with`` renders
    the chart with these additions to the cluster, and returns the words of the error or "".
    """
    templates = b"".join(files[name] for name in files if "/templates/" in name)
    text = templates.decode(errors="replace")
    error = error_with(TargetCluster())
    version = ""
    if "KubeVersion" in text:
        guesses = (*_KUBERNETES_VERSION.findall(error), NEXT_RELEASE)
        version = next((each for each in guesses if not error_with(TargetCluster(each))), "")
    if constraint and not version:
        releases = (f"1.{minor}" for minor in range(int(NEXT_RELEASE[2:]), 9, -1))
        guesses = (*releases, *_KUBERNETES_VERSION.findall(constraint))
        allowed = next((each for each in guesses if satisfies(each, constraint)), "")
        version = allowed if error_with(TargetCluster(allowed)) != error else ""

    def error_with_apis(apis: list[str]) -> str:
        return error_with(TargetCluster(version, tuple(apis)))

    apis = list(dict.fromkeys(_ADD_ON_API.findall(text) if "APIVersions" in text else ()))
    apis = sorted(apis, key=lambda each: each.partition("/")[0] not in error)[:MAX_TRIED_APIS]
    if error_with_apis(apis) == error_with_apis([]):
        apis = []
    for api in reversed(apis):
        others = [each for each in apis if each != api]
        if error_with_apis(others) in ("", error_with_apis(apis)):
            apis = others
    return TargetCluster(version, tuple(apis)) if version or apis else None
