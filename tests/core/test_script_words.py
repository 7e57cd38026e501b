"""The notations share their words: each synonym means its standard word, as the manual says."""

import json
import re
from functools import partial
from pathlib import Path

import pytest
import yaml

from tests.search.scenarios.test_player import play_script
from tests.support.paths import ROOT
from wavetank.cli import build_parser
from wavetank.cli.operator import excluded_faults
from wavetank.cli.serve import _random_fault_settings
from wavetank.core.errors import BadInput
from wavetank.core.script_words import WORDS, Notation, Word, words_of
from wavetank.model.cluster.config import KubeConfig
from wavetank.programs.operators.script import read_script as read_operator_script
from wavetank.programs.serve.faults import FaultOptions, parse_fault
from wavetank.search.generation.literal_clusters import parse_draft_and_edits
from wavetank.search.generation.snapshots import snapshot_cases
from wavetank.search.scenarios.seed_corpus import read_yaml_seeds
from wavetank.selftest.conformance.cluster.scripts import read_script
from wavetank.selftest.conformance.kubelet.scenarios import expand_scenario
from wavetank.selftest.conformance.kubernetes.record.cases import read_cases
from wavetank.selftest.conformance.scenes.script import bundled_scenes, parse_scene, read_scenes

SCENARIO, LITERAL, CLUSTER = Notation.SCENARIO, Notation.LITERAL, Notation.CLUSTER
SCENE, KUBELET, CASE, FAULT = Notation.SCENE, Notation.KUBELET, Notation.CASE, Notation.FAULT

METHODS = {"POST": "create", "GET": "get", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}

EXAMPLES = {
    SCENARIO: {"patch_object": "patch", "delete_object": "delete"},
    LITERAL: {"{patch: Pod a, body: {spec: {}}}": "{patch: Pod a, with: {spec: {}}}"},
    CLUSTER: {
        **{f"{old} Pod a spec.a=1": f"{new} Pod a spec.a=1" for old, new in METHODS.items()},
        "DELETE Pod all deleting": "DELETE Pod all terminating",
        "WAIT": "skip_comparison",
        "HOLD Pod": "hold Pod",
        "FREE Pod": "release Pod",
        "REFUSE Pod create times=2": "refuse_write Pod create times=2",
        "REFUSE Job/status change": "REFUSE Job/status update",
        "ALLOW Pod delete": "allow Pod delete",
    },
    SCENE: {
        "Pod a deleting": "Pod a terminating",
        "wait 5": "jump 5",
        "lag Claim": "hold Claim",
        "deliver Claim": "release Claim",
        "Node n1; hold bind a{1..2}": "Node n1; delay bind a{1..2}",
        "refuse bind a 500": "refuse_write bind a 500",
    },
    KUBELET: {
        **{f"{old} Pod a": f"{new} Pod a" for old, new in METHODS.items()},
        "start": "restart",
        "lose_power": "crash_node",
    },
    CASE: {
        **{f"{old} pods/x": f"{new} pods/x" for old, new in METHODS.items()},
        "WATCH pods": "watch pods",
        "[[EDIT, ' pods/x'], {}]": "[[edit, ' pods/x'], {}]",
        "WAIT": "settle",
        "WAIT 2": "jump 2",
        "LAG": "hold caches",
        "FOLLOW": "release caches",
        "HOLD pods/x": "suspend_handler pods/x",
        "RELEASE": "release",
        "COMPACT": "compact",
    },
    FAULT: {
        "late": "hold",
        "unavailable": "refuse_write",
        "lost": "lose_answer",
        "slow": "slow_answer",
        "dropped": "break_watch",
        "killed": "crash",
        "node": "crash_node",
        "server": "crash_server",
        "collector": "crash_collector",
    },
}
"""For each notation, inputs that use a synonym, and the same inputs with the standard word."""


def play_scenario(command: str, _: Path):
    manifests = {
        "objects": [{"kind": "ConfigMap", "metadata": {"name": "a"}}],
        "patches": [["ConfigMap", "default/a", {"data": {"k": "v"}}]],
    }
    player = play_script("settle", manifests=json.dumps(manifests))
    before = len(player.run.actions)
    player.play(command)
    assert player.run.actions[before:]
    return player.run.actions, player.met


def parse_literal(edit: str, path: Path):
    path.write_text(f"one: {{edits: {{first: {edit}, second: [{edit}]}}}}")
    (seed,) = read_yaml_seeds(path)
    draft, edits = parse_draft_and_edits(json.dumps({"edits": [yaml.safe_load(edit)]}))
    return seed.id, draft.settings, edits


def parse_cluster_script(rounds: str, path: Path, **keys):
    path.write_text(json.dumps({"kinds": ["Pod"], "words": {}, "stories": {"it": rounds}} | keys))
    (scenario,) = read_script(path)
    return scenario.moves.args, scenario.counts


def parse_case(step: str, path: Path):
    path.write_text(f"one: [{step}]")
    return read_cases(path)["one"]


def parse_fault_options(name: str, _: Path):
    parse = build_parser("hunt", "serve").parse_args
    hunt = ["hunt", "--operator", "operator.py"]
    found = excluded_faults(parse([*hunt, "--faults", name]))
    if name in ("killed", "crash"):  # serve does not control the process of its client
        return found
    return (
        found,
        _random_fault_settings(parse(["serve", "--faults", name])),
        parse_fault(f"{name}@2:PUT */web"),
        FaultOptions(1, without=[name]).fate(),
    )


PARSERS = {
    SCENARIO: play_scenario,
    LITERAL: parse_literal,
    CLUSTER: parse_cluster_script,
    SCENE: lambda line, _: parse_scene(line, "scene"),
    KUBELET: lambda move, _: expand_scenario("it", {0: {move: None}}),
    CASE: parse_case,
    FAULT: parse_fault_options,
}


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "mine.yaml"


def synonyms_of(word: Word) -> dict[Notation, str]:
    return {notation: each for notation, each in word.stored.items() if each != word.standard}


@pytest.mark.parametrize(
    ("notation", "old", "new"),
    [(notation, *pair) for notation, pairs in EXAMPLES.items() for pair in pairs.items()],
)
def test_synonym_parses_like_its_standard_word(notation, old, new, path):
    assert PARSERS[notation](old, path) == PARSERS[notation](new, path)


@pytest.mark.parametrize("word", WORDS, ids=lambda word: word.standard)
def test_every_synonym_has_an_example(word):
    tokens = partial(re.findall, r"\w+")
    for notation, synonym in synonyms_of(word).items():
        assert any(
            synonym in tokens(old) and word.standard in tokens(new) and synonym not in tokens(new)
            for old, new in EXAMPLES[notation].items()
        ), (notation, synonym)


@pytest.mark.slow
def test_words_that_need_no_synonym_are_accepted(path):
    for word in words_of(SCENARIO):
        arguments = {"hold": "scheduler", "edit": "1", "jump": "1"}.get(word.standard, "")
        play_script(f"{word.standard} {arguments}")
    path.write_text(
        "- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}\n"
        "- {patch: ConfigMap/a, with: {}}\n"
        "- delete: ConfigMap/a\n"
    )
    assert len(read_operator_script(path, KubeConfig()).operations) == 3
    assert parse_literal("{delete: Pod a}", path)[1]["deletions"]
    assert snapshot_cases(["terminating"])[0][0]["metadata"]["deletionTimestamp"]
    assert parse_scene("delete Pod a; delay update a; release", "scene")
    assert expand_scenario("it", {0: {"crash": None}})["moves"] == [[0, "crash"]]


def manual_row(word: Word) -> str:
    synonyms = synonyms_of(word)
    notations = (
        f"{each.value} (`{synonyms[each]}`)" if each in synonyms else each.value
        for each in Notation
        if each in word.stored
    )
    return f"| {word.meaning} | `{word.standard}` | {', '.join(notations)} |"


def test_manual_has_the_table_of_words():
    text = (ROOT / "wavetank/selftest/conformance/README.md").read_text(encoding="utf-8")
    table = text.partition("| Meaning | Word |")[2].partition("\n\n")[0]
    assert table.splitlines()[2:] == list(map(manual_row, WORDS))


def test_colliding_words_keep_their_meaning(path):
    (line,) = parse_scene("hold bind a; hold Pod; release Pod; release; wait 3", "scene")["lines"]
    expected = [["hold", "bind", "a"], ["lag", "Pod"], ["deliver", "Pod"], ["release"], ["wait", 3]]
    assert line["moves"] == expected
    steps = parse_case("HOLD caches, hold caches, RELEASE, release caches", path)
    assert steps == [["HOLD caches"], ["LAG"], ["RELEASE"], ["FOLLOW"]]


def test_names_and_macros_are_not_translated(path):
    ((moves,),), counts = parse_cluster_script(
        "create Pod update; patch Pod terminating; hold",
        path,
        words={"hold": "DELETE Pod hold1"},
        counts=["update Job/status", "create Pod"],
    )
    heads = ["POST Pod update", "PATCH Pod terminating", "DELETE Pod hold1"]
    assert [head for head, _ in moves[1:]] == heads
    assert counts == ["change Job/status", "create Pod"]
    (move,) = expand_scenario("it", {0: {"restart": {}}})["moves"]
    assert move[:4] == [0, "POST", "Pod", "restart"]


@pytest.mark.parametrize(
    "text", ["Pod terminating", "web terminating", "delete Pod terminating", "hold get terminating"]
)
def test_scene_keeps_an_object_name_that_is_a_standard_word(text):
    (line,) = parse_scene(text, "scene")["lines"]
    assert line["said"] == text
    assert [move[2] for move in line["moves"]] == ["terminating"]


def test_scene_translates_the_arguments_of_a_macro():
    old, new = (parse_scene(f"try {word}", "scene") for word in ("deleting", "terminating"))
    assert old["lines"][0]["moves"] == new["lines"][0]["moves"]


@pytest.mark.parametrize(
    ("notation", "text", "where", "suggested"),
    [
        (SCENARIO, "delet", "unknown scenario command 'delet'", "delete"),
        (CLUSTER, "HOLDS Pod", "mine.yaml: scenario it: ", "hold"),
        (SCENE, "Node n1\nrefus bind a 500", "scene, line 2: ", "refuse_write"),
        (KUBELET, "DELET Pod a", "stories.yaml: it: second 0: ", "delete"),
        (CASE, "COMPAKT", "mine.yaml: one: ", "compact"),
        (FAULT, "los_answer", "--faults: unknown fault", "lose_answer"),
    ],
)
def test_unknown_word_is_offered_only_standard_words(notation, text, where, suggested, path):
    with pytest.raises((BadInput, ValueError), match=re.escape(where)) as error:
        PARSERS[notation](text, path)
    suggestions, _, choices = str(error.value).partition("did you mean")[2].partition("choose from")
    assert f"'{suggested}'" in suggestions
    standard = {word.standard for word in words_of(notation)}
    synonyms = {word.stored[notation] for word in words_of(notation)} - standard
    assert standard <= set(re.findall(r"\w+", choices))
    assert not synonyms & set(re.findall(r"\w+", suggestions + choices))


@pytest.mark.parametrize(
    ("notation", "text", "expected"),
    [
        (CASE, "hold pods/x", "`suspend_handler TEXT` pauses a request"),
        (CASE, "hold", "expected `hold caches`"),
        (CASE, "release pods/x", "`release caches`"),
        (CASE, "jump", "expected jump and a number of seconds"),
        (CASE, "jump far", "expected jump and a number of seconds"),
        (CASE, "settle 2", "found 'settle 2'"),
        (SCENE, "delay Pod", "invalid move in 'delay Pod'"),
        (LITERAL, "{patch: Pod a, with: {}, body: {}}", "the body is given twice"),
    ],
)
def test_standard_word_with_wrong_arguments_is_rejected(notation, text, expected, path):
    with pytest.raises((BadInput, ValueError), match=re.escape(expected)):
        PARSERS[notation](text, path)


@pytest.mark.costly
def test_shipped_scenes_match_their_recording():
    recording = ROOT / "tests/selftest/conformance/recorded/scenes_1.34.jsonl.gz"
    recorded = {scene["name"]: scene["lines"] for scene in read_scenes(recording)}
    for scene in bundled_scenes():
        for line, stored in zip(scene["lines"], recorded[scene["name"]], strict=True):
            assert line.items() <= stored.items()
