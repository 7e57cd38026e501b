"""The register of claims, and the steps from which witnesses are written.

A step's argument may be a function of the state, such as ``node_of("web")``.
"""

import traceback
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from sys import modules

from attrs import astuple
from hypothesis.errors import HypothesisException

from claims import objects as o
from wavetank import key_of
from wavetank.invariants.invariant import InvariantViolation
from wavetank.model.cluster.process_actions import Receive, Reconcile, Send
from wavetank.model.cluster.servers import ServerReceives
from wavetank.stateful import KubeMachine
from wavetank.stateful.claims import request_claims
from wavetank.stateful.execution.recovery import end_run


class Running(KubeMachine):
    """A converged application to which nothing happens that a subclass does not allow."""

    start_converged = True
    faults = {}
    user_operations = []


class Unvaried(Running):
    """The same, with instant containers and the scheduler's own placement."""

    vary = ()


class Impossible(Exception):
    """The machine's options, rules or state do not allow a step."""


@dataclass(frozen=True)
class Step:
    run: Callable
    disturbs: bool = False
    ends: bool = False


@dataclass(frozen=True)
class Claim:
    """A machine, with a witness if it is false.

    ``twin`` is the machine without the neighbour through which the claim fails.
    """

    machine: type
    witness: tuple[Step, ...] = ()
    twin: type | None = None

    @property
    def name(self):
        return self.machine.__name__

    @property
    def disturbances(self):
        """The faults, user operations and own rule calls in the witness; 0 for a true claim."""
        return sum(step.disturbs for step in self.witness)

    def is_refuted_by(self, error):
        """Return whether the error comes from the claim's ``assert`` or ``requests_succeed``."""
        if isinstance(error, HypothesisException | InvariantViolation):
            return False
        if isinstance(error, BaseExceptionGroup):
            return any(map(self.is_refuted_by, error.exceptions))
        frames = traceback.extract_tb(error.__traceback__)
        source = Path(modules[self.machine.__module__].__file__)
        sources = (source, Path(request_claims.__file__))
        return isinstance(error, AssertionError) and Path(frames[-1].filename) in sources


CLAIMS = []


def false_claim(*witness):
    def register(machine):
        CLAIMS.append(Claim(machine, witness))
        return machine

    return register


def neighbour_claim(*witness, without, twin=None):
    """Register a false claim that holds ``without`` the objects and rules of these names.

    ``twin`` has the other class attributes that must change when those are gone.
    """

    def register(machine):
        objects = o.objects_in(machine.manifests)
        kept = [obj for obj in objects if obj["metadata"]["name"] not in without]
        attributes = {name: None for name in without if hasattr(machine, name)}
        attributes |= {"__module__": machine.__module__, "manifests": o.cluster(kept)}
        alone = type(f"{machine.__name__}Twin", (machine,), attributes | (twin or {}))
        CLAIMS.append(Claim(machine, witness, alone))
        return machine

    return register


def true_claim(machine):
    CLAIMS.append(Claim(machine))
    return machine


def pod_of(workload, index=0):
    return lambda state: key_of(_live_pods(state, workload)[index])


def node_of(workload, index=0):
    return lambda state: _live_pods(state, workload)[index].spec.node_name


def _live_pods(state, workload):
    pods = state.pods_of(workload)
    live = [pod for pod in pods if pod.status.phase not in ("Failed", "Succeeded")]
    live = [pod for pod in live if pod.metadata.deletion_timestamp is None]
    if not live:
        raise Impossible(f"{workload} has no pod")
    return live


def _value(machine, argument):
    return argument(machine.state) if callable(argument) else argument


def allowed_disturbances(machine):
    """Return the faults and user operations that the options allow now, with their names."""
    setup = machine._wavetank.setup
    rows = dict.fromkeys((*setup.faults, *setup.user_operations))
    return [(row.name, action) for row in rows for action in row.enabled(machine.state)]


def do(name, *target):
    """A fault or user operation, by the name of its action. It counts against the limits."""

    def run(machine):
        wanted = tuple(_value(machine, each) for each in target)
        for kind, action in allowed_disturbances(machine):
            fields = astuple(action, recurse=False)[: len(wanted)]
            if kind.rpartition(".")[2] == name and fields == wanted and machine.take(action):
                return
        raise Impossible(f"{name}{wanted} is not allowed")

    return Step(run, disturbs=True)


def call(name, /, **arguments):
    """A call of one of the machine's own rules."""

    def run(machine):
        rule = machine._wavetank.definitions.rules.get(name)
        if rule is None:
            raise Impossible(f"there is no rule {name}")
        if not all(condition(machine) for condition in rule.preconditions):
            raise Impossible(f"the precondition of {name} is false")
        getattr(machine, name)(**{k: _value(machine, v) for k, v in arguments.items()})
        machine.check_invariants()

    return Step(run, disturbs=True)


@dataclass(frozen=True)
class Drawing:
    """Stands in for ``st.data()``, and draws one element of an ``st.sampled_from``."""

    index: int

    def draw(self, strategy):
        elements = getattr(strategy, "wrapped_strategy", strategy).elements
        return elements[self.index]


def wait(seconds):
    return Step(lambda machine: machine.run_for(seconds))


def wait_until(condition, within=600):
    return Step(lambda machine: machine.run_until(condition, within=within))


def heal():
    return Step(lambda machine: machine.heal())


def begin_reconcile(process, stream):
    """The process receives a stream's pending events and starts, but does not end, a reconcile."""

    def run(machine):
        for action in (ServerReceives("api-1"), Receive(f"{process}/{stream}")):
            while machine.take(action):
                pass
        machine.take(Reconcile(process))

    return Step(run)


def work_on_stale_caches(process):
    """The process sends its requests and works through its queue, and receives no event."""

    def run(machine):
        for _ in range(20):
            if not machine.take(Send(process)):
                machine.take(Reconcile(process))

    return Step(run)


def take(action):
    """One action of the model."""
    return Step(lambda machine: machine.take(action))


def if_possible(step):
    """The step, or nothing if it is not allowed."""

    def run(machine):
        with suppress(Impossible):
            step.run(machine)

    return replace(step, run=run)


def finish():
    """The end of a run: the recovery phase, then ``teardown``."""
    return Step(lambda machine: end_run(machine._wavetank), ends=True)
