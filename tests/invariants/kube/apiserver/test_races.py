"""A suspended handler loses its compare-and-swap. The model retries; a faulty retry is found."""

from functools import cache

import pytest
from attrs import evolve

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run, state_digests
from wavetank.core.traces.record import build_trace
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.core.variants.restrictions import Restrictions
from wavetank.invariants.checker import Checker
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.assembled.full import FULL
from wavetank.model.assembled.full_state import FullConfig
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.cluster.edit_operations import DeleteMatching, PatchObject
from wavetank.model.cluster.edits import ObjectDeletion, ObjectPatch
from wavetank.model.cluster.process_actions import Send
from wavetank.model.cluster.suspension import SuspendHandler
from wavetank.model.cluster.users import Apply
from wavetank.model.frozen_map import FrozenMap

WEB = FrozenMap({"app": "web"})
BASE = KubeConfig(
    nodes=(), objects=(), faults=FrozenMap({"suspend handler": 5}), max_user_operations=9
)


def pod(name):
    return Pod(ObjectMeta(name), PodSpec((Container("app", "app:1"),)))


def quota(pods):
    limit = ResourceQuota(ObjectMeta("all"), UntypedStruct(freeze({"hard": {"pods": str(pods)}})))
    return evolve(BASE, objects=(limit,), edits=tuple(map(pod, "abcde")), warm_up=1)


def service(name):
    return Service(ObjectMeta(name), ServiceSpec(WEB, (ServicePort(80, 8080),), type="NodePort"))


QUOTA_OF_ONE = quota(1)
QUOTA_OF_FIVE = evolve(quota(5), apply_with="merge")  # kubectl then sends each creation only once
SERVICES = evolve(BASE, edits=(service("a"), service("b")), gives_addresses=True)
ONE_POD = evolve(
    BASE,
    objects=(pod("a"),),
    patches=(
        ObjectPatch("Pod", "*", {"metadata": {"labels": {"first": "1"}}}),
        ObjectPatch("Pod", "*", {"metadata": {"finalizers": ["example.com/keep"]}}),
    ),
    deletions=(ObjectDeletion("Pod", "*"),),
)
BUDGET = evolve(
    BASE,
    nodes=(example_node("n1", "zone-a"),),
    objects=(
        web_deployment(2),
        PodDisruptionBudget(
            ObjectMeta("web"), PodDisruptionBudgetSpec(selector=LabelSelector(WEB), min_available=1)
        ),
    ),
    deletions=(ObjectDeletion("Pod", "*", evict=True),),
    warm_up=4,
)


@cache
def checker():
    return Checker.of(KUBE, invariants_for(KUBE, ""))


def race(config, first, *others):
    """Run each of ``others`` to completion between a read and a write of ``first``'s handler."""
    run = Run(KUBE, config, checker())
    run.step(first)
    suspension = SuspendHandler("kubectl")
    for other in others:
        run.step(suspension)
        run.step(other)
        programs = run.state.processes["kubectl"].running
        sending = Send("kubectl", programs[max(programs)].name)
        while run.try_step(sending):
            pass
    while not run.findings and run.try_step(Send(suspension.process, suspension.key)):
        pass
    return run


def creations(kind, names):
    return [Apply(f"{kind} default/{name}") for name in names]


def names(run, kind):
    assert not run.findings
    return [obj.metadata.name for obj in run.state.objects(kind)]


def test_the_loser_of_a_race_for_the_last_pod_of_a_quota_is_refused():
    assert names(race(QUOTA_OF_ONE, *creations("Pod", "ab")), "Pod") == ["b"]


def test_quota_admission_gives_up_after_four_lost_races():
    assert names(race(QUOTA_OF_FIVE, *creations("Pod", "abcd")), "Pod") == [*"abcd"]
    assert names(race(QUOTA_OF_FIVE, *creations("Pod", "abcde")), "Pod") == [*"bcde"]


def test_racing_services_get_different_addresses_and_ports():
    run = race(SERVICES, *creations("Service", "ab"))
    assert names(run, "Service") == ["a", "b"]
    a, b = (each.spec for each in run.state.objects("Service"))
    assert (a.cluster_ip, b.cluster_ip) == ("10.0.0.18", "10.0.0.17")
    assert a.ports[0].rest["nodePort"] != b.ports[0].rest["nodePort"]


def test_only_one_of_two_racing_evictions_gets_the_last_disruption():
    run = race(BUDGET, DeleteMatching(0, "default/web-1-1"), DeleteMatching(0, "default/web-1-2"))
    assert not run.findings
    assert [bool(each.metadata.deletion_timestamp) for each in run.state.objects("Pod")] == [0, 1]


LABEL, FINALIZER = PatchObject(0, "default/a"), PatchObject(1, "default/a")
DELETION = DeleteMatching(0, "default/a")


def test_a_patch_is_applied_again_to_the_object_that_won():
    metadata = race(ONE_POD, LABEL, FINALIZER).state.object("Pod", "default/a").metadata
    assert (metadata.labels["first"], metadata.finalizers) == ("1", ("example.com/keep",))


def test_a_deletion_respects_a_finalizer_that_was_added_after_its_read():
    assert names(race(ONE_POD, DELETION, FINALIZER), "Pod") == ["a"]


def edit(module, function, old, new):
    return SourceEdit(f"wavetank.model.apiserver.{module}", function, old, new)


DEFECTS = {
    "quota admission does not retry": (
        edit("admission.quota", "charge_quota", "range(MAX_QUOTA_RETRIES + 1)", "range(1)"),
        (QUOTA_OF_FIVE, *creations("Pod", "ab")),
        "quota_admission_retries_conflicts",
    ),
    "quota admission ignores the conflict": (
        edit("admission.quota", "charge_quota", "if not result.succeeded:", "if False:"),
        (QUOTA_OF_ONE, *creations("Pod", "ab")),
        "quota_is_charged_before_object_creation",
    ),
    "the allocator ignores the conflict": (
        edit("range_allocator", "_try_save_allocation", "return result.succeeded", "return True"),
        (SERVICES, *creations("Service", "ab")),
        "service_cluster_ips_and_node_ports_are_unique",
    ),
    "the allocator writes unconditionally": (
        edit("range_allocator", "_try_save_allocation", "Txn((unchanged,),", "Txn((),"),
        (SERVICES, *creations("Service", "ab")),
        "service_allocator_changes_one_value_per_write",
    ),
    "an update writes unconditionally": (
        edit(
            "transaction",
            "_compare_and_swap_txn",
            '(Compare(key, "mod_revision", mod_revision),)',
            "()",
        ),
        (ONE_POD, LABEL, FINALIZER),
        "patch_changes_only_named_fields",
    ),
    "an update reports a lost race as a success": (
        edit(
            *("guaranteed_update", "guaranteed_update", "(current,) = range_replies_in(result)"),
            "return Response(obj=found.value, resource_version=found.mod_revision)",
        ),
        (ONE_POD, LABEL, FINALIZER),
        "patch_applies_labels_and_annotations",
    ),
    "a deletion does not retry": (
        edit(
            *("guaranteed_update", "guaranteed_update", "(current,) = range_replies_in(result)"),
            'return Response(409, "Conflict")',
        ),
        (ONE_POD, DELETION, LABEL),
        "unconditional_write_never_conflicts",
    ),
}


@pytest.mark.parametrize(("defect", "scenario", "invariant"), DEFECTS.values(), ids=DEFECTS)
def test_a_faulty_retry_is_detected_and_the_correct_one_is_not(defect, scenario, invariant):
    assert not race(*scenario).findings
    with apply_edits([defect]):
        findings = race(*scenario).findings
    assert invariant in [finding.invariant.name for finding in findings]


def test_recovery_phase_resumes_a_suspended_handler():
    run = Run(KUBE, QUOTA_OF_ONE, checker())
    run.follow((Apply("Pod default/a"), SuspendHandler("kubectl")))
    assert run.state.servers["api-1"].handling
    assert KUBE.why_not(run.state, SuspendHandler("kubectl")) is not None
    assert not run.settle()
    assert run.recovery.state.object("Pod", "default/a") is not None


def test_the_fault_needs_a_budget_and_the_atomic_store():
    plain = KubeConfig(nodes=(), objects=())
    for model, config, is_allowed in ((KUBE, plain, True), (FULL, FullConfig(plain), False)):
        rule = model.rule_of(SuspendHandler("kubectl"))
        assert not rule.allowed(model.start(config))
        limited = Restrictions(faults={"suspend_handler": 1}).apply(model, config)
        assert rule.allowed(model.start(limited)) is is_allowed


def test_a_trace_with_patches_and_a_suspension_replays():
    defect, scenario, invariant = DEFECTS["an update writes unconditionally"]
    with apply_edits([defect]):
        saved = dump_trace(build_trace(race(*scenario), None, "walk", 0))
        trace = load_trace(saved, "trace.json")
        assert state_digests(KUBE, trace.config, trace.actions) == trace.digests
    assert (trace.invariant, trace.actions[:2]) == (invariant, (LABEL, SuspendHandler("kubectl")))
