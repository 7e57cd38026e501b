"""Starts the clusters of these tests, and checks that each test warns only as it declares."""

import json
import warnings

import pytest

from tests.conformance_list.cluster import Cluster
from tests.conformance_list.objects import NODES, manifest, node


def write_cluster(folder, objects):
    path = folder / "cluster.yaml"
    initial = (*map(node, NODES), manifest("Namespace", "other"), *objects)
    path.write_text("\n---\n".join(map(json.dumps, initial)))
    return path


@pytest.fixture
def start(tank_simulation, tmp_path):
    """``start(*objects, **options)``: a plain test on two nodes, with these initial objects."""

    def start_cluster(*objects, **options):
        return Cluster(tank_simulation(write_cluster(tmp_path, objects), **options))

    return start_cluster


@pytest.fixture
def cluster(start):
    """A cluster without workloads."""
    return start()


def pytest_itemcollected(item):
    item.add_marker(pytest.mark.slow)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_call(item):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", UserWarning)
        result = yield
    messages = [str(each.message) for each in caught if issubclass(each.category, UserWarning)]
    if expected := getattr(item.function, "expected_warning", None):
        assert any(expected in each for each in messages), f"no {expected!r} in {messages}"
    else:
        assert not messages, f"a test that agrees must not warn: {messages}"
    return result
