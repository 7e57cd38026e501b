"""A16: a controller acts on stale data although its watch and the API server are current.

client-go updates an informer's store when a delta leaves the queue. A backlog in that queue is
therefore modelled as a change that the informer has not received yet, while time passes.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.defects.kube.a10_unconditional_update import database_operator_config
from wavetank.model.controllers.database_operator import new_database
from wavetank.model.evolve import evolve

DEFECT = Anomaly(
    id="A16",
    name="delta-queue-backlog",
    title="An operator with a backlog of informer events acts on stale data, and deletes a member "
    "that is required again.",
    source="kubernetes/kubernetes issue 130767",
    model="kube",
    breaks=("database_operator_keeps_members_despite_watch_lag",),
    holds=("database_operator_checks_owner_uid_on_delete", "informer_caches_converge"),
    faults="none (event handlers lag a minute behind their watch)",
    config=evolve(
        database_operator_config(new_database("db", 0, 1), new_database("db", 1, 1), faults={}),
        max_user_operations=12,
    ),
)
