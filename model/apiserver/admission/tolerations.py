"""DefaultTolerationSeconds admission plugin: pods tolerate a lost node for five minutes.

Models ``plugin/pkg/admission/defaulttolerationseconds``.
"""

from __future__ import annotations

from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.api.selectors import Toleration
from wavetank.model.apiserver.admission.attributes import AdmissionAttributes
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import memoize_recent_calls

DEFAULT_TOLERATION_SECONDS = 300
_TOLERATED_TAINT_KEYS = ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable")
DEFAULT_TOLERATIONS = tuple(
    Toleration(key, "Exists", "", "NoExecute", DEFAULT_TOLERATION_SECONDS)
    for key in _TOLERATED_TAINT_KEYS
)


def with_default_tolerations(about: AdmissionAttributes) -> Pod:
    """Return the pod with the not-ready and unreachable tolerations, unless it has its own."""
    pod: Pod = about.obj
    return evolve(pod, spec=tolerating_node_loss(pod.spec))


def with_restored_tolerations(about: AdmissionAttributes) -> Pod:
    """Admit an update. A pod stored without the defaults is from a cluster without them."""
    pod: Pod = about.obj
    had_them = tolerating_node_loss(about.old.spec) is about.old.spec
    return with_default_tolerations(about) if had_them else pod


@memoize_recent_calls(256)
def tolerating_node_loss(spec: PodSpec) -> PodSpec:
    """Return the spec with the default tolerations, or itself if it needs none.

    The pods of a template share the result.
    """
    own = {each.key for each in spec.tolerations if each.effect in ("NoExecute", "")}
    added = tuple(each for each in DEFAULT_TOLERATIONS if own.isdisjoint((each.key, "")))
    return evolve(spec, tolerations=spec.tolerations + added) if added else spec
