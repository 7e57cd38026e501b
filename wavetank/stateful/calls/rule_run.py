"""One call of a user's rule: runs it, and judges how it ends.

The rule is ordinary Python, and no thread suspends it. ``call_recorder.py`` records the calls that
it makes, and ``injector.py`` decides what happens to those. ``procedure_run.py`` adds what only a
procedure has, and ``functions/run.py`` what only a test function has.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
from inspect import unwrap
from typing import TYPE_CHECKING, Any, ClassVar, NoReturn

from wavetank.core.interrupts.ending import ending_on_interrupt
from wavetank.core.traces.places import Injection, Interruption
from wavetank.stateful.calls.call_recorder import CallRecorder
from wavetank.stateful.calls.injector import Injector
from wavetank.stateful.calls.lease_expiries import LeaseExpiries
from wavetank.stateful.calls.processes.killed_code import Halting
from wavetank.stateful.calls.rule_errors import RuleErrors
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.calls.stages import Stage
from wavetank.stateful.calls.unwinding import INTERRUPTS, Stopper, Unwind
from wavetank.stateful.calls.user_clock import clock_of
from wavetank.stateful.options.rule_options import RuleOptions

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.runtime import Runtime
    from wavetank.stateful.calls.concurrency.scheduler import Scheduler
    from wavetank.stateful.calls.processes.procedure import ProcedureProcess
    from wavetank.stateful.claims.claims import Claim
    from wavetank.stateful.execution.execution import Execution


CALLS_USERS_FUNCTIONS = True
"""Gives a rule that an installed package defines the simulated clock."""

KILLED = sentinel("KILLED")
"""The result of a call that a kill has ended."""


class RuleRun:
    """Runs a ``rule``, and records what happens in ``log``. Its ``injector`` follows the ``plan``.

    - ``began``: the clock when the rule was called.
    - ``calls``: records the calls that the rule makes.
    - ``stopper``: ends the rule with an exception that its code cannot swallow.
    - ``errors``: distinguishes an error of the rule's own code from the violation of a claim.

    The other members serve the parts that every rule shares, and are empty in a plain rule: a
    procedure's ``process``, ``runtime`` and ``clients``, the ``stage`` of a test function, and
    ``halting``, which keeps the exception of a kill from the user's code.
    """

    is_procedure: ClassVar[bool] = False
    stage = Stage.FUNCTION
    process: ProcedureProcess | None = None
    runtime: Runtime | None = None

    def __init__(
        self,
        execution: Execution[Any],
        rule: Callable[..., Any],
        options: RuleOptions,
        plan: Sequence[Injection] = (),
    ) -> None:
        self._execution = execution
        self._time = execution.time
        self._rule = rule
        self.options: RuleOptions = options
        self._running = execution.running
        self.name = rule.__name__
        code = getattr(unwrap(rule), "__code__", None)
        self.file: str = code.co_filename if code else ""
        self.began: int = self._time.clock
        self.log: RuleLog = RuleLog(began=self.began, first_step=execution.step_count)
        self.errors = RuleErrors(execution, rule, self.log)
        self.stopper: Stopper = Stopper()
        self.halting = Halting(self._halt_if_killed)
        self.injector: Injector = Injector(execution, self, plan)
        self.calls: CallRecorder = CallRecorder(execution, self, code)
        self.lease_expiries = LeaseExpiries(self.calls)

    # The call.

    def run[T](self, function: Callable[..., T], arguments: dict[str, Any]) -> T | None:
        """Call the rule's function, and return its result."""
        __tracebackhide__ = True
        execution = self._execution
        with ending_on_interrupt():
            self.injector.begin_listing()
            try:
                with execution.running_rule(self), clock_of(execution), ExitStack() as patches:
                    patches.enter_context(execution.enforcing_slice())
                    self._start(patches)
                    result = self._run_to_end(partial(self._call, function), arguments)
            except BaseException as error:
                if self.errors.is_own(error):
                    self._handle_own_error(error)
                raise
            self._finish()
            return result

    def _start(self, patches: ExitStack) -> None:
        """Prepare what the rule needs until the ``patches`` end. A plain rule needs nothing."""

    def _call[T](self, function: Callable[..., T], arguments: dict[str, Any]) -> T | None:
        __tracebackhide__ = True
        self.stopper.begin(sys._getframe())
        return function(**arguments)

    def _run_to_end[T](self, call: Callable[[dict[str, Any]], T], arguments: dict[str, Any]) -> T:
        """Return the result of a call. A plain rule is never killed."""
        __tracebackhide__ = True
        result = self._call_until_stopped(call, arguments)
        assert result is not KILLED
        return result

    def _call_until_stopped[T](
        self, call: Callable[[dict[str, Any]], T], arguments: dict[str, Any]
    ) -> T | KILLED:
        """Return the result of a call, or ``KILLED``. Raise the error of :meth:`stop`."""
        __tracebackhide__ = True
        try:
            with self.stopper.forced_exit:
                result = call(arguments)
            if not self.is_stopped:  # the code may have caught the exception
                self.check_deadline()
                return result
        except BaseException as raised:
            if not self.is_stopped or isinstance(raised, INTERRUPTS):
                raise
        unwind = self.stopper.take()  # the rule was stopped, whether or not its code let that pass
        self.warn_of_handler(unwind)
        if unwind.error is not None:
            raise unwind.error_with_traceback()
        return KILLED

    def _finish(self) -> None:
        """Complete the log of a call that has returned."""
        self.log.seconds = self._time.clock - self.began
        self.log.place_list = self.injector.place_list

    def _handle_own_error(self, error: BaseException) -> None:
        """Discard the run with a warning if a fault came first. A rule need not survive one."""
        __tracebackhide__ = True
        if any(each.interruption is not Interruption.LAG for each in self.log.injected):
            self.errors.discard_run(error)

    # What the rule's code asks for.

    def add_claim(self, claim: Claim) -> None:
        """Check a claim that the rule's code makes."""
        __tracebackhide__ = True
        self._execution.add_claim(claim)

    def pass_time(self, seconds: int) -> None:
        """Take the steps of a wait that the user's code has not asked for."""
        __tracebackhide__ = True
        self._time.take_fair_steps(self._time.timing.run_for(seconds))

    @property
    def clients(self) -> Scheduler | None:
        """The scheduler of a procedure's tasks, if the procedure has needed one."""
        return None if self.process is None else self.process.clients

    @property
    def running_clients(self) -> Scheduler | None:
        """The scheduler of a procedure's clients, while it is the turn of one."""
        clients = self.clients
        return clients if clients and clients.running else None

    # Ending the rule early.

    def stop(self, error: BaseException | None) -> NoReturn:
        """End the rule with an error that it cannot catch, or with None kill it."""
        __tracebackhide__ = True
        self.stopper.stop(error)

    @property
    def is_stopped(self) -> bool:
        """Whether :meth:`stop` is ending the rule."""
        return self.stopper.is_stopped

    def check_deadline(self) -> None:
        """End a rule that has taken too long. A plain rule has no deadline."""

    def _halt_if_killed(self) -> None:
        __tracebackhide__ = True
        if self.process is not None:
            self.process.halt_if_killed()

    # Warnings.

    def warn(self, key: str, problem: str) -> None:
        """Report a problem of the rule's code: as a warning of a pass, or in a failure's report."""
        text = self.log.warnings.setdefault(key, f"{self.name} {problem}")
        self._execution.gaps[f"{key} in {self.name}"] = text

    def warn_of_handler(self, unwind: Unwind) -> None:
        """Warn if only force could end the code."""
        if unwind.retried_line is not None:
            self.warn(
                "handler",
                f"retries in a loop that catches every exception, even Ctrl-C "
                f"({unwind.retried_line}); write `except Exception:`",
            )
