"""Leader election by Lease: one candidate stepped by hand, with its reads and their responses."""

from __future__ import annotations

from attrs import evolve

from wavetank.model.api.coordination import LeaseSpec
from wavetank.model.apiserver.requests import Create, Get, Request, Response, Update
from wavetank.model.client.controller import controller
from wavetank.model.client.effects import Reconciling
from wavetank.model.client.election_state import LEADER_ELECTION_KEY, ElectionState
from wavetank.model.client.leader_election import build_lease, campaign, release_lease
from wavetank.model.client.process import (
    Process,
    ProcessEnvironment,
    resume_with_response,
    spawn_program,
    why_not_reconcile,
)
from wavetank.model.client.view import View

CONFLICT = Response(409, "Conflict")
DOWN = Response(503, "ServiceUnavailable")
OTHER = LeaseSpec("other_1", renew_time=3, lease_duration_seconds=15, lease_transitions=4)


class Candidate:
    """A process that takes part in an election, and the requests that it has made."""

    def __init__(self) -> None:
        self.process = Process("mine", candidacy=ElectionState("worker", "mine"))
        self.now = 100
        self.asked: list[Request] = []

    @property
    def stands(self) -> ElectionState:
        assert self.process.candidacy is not None
        return self.process.candidacy

    @property
    def around(self) -> ProcessEnvironment:
        return ProcessEnvironment(View(now=self.now + self.process.skew))

    def tries(self, *answers: Response, slow: int = 0) -> None:
        """One try, answered like this; each answer takes ``slow`` seconds."""
        arguments = (self.stands,)
        stepped = spawn_program(
            self.process, self.around, LEADER_ELECTION_KEY, campaign, arguments, beside=True
        )
        for answer in answers:
            (number,) = stepped.process.running
            self.asked.append(stepped.process.running[number].request)
            self.now += slow
            stepped = resume_with_response(stepped.process, self.around, number, answer)
        assert not stepped.process.running, "it asks for more"
        self.process = stepped.process


def lease_response(record: LeaseSpec, version: int) -> Response:
    return Response(obj=build_lease(ElectionState("worker", ""), record), resource_version=version)


def own_lease_response(version: int, renew_time: int = 100) -> Response:
    return lease_response(LeaseSpec("mine_1", renew_time, lease_duration_seconds=15), version)


def leading_candidate() -> Candidate:
    """A candidate that has just created its lease."""
    one = Candidate()
    one.tries(Response(404, "NotFound"), own_lease_response(7), own_lease_response(8))
    return one


def test_candidate_creates_a_missing_lease_and_renews_it_at_once() -> None:
    one = leading_candidate()
    assert [type(each) for each in one.asked] == [Get, Create, Update]
    assert one.stands.leads and one.stands.until == 100 + 2 + 10 and one.stands.again == 102


def test_lease_is_acquired_after_15s_unrenewed_by_the_local_clock() -> None:
    """That its renew time is long past says nothing: it is by another's clock."""
    one = Candidate()
    one.tries(lease_response(OTHER, 7))
    one.now += 14
    one.tries(lease_response(OTHER, 7))
    assert not one.stands.leads
    one.now += 1
    one.tries(lease_response(OTHER, 7), own_lease_response(8), own_lease_response(9))
    taken = one.asked[-2]
    assert isinstance(taken, Update) and taken.resource_version == 7
    assert taken.obj.spec.lease_transitions == 5 and taken.obj.spec.holder_identity == "mine_1"
    assert one.stands.leads


def test_each_renewal_resets_the_expiry_timer() -> None:
    one = Candidate()
    one.tries(lease_response(OTHER, 7))
    one.now += 14
    one.tries(lease_response(evolve(OTHER, renew_time=17), 8))
    one.now += 14
    one.tries(lease_response(evolve(OTHER, renew_time=17), 8))
    assert not one.stands.leads


def test_clock_jump_does_not_expire_a_lease() -> None:
    one = Candidate()
    one.tries(lease_response(OTHER, 7))
    one.process = evolve(one.process, skew=310)
    one.tries(lease_response(OTHER, 7))
    assert not one.stands.leads


def test_candidate_that_loses_the_race_does_not_lead() -> None:
    one = Candidate()
    one.tries(lease_response(evolve(OTHER, holder_identity=""), 7), CONFLICT)
    assert not one.stands.leads


def test_failed_renewal_does_not_extend_leadership() -> None:
    one = leading_candidate()
    one.now = 102
    one.tries(CONFLICT, lease_response(OTHER, 9))
    assert one.stands.until == 112
    one.now = 104
    one.tries(lease_response(OTHER, 9))
    assert one.stands.until == 112 and isinstance(one.asked[-1], Get), "it is no longer its own"


def test_renew_deadline_counts_from_the_response() -> None:
    """kubernetes/kubernetes#44887: others count from the write."""
    one = leading_candidate()
    one.now = 102
    one.tries(own_lease_response(9, 102), slow=5)
    assert one.stands.until == 102 + 5 + 2 + 10 > 102 + 15
    assert one.stands.response_delay == 5


def idle_reconciler(view: View, key: str) -> Reconciling:
    """Looks at its pod."""
    yield Get("Pod", key)
    return None


def test_non_leader_does_not_reconcile() -> None:
    one, worker = Candidate(), controller("mine", "Pod", idle_reconciler)
    waits = evolve(one.process, queue=("default/a",))
    assert why_not_reconcile(worker, waits) == "the process is not the leader"
    leads = evolve(waits, candidacy=leading_candidate().stands)
    assert why_not_reconcile(worker, leads) is None


def test_released_lease_can_be_acquired_by_another_candidate() -> None:
    one = leading_candidate()
    stepped = spawn_program(
        one.process, one.around, LEADER_ELECTION_KEY, release_lease, (one.stands,), beside=True
    )
    request = stepped.process.running[0].request
    assert isinstance(request, Update) and request.obj.spec.holder_identity == ""
    other = Candidate()
    other.tries(lease_response(request.obj.spec, 9), own_lease_response(10), own_lease_response(11))
    assert other.stands.leads
