"""The Container Runtime Interface over a unix socket, with requests and answers as JSON data.

Rules of this file: the messages are those that the kubelet's own program describes, so they fit its
release and nothing is generated.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Any

import grpc
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.json_format import MessageToDict, ParseDict
from google.protobuf.message_factory import GetMessageClass

from wavetank.support.errors import BadInput

_BEGINS = b"\n8staging/src/k8s.io/cri-api/pkg/apis/runtime/v1/api.proto\x12"
_ENDS = b"b\x06proto3"


@cache
def services_of(kubelet: Path) -> tuple[Any, ...]:
    """The descriptors of the runtime's and the images' service. Raises ``BadInput``."""
    _, found, rest = kubelet.read_bytes().partition(_BEGINS)
    if not found:
        raise BadInput(f"{kubelet}: expected a kubelet of 1.34 or later")
    described = DescriptorPool().AddSerializedFile(_BEGINS + rest.partition(_ENDS)[0] + _ENDS)
    return tuple(described.services_by_name.values())


@contextmanager
def serving(runtime: object, kubelet: Path, socket: Path) -> Iterator[None]:
    """``StopContainer`` is answered by ``runtime.stop_container``; with nothing where it has none.

    A ``LookupError`` is told as NOT_FOUND, a ``TimeoutError`` as DEADLINE_EXCEEDED.
    """
    server = grpc.server(ThreadPoolExecutor(200))
    for service in services_of(kubelet):
        handlers = {}
        for method in service.methods:
            name = re.sub(r"\B(?=[A-Z])", "_", method.name).lower()
            handlers[method.name] = _handler(method, getattr(runtime, name, lambda asked: None))
        generic = grpc.method_handlers_generic_handler(service.full_name, handlers)
        server.add_generic_rpc_handlers([generic])
    server.add_insecure_port(f"unix://{socket}")
    server.start()
    try:
        yield
    finally:
        server.stop(0)


def _handler(method: Any, answer: Callable[[Any], Any]) -> Any:
    request, response = GetMessageClass(method.input_type), GetMessageClass(method.output_type)
    last: list[Any] = [({}, b"")]  # the same long lists are asked for each second

    def handle(data: bytes, context: Any) -> Any:
        asked = MessageToDict(request.FromString(data), preserving_proto_field_name=True)
        try:
            said = answer(asked) or {}
        except LookupError as error:
            context.abort(grpc.StatusCode.NOT_FOUND, f"{error.args[0]}: not found")
        except TimeoutError:
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "timeout")
        before, encoded = last[0]
        if said != before:
            encoded = ParseDict(said, response(), ignore_unknown_fields=True).SerializeToString()
            if not asked.get("filter"):
                last[0] = said, encoded
        return encoded

    return grpc.unary_unary_rpc_method_handler(handle)
