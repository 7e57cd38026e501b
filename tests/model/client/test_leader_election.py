"""Leader election by Lease: one candidate by hand, what it reads and what it is told."""

from __future__ import annotations

from attrs import evolve

from wavetank.model.api.coordination import LeaseSpec
from wavetank.model.apiserver.requests import Create, Get, Request, Response, Update
from wavetank.model.client.controller import controller
from wavetank.model.client.effects import Reconciling
from wavetank.model.client.election_state import ELECTION, Candidacy
from wavetank.model.client.leader_election import campaign, lease_of, release
from wavetank.model.client.process import Around, Process, hear, spawn, why_not_reconcile
from wavetank.model.client.view import View

CONFLICT = Response(409, "Conflict")
DOWN = Response(503, "ServiceUnavailable")
OTHER = LeaseSpec("other_1", renew_time=3, lease_duration_seconds=15, lease_transitions=4)


class Candidate:
    """A process that takes part in an election, and the requests that it has made."""

    def __init__(self) -> None:
        self.process = Process("mine", candidacy=Candidacy("worker", "mine"))
        self.now = 100
        self.asked: list[Request] = []

    @property
    def stands(self) -> Candidacy:
        assert self.process.candidacy is not None
        return self.process.candidacy

    @property
    def around(self) -> Around:
        return Around(View(now=self.now + self.process.skew))

    def tries(self, *answers: Response, slow: int = 0) -> None:
        """One try, answered like this; each answer takes ``slow`` seconds."""
        arguments = (self.stands,)
        stepped = spawn(self.process, self.around, ELECTION, campaign, arguments, beside=True)
        for answer in answers:
            (number,) = stepped.process.running
            self.asked.append(stepped.process.running[number].request)
            self.now += slow
            stepped = hear(stepped.process, self.around, number, answer)
        assert not stepped.process.running, "it asks for more"
        self.process = stepped.process


def written(record: LeaseSpec, version: int) -> Response:
    return Response(obj=lease_of(Candidacy("worker", ""), record), resource_version=version)


def mine(version: int, renew_time: int = 100) -> Response:
    return written(LeaseSpec("mine_1", renew_time, lease_duration_seconds=15), version)


def leading() -> Candidate:
    """A candidate that has just created its lease."""
    one = Candidate()
    one.tries(Response(404, "NotFound"), mine(7), mine(8))
    return one


def test_who_finds_no_lease_makes_it_and_renews_it_at_once() -> None:
    one = leading()
    assert [type(each) for each in one.asked] == [Get, Create, Update]
    assert one.stands.leads and one.stands.until == 100 + 2 + 10 and one.stands.again == 102


def test_a_lease_is_taken_when_it_has_been_silent_for_fifteen_seconds_by_ones_own_count() -> None:
    """That its renew time is long past says nothing: it is by another's clock."""
    one = Candidate()
    one.tries(written(OTHER, 7))
    one.now += 14
    one.tries(written(OTHER, 7))
    assert not one.stands.leads
    one.now += 1
    one.tries(written(OTHER, 7), mine(8), mine(9))
    taken = one.asked[-2]
    assert isinstance(taken, Update) and taken.resource_version == 7
    assert taken.obj.spec.lease_transitions == 5 and taken.obj.spec.holder_identity == "mine_1"
    assert one.stands.leads


def test_each_renewal_starts_the_count_anew() -> None:
    one = Candidate()
    one.tries(written(OTHER, 7))
    one.now += 14
    one.tries(written(evolve(OTHER, renew_time=17), 8))
    one.now += 14
    one.tries(written(evolve(OTHER, renew_time=17), 8))
    assert not one.stands.leads


def test_a_clock_that_jumps_lets_nobody_take_a_lease() -> None:
    one = Candidate()
    one.tries(written(OTHER, 7))
    one.process = evolve(one.process, skew=310)
    one.tries(written(OTHER, 7))
    assert not one.stands.leads


def test_who_was_slower_does_not_lead() -> None:
    one = Candidate()
    one.tries(written(evolve(OTHER, holder_identity=""), 7), CONFLICT)
    assert not one.stands.leads


def test_a_leader_that_cannot_renew_leads_no_longer_than_before() -> None:
    one = leading()
    one.now = 102
    one.tries(CONFLICT, written(OTHER, 9))
    assert one.stands.until == 112
    one.now = 104
    one.tries(written(OTHER, 9))
    assert one.stands.until == 112 and isinstance(one.asked[-1], Get), "it is no longer its own"


def test_the_deadline_counts_from_the_answer() -> None:
    """kubernetes/kubernetes#44887: others count from the write."""
    one = leading()
    one.now = 102
    one.tries(mine(9, 102), slow=5)
    assert one.stands.until == 102 + 5 + 2 + 10 > 102 + 15
    assert one.stands.response_delay == 5


def idle(view: View, key: str) -> Reconciling:
    """Looks at its pod."""
    yield Get("Pod", key)
    return None


def test_who_does_not_lead_does_not_work() -> None:
    one, worker = Candidate(), controller("mine", "Pod", idle)
    waits = evolve(one.process, queue=("default/a",))
    assert why_not_reconcile(worker, waits) == "the process is not the leader"
    leads = evolve(waits, candidacy=leading().stands)
    assert why_not_reconcile(worker, leads) is None


def test_a_lease_that_is_given_back_is_free_for_the_next() -> None:
    one = leading()
    stepped = spawn(one.process, one.around, ELECTION, release, (one.stands,), beside=True)
    request = stepped.process.running[0].request
    assert isinstance(request, Update) and request.obj.spec.holder_identity == ""
    other = Candidate()
    other.tries(written(request.obj.spec, 9), mine(10), mine(11))
    assert other.stands.leads
