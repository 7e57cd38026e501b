"""Random phrases: the short sequences of commands from which scripts are grown.

Each phrase is one way in which controllers go wrong: a change in the middle of a reconcile, a
failed request, a cache that lags or misses events, an object that is replaced by another of its
name.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from random import Random

from wavetank.model.cluster.cluster import KUBECTL
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX
from wavetank.model.cluster.users import configured_objects_by_name
from wavetank.search.scenarios.combinations import (
    CombinationTracker,
    describe_action_detail,
    describe_edit_detail,
    disturbances_per_phase,
)
from wavetank.search.scenarios.fault_commands import (
    EVENT_FAULTS,
    HANDLER_FAULTS,
    PROCESS_CRASHES,
    REQUEST_FAILURES,
    RESPONSE_DELAYS,
    WATCH_BREAKS,
)
from wavetank.search.scenarios.player import ScenarioPlayer

_TUNED_EVENT_WEIGHTS = {
    "edit": 8,
    "apply": 5,
    "patch_object": 8,
    "delete_matching": 3,
    "scale": 3,
    "roll_out": 3,
    "roll_back": 1,
    "put_load": 4,
    "delete_object": 1.5,
    "delete_with": 1.5,
    "delete_pod": 3,
    "take_labels": 0.5,
    "container_crashes": 2,
    "lose_readiness": 1.5,
    "add_node": 2,
    "label_node": 2,
    "switch_off": 1,
    "uncordon": 2,
    "untaint_node": 2,
    "drain": 0.7,
    "taint_node": 0.5,
    "cordon": 0.3,
    "remove_node": 0.3,
    "crash_node": 0.5,
    "cut_node": 0.5,
    "crash": 1,
    "crash_server": 0.3,
    "reconnect": 2,
    "skew_clock": 1,
    "stop_leader": 2,
    "miss_deadline": 2,
}
EVENT_WEIGHTS = _TUNED_EVENT_WEIGHTS | {n: _TUNED_EVENT_WEIGHTS.get(n, 1) for n in EVENT_FAULTS}
"""How often each user operation or fault is picked, if it is enabled."""

WAIT_COMMANDS = (
    "wait 1",
    "wait 1",
    "wait 2",
    "wait 7",
    "timer 1",
    "timer 3",
    "jump 60",
    "jump 310",
)

CONTAINER_STEP_KINDS = ("become_ready", "stop_container", "finish_container")

REQUEST_FAULT_COMMANDS: tuple[str, ...] = (
    *REQUEST_FAILURES,
    *PROCESS_CRASHES,
    *("race", "race", "delay"),
    *RESPONSE_DELAYS,
)
"""What may happen to the request that a script stops at. A repeated entry is more likely."""

DISTURBANCE_COMMANDS = frozenset(
    {*EVENT_WEIGHTS, *REQUEST_FAULT_COMMANDS, *HANDLER_FAULTS, *WATCH_BREAKS, "revert", "hold"}
    - {"race"}
)
"""The names of the commands with which phrases disturb a cluster."""

CANDIDATE_EVENT_COUNT = 4
"""Number of random events, of which the one that adds the most combinations happens."""

CommandSequence = Iterator[str]


class CommandSequenceGenerator:
    """Plays random phrases. Each command is chosen in the state that the previous one left."""

    def __init__(
        self,
        player: ScenarioPlayer,
        random: Random,
        tried: Counter[str],
        covering: CombinationTracker | None = None,
    ) -> None:
        """``tried`` counts the faults injected at each request site; rare sites are preferred.

        With ``covering``, events aim at the combinations that it lacks.
        """
        self._player = player
        self._random = random
        self._tried = tried
        self._covering = covering

    def play_phrase(self) -> None:
        """Play one phrase."""
        emphasis = self._player.cluster.emphasis
        phrases: dict[Callable[[], CommandSequence], float] = {
            self._event_then_pause: 8,
            self._pass_time: 2 * emphasis.get("time", 1),
            self._edit_and_revert: 2 if self._player.cluster.edits else 0,
            self._lag: 4,
            self._missed_events: 1.5,
            self._slow_containers: 2,
            self._recreate: 1.5,
            self._disturbed_request: 5,
            self._racing_users: emphasis.get("racing_users", 0.3),
            self._walk: 0.7,
        }
        (phrase,) = self._random.choices(list(phrases), list(phrases.values()))
        self._play(phrase())

    def play_event(self) -> None:
        """Play one event and the work that it causes. Sometimes, time passes too."""
        self._play(iter((self._choose_event(), "settle", *self._sometimes_wait(0.15))))

    def disturb_request(self, sites: Counter[str]) -> None:
        """Stop at one of the requests in ``sites``, and fail it, delay it or race it."""
        self._play(self._disturb_one_site(sites))

    def _play(self, phrase: CommandSequence) -> None:
        for command in phrase:
            self._player.play(command)
            if self._player.run.findings:
                return

    def _one_of(self, commands: Sequence[str]) -> str:
        """Choose a command. Unlike ``Random.choice``, draw no number if there is only one."""
        return self._random.choice(commands) if len(commands) > 1 else commands[0]

    def _choose_event(self) -> str:
        """Return a user operation or fault that is enabled."""
        covering = self._covering
        player = self._player
        if covering is None:
            return self._random_event()[0]

        def novelty(event: tuple[str, str]) -> float:
            disturbances = disturbances_per_phase(player.run.state, event[0].split()[0], event[1])
            return covering.novelty(player.cluster.recipe, disturbances - player.met)

        return max((self._random_event() for _ in range(CANDIDATE_EVENT_COUNT)), key=novelty)[0]

    def _random_event(self) -> tuple[str, str]:
        """Return a command, and its detail as a disturbance."""
        player = self._player
        random = self._random
        state = player.run.state
        emphasis = player.cluster.emphasis
        rules = {rule.name: rule for rule in player.run.model.rules}
        weights = {n: w * emphasis.get(n, 1) for n, w in EVENT_WEIGHTS.items()}
        while any(weights.values()):
            (name,) = random.choices(list(weights), list(weights.values()))
            del weights[name]
            if name == "edit" and player.cluster.edits:
                number = random.choice(list(player.cluster.edits))
                verb = "revert" if f"edit {number}" in player.script else "edit"
                return f"{verb} {number}", describe_edit_detail(player.cluster.recipe, number)
            rule = rules.get(name)
            if rule and rule.allowed(state) and (actions := list(rule.enabled(state))):
                nth = random.randrange(len(actions))
                return f"{name} @{nth}", describe_action_detail(state, actions[nth])
        return "settle", ""

    def _pause(self) -> CommandSequence:
        """Yield what happens between two events: usually everything, sometimes part or nothing."""
        draw = self._random.random()
        if draw < 0.65:
            yield "settle"
        elif draw < 0.85:
            yield f"work {self._random.choice((3, 6, 10, 16, 24, 40))}"

    def _sometimes_wait(self, probability: float) -> CommandSequence:
        if self._random.random() < probability * self._player.cluster.emphasis.get("time", 1):
            yield self._random.choice(WAIT_COMMANDS)

    def _event_then_pause(self) -> CommandSequence:
        yield self._choose_event()
        yield from self._pause()

    def _pass_time(self) -> CommandSequence:
        yield self._random.choice(WAIT_COMMANDS)

    def _edit_and_revert(self) -> CommandSequence:
        number = self._random.choice(list(self._player.cluster.edits))
        yield f"edit {number}"
        yield from self._pause()
        yield from self._sometimes_wait(0.2)
        if self._random.random() < 0.4:
            yield from self._event_then_pause()
        yield f"revert {number}"
        yield "settle"

    def _choose_informer(self) -> str:
        streams = [s for s in self._player.run.state.streams if not s.startswith(KUBECTL)]
        is_central = [not s.startswith(KUBELET_PREFIX) and "garbage" not in s for s in streams]
        # Prefer Pod informers, and processes other than kubelets and garbage collectors.
        weights = [
            (3 if central else 1) * (2 if "/Pod" in stream else 1)
            for stream, central in zip(streams, is_central, strict=True)
        ]
        return self._random.choices(streams, weights)[0]

    def _while_held(self, hold_name: str) -> CommandSequence:
        yield f"hold {hold_name}"
        for _ in range(self._random.choice((1, 1, 2, 3))):
            yield self._choose_event()
            yield "settle"
        yield from self._sometimes_wait(0.25)

    def _lag(self) -> CommandSequence:
        """Let an informer, a whole process or an API server fall behind."""
        informer = self._choose_informer()
        servers = list(self._player.run.state.servers)
        hold_names = [informer, informer, informer, informer.partition("/")[0], *servers[1:] * 3]
        hold_name = self._random.choice(hold_names)
        yield from self._while_held(hold_name)
        yield f"release {hold_name}"
        yield "settle"

    def _missed_events(self) -> CommandSequence:
        """Break a watch or restart a process, so that it sees only the result of some changes."""
        informer = self._choose_informer()
        process = informer.partition("/")[0]
        breaks = self._random.random() < 0.7
        command = self._one_of(WATCH_BREAKS if breaks else PROCESS_CRASHES)
        yield f"{command} {informer if breaks else process}"
        yield from self._while_held(informer if breaks else process)
        if breaks and self._random.random() < 0.5:
            yield "compact"
        yield "release"
        yield "settle"

    def _slow_containers(self) -> CommandSequence:
        """Delay the start, stop or end of containers, so that pods stay in transient states."""
        hold_name = self._random.choice(CONTAINER_STEP_KINDS)
        if hold_name in self._player.holds:
            yield f"release {hold_name}"
            yield "settle"
        else:
            yield from self._while_held(hold_name)

    def _recreate(self) -> CommandSequence:
        """Delete an object and create it again, while a cache may still hold the old one."""
        random = self._random
        names = list(configured_objects_by_name(self._player.cluster.config))
        if not names:
            return
        name = random.choice(names)
        hold_name = self._choose_informer() if random.random() < 0.5 else ""
        if hold_name:
            yield f"hold {hold_name}"
        policy = random.choice(("", "", "Orphan", "Foreground"))
        first = name.partition("#")[0]
        yield f"delete_with {first} {policy}" if policy else f"delete_object {first}"
        yield from self._pause()
        yield f"apply {name}"
        yield "settle"
        if hold_name:
            if random.random() < 0.3:
                yield f"{self._one_of(WATCH_BREAKS)} {hold_name}"
            yield f"release {hold_name}"
            yield "settle"

    def _disturbed_request(self) -> CommandSequence:
        """Cause an event, and disturb one of the requests that follow from it."""
        yield self._choose_event()
        preview = self._player.fork()
        preview.play("settle")
        if preview.sites and not preview.run.findings:
            yield from self._disturb_one_site(preview.sites)
        yield "settle"

    def _disturb_one_site(self, sites: Counter[str]) -> CommandSequence:
        random = self._random
        limits = self._player.cluster.config.faults
        faults = REQUEST_FAULT_COMMANDS
        faults += tuple(name for name, fault in HANDLER_FAULTS.items() if limits.get(fault))
        pairs = [(site, each) for site in sites for each in faults]
        # Strongly prefer the pairs that were tried least.
        weights = [1 / (1 + self._tried[f"{site}:{each}"]) ** 2 for site, each in pairs]
        ((site, treatment),) = random.choices(pairs, weights)
        self._tried[f"{site}:{treatment}"] += 1
        yield f"at {site} {random.randint(1, sites[site])}"
        if treatment == "race":
            yield self._choose_event()
        elif treatment in PROCESS_CRASHES:
            yield from ("send", treatment)
        elif treatment in REQUEST_FAILURES:
            yield treatment
            if random.random() < 0.3:
                yield from self._event_then_pause()
        else:
            yield treatment
            yield "settle"
            if random.random() < 0.8:
                yield from self._event_then_pause()
            yield from self._sometimes_wait(0.2)
            yield "release"

    def _racing_users(self) -> CommandSequence:
        """Stop a user's request inside the API server, while another event overtakes it."""
        yield f"hold {KUBECTL}"
        yield self._choose_event()
        yield f"{self._random.choice((*HANDLER_FAULTS, 'send'))} {KUBECTL}"
        yield self._choose_event()
        for _ in range(self._random.choice((0, 1, 2, 3))):
            yield f"send {KUBECTL} @1"
        yield from self._pause()
        yield from self._sometimes_wait(0.2)
        yield f"release {KUBECTL}"
        yield "settle"

    def _walk(self) -> CommandSequence:
        yield f"walk {self._random.getrandbits(12)} {self._random.choice((10, 30, 60))}"
