"""Counts each plan when it is listed and when it has passed, since the search can end at any time.

A schedule that misses one of its injections stays among those that are left.
"""

from __future__ import annotations

from wavetank.core.traces.places import Interruption
from wavetank.search.timelines.inside_rules import FAULT, kind_of
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.passes.call_coverage import CallCoverage
from wavetank.stateful.searches.inside_calls.plans import Injections, Plan


def count_listed(covered: CallCoverage, plan: Plan) -> None:
    """Count a plan as left, if the summary can call its kind complete."""
    call = plan.call
    if plan.covers is not None:
        expected = plan.covers if call.injections is Injections.CORE else None
        covered.injections.expect(expected, has_arguments=bool(call.invocation.arguments))
    elif call.schedules is not None and not plan.events and not plan.shuffles:
        call.schedules.counts.expect(plan.interruptions)


def count_passed(covered: CallCoverage, plan: Plan, log: RuleLog | None) -> None:
    """Count a plan that has not failed. ``log`` is None unless all of it has happened."""
    if plan.events and not plan.is_rescheduled:
        _count_injections(covered, plan)
        return
    own = plan.call.schedules
    if own is not None and not plan.injections and (log is None or log.clients is None):
        own.counts.note_call_without_clients()
    elif own is None or plan.shuffles:
        if plan.injections and plan.call.rule in covered.schedules:
            covered.schedules[plan.call.rule].counts.note_random_run()
    elif log is not None and log.clients is not None:
        covered.add_schedules(own)
        if plan.events:
            own.counts.note_fault(plan.injections)
        else:
            own.counts.note_run(log.clients, plan.injections, plan.interruptions)


def _count_injections(covered: CallCoverage, plan: Plan) -> None:
    call = plan.call
    last = plan.injections[-1]
    if call.injections is Injections.NONE:  # it has only repeated a timeline
        return
    covered.injections.add_kind(call.rule, last)
    if call.injections is Injections.DRAWN:
        covered.injections.add_sample()
    elif plan.covers is not None:
        expected = plan.covers if call.injections is Injections.CORE else None
        covered.injections.add_from_start(call.rule, expected, last)
    elif last.event is Interruption.LATE_WRITE:
        covered.injections.add_late_write()
    elif kind_of(last) == FAULT:
        covered.injections.add_pair()
