"""Within one version of wavetank, a seed decides every action of a hunt."""

import os
import subprocess
import sys

import pytest

PRINT_ACTIONS = """
import sys
from wavetank.search.hunts.hunt import HuntOptions, hunt
from wavetank.search.hunts.request import HuntRequest

for model in sys.argv[2:]:
    order = HuntRequest.of(model=model, budget="300")
    show = lambda run: print(model, [action.sentence() for action in run.actions])
    options = HuntOptions(order.variants, order.names, order.swarm, on_run=show)
    seed = int(sys.argv[1])
    hunt(order.model, order.config, order.asked, budget=order.budget, seed=seed, ground=options)
"""


def hunted_actions(seed, hash_seed, models=("raft", "etcd", "kube", "full")):
    command = [sys.executable, "-c", PRINT_ACTIONS, seed, *models]
    return subprocess.check_output(command, env=os.environ | {"PYTHONHASHSEED": hash_seed})


@pytest.mark.costly
def test_only_the_seed_decides_the_actions():
    actions = hunted_actions("0", "1")
    assert actions == hunted_actions("0", "2")
    assert not actions.startswith(hunted_actions("1", "1", ["raft"]))
