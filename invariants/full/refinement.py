"""The etcd members behind the API servers converge."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.etcd.servers import stores_to_converge
from wavetank.invariants.invariant import eventually
from wavetank.model.assembled.full_state import FullState


@eventually(
    "full", source="wavetank design: replicated etcd behaves like a single atomic store", within=40
)
def etcd_members_reach_latest_revision(state: FullState) -> Iterator[str]:
    """All etcd members eventually reach the revision of the most advanced member."""
    store = state.plane.store
    for server_id, its_store in stores_to_converge(state.etcd).items():
        if its_store.revision != store.revision:
            yield (
                f"etcd member {server_id} is still at revision {its_store.revision}, but the most "
                f"advanced member is at revision {store.revision}"
            )
