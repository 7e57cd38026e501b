"""Stands in for the blocking channels of grpcio, whose sockets and threads are written in C."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, Self

import grpc

from wavetank.stateful.libraries.etcd_service import Status
from wavetank.stateful.libraries.grpc_base_channel import BaseChannel, Options
from wavetank.stateful.libraries.grpc_calls import (
    LIST_ITERATORS,
    ClientEnd,
    Method,
    log_or_raise,
    present_runtime,
)
from wavetank.stateful.libraries.grpc_futures import Callbacks, RpcCall, run_callback

CALLS_USERS_FUNCTIONS = True
"""An iterator of requests is the library's code, so its waits are simulated."""

_CHANNEL_CLOSED = Status("CANCELLED", "Stream removed (Channel closed!)")
_NOT_SERIALIZED = Status("INTERNAL", "Exception serializing request!")
_NOT_ITERATED = Status("UNKNOWN", "Exception iterating requests!")


class Channel(BaseChannel, grpc.Channel):  # type: ignore[misc]
    """A ``grpc.Channel`` to the simulated etcd."""

    def __init__(self, options: Options) -> None:
        super().__init__(options)
        self._calls: list[ClientEnd] = []
        self._callbacks = Callbacks()
        self._subscribers: list[Callable[[Any], object]] = []

    def _multi_callable(self, method: Method, *, sends_many: bool) -> Any:
        if sends_many:
            return (_StreamStream if method.gets_many else _StreamUnary)(self, method)
        return (_UnaryStream if method.gets_many else _UnaryUnary)(self, method)

    def _start(
        self, method: Method, timeout: float | None, metadata: Any
    ) -> tuple[ClientEnd, RpcCall]:
        __tracebackhide__ = True
        if self._state is grpc.ChannelConnectivity.SHUTDOWN:
            raise ValueError("Cannot invoke RPC on closed channel!")
        end = self._open_call(method, timeout, metadata)
        self._calls = [each for each in self._calls if not each.has_ended()] + [end]
        return end, RpcCall(end, self._callbacks)

    def subscribe(self, callback: Callable[[Any], object], try_to_connect: bool = False) -> None:
        """Pass the connectivity to a function, now and when it changes."""
        states = [self._state]
        if try_to_connect and self._state is grpc.ChannelConnectivity.IDLE:
            self._connect()
            states.append(self._state)
        self._subscribers.append(callback)
        _deliver([partial(callback, each) for each in states])

    def unsubscribe(self, callback: Callable[[Any], object]) -> None:
        """Stop passing the connectivity to a function."""
        if callback in self._subscribers:
            self._subscribers.remove(callback)

    def _report_state(self) -> None:
        if self._subscribers:
            _deliver([partial(each, self._state) for each in self._subscribers])

    def close(self) -> None:
        """Shut the channel down, and end its calls."""
        self._state = grpc.ChannelConnectivity.SHUTDOWN
        for end in self._calls:
            if not end.has_ended():
                end.end(_CHANNEL_CLOSED)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _deliver(callbacks: list[Callable[[], object]]) -> None:
    """Use a thread, as grpcio does, unless the caller is outside a procedure's code."""

    def run() -> None:
        for callback in callbacks:
            run_callback(callback)

    runtime = present_runtime()
    if runtime is not None and runtime.controls(sys._getframe()):
        runtime.start(run)
    else:
        run()


class _MultiCallable:
    """A method of a stub. The other arguments of a call make no difference without a network."""

    def __init__(self, channel: Channel, method: Method) -> None:
        self._start = partial(channel._start, method)

    def _send_one(
        self,
        request: Any,
        timeout: float | None = None,
        metadata: Any = None,
        credentials: object = None,
        wait_for_ready: bool | None = None,
        compression: object = None,
    ) -> RpcCall:
        __tracebackhide__ = True
        end, call = self._start(timeout, metadata)
        _send_all(end, iter([request]))
        if end.status == _NOT_SERIALIZED:
            raise call
        return call

    def _send_many(
        self,
        request_iterator: Iterator[Any],
        timeout: float | None = None,
        metadata: Any = None,
        credentials: object = None,
        wait_for_ready: bool | None = None,
        compression: object = None,
    ) -> RpcCall:
        __tracebackhide__ = True
        end, call = self._start(timeout, metadata)
        if isinstance(request_iterator, LIST_ITERATORS):
            _send_all(end, request_iterator)
        else:
            end.runtime.start(partial(_send_all, end, request_iterator))
        return call


class _GetsOne(_MultiCallable):
    future: Callable[..., RpcCall]

    def with_call(self, *args: Any, **options: Any) -> tuple[Any, RpcCall]:
        __tracebackhide__ = True
        call = self.future(*args, **options)
        return call.result(), call

    def __call__(self, *args: Any, **options: Any) -> Any:
        __tracebackhide__ = True
        return self.future(*args, **options).result()


class _UnaryUnary(_GetsOne, grpc.UnaryUnaryMultiCallable):  # type: ignore[misc]
    future = _MultiCallable._send_one


class _StreamUnary(_GetsOne, grpc.StreamUnaryMultiCallable):  # type: ignore[misc]
    future = _MultiCallable._send_many


class _UnaryStream(_MultiCallable, grpc.UnaryStreamMultiCallable):  # type: ignore[misc]
    __call__ = _MultiCallable._send_one


class _StreamStream(_MultiCallable, grpc.StreamStreamMultiCallable):  # type: ignore[misc]
    __call__ = _MultiCallable._send_many


def _send_all(end: ClientEnd, requests: Iterator[Any]) -> None:
    """Like grpcio, take an iterator and no other iterable, such as a list."""
    __tracebackhide__ = True
    while not end.has_ended():
        failure = _NOT_ITERATED
        try:
            request = next(requests)
            failure = _NOT_SERIALIZED
            size = len(end.method.serialize(request))
        except StopIteration:
            end.finish_sending()
            return
        except Exception as error:
            log_or_raise(error, failure.message)
            end.end(failure)
        else:
            end.send(request, size)
