"""What a summary says about a test before any run: its checks, its limits and its cluster."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Mapping

from attrs import evolve, frozen

from wavetank.core.traces.places import TEST_NAME
from wavetank.core.variants.restrictions import cluster_config
from wavetank.invariants.invariant import Invariant, Kind, is_user_declared
from wavetank.manifests.inventory.differences import describe_differences
from wavetank.model.cluster.programs import OfProgram
from wavetank.stateful.options.built_in_invariants import ModelChecks
from wavetank.stateful.options.cluster_source import describe_cluster_source
from wavetank.stateful.options.definitions import MachineDefinitions
from wavetank.stateful.options.machine_options import MachineOptions
from wavetank.stateful.options.machine_setup import MachineSetup
from wavetank.stateful.options.rule_options import RuleOptions
from wavetank.stateful.pass_warnings import is_plain_test
from wavetank.stateful.user_code.user_source import position_of


@frozen(kw_only=True)
class MachineFacts:
    """The facts of one test of the class that is named ``machine``.

    - ``invariants``: the number of built-in and own invariants that it checks.
    - ``own_invariants``: the names of the machine's own.
    - ``shared``: the rules and checks that it shares with other tests, and that may apply only to
      those. They are inherited, or are ``@always`` functions and their like.
    - ``places``: the file and line of each rule and invariant.
    - ``declared_claims``: the names of the user's ``@always`` functions and their like.
    - ``own_targets``: the coverage targets that the user has declared.
    - ``rule_options``: the options of the user's rules, other than initializers.
    - ``function``: the name of its one rule, if the class stands for a test function.
    - ``has_assertions``: whether it has rules or a ``teardown``, which may assert something.
    - ``defers_built_ins``: whether it tests an application, and so has no built-in targets.
    - ``model_checks``: which runs check the built-in invariants.
    - ``varies_only_claims``: whether timelines under other assumptions would check claims alone.
    - ``selecting_options``: the names of the options that leave some built-in invariants out.
    - ``implies_fair_time``: whether its random runs have fair time, although no option asks for it.
    - ``is_real``: whether they have real components.
    - ``has_faults``, ``has_operations``: whether its limits allow any faults, and user operations.
    - ``has_request_faults``: whether one of those faults hits a single request.
    - ``fault_limits``, ``max_disturbances``: the options ``faults`` and ``max_disturbances``.
    - ``confirms_with_z3``: whether z3 must confirm the answers to placement questions.
    - ``cluster``: which cluster it runs.
    - ``differences``: the notes on where the model is kinder to the manifests than Kubernetes.
    """

    machine: str
    model: str
    invariants: int
    own_invariants: frozenset[str]
    shared: frozenset[str]
    places: Mapping[str, str]
    declared_claims: tuple[str, ...]
    own_targets: frozenset[str]
    rule_options: Mapping[str, RuleOptions]
    function: str
    has_assertions: bool
    defers_built_ins: bool
    model_checks: ModelChecks
    varies_only_claims: bool
    selecting_options: tuple[str, ...]
    implies_fair_time: bool
    is_real: bool
    has_faults: bool
    has_operations: bool
    has_request_faults: bool
    fault_limits: Mapping[str, int] | None
    max_disturbances: int
    confirms_with_z3: bool
    cluster: str
    differences: tuple[str, ...]

    def with_claims(self, places: Mapping[str, str]) -> MachineFacts:
        """Return the facts with claims that runs have made, given the file and line of each."""
        names = self.own_invariants.union(places)
        invariants = self.invariants + len(names) - len(self.own_invariants)
        all_places = {**places, **self.places}
        return evolve(self, invariants=invariants, own_invariants=names, places=all_places)

    def title_of(self, rule: str) -> str:
        """Return what the summary calls a rule. The headline has a test function's long name."""
        return TEST_NAME if rule == self.function else rule


def facts_of(own: MachineDefinitions, options: MachineOptions, setup: MachineSetup) -> MachineFacts:
    """Return the facts of a test that has this set-up."""
    declared = setup.start.checker.invariants
    if setup.selected and setup.defers_built_ins and setup.model_checks is not ModelChecks.OFF:
        declared = setup.selected.checker.invariants
    selecting = {
        "only_invariants": options.only_invariants is not None,
        "skip_invariants": bool(options.skip_invariants),
    }
    targets = [each for each in declared if each.kind is Kind.SOMETIMES]
    checks = [each for each in declared if each.kind is not Kind.SOMETIMES]
    names = frozenset(each.function.__name__ for each in own.invariants)
    members = own.rules | {each.function.__name__: each for each in own.invariants}
    return MachineFacts(
        machine=own.machine.__name__,
        model=setup.start.model.name,
        invariants=len(checks) + len(names),
        own_invariants=names,
        shared=frozenset(_shared_names(own, options, declared)),
        places={name: position_of(each.function) for name, each in members.items()},
        declared_claims=tuple(each.name for each in checks if is_user_declared(each)),
        own_targets=frozenset(each.name for each in targets if is_user_declared(each)),
        rule_options=own.rule_options,
        function=next(iter(own.rule_options)) if own.is_function else "",
        has_assertions=own.has_assertions,
        defers_built_ins=setup.defers_built_ins,
        model_checks=setup.model_checks,
        varies_only_claims=setup.claims is not None and not setup.keeps_built_ins,
        selecting_options=tuple(name for name, is_set in selecting.items() if is_set),
        implies_fair_time=options.fair_time is None and own.wants_fair_time(options),
        is_real=bool(getattr(setup.start.config, "real_components", ())),
        has_faults=bool(setup.faults),
        has_operations=bool(setup.user_operations),
        has_request_faults=any(issubclass(each.action, OfProgram) for each in setup.faults),
        fault_limits=options.faults,
        max_disturbances=options.max_disturbances,
        confirms_with_z3=options.confirm_with_z3,
        cluster=describe_cluster_source(own, options, setup),
        differences=_describe_manifest_differences(setup),
    )


def _shared_names(
    own: MachineDefinitions, options: MachineOptions, declared: Iterable[Invariant]
) -> Iterator[str]:
    machine = own.machine
    names = {*own.rules, *(each.function.__name__ for each in own.invariants), "teardown"}
    yield from names.difference(vars(machine))
    if options.user_invariants is None:
        members = getattr(sys.modules.get(machine.__module__), "__dict__", {}).values()
        cases = sum(isinstance(each, type) and hasattr(each, "runTest") for each in members)
        has_neighbours = is_plain_test(machine) or cases > 1
        for each in filter(is_user_declared, declared):
            if has_neighbours or each.module != machine.__module__:
                yield each.check.__name__


def _describe_manifest_differences(setup: MachineSetup) -> tuple[str, ...]:
    """Return the notes that ``check`` prints for the same objects."""
    cluster = cluster_config(setup.start.config)
    if cluster is None or setup.generates:
        return ()
    notes = dict.fromkeys(describe_differences(cluster.objects, cluster))
    return tuple(f"unlike Kubernetes: {each}" for each in notes)
