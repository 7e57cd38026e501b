"""D21: a DaemonSet with maxSurge replaces rejected pods without backoff.

With surge, ``podsShouldBeOnNode`` asks for a pod whenever none runs, and the backoff delays only
the deletion of failed ones. The model does the same by default.

``is_bug`` is not set, because ``hunt --real`` would then blame the model's controller too. It
reports a real one through ``daemonset_does_not_accumulate_failed_pods``.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.defects.kube import d2_rejected_without_end
from wavetank.core.variants.building_blocks import minimal_config, with_spec
from wavetank.model.api.daemon_set import DaemonSetUpdateStrategy, RollingUpdateDaemonSet
from wavetank.model.evolve import evolve

_POD_REJECTING_CONFIG = d2_rejected_without_end.DEFECT.config
_SURGE_STRATEGY = DaemonSetUpdateStrategy(
    rolling_update=RollingUpdateDaemonSet(max_surge=1, max_unavailable=0)
)
_CONFIG = minimal_config(
    edits=(with_spec(_POD_REJECTING_CONFIG.objects[0], update_strategy=_SURGE_STRATEGY),),
    controllers=("daemonset-controller",),
    user_operations=("apply",),
)

DEFECT = Anomaly(
    id="D21",
    name="ds-surge-skips-failure-backoff",
    title="If a kubelet rejects the pods of a DaemonSet with maxSurge, new ones are created "
    "without backoff, and the failed ones pile up.",
    source="kubernetes/kubernetes issue 124388 (closed untriaged)",
    model="kube",
    breaks=("daemonset_backs_off_creating_rejected_pods",),
    holds=("daemonset_replaces_failed_pods_with_backoff",),
    faults="none (a node that is too small, and pods that bypass the scheduler)",
    config=evolve(_CONFIG, nodes=_POD_REJECTING_CONFIG.nodes),
)
