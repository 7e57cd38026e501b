"""Turns the options of a machine class into the initial state and the rules that it draws from."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from pathlib import Path
from random import Random
from typing import Any, Self, TypeAlias

from attrs import evolve, fields_dict, frozen
from hypothesis.strategies import SearchStrategy

from wavetank.core.defects.bank import defect_named, is_applicable_to, is_user_defect
from wavetank.core.extensions import load_extensions
from wavetank.core.extensions.validation import check_invariants
from wavetank.core.models import model_named
from wavetank.core.proofs.refinement import refinement_invariants
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.support.errors import BadInput
from wavetank.core.support.fix_limit import fix_seconds_given
from wavetank.core.support.input_warnings import listen_for_warnings
from wavetank.core.support.jobs import jobs_given
from wavetank.core.variants.control_plane import describe_control_plane
from wavetank.core.variants.convergence import MAX_ROUNDS, NotConverged, pending_work
from wavetank.core.variants.restrictions import (
    USER_OPERATIONS,
    Restrictions,
    cluster_config,
    fault_named,
    with_cluster_config,
)
from wavetank.core.variants.warm_ups import WarmUps
from wavetank.engine.acceptance.outages import AcceptedOutages
from wavetank.engine.setup import Setup
from wavetank.invariants.checker import Checker
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.invariant import declared_invariants, is_user_declared
from wavetank.manifests.behaviours import describe_invalid_annotations
from wavetank.manifests.inventory.assumed_storage import describe_assumed_storage
from wavetank.manifests.inventory.cascades import (
    check_annotations,
    describe_declarations,
    with_loads,
    with_probe_needs,
)
from wavetank.manifests.inventory.configuration import ManifestModel
from wavetank.manifests.inventory.default_cluster import default_cluster_fields
from wavetank.manifests.inventory.machine_cluster import resolve_quorums
from wavetank.manifests.inventory.placeholders import assumed_to_exist
from wavetank.manifests.inventory.rejected_pods import describe_rejected_pods
from wavetank.manifests.inventory.unmodelled import Unmodelled, find_unmodelled
from wavetank.manifests.inventory.unread_objects import relevant_gaps
from wavetank.manifests.inventory.zone_nodes import (
    describe_zone_nodes,
)
from wavetank.manifests.secret_values import SecretValues
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.node_pool import ReplaceNode
from wavetank.model.cluster.users import is_operation_named
from wavetank.model.fault_impact import may_stop
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Model, Row
from wavetank.report.configuration import describe_cluster
from wavetank.search.assumptions.assumptions import LEADERS, LUCKIEST, Assumptions, AssumptionSpace
from wavetank.search.assumptions.durations import BOOT
from wavetank.search.assumptions.leaders import LeaderSpace
from wavetank.search.reduction.reads import ReadWatcher
from wavetank.search.timelines.target import user_invariant_checker
from wavetank.stateful.options.accepted_findings import load_accepted_outages
from wavetank.stateful.options.behaviours import with_behaviours, with_declarations
from wavetank.stateful.options.built_in_invariants import (
    SelectedInvariants,
    defers_built_in_invariants,
    is_control_plane_test,
)
from wavetank.stateful.options.cluster_defaults import PRESENT_DEFAULTS, ClusterDefaults
from wavetank.stateful.options.cluster_start import describe_bootstrap, explain_not_converged
from wavetank.stateful.options.definitions import MachineKind, definitions_of
from wavetank.stateful.options.dump_guard import DumpGuard
from wavetank.stateful.options.filters import check_process_filter
from wavetank.stateful.options.ineffective import warn_of_ineffective_parts
from wavetank.stateful.options.mistakes import check_class, check_function
from wavetank.stateful.options.node_pools import describe_node_assumptions, with_node_pools
from wavetank.stateful.options.paths import manifest_paths
from wavetank.stateful.options.reading import load_manifests_of
from wavetank.stateful.options.relevance import Relevance
from wavetank.stateful.options.shadowed import describe_shadowed, read_option
from wavetank.stateful.options.subjects import format_names
from wavetank.stateful.options.untimed_webhooks import warn_of_untimed_webhooks
from wavetank.stateful.support.pass_warnings import is_plain_test, warn_if_test_passes
from wavetank.stateful.support.replaced_hosts import warn_of_replaced_hosts
from wavetank.stateful.support.user_source import is_library_class

CLUSTER_GENERATING_MODELS = ("kube", "full")
"""The models whose machines generate clusters."""

NO_MANIFESTS = "(no `manifests`)"

ActionRules: TypeAlias = tuple[Row[Any], ...]

_FIELDS_FROM_MANIFESTS = (
    "nodes",
    "objects",
    "edits",
    "images",
    "bad_images",
    "granted",
    "schedulers",
    "routes",
)
"""The fields of ``config`` that manifests replace even if they leave them at their defaults."""


@frozen
class MachineSetup(Setup):
    """What all runs of one test share. It repeats the engine's fields to keep its order.

    - ``any_action``, ``faults``, ``user_operations``: the kinds of action to draw from. Each
      appears as often as its weight.
    - ``unchecked``: a checker without invariants.
    - ``notes``: what was generated for the manifests, or left out of them.
    - ``generates``: if each run draws its own cluster, the restrictions on it.
    - ``fault_seconds``: the duration of each fault that heals by itself, by the name of its limit.
    - ``sources``: the documents in the manifests, by kind and key.
    - ``selected``: the invariants that the options select, whether ``start`` checks them or not.
    - ``defers_built_ins``: whether ``start`` checks the user's alone, in a test of an application.
    - ``keeps_built_ins``: whether every timeline checks them all, under any assumptions.
    - ``unmodelled``: the ignored fields and unread hooks of the initial objects.
    - ``guard``: what stops a claim that depends on an unread part of a dump, if there is one.
    - ``accepted``: the accepted findings, or None if the machine takes none.
    - ``secrets``: the values of the manifests' Secrets, which are also hidden in what is applied.
    """

    start: Run[Any]
    any_action: tuple[Row[Any], ...]
    faults: tuple[Row[Any], ...]
    user_operations: tuple[Row[Any], ...]
    known: StepCache
    unchecked: Checker[Any]
    notes: tuple[str, ...]
    generates: Restrictions | None = None
    fault_seconds: Mapping[str, int] = FrozenMap()
    claims: Checker[Any] | None = None
    assumptions: AssumptionSpace | None = None
    sources: Mapping[str, Any] = FrozenMap()
    watcher: ReadWatcher | None = None
    select: Callable[[list[Action]], list[Action]] | None = None
    selected: SelectedInvariants | None = None
    defers_built_ins: bool = False
    unmodelled: frozenset[Unmodelled] = frozenset()
    has_generated_nodes: bool = False
    accepted: AcceptedOutages | None = None
    guard: DumpGuard | None = None
    keeps_built_ins: bool = False
    secrets: SecretValues | None = None

    def with_config(self, config: Any, checker: Checker[Any] | None = None) -> Self:
        changed = super().with_config(config, checker)
        any_action, faults, operations = _possible_action_rules(changed.start)
        return evolve(changed, any_action=any_action, faults=faults, user_operations=operations)

    def under(self, assumptions: Assumptions) -> Self:
        """Nothing is deferred: only the luckiest assumptions are checked for a recovery."""
        if self.keeps_built_ins:
            assert self.assumptions is not None
            config = self.assumptions.config_under(assumptions)
            return evolve(self, known=StepCache()).with_config(config)
        return evolve(super().under(assumptions), defers_built_ins=False)


def load_machine_setup(machine: Any, defaults: ClusterDefaults = PRESENT_DEFAULTS) -> MachineSetup:
    """Read a machine class's options. Raises ``BadInput`` with the class's file and line."""
    if definitions_of(machine).kind is MachineKind.ANY_MODEL:
        return setup_from_run(Run(machine.tested_model, machine.model_config, machine.checker))
    try:
        return _build_machine_setup(machine, defaults)
    except BadInput as error:
        raise BadInput(f"{_class_location_prefix(machine)}{machine.__name__}: {error}") from None


def _class_location_prefix(machine: type[Any]) -> str:
    try:
        return f"{Path(inspect.getfile(machine)).name}:{inspect.getsourcelines(machine)[1]}: "
    except (OSError, TypeError):
        return ""


def _build_machine_setup(machine: Any, defaults: ClusterDefaults) -> MachineSetup:
    load_extensions()
    own = definitions_of(machine)
    has_checks = bool(own.invariants) or own.has_assertions or is_plain_test(machine)
    doubts = (*check_class(machine, has_checks=has_checks), *describe_shadowed(machine))
    modules = {each.__module__ for each in machine.__mro__}
    check_invariants(each for each in declared_invariants() if each.check.__module__ in modules)
    model = model_named(machine.model)
    defect = None if machine.defect is None else defect_named(machine.defect)
    if defect is not None and not is_applicable_to(defect, model):
        raise BadInput(f"defect {defect.id} is in the {defect.model} model, not in {model.name}")
    config = machine.config
    if config is None:
        has_config = defect is not None and defect.model == model.name and defect.config
        config = defect.config if defect and has_config else model.config()
    if not isinstance(config, model.config):
        found = f"{config!r:.60}"
        if isinstance(config, KubeConfig):
            found = "a KubeConfig"
            found += "; write FullConfig(kube=KubeConfig(...))" if model.name == "full" else ""
        raise BadInput(f"config: expected a {model.config.__name__}, found {found}")
    has_cluster = cluster_config(config) is not None
    # A mistake in this option must not wait for a failure.
    fix_seconds_given(read_option(machine, "fix_seconds"))
    jobs_given(read_option(machine, "timeline_jobs"))
    if not isinstance(most := getattr(machine, "max_disturbances", 0), int) or most < 0:
        raise BadInput(f"max_disturbances={most!r}: expected a whole number, 0 or more")
    notes: tuple[str, ...] = ()
    loaded, accepted = ManifestModel(KubeConfig()), None
    if (manifests := getattr(machine, "manifests", None)) is not None:
        if not has_cluster:
            raise BadInput(f"the {model.name} model takes no manifests; use KubeMachine")
        config, notes, loaded = _with_manifests(machine, config, manifest_paths(machine, manifests))
        accepted = load_accepted_outages(machine, loaded.manifests)
        config = defaults.with_manifest_fields(config, machine.config, loaded)
    read = loaded.manifests
    has_generated_nodes = manifests is not None and not read.of_kind("Node")
    config = with_behaviours(config, read_option(machine, "behaviours", {}))
    # A defect and a generated cluster come with the components that they are about.
    is_prepared = (defect is not None and config is defect.config) or generates_clusters(machine)
    config = defaults.with_rules(config)
    cluster = cluster_config(config)
    if cluster and cluster.reads_annotations and not is_prepared:
        for cause in describe_invalid_annotations(_objects_of(cluster)):
            warn_if_test_passes(machine, cause)
        config = with_declarations(config)
    config = with_node_pools(config, read_option(machine, "node_pools", {}))
    if cluster and has_generated_nodes and _may_lose_zone(machine, model, config):
        few = evolve(loaded.config, nodes=cluster.nodes)
        zoned = defaults.with_zone_nodes(few)
        config = with_cluster_config(config, nodes=zoned.nodes)
        notes += tuple(describe_zone_nodes(few, zoned))
    cluster, quorums = cluster_config(config), read_option(machine, "quorums")
    if cluster is not None and quorums:
        config = with_cluster_config(config, quorums=resolve_quorums(cluster, quorums))
    if cluster is not None:
        config = _with_cascades(machine, config, has_generated_nodes)
    if cluster and cluster.default_cluster and not is_prepared:
        given = cluster_config(config) or cluster
        completed = defaults.with_further_parts(machine, given, read)
        completed = evolve(completed, **default_cluster_fields(completed))
        config = completed if config is given else evolve(config, kube=completed)
        cluster = cluster_config(config) or cluster
        notes += (*describe_assumed_storage(cluster), *describe_declarations(cluster))
        for warning in describe_rejected_pods(cluster):
            warn_if_test_passes(machine, warning)
    topology = read_option(machine, "control_plane")
    if topology is not None or not is_prepared:
        with listen_for_warnings(partial(warn_if_test_passes, machine)):
            config = defaults.with_control_plane(config, topology)
    if not (is_prepared or is_plain_test(machine)):
        config = defaults.with_late_standbys(config)
    restrictions = Restrictions(
        cluster is not None and (machine.start_converged or cluster.adopts_running),
        machine.faults,
        getattr(machine, "user_operations", None),
        getattr(machine, "max_user_operations", None),
    )
    space = _assumption_space(machine, model, config, restrictions, defaults)
    if space:
        defaults.adjust_timing(space)
    try:
        config = space.config_under(LUCKIEST) if space else restrictions.apply(model, config)
    except NotConverged as error:
        raise explain_not_converged(model, error) from None
    notes += (*describe_bootstrap(config), *describe_node_assumptions(config))
    notes += tuple(describe_control_plane(config))
    selected = SelectedInvariants(machine, model, defect.id if defect else "")
    is_fixed = space is not None and own.kind is MachineKind.CLUSTER
    defers = defers_built_in_invariants(machine, selected, has_fixed_simulated_cluster=is_fixed)
    invariants = list(selected.users if defers else selected.all)
    if machine.refine:
        invariants += refinement_invariants(model)
    start = Run(model, config, Checker.of(model, invariants))
    if machine.start_converged and not has_cluster:
        _elect_leader(model, start)
    if has_cluster:
        plane = control_plane_of(start.state)
        warn_of_untimed_webhooks(machine, plane)
        if is_operation_named(plane, ReplaceNode):
            warn_of_replaced_hosts(machine, plane, plane.nodes)
    guard = DumpGuard(read, control_plane_of(start.state)) if relevant_gaps(read) else None
    if guard and any(map(is_user_declared, invariants)):
        guard.note_everything("has an invariant of the whole cluster")
    generates = restrictions if generates_clusters(machine) else None
    objects = () if generates else _objects_of(cluster)
    has_claims = own.invariants or own.has_teardown or machine.refine
    claims = user_invariant_checker(
        start.checker, bool(has_claims), checks_the_model=defect is not None
    )
    keeps_built_ins = is_control_plane_test(machine)
    if keeps_built_ins and claims is not None:
        claims = start.checker
    warn_of_ineffective_parts(machine, start)
    return evolve(
        setup_from_run(start),
        notes=(*notes, *doubts, *_check_user_invariants(machine, start)),
        sources=loaded.sources,
        secrets=next((each.secrets for each in read.places if each.secrets), None),
        has_generated_nodes=has_generated_nodes,
        accepted=accepted,
        guard=guard,
        generates=generates,
        assumptions=space,
        fault_seconds=_parse_fault_seconds(machine, model),
        claims=start.checker if defers else claims,
        selected=selected,
        defers_built_ins=defers,
        keeps_built_ins=keeps_built_ins,
        unmodelled=find_unmodelled(objects, objects),
    )


def _objects_of(cluster: KubeConfig | None) -> tuple[Any, ...]:
    return (*cluster.objects, *cluster.edits, *(cluster.running or ())) if cluster else ()


def _fault_limits(machine: Any, model: Model[Any], config: Any) -> Mapping[str, int]:
    cluster = cluster_config(Restrictions(faults=machine.faults).apply(model, config))
    return {} if cluster is None else cluster.faults


def _may_lose_zone(machine: Any, model: Model[Any], config: Any) -> bool:
    return may_stop(model.rules, _fault_limits(machine, model, config), "zone")


def _allows_custom_faults(machine: Any, model: Model[Any], config: Any) -> bool:
    limits = _fault_limits(machine, model, config)
    allowed = (row for row in model.rules if limits.get(row.fault or ""))
    return not all(is_library_class(row.action) for row in allowed)


def _with_cascades(machine: Any, config: Any, has_generated_nodes: bool) -> Any:
    """Return ``config`` with the options ``cpu_load`` and ``probe_needs``. Raises ``BadInput``."""
    cluster = given = cluster_config(config)
    assert cluster is not None
    with listen_for_warnings(partial(warn_if_test_passes, machine)):
        check_annotations(cluster, (*cluster.objects, *cluster.edits))
    if loads := read_option(machine, "cpu_load"):
        cluster = with_loads(cluster, loads)
    if needs := read_option(machine, "probe_needs"):
        cluster = with_probe_needs(cluster, needs)
    if cluster is given:
        return config
    return with_cluster_config(
        config,
        objects=cluster.objects,
        edits=cluster.edits,
        running=cluster.running,
        simulates_cascades=True,
        has_generated_nodes=has_generated_nodes or cluster.has_generated_nodes,
    )


def _assumption_space(
    machine: Any,
    model: Model[Any],
    config: Any,
    restrictions: Restrictions,
    defaults: ClusterDefaults,
) -> AssumptionSpace | None:
    cluster, durations = cluster_config(config), read_option(machine, "durations", {})
    if cluster is None or cluster.real_components or generates_clusters(machine):
        if durations and cluster is not None and not cluster.real_components:
            raise BadInput("durations: needs manifests or config, since it names their workloads")
        return None
    warm_ups = WarmUps(model)
    vary = wanted = read_option(machine, "vary", ())
    is_plain = is_plain_test(machine)
    leaders = None
    boots_hosts = False
    if cluster.control_plane and defaults.varies_every_leader():
        leaders = LeaderSpace(cluster.control_plane)
    elif not is_plain and (cluster.control_plane or definitions_of(machine).control_plane_claims):
        relevance = Relevance(machine, model, cluster)
        leaders = relevance.leader_space(
            loses_zones=_may_lose_zone(machine, model, config),
            has_custom_faults=_allows_custom_faults(machine, model, config),
        )
        boots_hosts = relevance.boots_hosts or relevance.boots_workers
        if not relevance.has_pods and not _asks_to_vary(machine):
            vary = (LEADERS, BOOT)
    elif not is_plain and definitions_of(machine).has_assertions:
        boots_hosts = Relevance(machine, model, cluster).boots_workers
    restrict = partial(restrictions.apply, model, warm_ups=warm_ups)
    new_space = partial(
        AssumptionSpace, model, config, restrict, durations, warm_ups=warm_ups, leaders=leaders
    )
    space = new_space(vary, is_plain=is_plain, boots_hosts=boots_hosts)
    if vary is not wanted and definitions_of(machine).has_assertions and not boots_hosts:
        space.drawn_from = new_space(wanted)
    return space


def _asks_to_vary(machine: Any) -> bool:
    """Return whether a class sets an option about the durations or the placement of pods."""
    own = {name for each in machine.__mro__ if not is_library_class(each) for name in vars(each)}
    durations = read_option(machine, "durations", {})
    is_only_boot = isinstance(durations, Mapping) and durations.keys() == {BOOT}
    return "vary" in own or ("durations" in own and not is_only_boot)


def _check_user_invariants(machine: Any, start: Run[Any]) -> list[str]:
    """Return notes on filters that select nothing. Raises ``BadInput`` for a misspelt name."""
    config, notes = cluster_config(start.config), list[str]()
    if config is None or config.real_components:
        return notes
    modules = {each.__module__ for each in machine.__mro__}
    for each in start.checker.invariants:
        if not each.module.startswith("wavetank."):
            is_own = each.module in modules or machine.user_invariants is not None
            for cause in check_function(each.check) if is_own else ():
                warn_if_test_passes(machine, cause)
            if each.component in ("kube", "network"):
                notes += check_process_filter(each, control_plane_of(start.state), is_own=is_own)
    return notes


def setup_from_run(start: Run[Any]) -> MachineSetup:
    """Return the set-up whose runs all continue ``start``."""
    return MachineSetup(
        start, *_possible_action_rules(start), StepCache(), Checker.of(start.model, ()), ()
    )


def _parse_fault_seconds(machine: Any, model: Model[Any]) -> dict[str, int]:
    given = getattr(machine, "fault_seconds", {})
    if not isinstance(given, Mapping) or any(type(n) is not int or n < 0 for n in given.values()):
        raise BadInput('fault_seconds: expected seconds for each fault, as in {"crash_node": 120}')
    return {fault_named(model, name): seconds for name, seconds in given.items()}


def with_builtin_invariants(setup: MachineSetup) -> MachineSetup:
    """Return the set-up whose runs also check the built-in invariants that this one defers."""
    if not setup.defers_built_ins:
        return setup
    assert setup.selected is not None
    start = Run(setup.start.model, setup.start.config, setup.selected.checker)
    return evolve(setup, start=start, known=StepCache(), defers_built_ins=False)


def without_builtin_invariants(setup: MachineSetup) -> MachineSetup:
    """Return the set-up whose runs check no built-in invariant."""
    start = Run(setup.start.model, setup.start.config, setup.unchecked)
    return evolve(setup, start=start, known=StepCache())


def generates_clusters(machine: Any) -> bool:
    """Return whether each run draws its cluster, because nothing else defines one.

    A machine's own rules name objects, and many generated clusters never converge. With own rules
    or ``start_converged``, a machine therefore keeps the example cluster unless it sets
    ``clusters``.
    """
    is_given = machine.config is not None or getattr(machine, "manifests", None) is not None
    has_behaviours = bool(read_option(machine, "behaviours"))
    if (clusters := getattr(machine, "clusters", None)) is not None:
        if is_given or machine.model not in CLUSTER_GENERATING_MODELS:
            raise BadInput(
                "clusters: needs KubeMachine or FullMachine, without manifests or config"
            )
        if has_behaviours:
            raise BadInput("behaviours: generated clusters have their own; remove it or clusters")
        for option in ("node_pools", "control_plane"):
            if read_option(machine, option):
                raise BadInput(f"{option}: needs manifests or config; remove it or clusters")
        if not isinstance(clusters, SearchStrategy):
            raise BadInput("clusters: expected a strategy, such as wavetank.strategies.clusters()")
        return True
    defect = None if machine.defect is None else defect_named(machine.defect)
    is_prepared = defect is not None and not defect.is_benchmark and not is_user_defect(defect)
    has_config = is_prepared or (defect is not None and defect.config is not None)
    naming = ("quorums", "node_pools", "cpu_load", "probe_needs", "control_plane")
    names_objects = definitions_of(machine).rules or any(read_option(machine, e) for e in naming)
    names_objects = names_objects or any(
        claim.within is not None for claim in definitions_of(machine).control_plane_claims
    )  # no time passes in the etcd of a generated cluster
    needs_example = machine.start_converged or has_behaviours or bool(names_objects)
    return machine.model in CLUSTER_GENERATING_MODELS and not (
        is_given or has_config or needs_example
    )


def describe_cluster_source(machine: Any, setup: MachineSetup) -> str:
    """Return which cluster a machine runs, or "" if its model has none."""
    config = cluster_config(setup.start.config)
    if config is None:
        return ""
    if setup.generates is not None:
        is_drawn = getattr(machine, "clusters", None) is not None
        return "drawn from `clusters`" if is_drawn else f"generated for each run {NO_MANIFESTS}"
    if (manifests := getattr(machine, "manifests", None)) is not None:
        names = [manifests] if isinstance(manifests, str | Path) else manifests
        source = ", ".join(map(str, names))
    elif machine.config is not None or definitions_of(machine).kind is MachineKind.ANY_MODEL:
        source = "from `config`"
    else:
        source = f"the built-in example {NO_MANIFESTS}"
    return f"{source}: {', '.join(describe_cluster(config))}"


def _possible_action_rules(start: Run[Any]) -> tuple[ActionRules, ActionRules, ActionRules]:
    """Return the kinds of action that are possible: all, the faults and the user operations."""
    rows = [row for row in start.model.rules if row.allowed(start.state)]
    by_users = set(USER_OPERATIONS.values()) if cluster_config(start.config) else set()
    return (
        _repeat_rules_by_weight(rows),
        _repeat_rules_by_weight(row for row in rows if row.fault),
        _repeat_rules_by_weight(row for row in rows if row.name in by_users),
    )


def _with_manifests(
    machine: Any, config: Any, paths: list[str]
) -> tuple[Any, tuple[str, ...], ManifestModel]:
    """Return ``config`` with the manifests' cluster, notes on its completion, and its source."""
    loaded = load_manifests_of(machine, paths)
    default, given = KubeConfig(), cluster_config(config)
    assert given is not None
    fields = {
        name: value
        for name in fields_dict(KubeConfig)
        if (value := getattr(loaded.config, name)) != getattr(default, name)
        or name in _FIELDS_FROM_MANIFESTS
    }
    controllers = (*given.extra_controllers, *loaded.config.extra_controllers)
    fields["extra_controllers"] = tuple(dict.fromkeys(controllers))
    return (
        with_cluster_config(config, **fields),
        (*loaded.made_up, *_describe_granted(assumed_to_exist(loaded.config)), *loaded.left_out),
        loaded,
    )


def _describe_granted(names: tuple[str, ...]) -> list[str]:
    return [f"not in the manifests, and assumed to exist: {format_names(names)}"] if names else []


def _elect_leader(model: Model[Any], run: Run[Any]) -> None:
    """Take fair steps until there is a leader, and then finish that round."""
    for _ in range(MAX_ROUNDS):
        if run.follow(model.recovery(run.state)) or not pending_work(run.state):
            return
    raise BadInput("cannot start converged: no leader is elected")


def _repeat_rules_by_weight(rows: Iterable[Row[Any]]) -> tuple[Row[Any], ...]:
    weighted = [row for row in rows for _ in range(row.weight or 1)]
    Random(0).shuffle(weighted)
    return tuple(weighted)
