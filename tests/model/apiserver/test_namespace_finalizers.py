"""Only the ``finalize`` subresource changes a Namespace's ``spec.finalizers``."""

from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.namespace import Namespace
from wavetank.model.apiserver.atomic import handle
from wavetank.model.apiserver.requests import Create, Finalize, Update
from wavetank.model.apiserver.transaction import Mint
from wavetank.model.etcd.mvcc import Store
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

FINALIZERS = ("example.com/cleanup", "kubernetes")


def test_an_update_keeps_the_finalizers_and_finalize_sets_them():
    store, mint, created = handle(Store(), Mint(), Create(Namespace(ObjectMeta("shop", ""))), 0)
    old = created.obj
    metadata = evolve(old.metadata, labels=FrozenMap({"team": "a"}))
    edited = evolve(old, metadata=metadata, spec=evolve(old.spec, finalizers=FINALIZERS))
    store, mint, updated = handle(store, mint, Update(edited, created.resource_version), 0)
    assert (updated.obj.metadata.labels["team"], updated.obj.spec) == ("a", old.spec)
    _, _, finalized = handle(store, mint, Finalize("shop", FINALIZERS), 0)
    assert finalized.obj.spec.finalizers == FINALIZERS
