"""The logs that clients follow, each on its own connection."""

from __future__ import annotations

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.pod_logs import LogStream, read_log, seconds_until_log_changes
from wavetank.programs.serve.connections import Connection


class FollowedLogs:
    """The open streams of logs."""

    def __init__(self) -> None:
        self._streams: dict[Connection, LogStream] = {}

    def add(self, connection: Connection, stream: LogStream) -> None:
        """Keep a stream open until its container ends or its client disconnects."""
        self._streams[connection] = stream

    def discard(self, connection: Connection) -> None:
        """Forget the stream of a closed connection, if it has one."""
        self._streams.pop(connection, None)

    def awaits_time(self, plane: ControlPlane) -> bool:
        """Return whether a client waits for a line or an exit that comes at a known time."""
        return any(
            each.expected_exit or seconds_until_log_changes(plane, each) is not None
            for each in self._streams.values()
        )

    def deliver(self, plane: ControlPlane) -> None:
        """Send the new lines, skipping clients that are not reading."""
        for connection, stream in tuple(self._streams.items()):
            if connection.is_held:
                continue
            lines, self._streams[connection] = read_log(plane, stream)
            if lines:
                connection.tell(b"".join(lines))
            if self._streams[connection].is_over:
                self.discard(connection)
                connection.finish()
