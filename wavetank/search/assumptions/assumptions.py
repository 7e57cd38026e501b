"""What a run assumes about durations and placement, and the alternatives that a test tries."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import cached_property, partial, reduce
from typing import Any

from attrs import evolve, frozen

from wavetank.core.errors import BadInput, did_you_mean
from wavetank.core.output.brief import joined
from wavetank.core.variants.restrictions import END_OF_TIME, cluster_config, with_cluster_config
from wavetank.core.variants.warm_ups import WarmUps
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.plurals import join_first
from wavetank.manifests.inventory.cascades import with_scaled_loads
from wavetank.manifests.inventory.node_sizes import nodes_for_all_replicas
from wavetank.manifests.inventory.startup_times import (
    UNOBSERVED,
    ObservedStartup,
    observed_startups,
)
from wavetank.manifests.inventory.workloads import representative_pods
from wavetank.model.api.node import Node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Model
from wavetank.model.machines.behaviour import ANY_WORKLOAD, Behaviour, Durations
from wavetank.search.assumptions.drawn_placement import with_fewer_moves
from wavetank.search.assumptions.durations import (
    ACCEPTS_AFTER_SIGTERM,
    BOOT,
    CLUSTER_DURATIONS,
    HEARTBEAT_AGE,
    KUBELET_DURATIONS,
    MAX_SECONDS,
    MAX_TIMER_OFFSETS,
    RESTART_JITTER,
    RUN,
    SHUTDOWN,
    STARTUP,
    Range,
    duration_ranges,
    has_faulty_script,
    short_name,
)
from wavetank.search.assumptions.found_placements import Placement
from wavetank.search.assumptions.leaders import ROLE_TITLES, Leaders, LeaderSpace
from wavetank.search.assumptions.placement import WorstPlacements, on_larger_nodes, worst_placements

DURATIONS = "durations"
PLACEMENT = "placement"
LEADERS = "leaders"
VARIABLE = (DURATIONS, PLACEMENT, LEADERS, BOOT)
"""What a machine's ``vary`` option can list. The placement includes that of the leaders, and the
durations include the boot of a host.
"""

_ENDS = {0: "shortest", MAX_SECONDS: "longest"}

_TIMER_OFFSET_PHRASES = {
    HEARTBEAT_AGE: "a node's last heartbeat {} s before it falls silent",
    RESTART_JITTER: "restart jitter of half the back-off, up to {} s",
}


@frozen
class Assumptions:
    """How a run differs from the luckiest one, in which every duration is at its lower end.

    - ``longest``: the durations that are at their upper end.
    - ``placement``: the label of a placement, or "" for the scheduler's own choice.
    - ``seconds``: exact values instead, by a duration's name or by ``name namespace/workload``.
    - ``closes_ports``: servers close their ports at SIGTERM, unless the test declares otherwise.
    - ``chosen``: values within the ranges, by a duration's name and the key of a workload or a
      container. A value outside its range stands for the nearer end.
    - ``load_percent``: the CPU loads, as a percentage of the declared ones.
    - ``slice``: the text of the slice that the run is on, or "" for the whole cluster.
    - ``leaders``: the hosts that lead etcd and hold the Leases, where they are not the usual ones.
    - ``slow_peer``: the one host, or the key of the one pod, that has these durations while the
      others have their shortest; "" if all have them.
    - ``exact_startup``: the key of a workload or container whose start-up no probe shortens. It is
      not stored, since only the runs that try a limit have it.
    """

    longest: tuple[str, ...] = ()
    placement: str = ""
    seconds: FrozenMap[str, int] = FrozenMap()
    closes_ports: bool = False
    chosen: FrozenMap[str, int] = FrozenMap()
    load_percent: int = 100
    slice: str = ""
    leaders: Leaders = FrozenMap()
    slow_peer: str = ""
    exact_startup: str = ""

    def words(self) -> tuple[str, ...]:
        """Return the assumptions as stored text, such as ``startup=longest``."""
        return (
            *(f"{name}=longest" for name in self.longest),
            *(f"{name}={seconds}" for name, seconds in self.seconds.items()),
            *(f"{name}={_ENDS.get(n, f'{n}s')}" for name, n in self.chosen.items()),
            *([f"{PLACEMENT}={self.placement}"] if self.placement else ()),
            *(f"{role}={host}" for role, host in self.leaders.items()),
            *([f"{ACCEPTS_AFTER_SIGTERM}=false"] if self.closes_ports else ()),
            *([f"load={self.load_percent}%"] if self.load_percent != 100 else ()),
            *([f"slice={self.slice}"] if self.slice else ()),
            *([f"only={self.slow_peer}"] if self.slow_peer else ()),
        )

    @classmethod
    def from_words(cls, words: Sequence[str]) -> Assumptions:
        """Return the assumptions of :meth:`words`."""
        values = {name: value for name, _, value in (each.partition("=") for each in words)}
        placement = values.pop(PLACEMENT, "")
        closes = bool(values.pop(ACCEPTS_AFTER_SIGTERM, ""))
        load = int(values.pop("load", "100").removesuffix("%"))
        part = values.pop("slice", "")
        peer = values.pop("only", "")
        leaders = FrozenMap({role: values.pop(role) for role in ROLE_TITLES if role in values})
        seconds = {name: int(value) for name, value in values.items() if value.isdecimal()}
        ends = {word: n for n, word in _ENDS.items()}
        chosen = {
            name: ends[value] if value in ends else int(value.removesuffix("s"))
            for name, value in values.items()
            if " " in name and (value in ends or re.fullmatch(r"\d+s", value))
        }
        longest = tuple(name for name in values if name not in seconds and name not in chosen)
        return cls(
            longest,
            placement,
            FrozenMap(seconds),
            closes,
            FrozenMap(chosen),
            load,
            part,
            leaders,
            peer,
        )

    def without_slice(self) -> Assumptions:
        """Return the same durations and placement, for a run that names no slice."""
        return evolve(self, slice="") if self.slice else self

    def with_shortest(self, duration: str) -> Assumptions:
        """Return the same assumptions, but with one duration at its lower end."""
        return evolve(self, longest=tuple(each for each in self.longest if each != duration))

    def simpler(self) -> Iterator[Assumptions]:
        """Yield the assumptions with one of them left out, or all durations besides a placement."""
        if self.slow_peer:
            yield evolve(self, slow_peer="")
        if len(self.leaders) > 1:
            yield evolve(self, leaders=FrozenMap())
        yield from (evolve(self, leaders=self.leaders.discard(role)) for role in self.leaders)
        if self.placement:
            yield evolve(self, placement="")
            yield from (evolve(self, placement=each) for each in with_fewer_moves(self.placement))
        # Leaving them out one by one takes a warm-up for each.
        if len(self.longest) > 1 and (self.placement or self.leaders):
            yield evolve(self, longest=())
        for name in dict.fromkeys(each.partition(" ")[0] for each in self.chosen):
            others = {k: n for k, n in self.chosen.items() if not k.startswith(f"{name} ")}
            yield evolve(self, chosen=FrozenMap(others))
        for name in self.chosen:
            yield evolve(
                self, chosen=FrozenMap({k: n for k, n in self.chosen.items() if k != name})
            )
        # A failure that either would explain keeps what the application does.
        for name in sorted(self.longest, key=lambda name: name not in KUBELET_DURATIONS):
            yield self.with_shortest(name)


LUCKIEST = Assumptions()


class AssumptionSpace:
    """The configurations of one cluster under all assumptions.

    - ``config``: the cluster, before ``restrict`` applies a machine's limits and its warm-up.
    - ``durations``, ``vary``: the machine's options.
    - ``warm_ups``: where ``restrict`` keeps its fair rounds, so that they are taken only once.
    - ``is_plain``: the cluster is that of a plain test.
    - ``startups``: the longest start-ups in a dump, for a cluster that does not start from it.
    - ``leaders``: who can lead etcd and hold the Leases. By default, only the first host does.
    - ``boots_hosts``: the test's code may boot a host of the control plane, or a worker.
    """

    def __init__(
        self,
        model: Model[Any],
        config: Any,
        restrict: Callable[[Any], Any],
        durations: Any,
        vary: Any,
        warm_ups: WarmUps | None = None,
        *,
        is_plain: bool = False,
        startups: Mapping[str, ObservedStartup] = FrozenMap(),
        leaders: LeaderSpace | None = None,
        boots_hosts: bool = False,
    ) -> None:
        self._warm_ups = warm_ups or WarmUps(model)
        self._model = model
        self.config = config
        self._restrict = restrict
        self.vary = parse_vary(vary)
        self._unplaced = config
        self.leaders = leaders or LeaderSpace()
        if PLACEMENT not in self.vary and LEADERS not in self.vary:
            self.leaders = evolve(self.leaders, roles=())
        cluster = cluster_config(config)
        assert cluster is not None
        self._cluster = cluster
        longest = {**observed_startups(cluster.running or ()), **startups}
        self.ranges = duration_ranges(
            cluster, durations, longest, is_plain=is_plain, boots_hosts=boots_hosts
        )
        self._times_faulty_scripts = True
        self.enlarges_nodes = False

    def use_old_timing(self) -> None:
        """Leave out the durations of faulty scripts, and a load balancer's undeclared delay."""
        self._times_faulty_scripts = False
        if (delay := self.ranges.load_balancer) and not delay.is_declared:
            self.ranges = evolve(self.ranges, load_balancer=None)

    def of_slice(
        self, placed: Any, unplaced: Any, workloads: Collection[str], warm_up: int
    ) -> AssumptionSpace:
        """Return the space of a part of the cluster, which has the workloads with these keys.

        Its pods are ``placed`` as in the whole cluster, but are packed from ``unplaced``. A run
        starts after the whole cluster's ``warm_up``, so at the same time of day.
        """

        def restrict(config: Any) -> Any:
            config = self._restrict(config)
            if (cluster := cluster_config(config)) and cluster.warm_up < warm_up:
                config = with_cluster_config(config, warm_up=warm_up)
                self._warm_ups.prepare(config)
            return config

        space = AssumptionSpace(self._model, placed, restrict, {}, self.vary, self._warm_ups)
        keys = {*workloads, ANY_WORKLOAD}
        own = {key: each for key, each in self.ranges.by_workload.items() if key in keys}
        scripted = tuple(each for each in self.ranges.scripted if each in keys)
        space.ranges = evolve(self.ranges, by_workload=own, scripted=scripted)
        space._unplaced = unplaced
        space.enlarges_nodes = self.enlarges_nodes
        space.leaders = self.leaders
        return space

    @cached_property
    def worst(self) -> WorstPlacements:
        """The unlucky placements, and what their search has left out."""
        if PLACEMENT not in self.vary:
            return WorstPlacements()
        config = self.leaders.apply(self._unplaced, LUCKIEST.leaders)
        if nodes := self.larger_nodes:
            config = with_cluster_config(config, nodes=nodes)
        config = self._restrict(config)
        worst = worst_placements(self._model, config, self._warm_ups)
        if nodes and not worst.placements:  # the scheduler itself may have packed the pods
            return evolve(worst, placements=(on_larger_nodes(config),))
        return worst

    @cached_property
    def larger_nodes(self) -> tuple[Node, ...]:
        """The nodes of the unlucky placements, or () if they are those of every other run."""
        cluster = cluster_config(self._unplaced)
        if cluster is None or not self.enlarges_nodes or PLACEMENT not in self.vary:
            return ()
        nodes = nodes_for_all_replicas(cluster)
        return () if nodes == cluster.nodes else nodes

    @cached_property
    def placements(self) -> dict[str, Placement]:
        """The unlucky placements, by their labels."""
        return {each.label: each for each in self.worst.placements}

    def placement_under(self, assumptions: Assumptions) -> Placement | None:
        """Return the placement of one run, or None for the scheduler's own."""
        return self.worst.named(assumptions.placement) if assumptions.placement else None

    def alternatives(self) -> list[Assumptions]:
        """Return the main assumptions after the luckiest: the timings, and then the placements."""
        slow = tuple(name for name in self.varying() if name != SHUTDOWN)
        led = (Assumptions(slow, leaders=each) for each in self.leaders.others)
        return [*self.timings(), *(Assumptions(slow, each) for each in self.placements), *led]

    def leader_starts(self) -> list[Assumptions]:
        """Return the luckiest assumptions under each distinct placement of the leaders.

        The first is ``LUCKIEST``, which is the only one if the leaders are not varied.
        """
        return [LUCKIEST, *(Assumptions(leaders=each) for each in self.leaders.others)]

    def varying(self) -> tuple[str, ...]:
        """Return the names of the durations that are varied."""
        return tuple(filter(self._may_vary, self.ranges.varying()))

    def drawable(self) -> list[str]:
        """Return what random runs can draw: ``durations``, ``placements``, both or neither."""
        has_placements = self.worst.moves or self.placements or self.leaders.others
        is_drawn = {"durations": self.varying(), "placements": has_placements}
        return [name for name, is_varied in is_drawn.items() if is_varied]

    def varied_timer_offsets(self) -> list[str]:
        """Return the timer offsets of which both ends are tried."""
        offsets = self.ranges.timer_offsets.items()
        return [name for name, each in offsets if each.least < each.most and self._may_vary(name)]

    def _may_vary(self, duration: str) -> bool:
        return DURATIONS in self.vary or duration in self.vary

    def timings(self) -> list[Assumptions]:
        """Return the corners in which all containers start slowly. ``corners.py`` has the others.

        A slow start lengthens outages. Late endpoints lose most requests if pods stop at once, but
        a slow shutdown delays their replacements, so both ends of the shutdown are tried. A slow
        creation and late probes only add to a slow start, so they need no run of their own.
        """
        slow = tuple(name for name in self.varying() if name != SHUTDOWN)
        return [Assumptions(each) for each in dict.fromkeys((slow, self.varying())) if each]

    def variables(self) -> list[tuple[str, str, Range]]:
        """Return the container or workload, the name and the range of each varied duration."""
        return [
            (part, name, possible)
            for key, name, possible in self.ranges
            if possible.least < possible.most and self._may_vary(name)
            for part in self.ranges.keys_of(key, name)
        ]

    def may_restart(self) -> bool:
        """Return whether a start-up can be long enough for a probe to restart its container."""
        return any(
            n == STARTUP and each.is_declared and each.least < each.most
            for _, n, each in self.ranges
        )

    def undeclared_servers(self) -> tuple[list[str], list[str]]:
        """Return the workloads and the images that outlive SIGTERM, and may or may not accept."""
        ranges = self.ranges
        cluster = self._cluster
        workloads = [
            key
            for key, name, possible in ranges
            if name == SHUTDOWN
            and possible.most
            and (possible.is_declared or DURATIONS in self.vary)
            if STARTUP in ranges.by_workload[key]
            if not any(key in ranges.replaced.get(e, ()) for e in (name, ACCEPTS_AFTER_SIGTERM))
            if ranges.accepts_after_sigterm(key) is None
        ]
        return workloads, [image for image, each in cluster.behaviours.items() if may_close(each)]

    def seconds(self, assumptions: Assumptions, key: str, name: str, possible: Range) -> int:
        """Return a duration of a container or workload. If none vary, a declared one is longest."""
        for part in (key, "/".join(key.split("/")[:2])):
            if (given := assumptions.seconds.get(f"{name} {part}")) is not None:
                return given
        if (given := assumptions.seconds.get(name)) is not None:
            return given if name in CLUSTER_DURATIONS else min(given, possible.most)
        if (given := assumptions.chosen.get(f"{name} {key}")) is not None:
            return max(possible.least, min(given, possible.most))
        is_fixed = possible.is_declared and not self._may_vary(name)
        return possible.most if is_fixed or name in assumptions.longest else possible.least

    def assumed_seconds(self, assumptions: Assumptions) -> dict[str, dict[str, int]]:
        """Return the seconds of one run, by duration and workload."""
        return self.ranges.values_by_duration(partial(self.seconds, assumptions))

    def config_under(self, assumptions: Assumptions) -> Any:
        """Return the configuration to start from. Raises ``BadInput`` if it cannot converge.

        Containers start at once during the warm-up, which stands for the time before the test.
        """
        placement = self.placement_under(assumptions)
        config = self.config if placement is None else placement.config
        config = self.leaders.apply(config, assumptions.leaders)
        of_pods = reduce(Assumptions.with_shortest, MAX_TIMER_OFFSETS, assumptions)
        is_varied = DURATIONS in self.vary and of_pods != Assumptions(leaders=assumptions.leaders)
        pick = partial(self.seconds, assumptions)
        accepts = False if assumptions.closes_ports else None
        fields = self.ranges.config_fields(
            pick, is_varied=is_varied, accepts=accepts, exact=assumptions.exact_startup
        )
        if assumptions.slow_peer:
            fields |= self._with_quick_peers(assumptions, fields)
        cluster = cluster_config(config)
        assert cluster is not None
        if self._times_faulty_scripts and has_faulty_script(cluster):
            fields.setdefault(
                "durations", cluster.durations or FrozenMap({ANY_WORKLOAD: Durations()})
            )
        if assumptions.closes_ports:
            closing = {
                image: evolve(each, accepts_after_sigterm=False)
                for image, each in cluster.behaviours.items()
                if may_close(each)
            }
            fields["behaviours"] = cluster.behaviours.update(closing)
        if assumptions.load_percent != 100:
            scaled = with_scaled_loads(cluster, assumptions.load_percent)
            fields |= {"objects": scaled.objects, "edits": scaled.edits, "running": scaled.running}
        if self._cluster.endpoint_lag is not None:
            fields.setdefault("endpoint_lag", 0)
        if "durations" not in fields:
            return self._restrict(with_cluster_config(config, **fields) if fields else config)

        def starting_slowly_from(clock: int) -> dict[str, Any]:
            durations = {k: evolve(v, startup_from=clock) for k, v in fields["durations"].items()}
            return fields | {"durations": FrozenMap(durations)}

        config = self._restrict(with_cluster_config(config, **starting_slowly_from(END_OF_TIME)))
        clock = control_plane_of(self._warm_ups.start(config)).clock
        config = with_cluster_config(config, **starting_slowly_from(clock))
        self._warm_ups.prepare(config)
        return config

    def _with_quick_peers(self, assumptions: Assumptions, slow: dict[str, Any]) -> dict[str, Any]:
        """Return the fields that confine the ``slow`` ones to one pod or host."""

        def shortest(key: str, name: str, possible: Range) -> int:
            return min(self.seconds(each, key, name, possible) for each in (LUCKIEST, assumptions))

        peer = assumptions.slow_peer
        quick = self.ranges.config_fields(shortest, is_varied=False)
        if BOOT in assumptions.longest and self.ranges.boot is not None:
            return {
                "host_boot_seconds": quick["host_boot_seconds"],
                "boot_seconds_by_host": FrozenMap({peer: slow["host_boot_seconds"]}),
            }
        durations = {}
        for key, own in slow.get("durations", {}).items():
            others = quick.get("durations", {}).get(key, Durations())
            seconds = others.creation, others.startup, others.shutdown, others.run
            durations[key] = evolve(own, slow_pod=peer, of_peers=seconds)
        return {"durations": FrozenMap(durations)} if durations else {}

    def describe_durations(self, assumptions: Assumptions) -> str:
        """Return the durations of one run, such as ``start-up 30 s, shutdown 0 s``."""

        def assumed(key: str, name: str, possible: Range) -> Range:
            seconds = self.seconds(assumptions, key, name, possible)
            return Range(seconds, seconds)

        text = joined(
            *self._describe_timer_offsets(assumptions),
            *self.ranges.describe(assumed),
            *self._describe_interruptions(),
            separator=", ",
        )
        if not assumptions.slow_peer:
            return text
        kind = "host" if BOOT in assumptions.longest else "pod"
        return joined(
            text, f"; only {kind} {assumptions.slow_peer} is slow, and the others are fastest"
        )

    def describe_ranges(self) -> str:
        """Return the ranges, such as ``start-up 0 to 30 s, shutdown 0 to 30 s``."""
        exceptions = self.ranges.describe_replaced_later()
        return joined(*self.describe_each_range(), *exceptions, separator=", ")

    def describe_each_range(self) -> tuple[str, ...]:
        """Return a phrase for each duration, such as ``start-up 0 to 30 s``."""

        def tried(key: str, name: str, possible: Range) -> Range:
            if self._may_vary(name):
                return possible
            seconds = self.seconds(LUCKIEST, key, name, possible)
            return Range(seconds, seconds)

        ranges = self.ranges.describe(tried)
        return (*ranges, *self._describe_interruptions())

    def describe_defaults(self) -> Iterator[str]:
        """Yield what is assumed about pods, may decide a claim, and is not evident from a range."""
        if self.vary == (LEADERS, BOOT):  # the default if no claim depends on pods
            return
        cut = [
            short_name(key)
            for key, name, each in self.ranges
            if name == STARTUP and not each.is_declared and self._may_vary(name)
            if each.most < self.ranges.observed.get(key, UNOBSERVED).seconds
            if key not in self.ranges.replaced.get(name, ())
        ]
        if cut:
            names = join_first(cut)
            yield f"the start-up of {names} is cut to what its liveness or startup probe allows"
        untimed = [
            short_name(key) for key, own in self.ranges.by_workload.items() if SHUTDOWN not in own
        ]
        if untimed and STARTUP in self.varying():
            yield f"instant start-up and shutdown of {join_first(untimed)}, whose pods need peers"
        pods = representative_pods(self._cluster.objects)
        probes = (each.readiness_probe for pod in pods for each in pod.spec.containers)
        if any(each and "tcpSocket" in each.rest for each in probes):
            yield "a port that passes tcpSocket serves requests"
        yield "no extra time for image pulls or volume attachments"
        yield "no races between a controller's workers"

    def _describe_timer_offsets(self, assumptions: Assumptions) -> Iterator[str]:
        for name, possible in self.ranges.timer_offsets.items():
            if seconds := self.seconds(assumptions, ANY_WORKLOAD, name, possible):
                yield f"{_TIMER_OFFSET_PHRASES[name].format(seconds)} ({name})"

    def _describe_interruptions(self) -> Iterator[str]:
        has_jobs = any(name == RUN and key != ANY_WORKLOAD for key, name, _ in self.ranges)
        if has_jobs and self._cluster.fails_interrupted_runs:
            codes = {each.sigterm_exit_code for each in self._cluster.behaviours.values()}
            exception = " unless it has sigterm_exit_code=0" if 0 in codes else ""
            yield f"an interrupted run fails{exception}"


def may_close(behaviour: Behaviour) -> bool:
    """Return whether a container shuts down slowly, without saying if it accepts meanwhile."""
    return bool(behaviour.stops_in) and behaviour.accepts_after_sigterm is None


def parse_vary(vary: Any) -> tuple[str, ...]:
    """Return the names in a machine's ``vary`` option. Raises ``BadInput``."""
    names = (vary,) if isinstance(vary, str) else vary
    if not isinstance(names, tuple | list | set | frozenset):
        raise BadInput(
            f"vary: expected some of {VARIABLE[:2]}, or () for neither, found {vary!r:.60}"
        )
    for name in names:
        if name not in VARIABLE:
            hint = did_you_mean(str(name), VARIABLE)
            raise BadInput(
                f"vary: unknown name {name!r}{hint}; expected durations, placement or leaders"
            )
    return tuple(names)
