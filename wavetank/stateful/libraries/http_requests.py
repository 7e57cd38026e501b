"""Reads the request of a simulated connection. Each carries one, so no pool outlives a run."""

from __future__ import annotations

from functools import lru_cache

from wavetank.http_api.handler import BadRequestError, IncomingRequest
from wavetank.http_api.wire import RequestParser, encode_response
from wavetank.stateful.libraries.calls import Calls

_HTTP2_PREFACE = b"PRI * HTTP/2"


def read_request(calls: Calls) -> IncomingRequest | None:
    """Return the request, or None if the client has closed or has sent a malformed one."""
    __tracebackhide__ = True
    peer = calls.peer
    data = peer.receive()
    if (request := _whole_request(data)) is not None:
        return request
    parser = RequestParser()
    while data:
        if not parser.is_begun and data.startswith(_HTTP2_PREFACE):
            calls.refuse("HTTP/2", "use HTTP/1.1, or the package grpcio for gRPC")
        parser.receive(data)
        try:
            if (request := parser.next()) is not None:
                return request
        except BadRequestError as error:
            peer.send(encode_response(error.answer, keeps=False))
            break
        if interim := parser.word():
            peer.send(interim)
        data = peer.receive()
    return None


@lru_cache(64)
def _whole_request(data: bytes) -> IncomingRequest | None:
    """Return the request if it is valid and complete. A poll sends the same bytes each time."""
    if data.startswith(_HTTP2_PREFACE):
        return None
    parser = RequestParser()
    parser.receive(data)
    try:
        return parser.next()
    except BadRequestError:
        return None
