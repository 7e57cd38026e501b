"""The work queues of the built-in controllers: their workers, and their back-off after a failure.

The rate limiters are client-go's ``ItemExponentialFailureRateLimiter``, with the arguments of each
controller's constructor in ``pkg/controller``. The workers are the defaults of
kube-controller-manager's ``--concurrent-*-syncs``, and of the CSI sidecars' ``--worker-threads``.

Time passes in whole seconds. A ReplicaSet whose pods are rejected is therefore retried six times at
once, and then 1, 2, 3, 6, 11, 21, 41, 82, 164, 328 and 656 seconds after the first failure.
"""

from __future__ import annotations

from collections.abc import Hashable
from math import ceil

from wavetank.model.client.flags import BINDER_PERIOD_FLAG
from wavetank.model.semantic_types import Moment, ProcessName
from wavetank.model.values import frozen

MAX_RETRIES = 15
"""``maxRetries`` of the controllers that drop a key."""

INFORMER_RESYNC_SECONDS = 12 * 3600
"""``--min-resync-period``. Without an event, only that resync brings a dropped key back."""

MAX_COUNTED_FAILURES = 20
"""Every delay has reached its limit by then. Counting no further keeps the states finite."""


@frozen
class WorkQueue:
    """The settings of a controller's work queue.

    - ``workers``: the number of keys that it reconciles concurrently.
    - ``base_milliseconds``, ``max_seconds``: the first delay, and the limit of its doubling.
    - ``drops_keys``: whether it gives up on a key after ``MAX_RETRIES``.
    - ``period_flag``: the flag that gives a constant delay instead, or "".
    """

    workers: int = 1
    base_milliseconds: int = 5
    max_seconds: int = 1000
    drops_keys: bool = False
    period_flag: str = ""


@frozen
class Retry:
    """The back-off of a ``key`` whose last reconcile failed.

    - ``failures``: the rate limiter's count. Dropping the key resets it to 0.
    - ``due``: the time of the next attempt on the process's clock, unless an event comes first.
    """

    key: Hashable
    failures: int
    due: Moment

    @property
    def is_dropped(self) -> bool:
        """Whether the controller has given up on the key."""
        return not self.failures


WORK_QUEUES = {
    "deployment-controller": WorkQueue(5, drops_keys=True),
    "replicaset-controller": WorkQueue(5),
    "replication-controller": WorkQueue(5),
    "statefulset-controller": WorkQueue(5),
    "daemonset-controller": WorkQueue(2),
    "job-controller": WorkQueue(5, base_milliseconds=1000, max_seconds=60),
    "cronjob-controller": WorkQueue(5),
    "ttl-after-finished-controller": WorkQueue(5),
    "horizontal-pod-autoscaler": WorkQueue(5, base_milliseconds=15_000, max_seconds=15),
    "disruption-controller": WorkQueue(),
    "endpoint-controller": WorkQueue(5, drops_keys=True),
    "endpointslice-controller": WorkQueue(5, base_milliseconds=1000, drops_keys=True),
    "endpointslice-mirroring-controller": WorkQueue(
        5, base_milliseconds=1000, max_seconds=100, drops_keys=True
    ),
    "garbage-collector": WorkQueue(20),
    "batch-garbage-collector": WorkQueue(20),
    "sets-garbage-collector": WorkQueue(20),
    "config-garbage-collector": WorkQueue(20),
    "claim-garbage-collector": WorkQueue(20),
    "namespace-controller": WorkQueue(10, max_seconds=60),
    "resourcequota-controller": WorkQueue(5, max_seconds=300),  # the period of its full resync
    "serviceaccount-controller": WorkQueue(),
    "root-ca-certificate-publisher-controller": WorkQueue(),
    "clusterrole-aggregation-controller": WorkQueue(5),
    "ephemeral-volume-controller": WorkQueue(5),
    # The binder has no rate limiter, and leaves a failure to its next resync.
    "persistentvolume-binder-controller": WorkQueue(period_flag=BINDER_PERIOD_FLAG),
    "persistentvolume-binder": WorkQueue(base_milliseconds=15_000, max_seconds=15),
    "persistentvolume-protection-controller": WorkQueue(),
    "persistentvolumeclaim-protection-controller": WorkQueue(),
    "csi-provisioner": WorkQueue(100, base_milliseconds=1000, max_seconds=300),
    "csi-attacher": WorkQueue(10, base_milliseconds=1000, max_seconds=300),
}
"""By controller. The scheduler, the kubelet and the periodic controllers have their own timers."""


def work_queue_of(process: ProcessName) -> WorkQueue | None:
    """Return the settings for any replica of a built-in controller, or None."""
    return WORK_QUEUES.get(process.partition("#")[0])


def next_retry(queue: WorkQueue, key: Hashable, last: Retry | None, now: Moment) -> Retry:
    """Return the back-off of a key that fails now, after its ``last`` one.

    An event in the instant of the first failure stands for one of the immediate retries.
    """
    failures = last.failures if last else 0
    if last and now < last.due and _retry_time(queue, failures) == 1:
        return last
    if queue.drops_keys and failures >= MAX_RETRIES:
        return Retry(key, 0, now + INFORMER_RESYNC_SECONDS)
    delay = min(_retry_time(queue, failures + 1) - _retry_time(queue, failures), queue.max_seconds)
    return Retry(key, min(failures + 1, MAX_COUNTED_FAILURES), now + delay)


def _retry_time(queue: WorkQueue, retries: int) -> int:
    """Return the seconds from the first failure to the n-th retry, if no limit applies.

    It is rounded up, so that the retry after 10.2 s still follows a repair after 10 s.
    """
    seconds: float = queue.base_milliseconds * (2**retries - 1) / 1000
    return ceil(seconds) if seconds >= 0.5 else 0
