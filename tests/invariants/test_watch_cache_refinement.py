"""A watch cache is compared with etcd by their changes, and the verdict is that of the whole."""

from wavetank import FullConfig
from wavetank.invariants.reference.full.refinement import watch_cache_matches_etcd_at_same_revision
from wavetank.model.assembled.full import FULL
from wavetank.model.evolve import evolve


def differs(state, plane):
    after = evolve(state, plane=plane)
    return any(watch_cache_matches_etcd_at_same_revision(state, None, after))


def test_a_difference_is_found_after_a_match_and_for_as_long_as_it_lasts():
    state = FULL.start(FullConfig())
    plane = state.plane
    server = plane.servers["api-1"]
    cache = evolve(server.cache, objects=server.cache.objects.discard("Node"))
    keys = plane.store.keys
    key = min(keys)
    for wrong in (
        plane.with_api_server(evolve(server, cache=cache)),
        evolve(plane, store=evolve(plane.store, keys=keys.discard(key))),
        evolve(plane, store=evolve(plane.store, keys=keys.set(key, evolve(keys[key], value="")))),
    ):
        assert [differs(state, each) for each in (plane, wrong, wrong)] == [False, True, True]
