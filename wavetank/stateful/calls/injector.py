"""Decides what happens inside one call of a rule: follows a plan, and then lists what could.

The rule's run asks at each of its calls, the network for each request, and the fair schedule
whenever time is about to pass.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from attrs import evolve

from wavetank.core.runs.run import why_not_enabled
from wavetank.core.traces.places import (
    DELAY_EVENTS,
    FAILURE_EVENTS,
    Injection,
    InjectionRecord,
    Interruption,
    Place,
    When,
    format_seconds,
)
from wavetank.model.cluster.clock import PassTime
from wavetank.model.interface import Action
from wavetank.stateful.calls.call_delays import may_be_late
from wavetank.stateful.calls.call_records import CallRecord
from wavetank.stateful.calls.concurrency.origins import Origin
from wavetank.stateful.calls.late_writes import HeldWrite
from wavetank.stateful.calls.rule_places import PlaceList, early_repairs
from wavetank.stateful.calls.stages import Stage
from wavetank.stateful.user_code.call_sites import site_of

if TYPE_CHECKING:
    from wavetank.stateful.calls.call_recorder import PresentCall
    from wavetank.stateful.calls.concurrency.tasks import Task
    from wavetank.stateful.calls.processes.procedure import ProcedureProcess
    from wavetank.stateful.calls.rule_run import RuleRun
    from wavetank.stateful.execution.execution import Execution


class Injector:
    """Follows a ``plan``. It skips an injection whose point is not reached, or that is impossible.

    - ``place_list``: the injection points since the last injection, if the search lists them.
    - ``held_write``: the lost write that may still become a late write.
    """

    def __init__(
        self, execution: Execution[Any], rule_run: RuleRun, plan: Sequence[Injection]
    ) -> None:
        self._execution = execution
        self._time = execution.time
        self._history = execution.calls
        self._rule_run = rule_run
        self._log = rule_run.log
        self._options = rule_run.options
        self._running = execution.running
        self._pending = list(plan)
        self._seconds_between_calls = 0
        self._repair_steps: Iterator[Action] = iter(())
        self._spared: set[Task] = set()
        self.place_list: PlaceList | None = None
        self.held_write: HeldWrite | None = None

    @property
    def is_idle(self) -> bool:
        """Whether fixtures are being set up or torn down. Tasks then keep their usual order."""
        return self._rule_run.stage is Stage.FIXTURES

    @property
    def _injectable_call(self) -> PresentCall | None:
        # Nothing is injected into a fixture's call, or into one that is spared.
        call = self._rule_run.calls.call
        if call is None or call.record.is_of_fixture:
            return None
        return None if self._spared and self._present_task in self._spared else call

    @property
    def _present_record(self) -> CallRecord:
        call = self._rule_run.calls.call
        assert call is not None
        return call.record

    @property
    def _present_task(self) -> Task:
        return self._process.begin_scheduling().present

    @property
    def _process(self) -> ProcedureProcess:
        assert self._rule_run.process is not None
        return self._rule_run.process

    @contextmanager
    def sparing(self) -> Iterator[None]:
        """Inject nothing into the calls that the running task makes in the block."""
        task = self._present_task
        self._spared.add(task)
        try:
            yield
        finally:
            self._spared.remove(task)

    # Faults, delays and kills.

    @property
    def plans_kill(self) -> bool:
        """Whether a kill is planned, and has not happened."""
        return any(each.event is Interruption.KILL for each in self._pending)

    @property
    def has_killed(self) -> bool:
        """Whether the procedure or a client has been killed. A run has only one kill."""
        return any(each.interruption is Interruption.KILL for each in self._log.injected)

    def visit(self, place: Place) -> Action | None:
        """Return the next action at an injection point, or kill the rule, or list the point."""
        __tracebackhide__ = True
        if (call := self._injectable_call) is None:
            return None
        run = self._execution.run
        if place.when is not When.AFTER and (step := next(self._repair_steps, None)) is not None:
            return step
        if place.when is not When.AFTER and (repair := self._trial_repair()) is not None:
            return repair
        for each in (each for each in self._pending if each.place == place):
            if each.event is Interruption.REPAIR and (repairs := self._early_repairs()):
                self.record(each)
                self._repair_steps = self._time.schedule.heal(repairs)
                return self.visit(place)
            if each.event is Interruption.KILL and self._may_kill:
                self.record(each)
                self._process.kill()
            if isinstance(each.event, Interruption):
                continue
            if why_not_enabled(run.model, run.state, each.event) is None:
                self.record(each)
                return each.event
        if self.place_list is not None:
            kills_client = self._may_kill and self._client_restart is not None
            self.place_list.note(
                place, call.position, may_kill=self._may_kill, kills_client=kills_client
            )
        return None

    def delay_before(self, call: PresentCall) -> int:
        """Return the seconds that are planned to pass before a call."""
        if call.record.is_of_fixture:
            return 0
        seconds = self._seconds_between_calls
        for each in tuple(self._pending):
            if each.event in DELAY_EVENTS and call.has(each.place, When.BEFORE):
                self.record(each)
                seconds = each.place.second
                if each.event is Interruption.DELAYS:
                    self._seconds_between_calls = seconds
        return seconds if seconds and may_be_late(call.name) else 0

    def before_time_passes(self, seconds: int) -> Action | int:
        """Return the fault that is planned for now, or else the seconds that may pass."""
        __tracebackhide__ = True
        call = self._injectable_call
        if call is None or self._execution.running != self._running:
            return seconds
        waited = self._time.clock - call.clock
        if (fault := self.visit(call.place(When.DURING, waited))) is not None:
            return fault
        places = (each.place for each in self._pending)
        later = (each.second for each in places if call.has(each, When.DURING))
        return min((seconds, *(second - waited for second in later if second > waited)))

    def limit_jump(self, seconds: int) -> int:
        """Return how many idle seconds of a lease may pass without skipping an injection point."""
        places = self.place_list
        return seconds if places is None else places.limit_jump(seconds, self._may_kill)

    def pass_time(self, seconds: int) -> Iterator[Action]:
        """Yield the steps of a wait that does not follow the fair schedule, with its faults."""
        while seconds > 0:
            step = self.before_time_passes(seconds)
            if not isinstance(step, Action):
                seconds -= step
                step = PassTime(step)
            yield step

    @property
    def _may_kill(self) -> bool:
        restarts = self._options.restart_after, self._client_restart
        is_in_function = self._rule_run.stage is Stage.FUNCTION
        return restarts != (None, None) and is_in_function and not self.has_killed

    @property
    def _client_restart(self) -> float | None:
        process = self._rule_run.process
        return None if process is None else process.client_restart

    def _early_repairs(self) -> list[Action]:
        return early_repairs(self._execution, self._options, self._log)

    def _trial_repair(self) -> Action | None:
        """Return a repair of the fault whose part in a failure this run tests."""
        healed = self._history.healed_fault
        if healed is None or not self._options.is_procedure:
            return None
        run = self._execution.run
        repairs = (each for each, fault in self._time.held_repairs() if fault == healed)
        return next((e for e in repairs if why_not_enabled(run.model, run.state, e) is None), None)

    # The events of the network.

    @property
    def may_lose(self) -> bool:
        """Whether the present call may lose its request, reply or watch, or get an error status."""
        return self._options.lost_replies and self._may_fail

    @property
    def may_silence(self) -> bool:
        """Whether the watch of the present call may fall silent."""
        return self._options.silent_watches and self._may_fail

    @property
    def _may_fail(self) -> bool:
        has_failed = any(each.interruption in FAILURE_EVENTS for each in self._log.injected)
        return self._injectable_call is not None and not has_failed

    def note_watch(self) -> None:
        """Record that a library has opened a watch."""
        if not self._options.silent_watches:
            self._history.note_untried_silence()

    def offer(self, event: Interruption, when: When, second: int = 0, pause: float = 0) -> None:
        """Let the search try an event in the present call. ``Place`` explains the numbers."""
        if self.place_list is not None and (call := self._injectable_call) is not None:
            self.place_list.offer(event, call.place(when), second, pause)

    def inject(self, event: Interruption, when: When) -> Place | None:
        """Record an event that is planned for the present call, and return its injection point."""
        call = self._injectable_call
        if call is None or (planned := self.planned(call.place(when), event)) is None:
            return None
        self.record(planned)
        return planned.place

    def hold_write(self, send: Callable[[], object], seconds: float) -> None:
        """Keep the lost write of the present call, which may arrive within that many seconds."""
        self.held_write = HeldWrite(send, self._present_record, self._time.after(seconds))

    def take_late_write(self, place: Place, call: CallRecord) -> HeldWrite | None:
        """Release the held write if it is planned to take effect here, or list that it could."""
        held = self.held_write
        if held is None or call.is_of_fixture or self._time.now > held.deadline:
            return None
        late_write = Injection(place, Interruption.LATE_WRITE)
        if late_write in self._pending:
            self.held_write = None
            return held
        if self.place_list is not None:
            self.place_list.offer_late_write(late_write, (call.client, call.stack, place.when))
        return None

    # The turns and interruptions of concurrent clients.

    def planned(self, place: Place, *events: Interruption) -> Injection | None:
        """Return an injection of these events that is planned at a point, with any length."""
        for each in self._pending:
            if each.event in events and each.place.without_numbers() == place:
                return each
        return None

    def is_planned(self, injection: Injection) -> bool:
        """Return whether an injection is planned, and has not happened."""
        return injection in self._pending

    def record_turn(self, turn: Injection, origin: Origin) -> None:
        """Record that a task is about to run out of order, while the procedure waits."""
        calls = self._rule_run.calls
        waiting = calls.new_record("concurrently()", site_of(origin.lines))
        self.record_interruption(turn, turn, calls.call.record if calls.call else waiting)

    def record_interruption(self, planned: Injection, actual: Injection, call: CallRecord) -> None:
        """Record that a client is about to be interrupted before or after a call."""
        record = evolve(call, injected=[], answered=None, interrupted=call)
        record.note_start(self._rule_run.calls.second, self._execution.step_count)
        self._log.records.append(record)
        self._pending[self._pending.index(planned)] = actual
        self.record(actual, record)

    # What has happened.

    def record(self, injection: Injection, call: CallRecord | None = None) -> None:
        """Record that an injection is about to happen, by default in the present call."""
        call = call or self._present_record
        is_second_run = self.has_killed and self._log.killed_client in (0, call.client)
        restart = self._client_restart if injection.event is Interruption.KILL else None
        if restart is not None:
            self._log.killed_client = call.client
            call.is_killed = True
        call.injected.append(injection)
        text = call.describe_injection(injection, is_second_run=is_second_run)
        if call.is_interruption:
            text = call.describe_interruption()
        if injection.event is Interruption.KILL:
            seconds = self._options.restart_after if restart is None else format_seconds(restart)
            text += f", and runs again {seconds} s later"
        interruption = injection.event if isinstance(injection.event, Interruption) else None
        steps = self._execution.step_count
        source = tuple(map(str, call.site))
        self._log.injected.append(
            InjectionRecord(injection.place, steps, interruption, text, source)
        )
        if self._log.clients is not None:
            self._log.clients.note_injection()
        self._pending.remove(injection)
        if not self._pending:
            self._history.note_last_injection()
        self.begin_listing()

    def begin_listing(self) -> None:
        """List injection points once the plan is done. A shorter plan lists the earlier ones."""
        if self._history.lists_places and not self._pending:
            self.place_list = PlaceList(self._execution, self._options, self._log)
