"""A16: the watch is open and the API server up to date, and yet a controller knows the past.

client-go changes an informer's store when a delta leaves the queue, so a backlog there is a change
that the informer has still to receive, while the clock goes on.
"""

from wavetank.defects.defect import Anomaly
from wavetank.defects.kube.a10_unconditional_update import databases
from wavetank.model.controllers.databases import database
from wavetank.model.evolve import evolve

DEFECT = Anomaly(
    id="A16",
    name="delta-queue-backlog",
    title="An operator works off old events, and deletes a member that is long wanted again.",
    source="kubernetes/kubernetes issue 130767",
    layer="kube",
    breaks=("an_operator_deletes_nothing_long_wanted",),
    holds=("an_operator_deletes_for_the_owner_it_knows", "informers_catch_up"),
    faults="none: handlers that are a minute behind their watch",
    config=evolve(databases(database("db", 0, 1), database("db", 1, 1), faults={}), wishes=12),
)
