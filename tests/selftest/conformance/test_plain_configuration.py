"""A plain test's controllers match a recorded cluster as well as those of ``serve``."""

from pathlib import Path

import pytest
from attrs import evolve

from wavetank.invariants.checker import Checker
from wavetank.manifests.inventory.default_cluster import as_default_cluster
from wavetank.manifests.inventory.further_parts import ALL_PARTS, complete_fields
from wavetank.model.api.object_codec import decode_object
from wavetank.model.apiserver.admission.config import (
    SERVICE_ACCOUNT_PLUGIN,
    SERVICE_ACCOUNT_TOKEN_PLUGIN,
    default_cluster_admission,
)
from wavetank.model.assembled.kube import DEFAULT_CONTROLLERS, kube_model
from wavetank.model.cluster.clients import EXTERNAL_CLIENTS_CONTROLLER, client_rules
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.controllers.root_ca import ROOT_CA_PUBLISHER
from wavetank.selftest.conformance.cluster import replay
from wavetank.selftest.conformance.cluster.recording import read_scenarios

RECORDING = Path(__file__).parent / "recorded/fresh/cluster_2750.jsonl.gz"


class ServedCluster(replay._ModelCluster):
    """The cluster of ``wavetank conform``, which notes what the scenario writes."""

    def __init__(self, scenario):
        self.applied = []
        self.patches = []
        super().__init__(scenario)

    def send(self, method, path, body, type):
        code, response = super().send(method, path, body, type)
        if code == 201 and response["kind"] != "Status":
            self.applied.append(decode_object(response))
        elif code == 200 and method == "PATCH":
            self.patches.append(ObjectPatch(response["kind"], "*", body))
        return code, response


class PlainCluster(replay._ModelCluster):
    """The controllers and informers of a plain test that writes the same objects.

    As for ``serve``, what was switched off in the recorded cluster is off, and it emulates 1.34.
    """

    def __init__(self, scenario, served):
        self._served = served
        super().__init__(scenario)

    def checker_and_config(self, recorded):
        off = (*replay._DISABLED_BY_DEFAULT, ROOT_CA_PUBLISHER)
        config = evolve(
            recorded,
            controllers=(),
            disabled_controllers=tuple(e.name for e in off if e.name not in recorded.controllers),
            edits=tuple(self._served.applied),
            patches=tuple(self._served.patches),
            feature_gates=replay.FEATURE_GATES,
        )
        # The recorded cluster has only the storage that the scenario creates.
        config = evolve(as_default_cluster(config), assumed_objects=())
        return Checker.of(plain_model(), ()), evolve(config, **complete_fields(config, ALL_PARTS))


def plain_model():
    """Return the ``kube`` model, with a client for the scenario's requests."""
    stock = [replay._CONTROLLERS_AS_OF_1_34.get(each.name, each) for each in DEFAULT_CONTROLLERS]
    model = kube_model(stock=(*stock, EXTERNAL_CLIENTS_CONTROLLER))
    admission = default_cluster_admission()
    off = (SERVICE_ACCOUNT_PLUGIN, SERVICE_ACCOUNT_TOKEN_PLUGIN)
    admission = evolve(admission, plugins=tuple(e for e in admission.plugins if e not in off))
    return evolve(model, rules=(*model.rules, *client_rules(admission)))


@pytest.mark.costly
def test_a_plain_test_matches_every_recorded_round_that_serve_matches():
    matched = 0
    worse = {}
    for scenario in read_scenarios(RECORDING):
        rounds = len(scenario["rounds"])
        served = ServedCluster(scenario)
        by_serve = replay._replay_scenario(scenario, served).get("round", rounds)
        difference = replay._replay_scenario(scenario, PlainCluster(scenario, served))
        matched += difference.get("round", rounds)
        if difference.get("round", rounds) < by_serve:
            worse[scenario["name"]] = difference
    assert not worse
    assert matched >= 715
