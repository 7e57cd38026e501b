"""Stands in for the blocking channels of grpcio, whose sockets and threads are written in C."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import partial, partialmethod
from typing import Any, Self

import grpc

from wavetank.stateful.libraries.grpc_calls import CANCELLED, OK, ClientEnd, Method

LIST_ITERATORS: tuple[type[Iterable[Any]], ...] = (list, tuple, type(iter([])), type(iter(())))
"""Requests of these types are all there at once, so no thread or task has to wait for them."""


class BaseChannel:
    """What blocking and asynchronous channels share."""

    def __init__(self) -> None:
        self._calls: list[ClientEnd] = []
        self._is_closed = False

    def start(self, method: Method, timeout: float | None, metadata: Any) -> ClientEnd:
        """Start a call."""
        if self._is_closed:
            raise ValueError("Cannot invoke RPC on closed channel!")
        call = ClientEnd(method, timeout, metadata)
        self._calls = [each for each in self._calls if each.status is None] + [call]
        return call

    def _close(self) -> None:
        self._is_closed = True
        for call in self._calls:
            call.end(CANCELLED)

    def _multi_callable(self, method: Method, *, sends_many: bool, gets_many: bool) -> Any:
        raise NotImplementedError

    def _stub_method(
        self,
        sends_many: bool,
        gets_many: bool,
        method: str,
        request_serializer: object = None,
        response_deserializer: Any = None,
        _registered_method: bool = False,
    ) -> Any:
        stub = Method(method, response_deserializer)
        return self._multi_callable(stub, sends_many=sends_many, gets_many=gets_many)

    unary_unary = partialmethod(_stub_method, False, False)
    unary_stream = partialmethod(_stub_method, False, True)
    stream_unary = partialmethod(_stub_method, True, False)
    stream_stream = partialmethod(_stub_method, True, True)


@grpc.Channel.register
class Channel(BaseChannel):
    """A ``grpc.Channel`` to the simulated etcd."""

    def _multi_callable(self, method: Method, *, sends_many: bool, gets_many: bool) -> Any:
        return _MultiCallable(self, method, sends_many, gets_many)

    def subscribe(self, callback: Callable[[Any], object], try_to_connect: bool = False) -> None:
        """Report that it is connected."""
        callback(grpc.ChannelConnectivity.READY)

    def unsubscribe(self, callback: Callable[[Any], object]) -> None:
        """Do nothing, since it reports no changes."""

    def close(self) -> None:
        """Cancel its calls."""
        self._close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._close()


class _MultiCallable:
    """A method of a stub."""

    def __init__(self, channel: Channel, method: Method, sends_many: bool, gets_many: bool) -> None:
        self._start = partial(channel.start, method)
        self._sends_many = sends_many
        self._gets_many = gets_many

    def future(
        self, request: Any, timeout: float | None = None, metadata: Any = None, *_: Any, **__: Any
    ) -> RpcCall:
        end = self._start(timeout, metadata)
        requests = request if self._sends_many else [request]
        if isinstance(requests, LIST_ITERATORS):
            _send_all(end, requests)
        else:
            end.runtime.start(partial(_send_all, end, requests))
        return RpcCall(end)

    def with_call(self, *args: Any, **options: Any) -> tuple[Any, RpcCall]:
        __tracebackhide__ = True
        call = self.future(*args, **options)
        return call.result(), call

    def __call__(self, *args: Any, **options: Any) -> Any:
        __tracebackhide__ = True
        call = self.future(*args, **options)
        return call if self._gets_many else call.result()


CALLS_USERS_FUNCTIONS = True
"""An iterator of requests is the library's code, so its waits are simulated."""


def _send_all(end: ClientEnd, requests: Iterable[Any]) -> None:
    for request in requests:
        if end.status is not None:
            return
        end.send(request)
    end.send(None)


@grpc.Call.register
class RpcCall(grpc.RpcError):  # type: ignore[misc]
    """As in grpcio, a call is also its future, the iterator of its responses, and its error."""

    def __init__(self, end: ClientEnd) -> None:
        super().__init__()
        self._end = end
        self._response: Any = None

    def __str__(self) -> str:
        return f"status = {self.code()}, details = {self.details()!r}"

    debug_error_string = __str__

    def __iter__(self) -> Iterator[Any]:
        return self

    def __next__(self) -> Any:
        __tracebackhide__ = True
        end = self._end
        end.runtime.wait(end.has_news, end.seconds_left)
        if (response := end.take()) is not None:
            return response
        if end.status == OK:
            raise StopIteration
        raise self

    def result(self, timeout: float | None = None) -> Any:
        __tracebackhide__ = True
        if self._response is None:
            if timeout is not None and not self._end.runtime.wait(self._end.has_news, timeout):
                raise grpc.FutureTimeoutError
            self._response = next(self)
            self._end.end(OK)
        return self._response

    def cancel(self) -> bool:
        return self._end.end(CANCELLED)

    def cancelled(self) -> bool:
        return self._end.status == CANCELLED

    def done(self) -> bool:
        return self._end.has_news()

    def is_active(self) -> bool:
        return self._end.status is None

    def code(self) -> Any:
        return self._end.status and grpc.StatusCode[self._end.status.code]

    def details(self) -> str | None:
        return None if self._end.status is None else self._end.status.message

    def initial_metadata(self) -> tuple[()]:
        return ()

    trailing_metadata = initial_metadata
