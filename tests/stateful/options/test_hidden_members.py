"""A member of a mixin that can have no effect is an error, and one that loses nothing is not."""

from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from typing import Any, Protocol

import pytest
from hypothesis import settings
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    rule,
    run_state_machine_as_test,
)

from tests.plugin.functions.projects import run_project
from wavetank.core.errors import BadInput
from wavetank.stateful import (
    EtcdMachine,
    FullMachine,
    KubeMachine,
    NetworkMachine,
    RaftMachine,
    RunbookMachine,
    Tank,
    procedure,
    requests_succeed,
)

MACHINES = RaftMachine, EtcdMachine, KubeMachine, NetworkMachine, FullMachine, RunbookMachine, Tank


class Meta(type(KubeMachine), type(Protocol)):
    """Python needs this to combine a machine with an abstract class or a protocol."""


def method(decorator=lambda function: function):
    def check(self):
        assert not self.state

    return decorator(check)


def mixin(title="Mixin", /, **members):
    return type(title, (), members)


def accept(*bases, **members):
    """Return a class once its definitions have been read, as every way to run it does first."""
    machine = Meta("Lock", bases, {"__module__": __name__, **members})
    machine.setup_state()
    return machine


def error_of(*bases, **members):
    with pytest.raises(BadInput) as caught:
        accept(*bases, **members)
    return str(caught.value)


class LockRules:
    @rule()
    def claim(self):
        assert not self.state


class Cleanup:
    def teardown(self):
        self.is_clean = True


class Counting:
    def __init__(self):
        super().__init__()
        self.count = 0


def test_the_error_names_the_line_of_each_member_and_its_fix():
    class Rules:
        faults = {"crash": 1}

        def heal(self):
            return True

    class Inheriting(Rules): ...

    line = Rules.__firstlineno__
    assert error_of(EtcdMachine, Inheriting).splitlines() == [
        f"test_hidden_members.py:{line + 1}: Rules.faults has no effect in Lock, because "
        "EtcdMachine.faults hides it; list Inheriting before EtcdMachine in the bases, "
        "or rename it if it is no option",
        f"test_hidden_members.py:{line + 3}: Rules.heal has no effect in Lock, because "
        "EtcdMachine.heal hides it; rename it",
    ]


@pytest.mark.parametrize("base", MACHINES)
def test_every_machine_reports_a_hidden_rule(base):
    assert f"because {base.__name__}.claim hides it" in error_of(base, LockRules)


@pytest.mark.parametrize(
    ("name", "member"),
    [
        ("take", method(procedure)),
        ("inject", method(initialize())),
        ("heal", method(invariant())),
        ("kubeconfig", method(rule())),
        ("converge", method()),
        ("_new_name", method()),
        ("bundle", method(staticmethod)),
        ("state", method(property)),
        ("teardown", method()),
        ("__init__", method()),
        ("manifests", "web.yaml"),
        ("workers", 3),
        ("take_steps", None),
    ],
)
def test_each_kind_of_member_is_reported(name, member):
    assert f"Mixin.{name} has no effect" in error_of(KubeMachine, mixin(**{name: member}))


def test_a_mixin_may_be_a_machine_itself():
    class Plain(RuleBasedStateMachine, LockRules): ...

    class Shop(KubeMachine):
        faults = {"crash_node": 1}

    assert "LockRules.claim has no effect" in error_of(EtcdMachine, Plain)
    assert "RunbookMachine.faults hides it" in error_of(RunbookMachine, Shop)
    assert Shop.TestCase and accept(Shop) and accept(FullMachine, Shop).faults == Shop.faults


def test_a_base_machine_of_the_user_hides_options_and_checks_but_may_replace_helpers():
    class Quiet(RaftMachine):
        faults = {}
        size = 3
        audit = method()

    assert "Quiet.faults hides it" in error_of(Quiet, mixin(faults={"crash": 1}))
    assert "Quiet.audit hides it" in error_of(Quiet, mixin(audit=method(invariant())))
    assert accept(Quiet, mixin(size=5, audit=method(), faults={})).size == 3


@pytest.mark.parametrize(
    ("name", "make"),
    [
        ("holds", lambda _: method(invariant())),
        ("claims", lambda service: [requests_succeed(service)]),
        ("teardown", lambda _: method()),
    ],
)
def test_two_mixins_cannot_have_different_checks_of_one_name(name, make):
    first = mixin("First", **{name: make("web")})
    second = mixin("Second", **{name: make("db")})
    assert accept(first, KubeMachine) and accept(second, KubeMachine)
    assert f"because First.{name} hides it" in error_of(first, second, KubeMachine)


def test_super_does_not_lead_past_the_machine():
    class Chained(RaftMachine, Cleanup, Counting):
        def __init__(self):
            super().__init__()

        def teardown(self):
            super().teardown()

    with pytest.raises(BadInput, match=r"(?s)Cleanup.teardown has no .*Counting.__init__ has no"):
        Chained()


def test_a_generated_constructor_is_lost_only_if_it_computes_something():
    @dataclass
    class Limits:
        retries: int = 3

    @dataclass
    class History:
        seen: list = field(default_factory=list)

    assert accept(RaftMachine, Limits).retries == 3
    assert "History.__init__ has no effect" in error_of(RaftMachine, History)


def test_a_mixin_that_comes_first_takes_effect():
    class Base(RaftMachine):
        holds = method(invariant())

    class Logged:
        faults = {}
        holds = None

        def teardown(self):
            super().teardown()
            self.is_logged = True

    machine = accept(Logged, Counting, Cleanup, LockRules, Base, mixin(faults={"crash": 1}))
    assert machine.own_names() == {"claim", "teardown"} and machine.faults == {}


def test_an_override_may_replace_what_a_base_has_inherited():
    class Base(LockRules, RaftMachine): ...

    class Unlocked(LockRules):
        claim = None

    assert accept(mixin(claim=method(rule())), Base).own_names() == {"check", "teardown"}
    assert not accept(RaftMachine, Unlocked).has_own_rules()


def test_a_machine_may_override_a_member_or_name_it_with_its_class():
    class Overriding(RaftMachine, LockRules, Cleanup):
        claim = None
        teardown = method()

    class Calling(RaftMachine, LockRules, Cleanup, Counting):
        lock = LockRules.claim

        def __init__(self):
            super().__init__()
            super(RuleBasedStateMachine, self).__init__()

        def teardown(self):
            super().teardown()
            for base in (Cleanup,):
                base.teardown(self)

    assert not Overriding.has_own_rules()
    assert Calling.has_own_rules() and Calling().count == 0


def test_a_mixin_may_declare_what_the_machine_provides():
    class Healing(Protocol):
        def heal(self): ...

    class Abstract(ABC):
        @abstractmethod
        def converge(self):
            return False

    class Typed[T]:
        """Its annotations, docstring and type parameters are attributes too."""

        state: Any
        kubectl = None
        start_converged = False

        def __init__(self):
            super().__init__()

        def __repr__(self):
            return "typed"

        def take(self, action):
            raise NotImplementedError

        @rule()
        def work(self): ...

    assert accept(KubeMachine, Healing, Abstract, Typed).has_own_rules()


def test_a_claim_of_a_later_mixin_is_checked_whatever_its_name():
    class Serving:
        take = requests_succeed("web")

    class AlsoServing:
        take = requests_succeed("web")

    assert "take" in accept(KubeMachine, Serving, AlsoServing).own_names()


class Lock(EtcdMachine, LockRules):
    __test__ = False


@pytest.mark.parametrize(
    "start",
    [
        lambda _: Lock(),
        lambda _: Lock.TestCase().runTest(),
        lambda _: run_state_machine_as_test(Lock, settings=settings(database=None)),
        lambda tank_simulation: tank_simulation(machine=Lock),
    ],
)
def test_no_way_to_start_a_machine_misses_it(start, tank_simulation):
    with pytest.raises(BadInput, match=r"LockRules\.claim has no effect"):
        start(tank_simulation)


@pytest.mark.slow
def test_the_mark_of_a_function_reports_it_in_one_line(tmp_path):
    source = """
        class Audit:
            @invariant()
            def heal(self):
                assert False

        class AuditedBase(EtcdMachine, Audit): ...

        @pytest.mark.tank(machine=AuditedBase)
        def test_put(tank):
            assert tank.etcd_client().put("a", "1")
    """
    session = run_project(tmp_path, source)
    assert session.outcomes == {"test_put": "error"}
    (line,) = session.reports["test_put"].splitlines()
    assert "Audit.heal has no effect in AuditedBase" in line
