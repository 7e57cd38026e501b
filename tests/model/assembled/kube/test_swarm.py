"""Random configurations: the API server accepts their objects, and a trace can store them."""

from random import Random

import pytest

from wavetank.core.traces.trace import Trace
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.core.variants.kube_swarm import load_subjects, random_config
from wavetank.model.assembled.kube import KUBE


@pytest.mark.slow
@pytest.mark.parametrize("subject", load_subjects())
def test_random_config_starts_and_round_trips_through_a_trace(subject: str) -> None:
    configs = [random_config(Random(seed), subject) for seed in range(3)]
    assert len(set(configs)) > 1
    for config in configs:
        text = dump_trace(Trace("kube", config, (), "no_step_raises", ("none",)))
        assert KUBE.start(load_trace(text, subject).config) == KUBE.start(config)
