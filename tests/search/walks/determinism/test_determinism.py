"""The same seed gives the same walk of each model, in processes with different hash seeds.

No digest is pinned here, so the search may change. The saved traces pin states across releases and
Python versions.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.paths import ROOT

WALK = Path(__file__).with_name("walk.py")


def walk_in_new_process(hash_seed):
    """Return each model's digests, from this checkout even if another one is installed."""
    environment = {**os.environ, "PYTHONHASHSEED": hash_seed, "PYTHONPATH": str(ROOT)}
    printed = json.loads(subprocess.check_output([sys.executable, WALK], env=environment))
    for file in printed["files"]:
        assert Path(file).is_relative_to(ROOT / "wavetank")
    return printed["digests"]


@pytest.mark.costly
def test_two_processes_walk_to_the_same_states():
    digests = walk_in_new_process("0")
    assert digests == walk_in_new_process("4711")
    assert digests.keys() >= {"raft", "etcd", "kube", "network", "full"}
    for model, of_episodes in digests.items():
        assert len(set(of_episodes)) > 1, f"all walks of {model} end in one state"
