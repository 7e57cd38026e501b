"""Stands in for the channels of ``grpc.aio``."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Generator
from contextlib import suppress
from typing import Any, Self

import grpc

from wavetank.stateful.libraries.grpc_calls import CANCELLED, OK, ClientEnd, Method
from wavetank.stateful.libraries.grpc_channels import LIST_ITERATORS, BaseChannel

CALLS_USERS_FUNCTIONS = True
"""It waits on the library's event loop, whose time is simulated."""


@grpc.aio.Channel.register
class AsyncChannel(BaseChannel):
    """A ``grpc.aio.Channel`` to the simulated etcd."""

    def _multi_callable(self, method: Method, *, sends_many: bool, gets_many: bool) -> Any:
        def call(
            request: Any = None, *, timeout: float | None = None, metadata: Any = None, **_: Any
        ) -> _AsyncCall:
            return _AsyncCall(self.start(method, timeout, metadata), request, sends_many)

        return call

    def get_state(self, try_to_connect: bool = False) -> Any:
        """Report that it is connected, unless it is closed."""
        states = grpc.ChannelConnectivity
        return states.SHUTDOWN if self._is_closed else states.READY

    async def channel_ready(self) -> None:
        """Return at once."""

    async def wait_for_state_change(self, last_observed_state: Any) -> None:
        """Wait forever, unless the state differs."""
        if last_observed_state == self.get_state():
            await asyncio.Event().wait()

    async def close(self, grace: float | None = None) -> None:
        """Cancel its calls."""
        self._close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self._close()


class _AsyncCall:
    """A call. Await it for a single response, or iterate over it for several."""

    def __init__(self, end: ClientEnd, request: Any, sends_many: bool) -> None:
        self._end = end
        self._changed = asyncio.Event()
        self._sender: asyncio.Task[None] | None = None
        end.connection.on_change = self._changed.set
        requests = request if sends_many else [request]
        if isinstance(requests, LIST_ITERATORS):
            for each in (*requests, None):
                end.send(each)
        elif requests is not None:
            self._sender = asyncio.create_task(self._send_all(requests))

    async def _send_all(self, requests: Any) -> None:
        if hasattr(requests, "__aiter__"):
            async for each in requests:
                self._end.send(each)
        else:
            for each in requests:
                self._end.send(each)
        self._end.send(None)

    async def write(self, request: Any) -> None:
        self._end.send(request)

    async def done_writing(self) -> None:
        self._end.send(None)

    async def wait_for_connection(self) -> None:
        pass

    async def read(self) -> Any:
        __tracebackhide__ = True
        end = self._end
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(end.seconds_left):
                    while not end.has_news():
                        self._changed.clear()
                        await self._changed.wait()
        except asyncio.CancelledError:
            self.cancel()
            raise
        if (response := end.take()) is not None:
            return response
        self.cancel()
        if end.status == OK:
            return grpc.aio.EOF
        if end.status == CANCELLED:
            raise asyncio.CancelledError
        empty = grpc.aio.Metadata()
        raise grpc.aio.AioRpcError(await self.code(), empty, empty, await self.details())

    async def __aiter__(self) -> AsyncIterator[Any]:
        while (response := await self.read()) is not grpc.aio.EOF:
            yield response

    async def _only_response(self) -> Any:
        __tracebackhide__ = True
        response = await self.read()
        self._end.end(OK)
        return response

    def __await__(self) -> Generator[Any, None, Any]:
        return self._only_response().__await__()

    def cancel(self) -> bool:
        if self._sender is not None:
            self._sender.cancel()
        return self._end.end(CANCELLED)

    def cancelled(self) -> bool:
        return self._end.status == CANCELLED

    def done(self) -> bool:
        return self._end.status is not None

    async def code(self) -> Any:
        return grpc.StatusCode[(self._end.status or OK).code]

    async def details(self) -> str:
        return (self._end.status or OK).message

    async def initial_metadata(self) -> Any:
        return grpc.aio.Metadata()

    trailing_metadata = initial_metadata
