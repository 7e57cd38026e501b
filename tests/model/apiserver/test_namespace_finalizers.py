"""Only the ``finalize`` subresource changes a Namespace's ``spec.finalizers``."""

import pytest

from tests.core.defects.upstream.batch_support import Run, manifest
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.namespace import Namespace
from wavetank.model.apiserver.atomic_runner import handle_atomically
from wavetank.model.apiserver.requests import Create, Finalize, Get, Update
from wavetank.model.apiserver.transaction import IdGenerator
from wavetank.model.cluster.process_actions import Receive, Reconcile
from wavetank.model.cluster.users import DeleteObject
from wavetank.model.etcd.mvcc import Store
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

FINALIZERS = ("example.com/cleanup", "kubernetes")


def test_an_update_keeps_the_finalizers_and_finalize_sets_them():
    store, mint, created = handle_atomically(
        Store(), IdGenerator(), Create(Namespace(ObjectMeta("shop", ""))), 0
    )
    old = created.obj
    metadata = evolve(old.metadata, labels=FrozenMap({"team": "a"}))
    edited = evolve(old, metadata=metadata, spec=evolve(old.spec, finalizers=FINALIZERS))
    store, mint, updated = handle_atomically(
        store, mint, Update(edited, created.resource_version), 0
    )
    assert (updated.obj.metadata.labels["team"], updated.obj.spec) == ("a", old.spec)
    _, _, finalized = handle_atomically(store, mint, Finalize("shop", FINALIZERS), 0)
    assert finalized.obj.spec.finalizers == FINALIZERS


@pytest.mark.parametrize(
    ("writes", "code", "left"),
    [
        ((), 200, ("example.com/cleanup",)),
        ((Finalize("shop", ("kubernetes",)),), 409, ("kubernetes",)),
        (
            (
                Finalize("shop", ()),
                Create(Namespace(ObjectMeta("shop", ""))),
                Finalize("shop", FINALIZERS),
            ),
            409,
            FINALIZERS,
        ),
    ],
    ids=["unchanged", "another controller finalized it", "recreated"],
)
def test_the_controller_finalizes_only_the_namespace_that_it_read(writes, code, left):
    name = "namespace-controller"
    shop = manifest("v1", "Namespace", "shop", spec={"finalizers": list(FINALIZERS)})
    run = Run(shop, controllers=(name,))
    run.do(DeleteObject("Namespace shop"))
    run.fill_watch_cache()
    run.do(Receive(f"{name}/Namespace"), Reconcile(name))
    run.send(name, until=Finalize)
    (running,) = run.plane.processes[name].running.values()
    store, mint = run.plane.store, run.plane.mint
    for request in (*writes, running.request):
        store, mint, response = handle_atomically(store, mint, request, 0)
    assert response.code == code
    assert (
        handle_atomically(store, mint, Get("Namespace", "shop"), 0)[2].obj.spec.finalizers == left
    )
