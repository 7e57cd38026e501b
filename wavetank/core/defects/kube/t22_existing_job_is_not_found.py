"""T22: the CronJob controller cannot find a Job that it has created but not recorded.

After AlreadyExists, ``syncCronJob`` reads the Job in the namespace of the template, which is empty.
Every sync fails until the next scheduled time, and the Job never enters ``status.active``. The flag
``cronjob-finds-existing-job`` gives the model the fix.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.defects.kube import t8_forbidden_run_comes_late
from wavetank.core.variants.building_blocks import minimal_config

DEFECT = Anomaly(
    id="T22",
    name="cronjob-lookup-empty-namespace",
    title="After a lost response, a CronJob never records its Job as active, and starts the next "
    "one beside it despite concurrencyPolicy Forbid.",
    source="kubernetes/kubernetes issue 136918, fixed in 1.37 by 136920",
    model="kube",
    breaks=("cronjob_forbid_policy_prevents_concurrent_jobs",),
    holds=("cronjob_runs_on_time_and_prunes_old_jobs",),
    faults="a lost response, or a failed status update",
    is_bug=True,
    config=minimal_config(
        *t8_forbidden_run_comes_late.DEFECT.config.objects,
        nodes=0,
        max_user_operations=0,
        faults={"lose answer": 1},
        controllers=("cronjob-controller",),
    ),
)
