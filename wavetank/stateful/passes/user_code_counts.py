"""Counts what the user's rules and invariants did in the runs of a test."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any

from attrs import define, field

from wavetank.invariants.feasibility.z3_checks import Z3Check, collect_questions
from wavetank.stateful.calls.call_outcomes import KubectlCallStats
from wavetank.stateful.claims.request_claims import is_request_claim, services_of_claims
from wavetank.stateful.claims.subjects import Selection
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.options.filters import QueryMatches, add_matches, collect_matches
from wavetank.stateful.passes.machine_facts import MachineFacts
from wavetank.stateful.passes.simplifications import Simplification, simplifications_in
from wavetank.stateful.user_code.empty_results import Emptiness


@define
class UserCodeCounts:
    """What the user's code has done in one test, in random runs and in timelines.

    - ``calls``: how often each rule was called.
    - ``evaluated``: the invariants whose preconditions have held.
    - ``sequences``: the random runs that have called the rules without faults.
    - ``sampled``: the rules of which timelines tried only some arguments.
    - ``requests``: the calls of ``kubectl``.
    - ``timeouts``: the number of ``converge`` and ``run_until`` calls that returned False.
    - ``selections``: the subjects of each invariant that has some.
    - ``queries``: whether each query ever returned an object.
    - ``placement_questions``: z3's part in each distinct question about placement.
    - ``accepted``: each acceptance that could apply with "", and with what it has matched.
    - ``simplifications``: what is not simulated about the test's threads, clients and requests.
    """

    calls: dict[str, int]
    evaluated: set[str] = field(factory=set)
    sequences: int = 0
    sampled: set[str] = field(factory=set)
    requests: KubectlCallStats = field(factory=KubectlCallStats)
    timeouts: Counter[str] = field(factory=Counter)
    selections: dict[str, Selection] = field(factory=dict)
    queries: QueryMatches = field(factory=dict)
    placement_questions: dict[str, Z3Check] = field(factory=dict)
    accepted: set[tuple[str, str]] = field(factory=set)
    simplifications: set[Simplification] = field(factory=set)

    @classmethod
    def before_any_run(cls, facts: MachineFacts) -> UserCodeCounts:
        """Return the counts of a test in which no rule and no invariant has run."""
        return cls(dict.fromkeys(facts.rule_options, 0))

    def add_instance(self, execution: Execution[Any]) -> None:
        """Add the run of one instance."""
        for call in execution.script.calls:
            if call.rule in self.calls:
                self.calls[call.rule] += 1
        self.evaluated |= execution.own_invariants.evaluated
        sequence = execution.case.sequence
        if sequence is not None and sequence.is_undisturbed:
            self.sequences += 1
        self.requests.add(execution.kubectl.stats)
        self.timeouts += execution.calls.failed_waits
        self.selections |= execution.test.subjects.selections
        collect_matches(self.queries)
        collect_questions(self.placement_questions)
        self.accepted.update(acceptances_of(execution))
        self.simplifications.update(simplifications_in(execution.calls, execution.time))

    def add_sampled(self, rule: str) -> None:
        """Record that timelines try only some of a rule's arguments."""
        self.sampled.add(rule)

    def add_worker(self, other: UserCodeCounts) -> None:
        """Add the timelines that a worker has played."""
        self.calls = {name: count + other.calls[name] for name, count in self.calls.items()}
        self.evaluated |= other.evaluated
        self.sampled |= other.sampled
        self.sequences += other.sequences
        self.selections |= other.selections
        self.requests.add(other.requests)
        self.timeouts.update(other.timeouts)
        add_matches(self.queries, other.queries)
        self.placement_questions.update(other.placement_questions)
        self.accepted |= other.accepted
        self.simplifications |= other.simplifications

    def forget_queries_by_name(self) -> None:
        """Keep the queries by labels, and vacuous ones. A plain test often sees an object go."""
        self.queries = {
            key: each
            for key, each in self.queries.items()
            if not each or "labels=" in each.text or each.meaning is Emptiness.VACUOUS
        }


def acceptances_of(execution: Execution[Any]) -> Iterator[tuple[str, str]]:
    """Yield each acceptance that could apply to a run with "", and then with what it matched."""
    selections = execution.test.subjects.selections
    if (outages := execution.watchers.outages) is None or not outages.accepted.entries:
        return
    functions = (each.function for each in execution.own_invariants.invariants)
    claims = list(filter(is_request_claim, functions))
    services = services_of_claims(claims, execution.setup.start_plane)
    for claim in claims:
        if (selection := selections.get(claim.__name__)) is not None:
            services.update(selection.checked)
    for entry in outages.tested(services, execution.plane):
        yield entry.describe(), ""
    yield from outages.matched
