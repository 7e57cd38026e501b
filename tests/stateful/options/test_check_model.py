"""A test of an application adds the built-in invariants to its search, unless they are off."""

import subprocess
import sys
from functools import partial

import pytest
from attrs import evolve
from hypothesis import Phase, settings
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import invariant, run_state_machine_as_test

from tests.stateful.apps import brief_counterexample, counterexample, deployment, run_test
from wavetank.core.errors import BadInput
from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.core.settings.model_checks import check_model_settings
from wavetank.invariants.invariant import Invariant, InvariantViolation, Kind, Level
from wavetank.invariants.invariant import is_user_declared as is_users
from wavetank.stateful import procedure
from wavetank.stateful.options import built_in_invariants
from wavetank.stateful.options.setup import load_machine_setup
from wavetank.stateful.passes.statistics import pop_totals

pytestmark = pytest.mark.usefixtures("whole_search")

WEBHOOK = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: gate}
webhooks:
- name: gate.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Fail
  clientConfig: {service: {name: web, namespace: default, port: 80}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
"""


@pytest.fixture(autouse=True)
def unchanged_model(monkeypatch):
    """Other test modules register controllers and faults for the whole process."""
    monkeypatch.setattr(built_in_invariants, "registered_controllers", dict)
    monkeypatch.setattr(built_in_invariants, "has_user_extensions", lambda name: False)


@pytest.fixture
def shop(app):
    def build(*documents, **options):
        class Shop(app(deployment(replicas=1), *documents)):
            max_disturbances, vary, user_invariants = 1, (), ()

            @invariant()
            def web_exists(self):
                assert self.state.objects("Deployment")

        return type("Shop", (Shop,), {"__module__": __name__, **options})

    return build


@pytest.fixture
def faulty_model(monkeypatch):
    """A built-in invariant that the deletion of the only pod violates."""

    def pods_never_terminate(plane):
        yield from (
            "a pod terminates" for p in plane.objects("Pod") if p.metadata.deletion_timestamp
        )

    pods_never_terminate.__module__ = "wavetank.invariants.reference.test"
    added = Invariant("pods_never_terminate", "kube", Kind.ALWAYS, "", pods_never_terminate, "")
    monkeypatch.setattr(built_in_invariants, "invariants_for", lambda model, anomaly: (added,))


def checks_built_ins(machine):
    return not all(map(is_users, load_machine_setup(machine).start.checker.invariants))


@pytest.mark.costly
def test_pass_says_that_the_model_was_not_checked(shop):
    shop = partial(shop, user_operations=["cordon"])
    summary = run_test(shop(check_model=False))
    assert summary.splitlines()[0].endswith(" steps, 1 invariant checked")
    assert "were not checked; set check_model = True" in summary
    summary = run_test(shop())
    assert "were not checked" not in summary and "sampled: the built-in invariants" in summary
    summary = run_test(shop(check_model=True))
    assert "were not checked" not in summary and "invariants checked, coverage" in summary


@pytest.mark.parametrize(
    "options",
    [
        {"web_exists": None},
        {"defect": "B16", "start_converged": False},
        {"only_invariants": ["guarantees"]},
    ],
    ids=lambda options: next(iter(options)),
)
def test_machines_that_test_the_model_keep_the_built_in_invariants(shop, options):
    assert checks_built_ins(shop(**options))


def test_users_controller_keeps_the_built_in_invariants(shop, monkeypatch):
    monkeypatch.setattr(built_in_invariants, "registered_controllers", lambda: {"mine": None})
    assert checks_built_ins(shop())


@pytest.mark.slow
def test_flag_overrides_the_option_which_overrides_the_setting(shop):
    assert not checks_built_ins(shop(web_exists=None, check_model=False))
    with check_model_settings(forced=False, configured=True):
        assert checks_built_ins(shop()) and not checks_built_ins(shop(check_model=False))
    with check_model_settings(forced=True, configured=False):
        assert checks_built_ins(shop(check_model=False))


@pytest.mark.slow
def test_invalid_options_are_reported(shop):
    with pytest.raises(BadInput, match="check_model: expected True, False or None"):
        load_machine_setup(shop(check_model="yes"))
    with pytest.raises(BadInput, match="skip_invariants: unknown invariant"):
        load_machine_setup(shop(skip_invariants=["no_such_invariant"]))


@pytest.mark.parametrize("name", built_in_invariants.APPLICATION_MODELS)
def test_no_deferred_invariant_is_a_claim_about_manifests(name):
    built_in = [each for each in invariants_for(model_named(name)) if not is_users(each)]
    assert {
        e.module for e in built_in if e.level is Level.CUSTOM and ".own." not in e.module
    } == set()


@pytest.mark.costly
def test_application_that_cannot_recover_fails_and_its_trace_replays(shop):
    machine = shop(WEBHOOK, faults={"crash_node": 1})
    trace = brief_counterexample(machine)
    assert trace.invariant == "replicaset_converges_to_desired_replicas"
    assert machine.replay_trace(trace).outcome == "same"


@pytest.mark.costly
def test_pass_says_what_did_not_converge(shop):
    nowhere = deployment("big", 1, pod="\n      nodeSelector: {disk: none}")
    node = "\napiVersion: v1\nkind: Node\nmetadata: {name: n1}\n"
    node += 'status: {allocatable: {cpu: "4", memory: 4Gi, pods: "110"}}\n'
    summary = run_test(shop(nowhere, node, start_converged=False))
    assert "not converged at the end of" in summary and "Deployment default/big" in summary


@pytest.mark.costly
def test_teardown_sees_the_recovered_cluster(shop):
    seen = []

    def teardown(self):
        seen.append(len(self.state.serving_pods("web")))

    run_test(shop(faults={"crash_node": 1}, teardown=teardown, max_disturbances=0), 4, 0)
    assert set(seen[-4:]) == {1}


@pytest.mark.slow
@pytest.mark.usefixtures("faulty_model")
def test_counterexample_that_violates_a_built_in_invariant_has_a_warning(shop):
    @invariant()
    def web_is_up(self):
        assert any(not pod.metadata.deletion_timestamp for pod in self.state.objects("Pod"))

    machine = shop(user_operations=["delete_pod"], web_is_up=web_is_up)
    with pytest.MonkeyPatch.context() as patch:  # as in a pair, which checks only the claims
        patch.setattr("wavetank.stateful.run_start.for_search", lambda setup: setup)
        trace = counterexample(machine)
    (warning,) = (each.lines for each in trace.explanation if each.title == "Warning")
    assert trace.invariant == "web_is_up" and "fault of wavetank's model" in warning[0]
    assert "pods_never_terminate" in warning[1]
    assert machine.replay_trace(trace).outcome == "same"
    # Earlier releases checked the built-in invariants first, and their traces still do.
    assert machine.replay_trace(evolve(trace, version=6)).outcome == "other"
    unchecked = shop(user_operations=["delete_pod"], web_is_up=web_is_up, check_model=False)
    assert "Warning" not in [each.title for each in counterexample(unchecked).explanation]


@pytest.mark.costly
@pytest.mark.usefixtures("faulty_model")
@pytest.mark.parametrize("max_disturbances", [0, 1], ids=["random run", "timeline"])
def test_violation_beside_a_true_claim_is_shrunk_and_replays(shop, max_disturbances):
    machine = shop(user_operations=["delete_pod"], max_disturbances=max_disturbances)
    trace = brief_counterexample(machine, examples=200, stateful_step_count=5)
    assert trace.invariant == "pods_never_terminate" and len(trace.actions) == 1
    assert machine.replay_trace(trace).outcome == "same"


@pytest.mark.costly
@pytest.mark.usefixtures("faulty_model")
@pytest.mark.parametrize("max_disturbances", [0, 1], ids=["random run", "timeline"])
@pytest.mark.parametrize("has_runner", [True, False])
def test_stored_failure_of_a_built_in_invariant_fails_again(shop, max_disturbances, has_runner):
    machine = shop(user_operations=["delete_pod"], max_disturbances=max_disturbances)
    wanted = settings(
        database=InMemoryExampleDatabase(),
        max_examples=200,
        stateful_step_count=5,
        deadline=None,
        derandomize=False,
    )
    for is_forced in (True, False):
        with (
            check_model_settings(forced=is_forced, configured=False),
            pytest.raises(InvariantViolation, match="pods_never_terminate"),
        ):
            if has_runner:
                machine.TestCase.settings = wanted
                machine.TestCase().runTest()
            else:
                run_state_machine_as_test(machine, settings=wanted)
        pop_totals()
        wanted = settings(wanted, phases=[Phase.reuse])


@pytest.mark.costly
def test_pass_without_them_imports_no_built_in_invariant(tmp_path):
    (tmp_path / "app.yaml").write_text(deployment(replicas=1))
    (tmp_path / "shop.py").write_text(
        "import sys\n"
        "from wavetank.invariants.invariant import declared_invariants\n"
        "from wavetank.stateful import KubeMachine\n"
        "class Shop(KubeMachine):\n"
        "    manifests, start_converged, vary = 'app.yaml', True, ()\n"
        "    faults, user_operations, default_examples, default_rules = {}, [], 2, 2\n"
        "    check_model = False\n"
        "    def teardown(self): assert self.state.serving_pods('web')\n"
        "Shop.TestCase().runTest()\n"
        "print([each.name for each in declared_invariants() if each.component == 'kube'])\n"
    )
    done = subprocess.run([sys.executable, "shop.py"], cwd=tmp_path, capture_output=True, text=True)
    assert done.stdout == "[]\n", done.stderr


@pytest.mark.costly
def test_only_the_claims_are_checked_after_a_fault_that_kubernetes_does_not_tolerate(shop):
    class Restored(shop()):
        @procedure
        def restore(self):
            self.run_for(30)
            assert self.inject("restore_etcd", 1)
            self.run_for(10)

    class WithModel(Restored):
        check_model = True

    class WithFalseClaim(Restored):
        @invariant()
        def revision_grows(self):
            earlier = vars(self).get("revision", 0)
            self.revision = self.state.store.revision
            assert self.revision >= earlier

    assert "not tried: the built-in invariants after restore_etcd" in run_test(Restored)
    assert counterexample(WithModel).invariant == "object_change_increases_resource_version"
    assert counterexample(WithFalseClaim).invariant == "revision_grows"
