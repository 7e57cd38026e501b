"""Former names of invariants and variants keep working, and JSON keys keep their values."""

import json
import pickle
import re
from importlib import import_module
from types import SimpleNamespace

import pytest

from tests.compat.fixtures import SECOND
from tests.support.apart import run_in_fork
from tests.support.paths import ROOT
from wavetank import KUBE, RAFT, Defect, Trace, always, evolve, invariants_for
from wavetank.checks.finding_types import finding_name_for, finding_type
from wavetank.cli import main
from wavetank.core.extensions import lookup_invariant
from wavetank.core.models import variants_of
from wavetank.core.runs.step_failures import IMPLICIT_INVARIANTS
from wavetank.core.traces.trace import MachineRecord
from wavetank.core.traces.trace_file import dump_trace, load_trace, save_trace
from wavetank.core.variants.renamed import released_variant
from wavetank.invariants.proofs import PROVED_INVARIANTS
from wavetank.invariants.renamed import load_rename_table, present_name, released_name
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.walks.corpus import read_corpus, write_corpus
from wavetank.stateful.options.built_in_invariants import _select_invariants

OLD, NEW = "a_budget_tells_what_can_be_spared", "pdb_status_matches_cache"
OLD_RAFT, NEW_RAFT = "match_is_on_the_followers_disk", "raft_match_index_is_durable_on_follower"
ROWS = [row for section in load_rename_table().values() for row in section.items()]


@pytest.fixture
def as_json(capsys):
    def run(*words):
        main([*words, "--format", "json"])
        return json.loads(capsys.readouterr().out)

    return run


def test_every_former_name_leads_to_one_present_name():
    paths = (each for each in (ROOT / "invariants").rglob("*.py") if each.parent.name != "proofs")
    source = "".join(path.read_text() for path in paths)  # a proof's lemmas keep their names
    present = set(re.findall(r"^def (\w+)", source, re.MULTILINE))
    present |= {each.name for each in IMPLICIT_INVARIANTS}
    names = [old for old, _ in ROWS if "/" not in old]
    assert len({old for old, _ in ROWS}) == len({new for _, new in ROWS}) == len(ROWS)
    assert [old for old in names if old in present or present_name(old) not in present] == []


@pytest.mark.slow
def test_every_former_variant_leads_to_its_configuration():
    for old, new in (row for row in ROWS if "/" in row[0]):
        model, _, name = new.partition("/")
        variants = variants_of(model)
        (listed,) = (each for each in variants if each.replace(" ", "_") == name)
        former = released_variant(model, listed)
        assert f"{model}/{former}".replace(" ", "_") == old
        assert variants[former] is variants[listed] and former not in map(str, variants)
    present = variants_of("kube")["name_reuse"]
    assert build_cluster({"variant": "namesakes"}).config == present


def test_a_name_reads_as_the_present_one_and_equals_the_former_one():
    name = lookup_invariant(KUBE, OLD).name
    for each in (name, pickle.loads(pickle.dumps(name))):
        assert f"{each}" == NEW and each in {NEW}
        assert each == OLD and OLD in [each] and not each != OLD  # noqa: SIM202
        assert each != OLD_RAFT and each != present_name(OLD_RAFT)


def test_an_implicit_invariant_keeps_its_former_name():
    name = lookup_invariant(KUBE, "every_step_ends").name
    assert str(name) == "no_step_raises" and name == "every_step_ends"
    trace = Trace("kube", KUBE.config(), (), name, ())
    assert json.loads(dump_trace(trace))["invariant"] == "every_step_ends"


def test_a_name_of_the_first_release_is_not_the_released_name():
    name = lookup_invariant(KUBE, "no_overcommit_at_bind").name
    assert str(name) == "scheduler_binds_only_to_nodes_passing_filters"
    assert released_name(name) == "the_scheduler_binds_where_the_pod_fits"


def test_pytest_raises_matches_the_former_name():
    invariant = lookup_invariant(KUBE, NEW)
    with pytest.raises(invariant.violation, match=OLD) as raised:
        raise invariant.violation(("evidence",))
    assert str(raised.value) == f"{NEW}: evidence"


def test_invariants_keep_the_order_of_their_released_names():
    names = [released_name(each.name) for each in invariants_for(RAFT, None)]
    assert names == sorted(names) and OLD_RAFT in names


def test_former_names_are_imported_with_a_warning():
    check = lookup_invariant(KUBE, NEW).check
    with pytest.warns(DeprecationWarning, match=f"{OLD} is deprecated; use .*{NEW}"):
        assert getattr(import_module(check.__module__), OLD) is check
    variants = import_module("wavetank.variants.kube")
    with pytest.warns(DeprecationWarning, match="name_reuse"):
        assert variants.namesakes is variants.name_reuse


@pytest.mark.parametrize(
    ("module", "old", "new"),
    [
        ("invariants.kube.policy.disruption_budgets", OLD, NEW),  # split
        ("invariants.raft.logs", "committed_entries_are_kept", "log_matching"),  # renamed in place
        ("variants.kube", "namesakes", "name_reuse"),
    ],
)
def test_a_star_import_gives_former_names(module, old, new):
    names = {}
    with pytest.warns(DeprecationWarning):
        exec(f"from wavetank.{module} import *", names)
    assert old in names
    assert (new in names) == (new in vars(import_module(f"wavetank.{module}")))


def test_the_proof_of_an_invariant_is_found_by_its_former_name():
    assert PROVED_INVARIANTS["evictions_are_not_forgotten"] == "evictions"


def test_a_machine_selects_and_skips_by_former_names():
    available = [lookup_invariant(KUBE, name) for name in (NEW, "no_lost_update")]
    only = SimpleNamespace(only_invariants=[OLD], skip_invariants=())
    skip = SimpleNamespace(only_invariants=None, skip_invariants=OLD)
    assert _select_invariants(only, available) == available[:1]
    assert _select_invariants(skip, available) == available[1:]


def test_a_defect_takes_former_names():
    defect = Defect(id="X1", name="x", title="x", source="", layer="kube", breaks=(OLD,))
    assert {*defect.breaks} == {NEW}


def test_a_trace_has_the_present_name_and_its_file_the_released_one():
    trace = Trace("raft", RAFT.config(), (), OLD_RAFT, ())
    text = dump_trace(trace)
    assert json.loads(text)["invariant"] == OLD_RAFT
    for each in (text, text.replace(OLD_RAFT, NEW_RAFT)):
        assert str(load_trace(each, "trace").invariant) == str(trace.invariant) == NEW_RAFT


def test_a_trace_saved_under_the_former_name_is_not_saved_again(tmp_path):
    trace = Trace("raft", RAFT.config(), (), NEW_RAFT, ())
    saved = save_trace(trace, tmp_path)
    former = saved.rename(tmp_path / saved.name.replace(NEW_RAFT, OLD_RAFT))
    assert save_trace(trace, tmp_path) == former and not saved.exists()


@pytest.mark.parametrize("method", [OLD_RAFT, NEW_RAFT])
def test_a_machines_own_check_is_never_renamed(method):
    machine = MachineRecord("Mine", "mine.py", 0, 0, is_own_check=True)
    trace = evolve(Trace("raft", RAFT.config(), (), "x", ()), invariant=method, machine=machine)
    assert json.loads(dump_trace(trace))["invariant"] == str(trace.invariant) == method


def test_a_corpus_keeps_one_entry_for_each_target(tmp_path):
    folder = SECOND.unpack(tmp_path / "frozen", "corpus")
    key, shelf = next(iter(read_corpus(folder, "kube").items()))
    assert "watch_cache_lags_behind_etcd" in shelf
    write_corpus(tmp_path, {key: shelf})
    saved, frozen = (
        json.loads((each / f"{key}.corpus").read_text()) for each in (tmp_path, folder)
    )
    assert list(saved["ways"]) == list(frozen["ways"])


def test_a_finding_keeps_its_id_and_is_accepted_by_either_name():
    kind = finding_type(finding_name_for(NEW))
    assert (kind.id, kind.headline) == (OLD.replace("_", "-"), f"Invariant {NEW} is violated")
    assert kind.name == "a budget tells what can be spared: not so"
    for text in (*kind, OLD, NEW, NEW.replace("_", "-"), f"Invariant {OLD} is violated"):
        assert kind.is_called(text)
    assert not kind.is_called("no_lost_update")


@pytest.mark.parametrize("name", [OLD_RAFT, NEW_RAFT])
def test_hunt_takes_either_name_and_reports_both(name, as_json):
    words = ["--defect", "R3", "--invariant", name, "--steps", "3000", "--seed", "0", "--no-save"]
    found = as_json("hunt", *words)["counterexamples"][0]
    assert (found["invariant"], found["invariant_name"]) == (OLD_RAFT, NEW_RAFT)


@pytest.mark.slow
def test_hunt_takes_a_former_variant_and_reports_targets_by_both_names(as_json):
    result = as_json("hunt", "raft", "--variant", "left-behind", "--steps", "20", "--seed", "0")
    pairs = dict(zip(result["never_reached"], result["unreached_targets"], strict=True))
    assert pairs["a_snapshot_is_late"] == "raft_obsolete_snapshot_in_flight"


def test_listings_report_both_names(as_json):
    (entry,) = as_json("invariants", OLD)
    assert (entry["name"], entry["invariant_name"]) == (OLD, NEW)
    (defect,) = as_json("defects", "R3")
    assert dict(zip(defect["breaks"], defect["invariant_names"], strict=True))[OLD_RAFT] == NEW_RAFT
    (model,) = as_json("models", "kube")
    assert ("namesakes", "name_reuse") in zip(
        model["variants"], model["variant_names"], strict=True
    )


@pytest.mark.slow
def test_a_users_invariant_keeps_a_name_that_a_built_in_one_has_got(tmp_path):
    def child():
        built_in = lookup_invariant(KUBE, OLD).check

        @always("kube")
        def pdb_status_matches_cache(state):
            yield from ()

        assert lookup_invariant(KUBE, NEW).check.__wrapped__ is pdb_status_matches_cache
        assert lookup_invariant(KUBE, OLD).check is built_in
        assert [released_name(lookup_invariant(KUBE, each).name) for each in (OLD, NEW)] == [
            OLD,
            NEW,
        ]
        return 0

    done = run_in_fork(child, tmp_path)
    assert done.returncode == 0, done.stderr


def test_a_former_name_stays_reserved():
    def a_budget_tells_what_can_be_spared(state):
        yield from ()

    invariants_for(KUBE)
    with pytest.raises(TypeError, match="rename one of them"):
        always("kube")(a_budget_tells_what_can_be_spared)
