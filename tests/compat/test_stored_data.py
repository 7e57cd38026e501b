"""Corpora, checkpoints, recordings, histories and caches of earlier releases still open."""

import json
import shutil
import sys
import zlib

import pytest

from tests.compat.fixtures import EXHAUSTIVE, RELEASES, SECOND, SEVENTH, frozen, label
from wavetank.cli import main
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import read_trace
from wavetank.search.hunts.request import HuntRequest
from wavetank.search.walks.corpus import corpus_key, decode_actions, encode_actions, read_corpus
from wavetank.version import __version__

CHECKPOINTS = frozen(SECOND, "checkpoints")
COUNTS = ("worlds", "steps", "depth", "waiting", "complete", "resumed")

each_release = pytest.mark.parametrize("release", RELEASES[1:], ids=label)


@pytest.mark.slow
@pytest.mark.parametrize("model", ["raft", "etcd", "kube"])
@each_release
def test_a_corpus_opens_whole(release, model):
    order, corpus = HuntRequest.of(model=model), read_corpus(release / "corpus", model)
    assert len(corpus) == len(list(release.glob(f"corpus/{model}-*"))) > 0
    ways = [way for shelf in corpus.values() for each in shelf.values() for way in each]
    assert ways
    for way in ways:
        assert encode_actions(order.layer, decode_actions(order.layer, way)) == way
    assert corpus_key(order.layer, order.config) in corpus


@pytest.fixture
def resume(tmp_path, capsys):
    """``resume(name, *arguments)``: continue a copy of a checkpoint, and return code and output."""

    def run(name, *arguments, release=SECOND):
        if not (tmp_path / name).exists():
            shutil.copytree(release / "checkpoints" / name, tmp_path / name)
        options = ["--checkpoint", str(tmp_path / name), "--no-save", "--json"]
        code = main(["explore", *(arguments or CHECKPOINTS[name]["arguments"]), *options])
        printed = capsys.readouterr()
        return code, json.loads(printed.out) if printed.out else printed.err

    return run


@pytest.mark.slow
@pytest.mark.parametrize("name", ["raft", "kube", *["kube_plain", "raft_symmetry"] * EXHAUSTIVE])
@each_release
def test_a_checkpoint_resumes_to_the_same_counts(release, name, resume, tmp_path):
    (code, result), old = resume(name, release=release), frozen(release, "checkpoints")[name]
    assert code == old["exit_code"], result
    assert {count: result[count] for count in COUNTS} == old["final"]
    backups = list((tmp_path / name).glob("wavetank-0.*"))
    if (release, __version__) == (SEVENTH, "0.6.0"):  # the present version migrates nothing
        assert not backups
        return
    (backup,) = backups
    for path in (release / "checkpoints" / name).iterdir():
        assert (backup / path.name).read_bytes() == path.read_bytes()


@pytest.mark.slow
def test_a_budget_counts_from_where_the_old_search_stopped(resume):
    _, result = resume("raft", "raft", "members=2", "--budget", "10")
    assert result["resumed"] == 235 < result["worlds"] < 589
    _, rest = resume("raft")
    assert (rest["resumed"], rest["worlds"], rest["steps"]) == (result["worlds"], 589, 1322)


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments, difference",
    [
        (["raft", "members=3"], "bounds"),
        (["raft", "members=2", "--invariant", "election_safety"], "invariants"),
        (["raft", "members=2", "--without", "sync"], "actions"),
    ],
)
def test_a_checkpoint_of_another_search_is_rejected_and_kept(arguments, difference, resume):
    code, error = resume("raft", *arguments)
    assert code == 2 and f"different {difference}" in error
    assert resume("raft", "raft", "members=2", "--depth", "14")[1]["resumed"] == 235


@pytest.mark.slow
def test_a_checkpoint_of_a_newer_format_is_rejected(resume, tmp_path):
    shutil.copytree(SECOND / "checkpoints" / "raft", tmp_path / "raft")
    path = tmp_path / "raft" / "checkpoint"
    content = b'{"version": 3, ' + path.read_bytes()[1:-4]
    path.write_bytes(content + zlib.crc32(content).to_bytes(4))
    code, error = resume("raft")
    assert code == 2 and "newer wavetank" in error


ONLY_THE_START = '''
from wavetank.own import always

@always("polite", source="a test")
def nothing_ever_happens(state):
    """The state is the first one that was seen."""
    if FIRST.setdefault("state", state) != state:
        yield "it has changed"

FIRST = {}
'''


@pytest.mark.slow
@pytest.mark.parametrize("is_changed", [False, True])
def test_the_states_of_an_old_checkpoint_are_verified_with_the_present_files(
    is_changed, wavetank, tmp_path
):
    shutil.copytree(SECOND / "checkpoints" / "own_world", tmp_path / "saved")
    source = (SECOND / "examples" / "own_world.py").read_text()
    (tmp_path / "own_world.py").write_text(source + ONLY_THE_START * is_changed)
    options = ("--with", "own_world.py", "--checkpoint", "saved", "--no-save", "--json")
    done = wavetank("explore", "polite", "candidates=3", *options)
    result = json.loads(done.stdout)
    if is_changed:  # the violation is among the states that the old search had passed
        assert (done.returncode, len(result["counterexample"]["story"])) == (1, 1)
    else:
        assert {count: result[count] for count in COUNTS} == CHECKPOINTS["own_world"]["final"]
        (tmp_path / "own_world.py").write_text(source + "CHANGED = True\n")
        assert "different code" in wavetank("explore", "polite", "candidates=3", *options).stderr


@pytest.mark.slow
@pytest.mark.parametrize("path", sorted(SECOND.parent.glob("*/recordings/session*")), ids=label)
def test_a_served_session_replays_without_drift(path):
    trace = read_trace(path)
    outcome = replay(trace)
    assert (outcome.outcome, outcome.step, outcome.drifted) == ("holds", len(trace.actions), None)


@pytest.mark.slow
def test_a_served_session_is_served_again_with_its_fault(wavetank):
    folder = SECOND / "recordings"
    again = ("--again", str(folder / "session_with_faults.json"), "--no-save")
    done = wavetank("serve", *again, "--", sys.executable, str(folder / "client.py"))
    assert (done.returncode, done.stdout.split()[:4]) == (0, ["POST", "504", "GET", "200"])


@pytest.mark.skipif(not EXHAUSTIVE, reason="runs a real operator")
@each_release
def test_the_trace_of_an_operator_hunt_replays(release, wavetank):
    traces = sorted(release.glob("recordings/served-*"))
    operator = release / "examples" / "operator" / "forgetful.py"
    codes = {wavetank("replay", str(e), "--operator", str(operator)).returncode for e in traces}
    assert codes == {1}


@each_release
def test_histories_get_their_verdicts(release):
    assert main(["live", "--history", str(release / "histories" / "live-0.jsonl")]) == 0
    assert main(["linearizable", str(release / "histories" / "stale_read.jsonl")]) == 1


@pytest.mark.slow
def test_cached_measurements_of_older_code_are_neither_reused_nor_lost(tmp_path, capsys):
    from wavetank.selftest.mutants.campaign import VerdictCache

    shutil.copytree(SECOND / "keep", tmp_path, dirs_exist_ok=True)
    assert main(["bench", "defects", "R3", "--keep", str(tmp_path / "defects.json")]) == 2
    assert "from a different version" in capsys.readouterr().err
    assert VerdictCache(tmp_path / "mutants.jsonl").known == {}
    for path in (SECOND / "keep").iterdir():
        assert (tmp_path / path.name).read_bytes() == path.read_bytes()
