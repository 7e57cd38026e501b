"""The buffer of an etcd watch stream is bounded, and is emptied by a cancellation."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.etcd.servers import servers_and_disks
from wavetank.invariants.invariant import always
from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.etcd.watch import CancelNotification


@always(
    "watch",
    source="etcd server/storage/mvcc: chanBufLen; a cancelled watch sends no more responses",
    when=servers_and_disks,
)
def etcd_watch_stream_bounded_and_ends_on_cancel(state: EtcdState) -> Iterator[str]:
    """A watch stream holds at most its capacity plus one response, and none after a
    cancellation.
    """
    for server_id, server in state.servers():
        for (client, name), watch in server.watches.items():
            whose = f"watch {name} of {client} on server {server_id}"
            if len(watch.stream) > state.config.stream_capacity + 1:
                yield (
                    f"{whose} has {len(watch.stream)} buffered responses; the limit is "
                    f"{state.config.stream_capacity + 1}"
                )
            if any(isinstance(response, CancelNotification) for response in watch.stream[:-1]):
                yield f"{whose} sends responses after it was cancelled"
