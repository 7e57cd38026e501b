"""What is found in a variant of a world can be read back."""

import pytest

from wavetank.core.models import layer_named, variants_of, world_names
from wavetank.core.traces.codec import from_json_data, to_json_data
from wavetank.model.digest import digest
from wavetank.model.evolve import evolve


@pytest.mark.parametrize("world", world_names())
def test_every_variant_begins_in_the_same_state_when_it_is_read_back(world: str) -> None:
    start = layer_named(world).start
    for name, config in variants_of(world).items():
        cold = evolve(config, warm_up=0) if hasattr(config, "warm_up") else config
        read = from_json_data(type(cold), to_json_data(cold, terse=True), name, "$")
        assert digest(start(read)) == digest(start(cold)), name
