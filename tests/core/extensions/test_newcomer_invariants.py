"""Invariants as a newcomer writes them: they work, or fail with the file, the line and the fix."""

import re

import pytest

from wavetank import FULL, NETWORK, invariants_for
from wavetank.invariants.validation import wrap_with_validation

IMPORTS = (
    "from wavetank import ApiEvent, Node, Pod, always, eventually, ghost, history, transition\n"
)


@pytest.fixture
def hunt(wavetank, tmp_path):
    def run(text):
        (tmp_path / "mine.py").write_text(IMPORTS + text)
        options = ("--plain", "--with", "mine.py", "--invariant", "mine", "--no-save")
        return wavetank("hunt", "--model", "kube", *options, "--steps", "400")

    return run


def invariant_source(body, decorator="always('kube')", parameters="cluster"):
    return f"@{decorator}\ndef mine({parameters}):\n    {body}\n"


VIOLATED = {
    "assert": (invariant_source("assert len(cluster.objects(Pod)) < 2, 'two pods'"), "two pods"),
    "no message": (
        invariant_source("assert not cluster.objects(Pod)"),
        "assert not cluster.objects(Pod) fail",
    ),
    "generator": (
        invariant_source("yield from (); assert not cluster.objects(Pod), 'a pod'"),
        "a pod",
    ),
    "eventually": (
        invariant_source(
            "assert len(cluster.objects(Node)) > 9, 'few nodes'", "eventually('kube', within=40)"
        ),
        "few nodes",
    ),
    "monitor": (
        invariant_source(
            "assert n < 2, 'third pod write'; return n + 1",
            "history('kube', start=0, sees=(ApiEvent,), of=('Pod',))",
            "n, event",
        ),
        "third pod write",
    ),
}


@pytest.mark.costly
@pytest.mark.parametrize(("text", "evidence"), VIOLATED.values(), ids=VIOLATED)
def test_a_failed_assert_is_a_violation(hunt, text, evidence):
    done = hunt(text)
    assert done.returncode == 1, done.stdout + done.stderr
    assert evidence in done.stdout


@pytest.mark.slow
def test_an_assert_that_holds_passes(hunt):
    done = hunt(invariant_source("assert len(cluster.objects(Node)) <= 3"))
    assert done.returncode == 0, done.stdout + done.stderr


MISTAKES = {
    "kind": (
        invariant_source("yield from cluster.objects('Pods')"),
        r"4: .*'Pods'; did you mean 'Pod'\?",
    ),
    "field": (
        invariant_source("assert all(pod.spec.nodeName for pod in cluster.objects(Pod))"),
        r"4: .*'nodeName'; did you mean 'node_name'\?",
    ),
    "field in rest": (
        invariant_source("assert all(p.spec.serviceAccountName for p in cluster.objects(Pod))"),
        r"4: .*use \.rest\.get\('serviceAccountName'\)",
    ),
    "field in reads": (
        invariant_source("yield from ()", "always('kube', reads=lambda cluster: cluster.Store)"),
        r"2: .*did you mean 'store'\?",
    ),
    "name": (
        invariant_source("assert cluster.ready_pods('wbe') is not None"),
        r"4: .*did you mean 'web'",
    ),
    "bool": (invariant_source("return False"), r"2: invariant mine returns a bool; .* write yield"),
    "bool in a generator": (
        invariant_source("yield from (); return False"),
        r"2: .*False, which is ignored",
    ),
    "bool beside an assert": (
        invariant_source("assert cluster; return True"),
        r"2: .*returns a bool",
    ),
    "no parentheses": (
        invariant_source("assert cluster", "always"),
        r'2: .*write @always\("kube"\)',
    ),
    "no model": (
        invariant_source("assert cluster", "always()"),
        r"2: .*needs the name of a model; write",
    ),
    "unknown model": (
        invariant_source("assert cluster", "always('kubernetes')"),
        r"2: .*did you mean 'kube'",
    ),
    "unknown option": (
        invariant_source("assert cluster", "always('kube', within=3)"),
        r"2: .*no option within",
    ),
    "no bound": (
        invariant_source("assert cluster", "eventually('kube')"),
        r"2: .*needs within=; write @event",
    ),
    "positional bound": (
        invariant_source("assert cluster", "eventually('kube', 5)"),
        r"2: .*by keyword",
    ),
    "ghost": (invariant_source("return 0", "ghost('kube')"), r"2: .*@ghost needs start=; write"),
    "kind filter": (
        invariant_source(
            "yield from ()", "history('kube', sees=(ApiEvent,), of=('pods',))", "state, event"
        ),
        r"2: .*of= takes kind names; write 'Pod'",
    ),
    "controller's kind": (
        "from wavetank import add_controller, controller\ndef go(view, key):\n    yield from ()\n"
        "add_controller(controller('c', 'Deployments', go))",
        r"5: unknown kind 'Deployments'; did you mean 'Deployment'\?",
    ),
}


@pytest.mark.costly
@pytest.mark.parametrize(("text", "message"), MISTAKES.values(), ids=MISTAKES)
def test_a_mistake_is_one_line_with_the_fix(hunt, text, message):
    done = hunt(text)
    assert done.returncode == 2, done.stdout + done.stderr
    assert re.search(rf"mine\.py:{message}", done.stderr), done.stderr
    assert done.stderr.count("\n") == 1


@pytest.mark.slow
def test_a_registered_kind_is_known_where_its_controller_does_not_run(hunt):
    done = hunt(
        "from wavetank import KUBE, CustomKind, KubeConfig, add_controller, controller\n"
        "GIZMO = CustomKind('example.com/v1', 'Gizmo')\n"
        "def go(view, key):\n    yield from ()\n"
        "add_controller(controller('c', 'Deployment', go, watches=(GIZMO,)))\n"
        "OTHER = KUBE.start(KubeConfig())\n" + invariant_source("assert not OTHER.objects(GIZMO)")
    )
    assert done.returncode == 0, done.stdout + done.stderr


def test_pytests_explanation_is_left_out_of_the_evidence():
    def rewritten(number):
        assert number < 2, "too many"
        assert number < 1

    check = wrap_with_validation(rewritten, has_result=False)
    assert [list(check(n)) for n in range(3)] == [[], ["assert number < 1 failed"], ["too many"]]


def test_an_internal_assertion_is_not_a_violation():
    from wavetank import RAFT, CrashMember, RaftConfig

    def uses_a_crashed_member(group):
        assert group.running(1).term < 9

    group = RAFT.step(RAFT.start(RaftConfig()), CrashMember(1)).state
    with pytest.raises(AssertionError, match="member 1 is down"):
        list(wrap_with_validation(uses_a_crashed_member, has_result=False)(group))


@pytest.mark.slow
def test_built_in_invariants_have_a_docstring_and_a_source():
    for invariant in (*invariants_for(FULL, None), *invariants_for(NETWORK, None)):
        if invariant.check.__module__.startswith("wavetank.invariants."):
            assert invariant.source and invariant.check.__doc__, invariant.name


@pytest.mark.costly
def test_converged_invariant_is_not_checked_during_full_model_warm_up(wavetank, tmp_path):
    text = (
        "from wavetank import always\n@always('kube')\ndef enough_pods(cluster):\n"
        "    assert len(cluster.ready_pods('web')) >= WANTED\n"
    )
    options = ("--start-converged", "--faults", "none", "--user-operations", "none", "--no-save")
    for wanted, code in (("3", 0), ("4", 1)):
        (tmp_path / f"ready{wanted}.py").write_text(text.replace("WANTED", wanted))
        files = ("--with", f"ready{wanted}.py")
        done = wavetank("hunt", "--model", "full", "--plain", "--steps", "5", *files, *options)
        assert done.returncode == code, done.stdout + done.stderr
