"""The report of an etcd machine shows requests and responses, and folds what lies between them."""

import pytest
from attrs import evolve
from hypothesis import settings
from hypothesis.stateful import rule

from wavetank.plugin.items import format_with_headline
from wavetank.report.terminal import format_steps
from wavetank.stateful import EtcdMachine, atomic
from wavetank.stateful.runner import run_machine_test

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def trace():
    class Expiry(EtcdMachine):
        start_converged = True
        built_in_rules = False
        faults = {}

        @atomic
        @rule()
        def outlive_lease(self):
            etcd = self.etcd_client()
            etcd.put("key", "value", lease=etcd.lease_grant(2).id)
            self.inject("crash", 1)
            self.run_for(5)
            assert etcd.get("key").kvs

    with pytest.raises(AssertionError) as caught:
        run_machine_test(Expiry, settings(Expiry.TestCase.settings, database=None))
    return caught.value.wavetank_trace


def test_the_election_and_each_wait_take_one_line(trace):
    lines = [each.strip() for each in format_steps(trace)]
    assert "becomes leader in term 1 (" in lines[0] and lines[0].endswith(" steps folded)")
    assert sum(each.startswith("time passes (") for each in lines) == 1
    assert len(lines) < 16 < len(trace.actions)


def test_faults_requests_responses_and_expired_leases_remain(trace):
    text = "\n".join(format_steps(trace))
    assert text.count("sends request") == text.count("receives the response") == 3
    assert text.count("revoke lease") == 1
    assert "member 1 crashes" in text


def test_an_election_that_the_search_has_made_is_folded_but_not_its_other_steps(trace):
    lines = format_steps(evolve(trace, machine=None, invariant="log_matching"))
    assert "becomes leader in term 1 (" in lines[0]
    assert any("etcd replicates and applies" in each for each in lines)


def test_a_rule_fails_and_is_not_violated(trace):
    assert format_with_headline(trace)[0].startswith("outlive_lease fails in ")
    assert trace.invariant == "outlive_lease"
    of_invariant = evolve(trace, invariant="key_exists")
    assert format_with_headline(of_invariant)[0].startswith("key_exists is violated in ")
