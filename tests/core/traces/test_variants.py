"""A trace found in a variant of a model can be read back."""

import pytest

from wavetank.core.models import huntable_model_names, model_named, variants_of
from wavetank.core.traces.codec import from_json_data, to_json_data
from wavetank.model.digest import digest
from wavetank.model.evolve import evolve


@pytest.mark.slow
@pytest.mark.parametrize("model_name", huntable_model_names())
def test_every_variant_has_the_same_initial_state_after_a_round_trip(model_name: str) -> None:
    start = model_named(model_name).start
    for name, config in variants_of(model_name).items():
        cold = evolve(config, warm_up=0) if hasattr(config, "warm_up") else config
        read = from_json_data(type(cold), to_json_data(cold, terse=True), name, "$")
        assert digest(start(read)) == digest(start(cold)), name
