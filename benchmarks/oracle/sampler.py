"""Plays random runs of an application, without any shortcut of the search.

A run is a plain test of the whole cluster, in which time passes one second at a time. The machine
enforces its own limits and fair time. Two choices of the model are replaced: each container of a
pod template takes its own seconds, and the scheduler picks any node that passes its filters.
"""

from collections import Counter
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import count
from random import Random
from unittest.mock import patch

from attrs import evolve

from benchmarks.oracle.applications import BATCH_KINDS, NODE_FAULTS
from benchmarks.oracle.features import JOB_OUTCOME, VOLUMES
from wavetank.core.errors import BadInput
from wavetank.core.variants.restrictions import USER_OPERATIONS
from wavetank.model.kubelet import starting
from wavetank.model.scheduler import scheduler

HEAL = "heal"

MAX_CREATION_SECONDS = 4

QUIET_SECONDS = 65
"""A run ends when no pod has changed for this long, which exceeds any start-up with its probes."""

DETECTION_SECONDS = 80
"""The time in which all nodes of a lost zone are tainted."""

BATCH_SECONDS = 400
"""The length of a run with a CronJob, which never becomes quiet."""

LONG_BATCH_SECONDS = 650
"""The length of a run in which the outcome of a Job is measured. It outlasts every deadline."""

FIRST_RUN_SECONDS = {"Job": 150, "CronJob": 250}
"""The latest first disturbance of such a run. A CronJob waits up to two minutes for its Job."""

DETACH_SECONDS = 370
"""The time from an eviction until a volume is detached from a lost node."""

SCALE_DOWN_SECONDS = 330
"""The time in which an autoscaler follows a lower load."""


@dataclass(frozen=True)
class Event:
    """A disturbance or a repair, some ``seconds`` and then some ``steps`` after the last event.

    ``pick`` chooses among the targets that it has by then.
    """

    name: str
    seconds: int
    steps: int
    pick: int


@dataclass(frozen=True)
class Sample:
    """All choices of one run.

    - ``seconds``: a value for each of the application's ranges.
    - ``placement``: "" for the scheduler's scores, or ``pod`` or ``workload`` if each of those has
      its own order of the nodes, which ``order`` seeds.
    - ``places_later``: whether that also holds for the pods that are created during the run.
    - ``history``: "", ``rollout`` or a node that was drained, before the test begins.
    - ``creation``, ``probe_phase``: the entries of the option ``durations``, for all pods.
    """

    seconds: dict
    events: tuple
    placement: str = ""
    order: int = 0
    places_later: bool = False
    history: str = ""
    creation: int = 0
    probe_phase: str = "early"

    @classmethod
    def from_json(cls, fields):
        return cls(**fields | {"events": tuple(Event(**each) for each in fields["events"])})


class Unusable(Exception):
    """The run does not start with all pods ready, so a default test need not cover it."""


def draw_sample(application, number):
    """Return a run. The ends of a range are as likely as all values between them."""
    random, options = Random(f"sample {application.seed} {number}"), application.options
    seconds = {
        key: random.choice((least, most, random.randint(least, most), random.randint(least, most)))
        for key, (least, most) in application.ranges.items()
    }
    names = list(Counter(options["faults"]).elements())
    names += random.choices(options["user_operations"] or [""], k=options["max_user_operations"])
    random.shuffle(names)
    faults = [index for index, name in enumerate(names) if name in NODE_FAULTS]
    if faults and random.random() < 0.25:
        names.insert(random.randint(faults[0] + 1, len(names)), HEAL)
    events = []
    for name in names:
        is_timeless = not events and not _has_batch(application)
        longest = 10 if is_timeless else random.choice((0, 10, 40, 130))
        if not events and application.feature == JOB_OUTCOME.name:
            longest = FIRST_RUN_SECONDS[application.kind]
        steps = random.choice((0, 0, 0, random.randint(1, 12)))
        events.append(Event(name, random.randint(0, longest), steps, random.randrange(5040)))
    has_history = application.has_history and random.random() < 0.4
    return Sample(
        seconds,
        tuple(events),
        placement=random.choice(("", "pod", "pod", "workload")),
        order=random.randrange(1000),
        places_later=random.random() < 0.5,
        history=random.choice(("rollout", "rollout", "n1", "n2")) if has_history else "",
        creation=random.choice((0, MAX_CREATION_SECONDS, random.randint(0, MAX_CREATION_SECONDS))),
        probe_phase=random.choice(("early", "late")),
    )


def _has_batch(application):
    return any(each["kind"] in BATCH_KINDS for each in application.objects)


class SampledRun:
    """Plays a sample on a machine class, whose invariants may raise. ``log`` describes the run."""

    def __init__(self, application, sample):
        self.application, self.sample = application, sample
        self.log, self.nodes, self.played = [], {}, []
        self.has_begun = False

    def play(self, machine_class):
        # Every container gets a Behaviour if its durations are not 0, and is then given its own.
        durations = {"startup": 1, "shutdown": 1, "run": 1}
        durations |= {"creation": self.sample.creation, "probe_phase": self.sample.probe_phase}
        if "endpoints" in self.sample.seconds:
            durations["endpoints"] = self.sample.seconds["endpoints"]
        attributes = {"durations": durations, "__module__": machine_class.__module__}
        attributes["check_model"] = False  # the sampler overrules the scheduler's scores
        with self._own_choices():
            try:
                self.machine = type("Sampled", (machine_class,), attributes)()
            except BadInput as error:
                if "cannot start converged" not in str(error):
                    raise
                raise Unusable(str(error)) from None
            if self.sample.history:
                self._play_history()
            self.has_begun, self.began = True, self.machine.state.clock
            self._pods, self._busy_until = None, self.began
            self._note_pods()
            self.log.append(f"at the start: {_describe_nodes(self.nodes)}")
            self.machine.check_invariants()
            for event in self.sample.events:
                self._play_event(event)
            self._play_out()

    @contextmanager
    def _own_choices(self):
        behaviour_of, select_node = starting.behaviour_from_durations, scheduler.select_node
        sample = self.sample

        def with_own_seconds(machine, pod, run):
            if (behaviour := behaviour_of(machine, pod, run)) is None:
                return None
            key = f"{pod.metadata.labels['app']}/{run.name}"
            behaviour = evolve(behaviour, stops_in=sample.seconds[f"{key} shutdown"])
            if behaviour.ends_after:
                return evolve(behaviour, ends_after=sample.seconds[f"{key} run"])
            startup = sample.seconds[f"{key} startup"] if self.has_begun else 0
            return evolve(behaviour, opens_after=startup)

        def select_any_node(pod, *args, **kwargs):
            result = select_node(pod, *args, **kwargs)
            is_free = sample.placement and (sample.places_later or not self.has_begun)
            if not is_free or not result.scores:
                return result
            who = pod.metadata.uid if sample.placement == "pod" else pod.metadata.labels["app"]
            ranks = {n: Random(f"{sample.order} {who} {n}").random() for n in result.scores}
            return evolve(result, node=max(ranks, key=ranks.get))

        with (
            patch.object(starting, "behaviour_from_durations", with_own_seconds),
            patch.object(scheduler, "select_node", select_any_node),
        ):
            yield

    def _play_history(self):
        machine, history = self.machine, self.sample.history
        with machine.unchecked():
            if history == "rollout":
                machine.kubectl.rollout_restart("app")
                machine.run_for(300)
            else:
                machine.kubectl.drain(history)
                machine.run_for(150)
                machine.kubectl.uncordon(history)
                machine.run_for(150)
            pods = machine.state.pods_of("app")
            revisions = {pod.metadata.annotations for pod in pods}
            if len(revisions) > 1 or not machine.converge():
                raise Unusable("the earlier operation does not finish")
        what = "a rollout of app" if history == "rollout" else f"a drain and uncordon of {history}"
        self.log.append(f"before the test: {what}")

    def _play_event(self, event):
        machine = self.machine
        for _ in range(event.seconds):
            self._pass_second()
        steps = count()
        machine.run_until(lambda: next(steps) >= event.steps, within=1)
        clock = machine.state.clock
        when = f"at {clock - self.began} s" + (f", {event.steps} steps on" if event.steps else "")
        if event.name == HEAL:
            self.log.append(f"{when}: all faults heal")
            machine.heal()
        elif actions := self._targets(event.name):
            action = actions[event.pick % len(actions)]
            self.log.append(f"{when}: {action.sentence()}")
            self.played.append(action)
            machine.take(action)
        eviction = DETECTION_SECONDS + self.application.toleration
        if self.application.feature == VOLUMES.name:
            eviction += DETACH_SECONDS
        waits = dict.fromkeys(NODE_FAULTS, eviction) | {"change_load": SCALE_DOWN_SECONDS}
        wait = waits.get(event.name, QUIET_SECONDS)
        self._busy_until = max(self._busy_until, clock + wait)

    def _targets(self, name):
        """Return the actions of this name that the machine's limits allow now."""
        setup, state = self.machine._wavetank.setup, self.machine.state
        rules = dict.fromkeys((*setup.faults, *setup.user_operations))
        wanted = USER_OPERATIONS.get(name, name).replace("_", "")
        rules = [rule for rule in rules if rule.action.__name__.lower() == wanted]
        assert rules, f"the machine does not allow {name}"
        actions = [action for rule in rules for action in rule.enabled(state)]
        if name == "rollout":  # to a version of its own image
            return [a for a in actions if a.image.startswith(a.deployment.rpartition("/")[2])]
        if name == "drain":  # a test need not drain the last schedulable node
            left = [n.metadata.name for n in state.objects("Node") if not n.spec.unschedulable]
            return [each for each in actions if [each.node] != left]
        return actions

    def _play_out(self):
        clock = self.machine.state.clock
        is_long = self.application.feature == JOB_OUTCOME.name
        batch_end = self.began + (LONG_BATCH_SECONDS if is_long else BATCH_SECONDS)
        latest = max(self._busy_until + 3 * QUIET_SECONDS, batch_end)
        if _has_batch(self.application):
            self._busy_until = max(self._busy_until, batch_end)
        while clock < min(self._busy_until, latest):
            self._pass_second()
            clock += 1

    def _pass_second(self):
        self.machine.run_for(1)
        self._note_pods()

    def _note_pods(self):
        state = self.machine.state
        if (pods := state.objects("Pod")) != self._pods:
            self._pods = pods
            self._busy_until = max(self._busy_until, state.clock + QUIET_SECONDS)
            self.nodes |= {
                (p.metadata.name, p.spec.node_name): None for p in pods if p.spec.node_name
            }

    def describe(self):
        """Return the lines that say what happened."""
        seconds = ", ".join(f"{key} {value} s" for key, value in self.sample.seconds.items())
        seconds += f", creation {self.sample.creation} s, {self.sample.probe_phase} probes"
        end = f"the run ends at {self.machine.state.clock - self.began} s"
        return [seconds, *self.log, f"{end}; all pods so far: {_describe_nodes(self.nodes)}"]


def _describe_nodes(nodes):
    return ", ".join(f"{pod} on {node}" for pod, node in nodes) or "no pods"
