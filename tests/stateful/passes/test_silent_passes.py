"""A machine's test must not pass because it looked away, or because it tested nothing."""

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant, precondition, rule, run_state_machine_as_test

from tests.docs.output import assert_documented
from tests.stateful.apps import counterexample, deployment, run_test
from tests.stateful.options.test_assumptions import PROBE, web
from wavetank import Deployment, always, sometimes
from wavetank.core.errors import BadInput
from wavetank.stateful import FullMachine, KubeMachine, RejectedRequestWarning, procedure
from wavetank.stateful.options.cluster_source import describe_cluster_source
from wavetank.stateful.options.definitions import definitions_of
from wavetank.stateful.options.machine_options import read_machine_options
from wavetank.stateful.options.setup import load_machine_setup
from wavetank.stateful.pass_warnings import NothingTested
from wavetank.stateful.passes.statistics import pop_totals

pytestmark = pytest.mark.usefixtures("whole_search")

NEW_SELECTOR = deployment().replace("app: web", "app: shop")


def recreate_rollout_machine(base, wait):
    class Shop(base):
        max_disturbances = 1

        @rule()
        def release(self):
            self.kubectl.set_image("web", "web:v2")
            wait(self)

        @invariant()
        def available(self):
            assert self.state.ready_pods("web")

    return Shop


@pytest.mark.costly
@pytest.mark.parametrize(
    "wait",
    [
        lambda machine: machine.converge(),
        lambda machine: machine.run_for(60),
        lambda machine: machine.run_until(lambda: False, within=60),
    ],
)
def test_own_invariants_are_checked_inside_a_rule(app, wait):
    trace = counterexample(recreate_rollout_machine(app(deployment(strategy="Recreate")), wait))
    assert trace.invariant == "available"


@pytest.mark.costly
def test_a_planned_outage_can_be_left_unchecked(app):
    def wait(machine):
        with machine.unchecked():
            assert machine.converge()

    assert "rules called: release" in run_test(
        recreate_rollout_machine(app(deployment(strategy="Recreate")), wait)
    )


@pytest.mark.costly
def test_a_rule_may_update_its_records_after_a_request(app):
    class Shadow(app(deployment())):
        max_disturbances = 1
        expected = 2
        vary = ()

        @rule()
        def scale_twice(self):
            for replicas in (3, 1):
                self.kubectl.scale("web", replicas)
                self.expected = replicas

        @invariant()
        def matches(self):
            assert self.state.get(Deployment, "web").spec.replicas == self.expected

    assert "rules called: scale_twice" in run_test(Shadow)


@pytest.mark.costly
@pytest.mark.parametrize(
    "machine", [KubeMachine, pytest.param(FullMachine, marks=pytest.mark.slow)]
)
def test_a_rejected_request_is_false_and_shows_the_message(app, machine):
    cluster = app(deployment(), machine=machine)()
    with pytest.warns(RejectedRequestWarning, match="422 Invalid.*spec.selector.*immutable"):
        assert cluster.kubectl.apply(deployment("api") + "---" + NEW_SELECTOR) is False
    assert cluster.kubectl.apply(deployment(replicas=3)) is True


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
def test_a_machine_whose_requests_are_all_rejected_fails(app):
    class Rejected(app(deployment())):
        max_disturbances = 1

        @rule()
        def release(self):
            self.kubectl.apply(NEW_SELECTOR)

    with pytest.warns(RejectedRequestWarning), pytest.raises(NothingTested, match="immutable"):
        run_test(Rejected)


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
@pytest.mark.filterwarnings("error::wavetank.stateful.RejectedRequestWarning")
def test_an_outage_that_the_search_injects_is_no_mistake_in_a_request(app):
    codes = set()

    class Outage(app(deployment())):
        faults = {"crash_api_server": 1}
        max_disturbances = 1

        @procedure
        def cordon(self):
            if not self.kubectl.cordon("n1"):
                codes.add(self.kubectl.last_error.code)

    run_test(Outage)
    assert 503 in codes


@pytest.mark.costly
def test_expected_rejection_counts_as_tested(app):
    class Expecting(app(deployment())):
        max_disturbances = 1

        @rule()
        def release(self):
            with self.kubectl.expect_rejection("immutable"):
                self.kubectl.apply(NEW_SELECTOR)

    assert "rejected" not in run_test(Expecting)
    cluster = Expecting()
    with pytest.raises(AssertionError, match="rejected nothing"):  # noqa: SIM117
        with cluster.kubectl.expect_rejection():
            cluster.kubectl.scale("web", 3)


@pytest.mark.costly
def test_rules_that_change_nothing_or_never_apply_fail(app):
    base = app(deployment())

    class SameImage(base):
        @rule()
        def release(self):
            self.kubectl.set_image("web", "web:v1")

    class NeverCalled(base):
        @precondition(lambda self: False)
        @rule()
        def release(self): ...

    class NeverChecked(base):
        @precondition(lambda self: False)
        @invariant()
        def available(self): ...

    class NoInvariant(base):
        only_invariants = []

    for machine, reason in {
        SameImage: "had nothing to change",
        NeverCalled: r"no rule could be called \(release\)",
        NeverChecked: "the preconditions of available never held",
        NoInvariant: "checks no invariant",
    }.items():
        with pytest.raises(NothingTested, match=reason):
            run_test(machine)


@pytest.mark.costly
def test_a_pass_summarizes_what_was_tried(app, monkeypatch):
    monkeypatch.setattr("wavetank.stateful.searches.budget.STEPS_PER_RULE", 12_000)

    @sometimes("kube")
    def web_is_down(cluster):
        return not cluster.serving_pods("web")

    class Shop(app(web(PROBE))):
        faults = {"crash_process": 1}

        @rule()
        def release(self):
            self.kubectl.set_image("web", "web:v2")

        @invariant()
        def a_pod_serves(self):
            assert self.state.serving_pods("web")

    assert_documented(run_test(Shop, is_verbose=False, is_brief=True))


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
def test_a_pass_names_unused_rules_and_missed_targets(app):
    @sometimes("kube")
    def web_has_ninety_pods(cluster):
        return len(cluster.ready_pods("web")) == 90

    class Base(app(deployment())):
        @precondition(lambda self: False)
        @rule()
        def shrink(self): ...

    class Partly(Base):
        max_disturbances = 1

        @rule()
        def grow(self):
            self.kubectl.scale("web", 3)

    summary = run_test(Partly)
    assert "shrink never" in summary and "targets missed: web_has_ninety_pods" in summary


@pytest.mark.costly
def test_a_machine_chooses_among_the_declared_invariants(app):
    @always("kube")
    def web_has_three_pods(cluster):
        assert len(cluster.ready_pods("web")) == 3

    @always("kube")
    def web_has_two_pods(cluster):
        assert len(cluster.ready_pods("web")) == 2

    class Mine(app(deployment())):
        user_invariants = [web_has_two_pods]

    run_test(Mine)
    Mine.user_invariants = None
    assert counterexample(Mine).invariant == "web_has_three_pods"
    Mine.user_invariants = ["web_has_to_pods"]
    with pytest.raises(BadInput, match="did you mean 'web_has_two_pods'"):
        run_test(Mine)


@pytest.mark.slow
def test_machine_that_fails_at_once_does_not_report_nothing_tested(app):
    class AtOnce(app(deployment())):
        @rule()
        def release(self): ...

        @invariant()
        def never(self):
            assert not self.state.ready_pods("web")

    with pytest.raises(AssertionError):
        run_state_machine_as_test(AtOnce, settings=settings(database=None, deadline=None))
    (totals,) = pop_totals()
    totals.raise_if_nothing_tested()
    assert totals.user_code.calls == {"release": 0}


@pytest.mark.slow
@pytest.mark.usefixtures("only_singles")
def test_a_pass_names_the_secret_that_it_has_assumed(app):
    class Shop(app(web("envFrom: [{secretRef: {name: db}}]"))):
        vary = ()

        @rule()
        def scale(self):
            self.kubectl.scale("web", 3)

    assert "not in the manifests, and assumed to exist: Secret default/db" in run_test(Shop)


@pytest.mark.slow
def test_a_summary_counts_objects_in_the_plural(app):
    machine = app("\n---\n".join(deployment().replace("web", name) for name in "abcde"))
    assert ", 5 Deployments, " in describe_cluster_source(
        definitions_of(machine), read_machine_options(machine), load_machine_setup(machine)
    )


def test_a_long_list_of_assumed_objects_is_cut(app):
    references = [{"secretRef": {"name": f"s{n:02}"}} for n in range(22)]
    notes = load_machine_setup(app(web(f"envFrom: {references}"))).notes
    assert any(each.endswith("Secret default/s19 and 2 more") for each in notes)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("name", "hint"),
    [
        ("set_load", "; did you mean 'kubectl.set_load'?"),
        ("ready_pods", "; did you mean 'state.ready_pods'?"),
        ("unrelated", ""),
    ],
)
def test_a_helper_called_on_the_machine_gets_a_hint(app, name, hint):
    class Shop(app(deployment())):
        @rule()
        def call(self):
            getattr(self, name)("web")

    with pytest.raises(AttributeError) as raised:
        run_test(Shop)
    assert str(raised.value) == f"'Shop' object has no attribute {name!r}{hint}"
