"""The set-ups from which the runs of one test start. They widen with what its code uses."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

from attrs import evolve

from wavetank.core.errors import BadInput
from wavetank.core.restarts import Restart, restarting
from wavetank.engine.setups import Setups
from wavetank.engine.slices import Reduction
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.stateful.execution.determinism import DeterminismCheck
from wavetank.stateful.execution.script_replay import repeat_script
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.options.machine_options import MachineOptions
from wavetank.stateful.options.machine_setup import MachineSetup
from wavetank.stateful.options.other_configs import for_own_clients
from wavetank.stateful.options.setup import start_run
from wavetank.stateful.uses import Use, Uses


class ClusterUnderTest:
    """Calls ``load`` when a set-up is first needed, and again after the allowed ``uses`` change.

    - ``setups``: the cluster under each of the assumptions, and the slice that is being searched.
    - ``determinism``: what compares the calls of procedures between the runs of one set-up.
    """

    def __init__(self, load: Callable[[], MachineSetup], uses: Uses) -> None:
        self._load = load
        self.uses = uses
        self._can_restart = False
        self.set_up_again()

    @property
    def is_loaded(self) -> bool:
        """Whether the present set-up has been loaded, or has been found invalid."""
        return self._setup is not None

    def set_up_again(self) -> None:
        """Give later instances a new set-up."""
        self._setup: MachineSetup | str | None = None  # or the message of its error
        self._other_setups: dict[Any, MachineSetup] = {}
        self.setups = Setups(self._given_setup)
        self.determinism = DeterminismCheck()

    def allow(self, allowed: Use) -> None:
        """Give later instances a set-up for exactly these uses."""
        if self.uses.choose(allowed):
            self.set_up_again()

    def set_up_without_search(self) -> None:
        """Allow for the uses that change the start, since no later run will make up for them."""
        self.setup()
        self.allow(self.uses.allowed | self.uses.of_start)

    def allow_every_use(self) -> None:
        """Allow for all that a run might use. A wider set-up can make further uses relevant."""
        self.setup()
        while self.uses.relevant not in self.uses.allowed:
            self.allow(self.uses.allowed | self.uses.relevant)
            self.setup()

    def widen(self) -> bool:
        """Allow for all that the runs have used. Return whether that has changed the set-up."""
        if not self.uses.new:
            return False
        if not self.uses.has_wrong_start:  # the new set-up's runs cannot be compared with these
            self.determinism.repeat_first_run(repeat_script)
        self.allow(self.uses.allowed | self.uses.seen)
        return True

    def call_widening[T](self, work: Callable[[], T]) -> T:
        """Call ``work``, and again with a wider set-up whenever one of its runs has needed that."""
        __tracebackhide__ = True

        def attempt(need: Use | None) -> T:
            __tracebackhide__ = True
            if need is not None:
                self.widen()
            try:
                return work()
            except BadInput:  # a run was refused something, such as an address
                self.restart_if_wrong_start()
                raise

        could_restart = self._can_restart
        self._can_restart = True
        try:
            return restarting(Use, attempt)
        finally:
            self._can_restart = could_restart

    def restart_if_narrow(self) -> None:
        """In :meth:`call_widening`, start again if a run has used more than the set-up allows."""
        if self._can_restart and self.uses.new:
            raise Restart(self.uses.new)

    def restart_if_wrong_start(self) -> None:
        """Start again as :meth:`restart_if_narrow` does, if even a failure would not count."""
        if self.uses.has_wrong_start:
            self.restart_if_narrow()

    def unsliced(self) -> AbstractContextManager[object]:
        """Give the block's instances the whole cluster, even while a slice is being searched."""
        return self.setups.reduced(None)

    def setup(self) -> MachineSetup:
        """Return the set-up with the shortest durations and the default placement."""
        return self.setup_under(LUCKIEST)

    def setup_under(self, assumptions: Assumptions) -> MachineSetup:
        """Return the set-up for other durations or another placement. Raises ``NotConverged``."""
        return self.setups.under(assumptions)

    def setup_for(self, config: Any, options: MachineOptions) -> MachineSetup:
        """Return the set-up in another configuration, if the class sets ``vary_config``."""
        setup = self.setup()
        if config is None or not options.vary_config:
            return setup
        if config not in self._other_setups:
            used = config
            if setup.has_address or Use.ETCD_CLIENT in self.uses.allowed:
                used = for_own_clients(config, is_stated=False)
            start = start_run(options, setup.start.checker, used)
            self._other_setups[config] = evolve(setup.with_config(used), start=start)
        return self._other_setups[config]

    def slice_of(self, failure: MachineFailure) -> Reduction | None:
        """Return the slice that a failure's run is on, or None for the whole cluster."""
        start = failure.start
        return self.setups.slice_of(start) if isinstance(start, Assumptions) else None

    def _given_setup(self) -> MachineSetup:
        if self._setup is None:
            try:
                self._setup = self._load()
            except BadInput as error:
                self._setup = str(error)
        if isinstance(self._setup, str):
            raise BadInput(self._setup)
        return self._setup
