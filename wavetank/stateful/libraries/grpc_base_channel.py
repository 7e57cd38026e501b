"""What the stand-ins for grpcio's blocking and asynchronous channels share."""

from __future__ import annotations

import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from functools import partialmethod
from math import inf
from typing import Any

import grpc

from wavetank.core.interception.keep_alive import KeepAlive
from wavetank.stateful.libraries.grpc_calls import ClientEnd, Limits, Method

type Options = Iterable[tuple[str | bytes, object]]

DEFAULT_MAX_RECEIVE_BYTES = 4 * 1024 * 1024
"""``GRPC_DEFAULT_MAX_RECV_MESSAGE_LENGTH``. By default, a channel sends messages of any size."""

DEFAULT_PING_TIMEOUT_MS = 20_000
"""The default of ``grpc.keepalive_timeout_ms``. By default, a channel sends no pings."""


def _limit(options: Options, name: str, default: float) -> float:
    """Return the first option of this name, if it is a number. A negative one is no limit."""
    value = next((value for key, value in options if os.fsdecode(key) == name), None)
    if not isinstance(value, int):
        return default
    return inf if value < 0 else value


def _keep_alive(options: Options) -> KeepAlive:
    """Return the times of a channel's pings. One without an answer closes the connection."""
    return KeepAlive(
        is_on=True,
        idle=_limit(options, "grpc.keepalive_time_ms", inf) / 1000,
        interval=_limit(options, "grpc.keepalive_timeout_ms", DEFAULT_PING_TIMEOUT_MS) / 1000,
        probes=1,
    )


class BaseChannel(ABC):
    """A channel to the simulated etcd. It is idle until its first use, and then ready at once."""

    def __init__(self, options: Options) -> None:
        options = tuple(options)
        self._limits = Limits(
            send=_limit(options, "grpc.max_send_message_length", inf),
            receive=_limit(options, "grpc.max_receive_message_length", DEFAULT_MAX_RECEIVE_BYTES),
            keep_alive=_keep_alive(options),
        )
        self._state = grpc.ChannelConnectivity.IDLE

    def _open_call(self, method: Method, timeout: float | None, metadata: Any) -> ClientEnd:
        __tracebackhide__ = True
        self._connect()
        return ClientEnd(method, self._limits, timeout, metadata)

    def _connect(self) -> None:
        if self._state is grpc.ChannelConnectivity.IDLE:
            self._state = grpc.ChannelConnectivity.READY
            self._report_state()

    @abstractmethod
    def _report_state(self) -> None:
        """Notify the subscribers or waiters that the connectivity has changed."""

    @abstractmethod
    def _multi_callable(self, method: Method, *, sends_many: bool) -> Any:
        """Return the method of a stub."""

    def _stub_method(
        self,
        sends_many: bool,
        gets_many: bool,
        method: str,
        request_serializer: Callable[[Any], bytes] | None = None,
        response_deserializer: Callable[[bytes], Any] | None = None,
        _registered_method: bool = False,
    ) -> Any:
        stub = Method(method, request_serializer or bytes, response_deserializer, gets_many)
        return self._multi_callable(stub, sends_many=sends_many)

    unary_unary = partialmethod(_stub_method, False, False)
    unary_stream = partialmethod(_stub_method, False, True)
    stream_unary = partialmethod(_stub_method, True, False)
    stream_stream = partialmethod(_stub_method, True, True)
