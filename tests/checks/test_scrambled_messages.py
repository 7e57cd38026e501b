"""Findings, locations and advice stay the same if the messages behind them are unreadable."""

from codecs import encode

import pytest

from tests.checks.upgrade_inputs import obj, service, template, workload, write
from tests.checks.whatif import dumps
from wavetank.checks.entry_point import check
from wavetank.checks.locations import object_index
from wavetank.invariants.statements import MessageWithFacts
from wavetank.model.apiserver.admission import attributes
from wavetank.model.apiserver.errors import forbidden


@pytest.fixture
def scramble(monkeypatch):
    def scrambled(cls, text):
        return str.__new__(cls, "".join(chr(0x400 + ord(each) % 256) for each in text))

    def forbid(kind, key, why, *facts):
        return forbidden(kind, key, encode(why, "rot13"), *facts)

    def start():
        monkeypatch.setattr(MessageWithFacts, "__new__", staticmethod(scrambled), raising=False)
        monkeypatch.setattr(attributes, "forbidden", forbid)

    return start


def quota(**hard):
    return obj("ResourceQuota", "team", spec={"hard": hard})


LIMITS = obj("LimitRange", "small", spec={"limits": [{"type": "Container", "max": {"cpu": "1"}}]})

INPUTS = {
    "quota": ({}, [quota(pods="1")]),
    "unspecified": ({}, [quota(**{"limits.memory": "1Gi"})]),
    "limit-range": ({"resources": {"limits": {"cpu": "2"}}}, [LIMITS]),
    "config-map": ({"envFrom": [{"configMapRef": {"name": "absent"}}]}, [service()]),
    "account": ({"pod": {"serviceAccountName": "absent"}}, []),
}


@pytest.mark.costly
@pytest.mark.parametrize("name", INPUTS)
def test_check_does_not_depend_on_message_text(name, scramble, tmp_path):
    def results(tag):  # another image, so that no cached run is reused
        fields, others = INPUTS[name]
        web = workload(replicas=2, pods=template(image=f"{name}:{tag}", **fields))
        checked = check([write(tmp_path, "input", [web, *others])], budget="1")
        locate = object_index(checked.manifests).locate
        assert checked.causes[0].shown
        facts = [(e.evidence, e.weight, e.reasons, e.suggestion, locate(e)) for e in checked.causes]
        return facts, checked.causes[0].shown.evidence

    facts, text = results("plain")
    scramble()
    same, other = results("scrambled")
    assert facts == same
    assert text != other


@pytest.mark.parametrize(
    ("items", "advice"),
    [
        (dumps.pods("web", "n1 n2", **dumps.anti_affinity("web")), "anti-affinity"),
        (dumps.pods("web", "n1 n2", cpu=3), "lower the pod's resource requests"),
        (dumps.with_disk("db", "n1", zone="b"), "access the pod's volume"),
        (
            [
                *dumps.pods("web", "n1 n2"),
                dumps.object_json("ResourceQuota", "team", spec={"hard": {"pods": "1"}}),
            ],
            "raise the quota",
        ),
    ],
)
def test_whatif_does_not_depend_on_message_text(items, advice, scramble):
    scramble()
    cluster = dumps.cluster(dumps.node("n1"), dumps.node("n2"), *items)
    (problem,) = dumps.run_whatif("drain n1", cluster).problems
    assert not problem.schedule[-1].why.isascii()
    assert advice in problem.advice
