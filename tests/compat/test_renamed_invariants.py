"""An invariant has one name. Former ones are read from stored files, and kept in finding ids."""

import json
import re
from types import SimpleNamespace

import pytest

from tests.compat.fixtures import SECOND
from tests.support.paths import ROOT
from wavetank import KUBE, RAFT, Defect, Trace, add_defect, always, evolve, invariants_for
from wavetank.checks.finding_types import finding_name_for, finding_type
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.step_failures import IMPLICIT_INVARIANTS
from wavetank.core.traces.former_names import present_by_former_name
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace import MachineRecord
from wavetank.core.traces.trace_file import dump_trace, load_trace, save_trace
from wavetank.invariants.invariant import check_order
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.walks.corpus import read_corpus, write_corpus
from wavetank.stateful.options.built_in_invariants import _select_invariants

OLD, NEW = "a_budget_tells_what_can_be_spared", "pdb_status_matches_cache"
OLD_RAFT, NEW_RAFT = "match_is_on_the_followers_disk", "raft_match_index_is_durable_on_follower"


@pytest.fixture
def as_json(capsys):
    def run(*words):
        main([*words, "--format", "json"])
        return json.loads(capsys.readouterr().out)

    return run


@pytest.fixture(scope="module")
def built_in_names():
    paths = (each for each in (ROOT / "invariants").rglob("*.py") if each.parent.name != "proofs")
    source = "".join(path.read_text() for path in paths)  # a proof's lemmas keep their names
    functions = re.findall(r"^def (\w+)", source, re.MULTILINE)
    return {*functions, *(each.name for each in IMPLICIT_INVARIANTS)}


def declare(name):
    """Declare a user's invariant of Raft that every state violates."""

    def check(group):
        yield "it is violated"

    check.__name__ = name
    always("raft")(check)


def stored(invariant, version, **fields):
    """Return the trace that is read from a file with this name of an invariant."""
    trace = Trace("raft", RAFT.config(), (), invariant, (), version=version, **fields)
    text = dump_trace(trace)
    assert json.loads(text)["invariant"] == invariant
    return load_trace(text, "trace")


def test_every_former_name_leads_to_a_present_name(built_in_names):
    assert built_in_names.isdisjoint(present_by_former_name())
    assert built_in_names.issuperset(present_by_former_name().values())


def test_the_order_of_checking_lists_only_present_names(built_in_names):
    assert built_in_names.issuperset(check_order())


def test_a_users_invariant_is_checked_after_the_built_in_ones():
    declare("a_first_name")
    *built_in, own = (each.name for each in invariants_for(RAFT, None))
    assert own == "a_first_name"
    listed = [name for name in built_in if name in check_order()]
    assert listed == sorted(listed, key=check_order().get) != sorted(listed)


@pytest.mark.parametrize(
    ("name", "present"),
    [(OLD_RAFT, NEW_RAFT), (NEW_RAFT, NEW_RAFT), ("every_step_ends", "no_step_raises")],
)
def test_an_old_trace_opens_with_the_present_name(name, present):
    trace = stored(name, 15)
    assert trace.invariant == json.loads(dump_trace(trace))["invariant"] == present


def test_a_new_trace_is_not_translated():
    with pytest.raises(BadInput, match=f"unknown invariant '{OLD_RAFT}'"):
        stored(OLD_RAFT, 16)
    declare(OLD_RAFT)
    assert replay(stored(OLD_RAFT, 16)).outcome == "same"


def test_an_old_trace_has_a_users_invariant_only_if_it_needs_the_users_code():
    declare(OLD_RAFT)
    assert stored(OLD_RAFT, 15).invariant == NEW_RAFT
    assert replay(stored(OLD_RAFT, 15, made_by={"extensions": __name__})).outcome == "same"


@pytest.mark.parametrize("method", [OLD_RAFT, NEW_RAFT])
def test_a_machines_own_check_is_never_renamed(method):
    machine = MachineRecord("Mine", "mine.py", 0, 0, is_own_check=True)
    assert stored(method, 15, machine=machine).invariant == method


def test_a_users_invariant_keeps_the_name_of_a_built_in_one():
    built_in = lookup_invariant(RAFT, NEW_RAFT).check
    qualified = f"wavetank.{NEW_RAFT}"
    assert stored(qualified, 16).invariant == NEW_RAFT
    declare(NEW_RAFT)
    assert lookup_invariant(RAFT, qualified).check is built_in
    assert stored(OLD_RAFT, 15).invariant == stored(qualified, 16).invariant == qualified
    result = replay(stored(NEW_RAFT, 15, made_by={"extensions": __name__}))
    assert (result.outcome, result.why) == ("same", "it is violated")
    ids = [finding_type(finding_name_for(name)).id for name in (NEW_RAFT, qualified)]
    assert ids == [name.replace("_", "-") for name in (NEW_RAFT, OLD_RAFT)]


def test_a_trace_saved_under_the_former_name_is_not_saved_again(tmp_path):
    trace = Trace("raft", RAFT.config(), (), NEW_RAFT, ())
    saved = save_trace(evolve(trace, version=15), tmp_path)
    former = saved.rename(tmp_path / saved.name.replace(NEW_RAFT, OLD_RAFT))
    former.write_text(former.read_text().replace(NEW_RAFT, OLD_RAFT))
    assert save_trace(trace, tmp_path) == former and not saved.exists()
    assert save_trace(evolve(trace, invariant="election_safety"), tmp_path) != former


def test_only_an_old_corpus_is_translated(tmp_path):
    folder = SECOND.unpack(tmp_path / "frozen", "corpus")
    key, shelf = next(iter(read_corpus(folder, "kube").items()))
    assert "watch_cache_lags_behind_etcd" in shelf
    assert len(shelf) == len(json.loads((folder / f"{key}.corpus").read_text())["ways"])
    corpus = {key: {OLD: [[]], NEW: [[]]}}
    write_corpus(tmp_path, corpus)
    assert read_corpus(tmp_path, "kube") == corpus


def test_a_finding_keeps_its_id_and_every_spelling_that_accepts_it():
    kind = finding_type(finding_name_for(NEW))
    assert (kind.id, kind.headline) == (OLD.replace("_", "-"), f"Invariant {NEW} is violated")
    assert kind.name == "pdb status matches cache: not so"
    formers = (OLD, f"Invariant {OLD} is violated", "a budget tells what can be spared: not so")
    for text in (kind.id, kind.headline, kind.name, NEW, *formers):
        assert kind.is_called(text)
    assert not kind.is_called("no_lost_update")


def test_a_name_of_the_first_release_is_in_no_id():
    name = present_by_former_name()["no_overcommit_at_bind"]
    assert finding_type(finding_name_for(name)).id == "the-scheduler-binds-where-the-pod-fits"


@pytest.mark.parametrize(
    "words",
    [
        ("hunt", "--model", "raft", "--invariant", OLD_RAFT),
        ("hunt", "--model", "raft", "--variant", "left-behind"),
        ("invariants", OLD),
    ],
)
def test_a_command_rejects_a_former_name(words, capsys):
    assert main(list(words)) == 2
    assert re.search(f"unknown (invariant|variant) '{words[-1]}'", capsys.readouterr().err)


@pytest.mark.parametrize("option", ["only_invariants", "skip_invariants"])
def test_a_machine_rejects_a_former_name(option):
    options = SimpleNamespace(**{"only_invariants": None, "skip_invariants": (), option: [OLD]})
    with pytest.raises(BadInput, match=f"{option}: unknown invariant or component '{OLD}'"):
        _select_invariants(options, [lookup_invariant(KUBE, NEW)])


def test_a_defect_rejects_a_former_name():
    defect = Defect(id="X1", name="x", title="x", source="", model="raft", breaks=(OLD_RAFT,))
    with pytest.raises(BadInput, match=f"unknown invariant '{OLD_RAFT}'"):
        add_defect(defect)


def test_a_recipe_rejects_a_former_variant():
    with pytest.raises(KeyError, match="namesakes"):
        build_cluster({"variant": "namesakes"})


def test_a_hunt_reports_present_names(as_json):
    words = ["--defect", "R3", "--invariant", NEW_RAFT, "--steps", "3000", "--seed", "0"]
    result = as_json("hunt", *words, "--no-save")
    assert result["counterexamples"][0]["invariant"] == NEW_RAFT
    assert present_by_former_name().keys().isdisjoint(re.findall(r"\w+", json.dumps(result)))


def test_listings_report_present_names(as_json):
    (entry,) = as_json("invariants", NEW)
    assert entry["name"] == NEW
    (defect,) = as_json("defects", "R3")
    assert NEW_RAFT in defect["breaks"]
    (model,) = as_json("models", "kube")
    assert "name_reuse" in model["variants"]
