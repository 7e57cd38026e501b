"""Stands in for the channels of ``grpc.aio``."""

from __future__ import annotations

import asyncio
from typing import Any, Self

import grpc
from grpc._cython.cygrpc import get_working_loop

from wavetank.stateful.libraries.grpc_aio_calls import (
    AsyncCall,
    Changes,
    StreamStreamCall,
    StreamUnaryCall,
    UnaryStreamCall,
    UnaryUnaryCall,
)
from wavetank.stateful.libraries.grpc_base_channel import BaseChannel, Options
from wavetank.stateful.libraries.grpc_calls import Method, present_runtime

CALLS_USERS_FUNCTIONS = True
"""Lets this module use the library's event loop, whose time is simulated."""


class AsyncChannel(BaseChannel, grpc.aio.Channel):  # type: ignore[misc]
    """A ``grpc.aio.Channel`` to the simulated etcd.

    It belongs to the loop in which it was created. If it is older than the run of a procedure, it
    belongs to the first loop that uses it in that run.
    """

    def __init__(self, options: Options) -> None:
        super().__init__(options)
        self._runtime = present_runtime()
        self._loop = None if self._runtime is None else get_working_loop()
        self._calls: list[AsyncCall] = []
        self._changes = Changes()
        self._is_closing = False

    def _own_loop(self) -> asyncio.AbstractEventLoop:
        runtime = present_runtime()
        if runtime is None:
            return asyncio.get_event_loop()
        if self._loop is None or self._runtime is not runtime:
            self._runtime = runtime
            self._loop = get_working_loop()
        loop: asyncio.AbstractEventLoop = self._loop
        return loop

    def _multi_callable(self, method: Method, *, sends_many: bool) -> Any:
        if sends_many:
            return (_StreamStream if method.gets_many else _StreamUnary)(self, method)
        return (_UnaryStream if method.gets_many else _UnaryUnary)(self, method)

    def _start(
        self, kind: type[AsyncCall], method: Method, sent: Any, timeout: float | None, metadata: Any
    ) -> AsyncCall:
        __tracebackhide__ = True
        self._require_open()
        end = self._open_call(method, timeout, metadata)
        loop = self._own_loop()
        if loop.is_closed():
            raise RuntimeError("Event loop is closed")
        call = kind(end, loop)
        self._calls = [each for each in self._calls if not each.done()] + [call]
        call.start(sent)
        return call

    def _require_open(self) -> None:
        __tracebackhide__ = True
        if self._is_closing:
            raise grpc.aio.UsageError("Channel is closed.")

    def _report_state(self) -> None:
        self._changes.notify()

    def get_state(self, try_to_connect: bool = False) -> Any:
        """Return the connectivity from before the attempt to connect."""
        state = self._state
        if try_to_connect:
            self._connect()
        return state

    async def channel_ready(self) -> None:
        """Connect, which takes no time."""
        self._require_open()
        self._connect()

    async def wait_for_state_change(self, last_observed_state: Any) -> None:
        """Wait until the connectivity differs."""
        self._require_open()
        await self._changes.wait(self._own_loop(), lambda: self._state != last_observed_state)

    async def close(self, grace: float | None = None) -> None:
        """Cancel the calls that have not ended after ``grace`` seconds."""
        if self._state is grpc.ChannelConnectivity.SHUTDOWN:
            return
        if grace and grace < 0:
            raise ValueError(f"grace must be non-negative, got {grace}.")
        self._is_closing = True
        running = [each for each in self._calls if not each.done()]
        if grace and running:
            ends = [self._own_loop().create_task(each.code()) for each in running]
            await asyncio.wait(ends, timeout=grace)
        for call in running:
            call.cancel()
        self._state = grpc.ChannelConnectivity.SHUTDOWN
        self._report_state()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class _MultiCallable:
    """A method of a stub. The other arguments of a call make no difference without a network."""

    _kind: type[AsyncCall]

    def __init__(self, channel: AsyncChannel, method: Method) -> None:
        self._channel = channel
        self._method = method


class _SendsOne(_MultiCallable):
    def __call__(
        self,
        request: Any,
        *,
        timeout: float | None = None,
        metadata: Any = None,
        credentials: object = None,
        wait_for_ready: bool | None = None,
        compression: object = None,
    ) -> AsyncCall:
        __tracebackhide__ = True
        return self._channel._start(self._kind, self._method, request, timeout, metadata)


class _SendsMany(_MultiCallable):
    def __call__(
        self,
        request_iterator: Any = None,
        timeout: float | None = None,
        metadata: Any = None,
        credentials: object = None,
        wait_for_ready: bool | None = None,
        compression: object = None,
    ) -> AsyncCall:
        __tracebackhide__ = True
        return self._channel._start(self._kind, self._method, request_iterator, timeout, metadata)


class _UnaryUnary(_SendsOne, grpc.aio.UnaryUnaryMultiCallable):  # type: ignore[misc]
    _kind = UnaryUnaryCall


class _UnaryStream(_SendsOne, grpc.aio.UnaryStreamMultiCallable):  # type: ignore[misc]
    _kind = UnaryStreamCall


class _StreamUnary(_SendsMany, grpc.aio.StreamUnaryMultiCallable):  # type: ignore[misc]
    _kind = StreamUnaryCall


class _StreamStream(_SendsMany, grpc.aio.StreamStreamMultiCallable):  # type: ignore[misc]
    _kind = StreamStreamCall
