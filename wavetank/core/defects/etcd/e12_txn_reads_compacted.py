"""E12: only the server that received a transaction evaluates its range requests."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.etcd import VARIANTS
from wavetank.model.etcd.call import InFlightCall
from wavetank.model.etcd.requests import Range, Txn
from wavetank.model.evolve import evolve


def call_to_apply_on_peer(call: InFlightCall) -> InFlightCall:
    """Bug: skip a transaction's ranges at other revisions, since no local client awaits them."""
    txn = call.request
    if not isinstance(txn, Txn):
        return call
    needed = tuple(each for each in txn.success if not (isinstance(each, Range) and each.revision))
    return evolve(call, request=evolve(txn, success=needed))


DEFECT = Defect(
    id="E12",
    name="txn-reads-compacted",
    title="A transaction that reads a compacted revision fails on the server that received it, but "
    "its writes are applied on the others.",
    source="etcd issue 18667",
    model="etcd",
    config=VARIANTS["maintenance"],
    breaks=(
        "etcd_members_agree_on_request_outcome",
        "etcd_store_matches_atomic_specification",
        "etcd_stores_match_at_same_applied_index",
        "linearizable_reads_and_writes",
    ),
    faults="none",
    replaces=(
        Replacement("wavetank.model.etcd.server", "call_to_apply_on_peer", call_to_apply_on_peer),
    ),
)
