"""What is asked of every controller that users bring: each typical mistake breaks one check.

The controllers are put into runs in which at most one thing goes wrong, as a hunt begins.
"""

import re
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.support.apart import run_in_fork
from tests.support.paths import ROOT
from wavetank.checks import runner  # noqa: F401
from wavetank.core.extensions import invariants_for, load_extensions
from wavetank.core.models import huntable_model_names, model_named
from wavetank.invariants.checker import Checker
from wavetank.invariants.own.sources import CONTROLLER_FAQ_SOURCE, PRECONDITIONS_SOURCE
from wavetank.search.hunts.request import HuntRequest
from wavetank.search.hunts.single_faults import generate_single_fault_runs

pytestmark = pytest.mark.slow

PAGE = (ROOT / "docs/how-to/controllers.md").read_text(encoding="utf-8")

SETTINGS = """
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
"""

CONTROLLER = """
from wavetank import *

WEBSITE = CustomKind("example.com/v1", "Website")


def reconcile(view: View, key: str) -> Reconciling:
    site = view.get(WEBSITE, key)
    there = view.get(ConfigMap, key)
    mine = ObjectMeta("home", owner_references=() if site is None else (owner_of(site),))
{body}


add_controller(controller("website-controller", WEBSITE, reconcile, owns=(ConfigMap,)))
"""

MISTAKES = {
    "does not look before it creates": (
        "controller_reconcile_is_idempotent",
        """
    if site is not None:
        yield Create(ConfigMap(evolve(mine, name="", generate_name="home-")))
""",
    ),
    "takes a name that is taken for an error": (
        "controller_eventually_stops_writing",
        """
    if site is not None:
        yield Create(ConfigMap(mine))
""",
    ),
    "counts on its cache": (
        "controller_generate_name_creates_no_duplicates",
        """
    if site is not None and not view.managed_by(ConfigMap, site.metadata.uid):
        yield Create(ConfigMap(evolve(mine, name="", generate_name="home-")))
""",
    ),
    "cleans up only when it sees the deletion": (
        "controller_children_are_deleted_with_parent",
        """
    if site is None and there is not None:
        yield view.delete(there)
    elif site is not None and there is None:
        yield Create(ConfigMap(ObjectMeta("home")))
""",
    ),
    "counts in its status": (
        "controller_reconcile_is_idempotent",
        """
    if site is not None:
        yield view.update_status(site.with_status({"seen": site.status.get("seen", 0) + 1}))
""",
    ),
    "writes the time into its status": (
        "controller_does_not_loop_on_own_writes",
        """
    if site is not None:
        yield view.update_status(site.with_status({"seen": view.now}))
        return Reconciled(requeue_after=10)
""",
    ),
    "gives up when a write fails": (
        "controller_has_no_missed_work_when_idle",
        """
    if site is not None and there is None:
        made = yield Create(ConfigMap(mine))
        return Reconciled(note=made.reason)
""",
    ),
    "thinks that what it needs is there before": (
        "controller_has_no_missed_work_when_idle",
        """
    if site is not None and there is None and view.get(ConfigMap, "default/settings"):
        yield Create(ConfigMap(mine))
""",
    ),
    "makes the second only with the first": (
        "controller_completes_interrupted_reconcile",
        """
    if site is not None and there is None:
        yield Create(ConfigMap(mine))
        if (yield Get("ConfigMap", "default/more")).code == 404:
            yield Create(ConfigMap(evolve(mine, name="more")))
""",
    ),
    "believes its status": (
        "controller_recreates_deleted_children",
        """
    if site is not None and not site.status and there is None:
        yield Create(ConfigMap(mine))
    elif site is not None and not site.status:
        yield view.update_status(site.with_status({"done": True}))
""",
    ),
    "writes its status once": (
        "controller_recreates_deleted_children",
        """
    if site is not None and not site.status:
        yield view.update_status(site.with_status({"replicas": site.spec["replicas"]}))
""",
    ),
    "empties the finalizers": (
        "controller_preserves_foreign_finalizers",
        """
    if site is not None and is_deleting(site) == bool(site.metadata.finalizers):
        held = () if is_deleting(site) else ("a.org/b",)
        yield view.update(evolve(site, metadata=evolve(site.metadata, finalizers=held)))
""",
    ),
    "only ever grows": (
        "controller_deletes_obsolete_children",
        """
    for nth in range(site.spec["replicas"] if site else 0):
        if view.get(ConfigMap, f"{key}-{nth}") is None:
            yield Create(ConfigMap(evolve(mine, name=f"home-{nth}")))
""",
    ),
    "asks its cache whether there is something to clean up": (
        "controller_children_are_deleted_with_parent",
        """
    if site is not None and is_deleting(site) and there is not None:
        yield view.delete(there)
        return Reconciled(requeue_after=1)
    if site is not None and is_deleting(site) == ("a.org/b" in site.metadata.finalizers):
        held = tuple({*site.metadata.finalizers} ^ {"a.org/b"})
        yield view.update(evolve(site, metadata=evolve(site.metadata, finalizers=held)))
    elif site is not None and there is None and not is_deleting(site):
        yield Create(ConfigMap(ObjectMeta("home")))
""",
    ),
    "keeps its finalizer": (
        "controller_eventually_removes_its_finalizer",
        """
    if site is not None and not site.metadata.finalizers:
        yield view.update(evolve(site, metadata=evolve(site.metadata, finalizers=("a.org/b",))))
""",
    ),
    "deletes by name": (
        "controller_never_deletes_recreated_object",
        """
    if site is not None and site.spec["replicas"] > 2:
        yield Delete(site.kind, key)
""",
    ),
    "tidies up what is not its own": (
        "controller_deletes_only_owned_objects",
        """
    for each in view.list(ConfigMap):
        if view.get(WEBSITE, key_of(each)) is None:
            yield view.delete(each)
""",
    ),
}
"""By what its author did: the check that it breaks, and the reconcile."""


for name in huntable_model_names():  # imported once, and not in every process that is forked
    invariants_for(model_named(name))

SOURCES = (CONTROLLER_FAQ_SOURCE, PRECONDITIONS_SOURCE)
"""Of the stock checks; the other invariants are not asked here."""


def as_singleton(source: str) -> str:
    """These controllers call their child "home", whatever its owner is called."""
    return source.replace("ConfigMap,)))", "ConfigMap,)), singleton=True)")


def first_finding(source: str, folder: Path) -> str:
    """What the first run says in which something breaks, "" when none does."""
    (folder / "mine.py").write_text(source)
    (folder / "settings.yaml").write_text(SETTINGS)
    for name in ("definition", "website"):
        text = (ROOT / "examples" / "operator" / f"{name}.yaml").read_text()
        (folder / f"{name}.yaml").write_text(text)

    def look() -> int:
        load_extensions(["mine.py"])
        order = HuntRequest.of(model=str(folder))
        asked = [inv for inv in invariants_for(order.model) if inv.source in SOURCES]
        checker = Checker.of(order.model, asked)
        for run in generate_single_fault_runs(order.model, order.own[0], checker):
            if run.findings:
                print(run.findings[0].invariant.name, *run.findings[0].evidence, sep="\n")
                break
        return 0

    done = run_in_fork(look, folder)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.costly
@pytest.mark.parametrize("name", MISTAKES)
def test_a_typical_mistake_is_found(name: str, tmp_path: Path) -> None:
    broken, body = MISTAKES[name]
    found = first_finding(CONTROLLER.format(body=body), tmp_path)
    assert found.startswith(f"{broken}\n"), found
    assert "website-controller" in found


@pytest.mark.costly
def test_controller_may_write_timestamps_and_heartbeats(tmp_path: Path) -> None:
    body = """
    if site is not None and there is None and not is_deleting(site):
        yield Create(ConfigMap(mine, FrozenMap({"issued": str(view.now)})))
    elif site is not None and site.status.get("beat") != view.now:
        yield view.update_status(site.with_status({"beat": view.now}))
    return site and Reconciled(requeue_after=10)
"""
    source = CONTROLLER.format(body=body).replace("(ConfigMap,)))", "(ConfigMap,)), periodic=True)")
    assert first_finding(source, tmp_path) == ""


@pytest.mark.costly
def test_tutorial_fixes_one_bug_after_another(tmp_path: Path) -> None:
    example = (ROOT / "examples" / "own_controller.py").read_text(encoding="utf-8")
    (corrected,) = re.findall(r"(?ms)^```python\n(# website_controller\.py\n.*?)^```$", PAGE)
    without_owner = corrected.replace(", owner_references=(owner_of(website),)", "")

    name, *evidence = first_finding(example, tmp_path).splitlines()
    assert f"{name} in " in PAGE
    assert all(sentence in PAGE for sentence in evidence), evidence
    name, *_ = first_finding(without_owner, tmp_path).splitlines()
    assert f"`{name}` fails" in PAGE
    assert first_finding(corrected, tmp_path) == ""


@pytest.mark.costly
def test_controller_that_recreates_its_service_passes_the_hunt(
    wavetank: Callable[..., object], tmp_path: Path
) -> None:
    body = """
    if site is not None and view.get(Service, key) is None:
        yield Create(Service(mine, ServiceSpec(FrozenMap({"app": "home"}), (ServicePort(80),))))
"""
    source = CONTROLLER.format(body=body).replace("owns=(", "depends_on=(Service, ")
    (tmp_path / "mine.py").write_text(as_singleton(source))
    state = ("--model", str(ROOT / "examples/operator"), "--with", str(tmp_path / "mine.py"))
    assert wavetank("hunt", *state, "--steps", "50", "--no-save").returncode == 0


def test_cluster_scoped_owner_holds_and_is_requeued(
    wavetank: Callable[..., object], tmp_path: Path
) -> None:
    for name in ("definition.yaml", "website.yaml"):
        text = (ROOT / "examples" / "operator" / name).read_text()
        (tmp_path / name).write_text(text.replace("Namespaced", "Cluster"))
    body = """
    if site is not None and view.get(ConfigMap, "default/home") is None:
        yield Create(ConfigMap(mine))
"""
    source = as_singleton(CONTROLLER.format(body=body))
    (tmp_path / "mine.py").write_text(source)
    state = ("--model", str(tmp_path), "--with", str(tmp_path / "mine.py"))
    assert wavetank("hunt", *state, "--steps", "200", "--no-save").returncode == 0


def test_controller_of_a_missing_kind_is_reported(
    wavetank: Callable[..., object], tmp_path: Path
) -> None:
    """Else it would have nothing to do, and everything would hold."""
    done = wavetank("hunt", "--model", "kube", "--with", str(ROOT / "examples/own_controller.py"))
    assert done.returncode == 2
    assert re.search(
        r"own_controller.py:\d+: website-controller reconciles Website.* has none", done.stderr
    )
