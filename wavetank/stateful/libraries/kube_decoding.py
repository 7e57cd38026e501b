"""Spares the generated Kubernetes clients the decoding of a response that a poll repeats.

Building their models is a large part of a poll. Copying them is several times faster, and
also gives each caller objects of its own.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Hashable
from functools import partial
from typing import Any, TypeAlias

from wavetank.stateful.calls.concurrency.runtime import Runtime

Copier: TypeAlias = Callable[[], Any]

CALLS_USERS_FUNCTIONS = True
"""Gives the clients' decoders the simulated clock."""

MAX_RESPONSES = 64
"""Bounds the memory of a procedure whose responses keep changing."""

DECODED_BYTES_PER_STEP = 1_000
COPIED_BYTES_PER_STEP = 4_000
"""The bytes whose models a client builds, or are copied, in the time of a small step."""

_MODULES = ("kubernetes.client.api_client", "kubernetes_asyncio.client.api_client")

_MODEL_NAME = re.compile(r"[A-Za-z]*V\d\w+")

_LIST_VERSION = re.compile(
    r'\{"apiVersion":"[^"]+","kind":"\w+List","metadata":\{"resourceVersion":"(\d+)"\}'
)
"""Any write to the cluster, such as a heartbeat, changes this version in an unchanged list."""


class RepeatedResponses:
    """The responses of one run of a procedure. No other run can therefore affect its results."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._unpatched = list(_MODULES)
        self._copiers: dict[Hashable, Copier | None] = {}

    def patch_clients(self) -> None:
        """Patch the clients that have been imported by now, until the procedure ends."""
        for name in tuple(self._unpatched):
            module: Any = sys.modules.get(name)
            if hasattr(module, "ApiClient"):
                self._unpatched.remove(name)
                decode = partial(self._decode, module)
                self._runtime.patches.replace(module.ApiClient, deserialize=decode)

    def _decode(
        self, module: Any, real: Callable[..., Any], client: Any, /, *args: Any, **options: Any
    ) -> Any:
        """Replace ``deserialize``, which gets a response or its text, and the name of a type."""
        __tracebackhide__ = True
        text = _text_of_model(args)
        is_simulated = self._runtime.current_thread() is not None
        if text is None or options or type(client) is not module.ApiClient or not is_simulated:
            return real(client, *args, **options)
        version = _LIST_VERSION.match(text)
        contents = text if version is None else (text[: version.start(1)], text[version.end(1) :])
        key = contents, args[1:], _settings_of(module.Configuration)
        if copier := self._copiers.get(key):
            self._runtime.note_work(len(text) // COPIED_BYTES_PER_STEP)
            model = copier()
            if version is not None:
                model.metadata.resource_version = version[1]
            return model
        self._runtime.note_work(len(text) // DECODED_BYTES_PER_STEP)
        model = real(client, *args)
        if len(self._copiers) >= MAX_RESPONSES:
            self._copiers.clear()
        # Most responses come once, and are not worth a copier.
        self._copiers[key] = _copier(model, module.Configuration) if key in self._copiers else None
        return model


def _text_of_model(args: tuple[Any, ...]) -> str | None:
    """Return the response's text, unless it is decoded as plain data or a file."""
    if len(args) < 2 or not isinstance(args[1], str) or not _MODEL_NAME.fullmatch(args[1]):
        return None
    text = getattr(args[0], "data", args[0])
    return text if isinstance(text, str) else None


def _settings_of(configuration: Any) -> Hashable:
    """Return what decoding depends on. Whether a default exists yet depends on earlier runs."""
    default = getattr(configuration, "_default", None)
    validates = getattr(default, "client_side_validation", True)
    return configuration, validates


def _copier(value: Any, configuration: Any) -> Copier | None:
    """Return what makes deep copies of a value as it is now, or None if they can share it.

    ``deepcopy`` and ``pickle`` visit each field, and so are little faster than decoding.
    """
    if isinstance(value, set | bytearray):
        return value.copy().copy
    if isinstance(value, list | dict):
        return _container_copier(value.copy(), configuration)
    if type(value) is configuration and value is getattr(configuration, "_default", None):
        return lambda: configuration.get_default()  # kubernetes_asyncio's models all share it
    if not (hasattr(type(value), "openapi_types") or type(value) is configuration):
        return None
    state = object.__getstate__(value)
    slots = state[1] if isinstance(state, tuple) else {}
    copy_attributes = _container_copier({"__dict__": vars(value), **slots}, configuration)
    cls = type(value)

    def copy() -> Any:
        model = object.__new__(cls)
        for name, attribute in copy_attributes().items():
            object.__setattr__(model, name, attribute)
        return model

    return copy


def _container_copier(template: Any, configuration: Any) -> Copier:
    """The copier takes over the list or dict, and drops the mutable values in it."""
    entries = template.items() if isinstance(template, dict) else enumerate(template)
    copiers = [(key, copier) for key, each in entries if (copier := _copier(each, configuration))]
    for key, _ in copiers:
        template[key] = None

    def copy() -> Any:
        container = template.copy()
        for key, copier in copiers:
            container[key] = copier()
        return container

    return copy if copiers else template.copy
