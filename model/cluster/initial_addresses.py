"""Gives the initial Services the cluster IPs and node ports that they got on creation."""

from __future__ import annotations

from wavetank.model.api.kinds import store_key_of
from wavetank.model.api.meta import KubeObject
from wavetank.model.api.object_codec import prepare_for_storage
from wavetank.model.api.service import Service
from wavetank.model.apiserver.atomic_runner import HandlerProgress, run_to_completion
from wavetank.model.apiserver.effects import Subroutine
from wavetank.model.apiserver.handler_options import HandlerOptions
from wavetank.model.apiserver.service_allocation import allocate_ips_and_ports
from wavetank.model.apiserver.transaction import IdGenerator
from wavetank.model.apiserver.watch_cache import init_watch_cache
from wavetank.model.etcd.mvcc import Store
from wavetank.model.identity_cache import memoize_recent_calls
from wavetank.model.program import program, start_program


@memoize_recent_calls(16)
def with_service_addresses(objects: tuple[KubeObject, ...]) -> tuple[KubeObject, ...]:
    """Allocate what the Services do not state themselves, in a store that has only them."""
    services = {index: obj for index, obj in enumerate(objects) if isinstance(obj, Service)}
    store = Store()
    cache = init_watch_cache(store.revision, ())
    for service in services.values():
        store = store.put(store_key_of(service), service)
    allocated = list(objects)
    for index, service in services.items():
        handler = start_program(_allocate_omitted, prepare_for_storage(service))
        store, _, result = run_to_completion(store, cache, HandlerProgress(handler, IdGenerator()))
        if isinstance(result, Service):  # otherwise its creation reports what is invalid
            allocated[index] = result
    return tuple(allocated)


@program
def _allocate_omitted(service: Service) -> Subroutine:
    """Allocate as an update does, which keeps the stated values whatever their range."""
    return (yield from allocate_ips_and_ports(service, service, HandlerOptions(is_simulated=True)))
