"""Adapters, which translate a custom kind into the built-in objects that behave like it.

An adapter is a function of one :class:`Resource` and the other :class:`Inputs`. It yields:

- a manifest (a dict) for each built-in object to simulate in its place;
- a :class:`Problem` for each fault that the kind's controller would report;
- :class:`Replace` for an object of the input that the controller changes or takes over.

The built-in adapters in this package use the same interface. ``translation.py`` runs them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import cache
from importlib import import_module
from typing import Any

from attrs import frozen

from wavetank.manifests.resource import Problem, Resource

SURGE_PODS_ANNOTATION = "wavetank.dev/surge-pods"
"""An annotation for a Deployment whose rollout needs this many extra pods at the same time."""

_ADAPTER_MODULE_BY_GROUP = {
    "argoproj.io": "argo_rollouts",
    "keda.sh": "keda",
    "gateway.networking.k8s.io": "gateway_api",
}
"""The module of each API group's adapters, which is imported when the group is first seen."""


class Inputs:
    """All objects of the input, built-in and custom, for an adapter to look up."""

    def __init__(self, load: Callable[[str], Iterable[Resource]]) -> None:
        @cache
        def of_kind(kind: str) -> dict[tuple[str, str], Resource]:
            found = {(each.namespace, each.name): each for each in load(kind)}
            return dict(sorted(found.items(), key=lambda item: item[0]))

        self._of_kind = of_kind

    def all(self, kind: str, namespace: str | None = None) -> list[Resource]:
        """Return the objects of a kind (``Service``, ``Rollout.argoproj.io``), sorted by name."""
        return [
            each for each in self._of_kind(kind).values() if namespace in (None, each.namespace)
        ]

    def get(self, kind: str, namespace: str, name: str) -> Resource | None:
        """Return one object, or None. The namespace of a built-in cluster-scoped kind is ""."""
        return self._of_kind(kind).get((namespace, name))


@frozen
class Replace:
    """Simulate the built-in object ``resource`` as ``manifest``, or not at all if that is None."""

    resource: Resource
    manifest: Mapping[str, Any] | None = None


AdapterOutput = Iterable[Mapping[str, Any] | Problem | Replace]
TranslateFunction = Callable[[Resource, Inputs], AdapterOutput | None]


@frozen
class Adapter:
    """A registered adapter.

    - ``translate``: the adapter's function.
    - ``terms``: pairs of a phrase in findings and its equivalent for the custom kind.
    """

    translate: TranslateFunction
    terms: tuple[tuple[str, str], ...]


_adapters: dict[str, Adapter] = {}


def adapter[F: TranslateFunction](
    *kinds: str, terms: Mapping[str, str] | None = None
) -> Callable[[F], F]:
    """Register the decorated function as the adapter of kinds such as ``Website.example.com``.

    ``terms`` maps phrases in findings about the yielded objects to those of the custom kind, for
    example ``{"replicas": "size"}``. A user's adapter replaces a built-in one. An adapter that
    yields nothing declares that the kind affects neither pods nor traffic.
    """
    if not kinds or not all(isinstance(kind, str) and "." in kind for kind in kinds):
        raise ValueError('adapter: expected kinds with their group, such as "Website.example.com"')

    def register(translate: F) -> F:
        for kind in kinds:
            if not translate.__module__.startswith(__name__):
                adapter_for(kind)  # a built-in adapter must not be registered later
            _adapters[kind] = Adapter(translate, tuple((terms or {}).items()))
        return translate

    return register


def has_user_adapters() -> bool:
    """Return whether a user has registered an adapter."""
    return any(not each.translate.__module__.startswith(__name__) for each in _adapters.values())


def adapter_for(kind: str) -> Adapter | None:
    """Return the adapter of a qualified kind, or None."""
    if module := _ADAPTER_MODULE_BY_GROUP.get(kind.partition(".")[2]):
        import_module(f"{__name__}.{module}")
    return _adapters.get(kind)
