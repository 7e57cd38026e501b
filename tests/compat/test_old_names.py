"""Modules and names of earlier releases resolve, with a warning that names the replacement.

Importing ``model`` adapts the model's classes, so each test does it in a forked process.
"""

import pkgutil
import subprocess
import sys
import warnings
from importlib import import_module

import pytest

from tests.compat.fixtures import FIRST, RELEASES, SECOND, frozen
from tests.support.apart import run_in_fork
from tests.support.paths import ROOT
from wavetank.core.support.deprecation import aliases


@pytest.fixture
def run(tmp_path):
    """``run(source)``: execute it in a forked process, and return its warnings."""

    def execute(source):
        def child():
            with warnings.catch_warnings(record=True) as caught:
                warnings.simplefilter("always")
                source() if callable(source) else exec(compile(source, "mine.py", "exec"), {})
            for each in caught:
                print(f"{each.filename}:{each.lineno}: {each.category.__name__}: {each.message}")
            return 0

        done = run_in_fork(child, tmp_path)
        assert done.returncode == 0, done.stderr
        return done.stdout.splitlines()

    return execute


def unresolved(module, names):
    try:
        found = import_module(module)
    except ModuleNotFoundError:
        return ["*"]
    return [name for name in names if not hasattr(found, name)]


@pytest.mark.slow
def test_every_name_resolves_except_those_listed_as_removed(run):
    lines = (ROOT / "tests" / "compat" / "removed_names.txt").read_text().splitlines()
    rows = (line.split() for line in lines if line and not line.startswith("#"))
    removed = {(module, name) for module, *names in rows for name in names}

    def check():
        missing = set()
        for release in RELEASES:
            for module, names in frozen(release, "names").items():
                missing |= {(module, name) for name in unresolved(module, names)}
            for statement in frozen(release, "imports"):
                exec(statement, {})
        for release in (FIRST, SECOND):
            for name in frozen(release, "dotted_names"):
                pkgutil.resolve_name(name)
        assert missing == removed, (sorted(missing - removed), sorted(removed - missing))
        for target in set(aliases().values()):
            module, _, name = target.partition(":")
            assert module not in aliases() and hasattr(import_module(module), name or "__name__")
        copies = [m for n, m in sys.modules.items() if n.split(".")[0] in ("model", "invariants")]
        assert copies and all(each.__name__.startswith("wavetank.") for each in copies)

    run(check)


@pytest.mark.slow
@pytest.mark.parametrize(
    "statement, old, new",
    [
        ("import wavetank.bad_input", "wavetank.bad_input", "wavetank.core.support.errors"),
        ("from wavetank import trace", "wavetank.trace", "wavetank.core.traces.trace"),
        ("from model.raft.log import Log", "model.raft.log", "wavetank.model.raft.log"),
        ("import model.api.client", "model.api.client", "wavetank.own"),
        (
            "from wavetank.core.extensions import add_rule",
            "wavetank.core.extensions.add_rule",
            "wavetank.core.registration.add_rule",
        ),
        (
            "from wavetank.model.client import view as v; "
            "v.View(('X',), (v.EMPTY_CACHE,)).by_key('X', 'a')",
            "View.by_key",
            "View.get(kind, key)",
        ),
    ],
)
def test_the_warning_names_the_replacement_at_the_users_line(statement, old, new, run):
    assert {*run(statement)} == {f"mine.py:1: DeprecationWarning: {old} is deprecated; use {new}"}


def test_an_unknown_name_is_still_an_error():
    with pytest.raises(ModuleNotFoundError):
        import_module("wavetank.no_such_module")
    with pytest.raises(AttributeError, match="no_such_name"):
        _ = import_module("wavetank.extensions").no_such_name


@pytest.mark.parametrize("path", ["model.py", "model/__init__.py", "model/ships.py"])
def test_a_users_own_model_package_wins(path, tmp_path):
    (tmp_path / path).parent.mkdir(exist_ok=True)
    (tmp_path / path).write_text("")
    (tmp_path / "site").mkdir()
    (tmp_path / "site" / "wavetank").symlink_to(ROOT / "wavetank")
    source = "import sys; sys.path.insert(1, 'site'); import wavetank, model; print(model.__name__)"
    command = [sys.executable, "-E", "-S", "-c", source]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert done.stdout == "model\n", done.stderr


@pytest.mark.slow
def test_a_clone_gives_no_second_copy_even_before_wavetank_is_imported():
    source = (
        "from model.raft.group_config import RaftConfig as old\n"
        "import invariants.checker, wavetank.invariants.checker\n"
        "from wavetank.model.raft.group.config import RaftConfig as new\n"
        "assert old is new and invariants.checker is wavetank.invariants.checker\n"
    )
    subprocess.run([sys.executable, "-W", "ignore", "-c", source], cwd=ROOT, check=True)


OLD_CALLS = """
from attrs import evolve
from model.api.objects import (
    Affinity, Container, DeploymentStatus, DeploymentStrategy, Endpoint, LabelSelector, Namespace,
    NodeStatus, ObjectMeta, PodAffinityTerm, PodSpec, PodStatus, PodTemplate, Probe,
)
from model.faults import fault_rule
from model.frozen_map import FrozenMap
from model.world import Action, Rule
from wavetank.model.api.pod import ResourceRequirements

cpu, app = FrozenMap({"cpu": 500}), FrozenMap({"app": "web"})
container = Container("web", "web:1", ResourceRequirements(cpu))
assert Container("web", "web:1", cpu) == Container("web", "web:1", requests=cpu) == container
assert evolve(container, limits=cpu).resources == ResourceRequirements(cpu, cpu)
template = PodTemplate(app, PodSpec((container,)), cpu)
assert (template.labels, template.spec.containers, template.annotations) == (app, (container,), cpu)
status = PodStatus("Running", True, 7, "10.0.0.1", restart_count=2)
assert (status.ready, status.ready_since, status.pod_ip, status.restart_count) == (
    True, 7, "10.0.0.1", 2
)
assert not evolve(status, ready=False).ready and evolve(status, ready=False).ready_since == 7
assert (NodeStatus(cpu).ready, NodeStatus(cpu, "False").ready) == ("True", "False")
assert NodeStatus(cpu, ()).ready == "Unknown"
assert DeploymentStrategy("RollingUpdate", 1, 0).max_unavailable == 0
assert DeploymentStatus(progressing="False").progressing == "False"
assert Namespace(ObjectMeta("shop"), "Terminating").phase == "Terminating"
apart = (PodAffinityTerm(LabelSelector(app), "zone"),)
assert Affinity(None, (), apart) == Affinity(pod_anti=apart) and Affinity(None, apart).pod == apart
endpoint = Endpoint("10.0.0.1", "web-1", "uid-1", "n1", serving=False)
assert (endpoint.address, endpoint.pod, endpoint.pod_uid, endpoint.serving) == (
    "10.0.0.1", "web-1", "uid-1", False
)
assert "tcpSocket" in Probe().rest
assert Rule(Action, print, idle=bool).weight == 4
assert fault_rule("crash", Action, print, tuple, idle=bool).fault == "crash"
"""


def test_constructors_accept_the_arguments_of_the_first_release(run):
    messages = "\n".join(run(OLD_CALLS))
    assert "Container(requests) is deprecated; use resources" in messages
    assert "Endpoint.address is deprecated; use addresses" in messages


OLD_FUNCTIONS = """
from invariants.feasibility.placement_checker import objections, place_greedily
from model.control_plane.listing import only_if, while_budget_lasts
from model.raft.member_rules import CRASHES
from model.raft.kinds import TimeOut
from invariants.checker import Checker
from wavetank.check import check
from wavetank.drivers.random_walk import episodes
from wavetank.extensions import invariant_named
from wavetank.feasible import manifest_problem, report_feasibility, skipped_words
from wavetank.layers import layer_named
from wavetank.manifests.read import read_manifests
from wavetank.views import changes, lanes, told
from random import Random

manifests = read_manifests(["examples/port"])
problem = manifest_problem(manifests, manifests.of_kind("Node"))
assert not list(objections(problem, place_greedily(problem))) and list(objections(problem, {}))
assert skipped_words(manifests) == []
assert report_feasibility(["examples/broken/too-large"], as_json=True) == 1
assert check(["examples/port"], budget="10", folder=None) == 0

raft = layer_named("raft")
start = raft.start(raft.config())
after = raft.step(start, TimeOut(1)).world
assert "member 1" in {lane for lane, *_ in changes(lanes("raft", start), lanes("raft", after))}
assert told("raft", start, TimeOut(1)) == TimeOut(1).sentence()
assert list(while_budget_lasts(CRASHES[0]).enabled(start)) == list(CRASHES[0].enabled(start)) != []
assert not list(only_if(CRASHES[0], lambda state: False).enabled(start))
runs = [episodes(raft, raft.config(), Checker.of(raft, ()), s) for s in (3, Random(3))]
assert next(runs[0]).actions == next(runs[1]).actions
renamed = invariant_named(layer_named("kube"), "no_overcommit_at_bind")
assert renamed.name == "the_scheduler_binds_where_the_pod_fits"
"""


@pytest.mark.slow
def test_functions_of_the_first_release_accept_their_calls(run, monkeypatch):
    monkeypatch.setattr("wavetank.cli.check.offer_patch", lambda *_: None)
    assert any("episodes(seed) is deprecated" in line for line in run(OLD_FUNCTIONS))
