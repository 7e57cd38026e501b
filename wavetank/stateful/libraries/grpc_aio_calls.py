"""Stands in for the calls of ``grpc.aio``. Their futures belong to the loop of their channel."""

from __future__ import annotations

import asyncio
from abc import abstractmethod
from collections.abc import AsyncIterable, AsyncIterator, Callable, Generator, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any, Self

import grpc
from google.protobuf.empty_pb2 import Empty

from wavetank.stateful.libraries.etcd_service import Status
from wavetank.stateful.libraries.grpc_calls import (
    CANCELLED,
    DEADLINE_EXCEEDED,
    LIST_ITERATORS,
    OK,
    ClientEnd,
    is_suppressed,
    log_or_raise,
)

CALLS_USERS_FUNCTIONS = True
"""Lets this module wait on the library's event loop, whose time is simulated."""

_FAILED_WRITE = Status("INTERNAL", "Internal error from Core")

_MIXED_STYLES = "The iterator and read/write APIs may not be mixed on a single RPC."


class Changes:
    """Lets coroutines wait for a condition. Unlike an ``Event``, it fails in another loop."""

    def __init__(self) -> None:
        self._waiters: list[asyncio.Future[None]] = []

    async def wait(self, loop: asyncio.AbstractEventLoop, is_ready: Callable[[], bool]) -> None:
        """Wait until the condition is true."""
        while not is_ready():
            self._waiters.append(waiter := loop.create_future())
            try:
                await waiter
            finally:
                self._waiters.remove(waiter)

    def notify(self) -> None:
        """Let the waiters look again."""
        for waiter in self._waiters:
            if not (waiter.done() or waiter.get_loop().is_closed()):
                waiter.set_result(None)
                waiter.get_loop().call_soon_threadsafe(bool)  # the server's task may be calling


def _send(end: ClientEnd, request: Any, too_large: Status | None = None) -> None:
    """Send a request. Like grpc.aio, send an empty message if it cannot be serialized."""
    __tracebackhide__ = True
    try:
        size = len(end.method.serialize(request))
    except Exception as error:
        log_or_raise(error, "Exception serializing message!")
        end.send(Empty(), 0)
    else:
        end.send(request, size, too_large)


class AsyncCall(grpc.aio.Call):  # type: ignore[misc]
    """What the four kinds of call share."""

    def __init__(self, end: ClientEnd, loop: asyncio.AbstractEventLoop) -> None:
        self._end = end
        self._loop = loop
        self._changes = Changes()
        self._callbacks: list[Callable[[Self], object]] = []
        self._sender: asyncio.Task[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        if end.seconds_left is not None:
            self._timer = loop.call_later(end.seconds_left, end.end, DEADLINE_EXCEEDED)
        end.on_change = self._note_change

    @abstractmethod
    def start(self, sent: Any) -> None:
        """Send the request or the requests."""

    def __repr__(self) -> str:
        return self._end.describe()

    def _note_change(self) -> None:
        """Wake the waiters. The server's task may be calling, so callbacks wait for the loop."""
        if self.done():
            if self._timer is not None:
                self._timer.cancel()
            if self._callbacks and not self._loop.is_closed():
                self._loop.call_soon_threadsafe(self._run_callbacks)
        self._changes.notify()

    def _run_callbacks(self) -> None:
        while self._callbacks:
            self._callbacks.pop(0)(self)

    def _in_own_loop(self, function: Callable[[], object]) -> None:
        """Call a function in the channel's loop, so that nothing is sent unless that loop runs."""
        __tracebackhide__ = True
        if asyncio._get_running_loop() is self._loop:
            function()
        else:
            self._loop.call_soon_threadsafe(function)

    async def _wait(self, is_ready: Callable[[], bool]) -> None:
        __tracebackhide__ = True
        with self._end.awaited():
            await self._changes.wait(self._loop, is_ready)

    async def _wait_or_cancel(self, is_ready: Callable[[], bool]) -> None:
        """Wait for a response, and cancel the call if the waiting task is cancelled."""
        __tracebackhide__ = True
        try:
            await self._wait(is_ready)
        except asyncio.CancelledError:
            self.cancel()
            raise

    async def _final_status(self) -> Status:
        __tracebackhide__ = True
        await self._wait(self.done)
        assert self._end.status is not None
        return self._end.status

    def _raise_if_failed(self) -> None:
        __tracebackhide__ = True
        status = self._end.status
        if status == CANCELLED:
            raise asyncio.CancelledError
        if status is not None and status != OK:
            empty = grpc.aio.Metadata()
            code = grpc.StatusCode[status.code]
            raise grpc.aio.AioRpcError(code, empty, empty, status.message, status.message)

    def cancel(self) -> bool:
        """End the call, and return whether it was running."""
        if self.done():
            return False
        self._end.end(CANCELLED)
        if self._sender is not None and not self._loop.is_closed():
            self._sender.cancel()
        self._run_callbacks()
        return True

    def cancelled(self) -> bool:
        """Return whether :meth:`cancel` has ended the call."""
        return self._end.status == CANCELLED

    def done(self) -> bool:
        """Return whether the call has ended."""
        return self._end.has_ended()

    def time_remaining(self) -> float | None:
        """Return the seconds until the deadline, if there is one."""
        return self._end.seconds_left

    def add_done_callback(self, callback: Callable[[Self], object]) -> None:
        """Pass the call to a function when it has ended, which may be now."""
        if self.done():
            callback(self)
        else:
            self._callbacks.append(callback)

    async def code(self) -> Any:
        """Wait for the end, and return its ``StatusCode``."""
        return grpc.StatusCode[(await self._final_status()).code]

    async def details(self) -> str:
        """Wait for the end, and return its message."""
        return (await self._final_status()).message

    debug_error_string = details

    async def initial_metadata(self) -> Any:
        """Wait for the first response. etcd sends no metadata."""
        await self._wait(self._end.has_metadata)
        return grpc.aio.Metadata()

    async def trailing_metadata(self) -> Any:
        """Wait for the end."""
        await self._final_status()
        return grpc.aio.Metadata()

    async def wait_for_connection(self) -> None:
        """Raise the error of a call that has failed."""
        __tracebackhide__ = True
        self._raise_if_failed()


class _SendsOne(AsyncCall):
    def start(self, request: Any) -> None:
        __tracebackhide__ = True
        self._in_own_loop(partial(self._send_only, request))

    def _send_only(self, request: Any) -> None:
        __tracebackhide__ = True
        _send(self._end, request)
        self._end.finish_sending()


class _SendsMany(AsyncCall):
    _has_iterator = False

    def start(self, requests: Iterable[Any] | AsyncIterable[Any] | None) -> None:
        """Send the requests. Without any, the client uses :meth:`write`."""
        __tracebackhide__ = True
        if requests is None:
            return
        self._has_iterator = True
        if isinstance(requests, LIST_ITERATORS):
            self._in_own_loop(partial(self._send_all, requests))
        else:
            self._sender = self._loop.create_task(self._consume(requests))

    def _send_all(self, requests: Iterable[Any]) -> None:
        __tracebackhide__ = True
        with self._cancelling_on_error():
            for request in requests:
                self._write(request)
            self._end.finish_sending()

    async def _consume(self, requests: Iterable[Any] | AsyncIterable[Any]) -> None:
        __tracebackhide__ = True
        with self._cancelling_on_error():
            if isinstance(requests, AsyncIterable):
                async for request in requests:
                    await self._write_and_yield(request)
            else:
                for request in requests:
                    await self._write_and_yield(request)
            self._end.finish_sending()

    @contextmanager
    def _cancelling_on_error(self) -> Iterator[None]:
        __tracebackhide__ = True
        try:
            yield
        except Exception as error:
            self.cancel()
            if not is_suppressed(error):
                raise

    def _write(self, request: Any) -> None:
        __tracebackhide__ = True
        if self.done():
            raise asyncio.InvalidStateError("RPC already finished.")
        if self._end.has_sent_all:
            raise asyncio.InvalidStateError('RPC is half closed after calling "done_writing".')
        _send(self._end, request, _FAILED_WRITE)
        self._raise_if_failed()

    async def _write_and_yield(self, request: Any) -> None:
        """Write, and take a round of the loop, so that an endless writer does not block it."""
        __tracebackhide__ = True
        if asyncio._get_running_loop() is not self._loop:
            await self._loop.create_future()  # asyncio raises its error about a different loop
        self._write(request)
        await asyncio.sleep(0)

    async def write(self, request: Any) -> None:
        __tracebackhide__ = True
        if self._has_iterator:
            raise grpc.aio.UsageError(_MIXED_STYLES)
        await self._write_and_yield(request)

    async def done_writing(self) -> None:
        """Say that no more requests follow."""
        if self._has_iterator:
            raise grpc.aio.UsageError(_MIXED_STYLES)
        self._end.finish_sending()


class _GetsOne(AsyncCall):
    def __await__(self) -> Generator[Any, None, Any]:
        return self._only_response().__await__()

    async def _only_response(self) -> Any:
        __tracebackhide__ = True
        await self._wait_or_cancel(self.done)
        self._raise_if_failed()
        return self._end.only_response


class _GetsMany(AsyncCall):
    _responses: AsyncIterator[Any] | None = None
    _is_read = False

    def __aiter__(self) -> AsyncIterator[Any]:
        if self._is_read:
            raise grpc.aio.UsageError(_MIXED_STYLES)
        self._responses = self._responses or self._iterate()
        return self._responses

    async def _iterate(self) -> AsyncIterator[Any]:
        __tracebackhide__ = True
        while (response := await self._next()) is not grpc.aio.EOF:
            yield response

    async def read(self) -> Any:
        """Wait for the next response. Return ``EOF`` after the last."""
        __tracebackhide__ = True
        if not self.done():
            if self._responses is not None:
                raise grpc.aio.UsageError(_MIXED_STYLES)
            self._is_read = True
        return await self._next()

    async def _next(self) -> Any:
        __tracebackhide__ = True
        with self._end.awaited():
            await self._wait_or_cancel(self._end.has_news)
            response = self._end.take()
        if response is not None:
            return response
        self._raise_if_failed()
        return grpc.aio.EOF


class UnaryUnaryCall(_SendsOne, _GetsOne, grpc.aio.UnaryUnaryCall):  # type: ignore[misc]
    """A call such as ``Put``."""

    async def wait_for_connection(self) -> None:
        """Wait for the response, as grpcio does."""
        __tracebackhide__ = True
        await self


class UnaryStreamCall(_SendsOne, _GetsMany, grpc.aio.UnaryStreamCall):  # type: ignore[misc]
    """A call with one request and several responses."""


class StreamUnaryCall(_SendsMany, _GetsOne, grpc.aio.StreamUnaryCall):  # type: ignore[misc]
    """A call with several requests and one response."""


class StreamStreamCall(_SendsMany, _GetsMany, grpc.aio.StreamStreamCall):  # type: ignore[misc]
    """A call such as ``Watch``."""
