"""Streams a followed log to a library. Each delivery is a call, at which the stream can end."""

from __future__ import annotations

from wavetank.core.traces.places import WatchBreak
from wavetank.http_api.handler import FollowedLog
from wavetank.http_api.wire import encode_chunk, encode_head
from wavetank.invariants.plurals import format_count
from wavetank.model.cluster.pod_logs import has_log_changed, read_log, seconds_until_log_changes
from wavetank.model.evolve import evolve
from wavetank.stateful.clients.network import watch_break
from wavetank.stateful.libraries.calls import BROKEN_CONNECTION, SERVER_DOWN, Calls, Outcome
from wavetank.stateful.libraries.kube_backend import RunBackend


class ServedLog:
    """The log of a container that still runs."""

    def __init__(self, calls: Calls, backend: RunBackend, log: FollowedLog) -> None:
        self._calls = calls
        self._backend = backend
        self._content_type = log.content_type
        self._unsent = log.content.splitlines(keepends=True)
        self._stream = log.stream

    def serve(self, target: str) -> None:
        """Send the log's lines, until the log ends or the client closes the connection."""
        __tracebackhide__ = True
        peer = self._calls.peer
        headers = (("Content-Type", self._content_type), ("Transfer-Encoding", "chunked"))
        peer.send(encode_head(200, headers, keeps=True))
        while not peer.is_closed:
            lines = self._calls.deliver("api.log_lines", target, self._take).response
            if lines is None:
                peer.reset()
                return
            for line in lines:
                peer.send(encode_chunk(line))
            if self._stream.is_over:
                peer.send(encode_chunk(b""))
                return
            peer.wait(self._has_news, seconds_until_log_changes(self._backend.plane, self._stream))

    def _has_news(self) -> bool:
        if self._calls.peer.is_closed or self._backend.is_down:
            return True
        return has_log_changed(self._backend.plane, self._stream)

    def _take(self) -> Outcome[list[bytes]]:
        __tracebackhide__ = True
        if self._backend.is_down:
            return Outcome(None, SERVER_DOWN, is_ok=False)
        new, self._stream = read_log(self._backend.plane, self._stream)
        lines = [*self._unsent, *new]
        self._unsent = []
        text = format_count(len(lines), "line")
        ways = [WatchBreak.RESET]
        if not self._stream.is_over:
            ways.append(WatchBreak.CLOSED)
        way = watch_break(self._calls.execution, ways)
        if way is WatchBreak.RESET:
            return Outcome(None, BROKEN_CONNECTION, is_ok=False)
        if self._stream.silent_since is not None:
            text = f"node {self._stream.node} does not answer"
        if self._stream.is_over:
            text += ", and the log ends"
        elif way is WatchBreak.CLOSED:
            self._stream = evolve(self._stream, is_over=True)
            text += ", and the log ends while the container runs"
        return Outcome(lines, text, is_ok=True)
