"""DefaultTolerationSeconds admission plugin: pods tolerate a lost node for five minutes.

Models ``plugin/pkg/admission/defaulttolerationseconds``. The simulated controllers assume these
tolerations without writing them into their pods.
"""

from __future__ import annotations

from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import Toleration
from wavetank.model.apiserver.admission.attributes import AdmissionAttributes
from wavetank.model.evolve import evolve

DEFAULT_TOLERATION_SECONDS = 300
_TOLERATED_TAINT_KEYS = ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable")


def with_default_tolerations(about: AdmissionAttributes) -> Pod:
    """Return the pod with the not-ready and unreachable tolerations, unless it has its own."""
    pod: Pod = about.obj
    tolerations = (*pod.spec.tolerations, *missing_tolerations(pod))
    return evolve(pod, spec=evolve(pod.spec, tolerations=tolerations))


def missing_tolerations(pod: Pod) -> tuple[Toleration, ...]:
    """Return the default tolerations for the taints that the pod does not tolerate itself."""
    own = [each for each in pod.spec.tolerations if each.effect in ("NoExecute", "")]
    return tuple(
        Toleration(key, "Exists", "", "NoExecute", DEFAULT_TOLERATION_SECONDS)
        for key in _TOLERATED_TAINT_KEYS
        if not any(each.key in (key, "") for each in own)
    )
