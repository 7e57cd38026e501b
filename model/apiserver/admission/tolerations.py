"""DefaultTolerationSeconds admission plugin: pods tolerate a lost node for five minutes.

Models ``plugin/pkg/admission/defaulttolerationseconds``. The simulated controllers assume these
tolerations without writing them into their pods.
"""

from __future__ import annotations

from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import Toleration
from wavetank.model.apiserver.admission.about import About
from wavetank.model.evolve import evolve

TOLERATED_SECONDS = 300
_TAINTS = ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable")


def with_tolerations(about: About) -> Pod:
    """Return the pod with the not-ready and unreachable tolerations, unless it has its own."""
    pod: Pod = about.obj
    tolerations = pod.spec.tolerations
    for key in _TAINTS:
        if not any(
            each.key in (key, "") and each.effect in ("NoExecute", "") for each in tolerations
        ):
            added = Toleration(key, "Exists", "", "NoExecute", TOLERATED_SECONDS)
            tolerations = (*tolerations, added)
    return evolve(pod, spec=evolve(pod.spec, tolerations=tolerations))
