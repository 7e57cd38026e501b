"""The switches by which releases up to 0.7.0 turned on their corrections of the model.

They are history, and not options: every new run has them on (``present_rules.py``). They default
to off because a stored file omits defaults. The list is closed, as a new correction has no switch.
"""

from __future__ import annotations

from attrs import field

from wavetank.model.client.flags import (
    FULL_STATUS_FLAG,
    PDB_CONDITIONS_FLAG,
    TERMINATING_REPLICAS_FLAG,
)
from wavetank.model.stated_fields import setting_fields
from wavetank.model.values import frozen

_NOT_IN_DIGEST = {"digest": False}


@frozen(kw_only=True)
class LegacySwitches:
    """The fields of ``KubeConfig`` that keep the rules of a stored trace or checkpoint.

    - ``default_cluster``: admission, default spreading and the pod garbage collector take effect
      whatever other objects exist.
    - ``precise_kubelet``: the kubelet follows upstream in the seconds around a probe and a stop
      (``kubelet/probes.py``, ``termination.py`` and ``containers.py``).
    - ``fails_interrupted_runs``: a Job's container with a behaviour or durations exits with 143 if
      SIGTERM stops it, as one without them does.
    - ``reads_annotations``: ``behaviours`` also gets the pod annotations of each manifest that a
      test applies.
    - ``overloads_at_once``: requests to an overloaded pod fail from its first moment (``load.py``).
    - ``graceful_node_shutdown``: the kubelet of a spot node that is not drained stops its pods
      (``node_shutdown.py``). Otherwise they are deleted through the API.
    - ``has_scripted_quorums``: ``quorums`` also apply to containers with a behaviour or durations.
    - ``crashes_stand_ins``: on a sole host, a crash of a controller or of the scheduler also stops
      the replica that stands for its restarted process.
    - ``precise_outages``: clients, kubelets and the control plane's own processes meet an outage of
      the control plane as the recorded ones do.
    - ``copies_topology_labels``: a pod gets its node's zone and region as labels, as since 1.35.
    """

    # ``records_stated`` needs this before all fields, also before those of ``KubeConfig``.
    stated_defaults: tuple[str, ...] = field(
        default=(), eq=False, repr=False, metadata=_NOT_IN_DIGEST
    )
    default_cluster: bool = field(default=False, metadata={"digest_after": "disabled_controllers"})
    precise_kubelet: bool = field(default=False, metadata={"digest_after": "durations"})
    fails_interrupted_runs: bool = field(default=False, metadata=_NOT_IN_DIGEST)
    reads_annotations: bool = field(default=False, metadata=_NOT_IN_DIGEST)
    overloads_at_once: bool = field(default=False, metadata=_NOT_IN_DIGEST)
    graceful_node_shutdown: bool = field(default=False, metadata=_NOT_IN_DIGEST)
    has_scripted_quorums: bool = field(default=False, metadata=_NOT_IN_DIGEST)
    crashes_stand_ins: bool = field(default=False, metadata=_NOT_IN_DIGEST)
    precise_outages: bool = field(default=False, metadata=_NOT_IN_DIGEST)
    copies_topology_labels: bool = field(default=False, metadata=_NOT_IN_DIGEST)


LEGACY_FIELDS = tuple(each.name for each in setting_fields(LegacySwitches))

LEGACY_FLAGS = (FULL_STATUS_FLAG, PDB_CONDITIONS_FLAG, TERMINATING_REPLICAS_FLAG)
"""The switches that are stored in ``KubeConfig.flags``."""
