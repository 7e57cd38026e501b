"""The commands, flags and JSON keys of earlier releases are still there."""

import argparse
import json
import shlex
from functools import cache

import pytest
from tests.compat.observe import key_paths

from tests.compat.fixtures import EXHAUSTIVE, FIRST, RELEASES, distinct_releases, frozen, label
from tests.compat.release_store import group_by_content
from wavetank import cli
from wavetank.plugin import plugin
from wavetank.selftest.mutants.campaign import MODELS_BY_PATH

SLOW = ("bench mutants", "hunt --operator", "conform etcd --requests", "check examples/broken")

CHANGED_ENTRIES = ("$.actions.", "$.ignored_fields.")
"""Maps whose entries c07ea808 had already changed from those of 07ac9cd9.

It counts actions by their name in traces instead of their class, and reads more manifest fields.
"""

CORRECTED = "hunt --operator examples/operator/tidy.py"
"""That example does not recreate a deleted child, which earlier releases did not notice."""


def subcommands(parser):
    actions = (a for a in parser._actions if isinstance(a, argparse._SubParsersAction))
    return next((action.choices for action in actions), {})


@pytest.mark.slow
@pytest.mark.parametrize("release", RELEASES, ids=label)
def test_every_command_accepts_its_flags(release):
    top = cli.build_parser(*cli.COMMANDS)
    for command, old in frozen(release, "commands").items():
        parser = top
        for word in command.split():
            parser = subcommands(parser)[word]
        positional = list(old["positional"])
        if positional and positional[0].get("choices"):  # `bench defects` is a subcommand now
            (word,) = positional.pop(0)["choices"]
            parser = subcommands(parser)[word]
        assert len([a for a in parser._actions if not a.option_strings]) >= len(positional)
        for flag, was in old["flags"].items():
            action = parser._option_string_actions.get(flag)
            assert action is not None, f"{command} {flag}"
            assert (action.nargs != 0) == was["takes_value"], f"{command} {flag}"
            if action.choices is not None:  # argparse converts a value before it looks it up
                assert set(map(action.type or str, was["choices"])) <= set(action.choices)


@pytest.mark.parametrize("release", distinct_releases(RELEASES, "pytest.json"), ids=label)
def test_pytest_has_its_options_and_fixtures(release, pytestconfig):
    old = frozen(release, "pytest")
    for option in old["options"]:
        pytestconfig.getoption(option)  # raises for an unknown one, as does getini
    for name in old["ini"]:
        pytestconfig.getini(name)
    assert all(hasattr(plugin, name) for name in old["fixtures"])
    assert set(old["profiles"]) <= set(plugin.HYPOTHESIS_PROFILES)


OUTPUTS = {
    release: {row["arguments"]: row for row in frozen(release, "json_outputs")}
    for release in RELEASES
}


def distinct_commands():
    """Yield each command line with the releases that give it the same input files."""
    for arguments in dict.fromkeys(each for rows in OUTPUTS.values() for each in rows):
        releases = [release for release in RELEASES if arguments in OUTPUTS[release]]
        inputs = [f"{word}*" for word in shlex.split(arguments) if "/" in word]
        for group in group_by_content(releases, *inputs):
            is_sampled = RELEASES[-1] in group and not arguments.startswith(SLOW)
            if EXHAUSTIVE or is_sampled:
                yield pytest.param(group, arguments, id=f"{group[-1].name}-{arguments[:45]}")


@pytest.fixture(scope="module")
def folder_of(tmp_path_factory):
    """``folder_of(release)``: the release's complete folder, in which commands may write."""
    return cache(lambda release: release.unpack(tmp_path_factory.mktemp(release.name)))


@pytest.mark.slow
@pytest.mark.parametrize("releases, arguments", list(distinct_commands()))
def test_a_json_output_has_all_its_keys(releases, arguments, folder_of, monkeypatch, capsys):
    monkeypatch.setitem(MODELS_BY_PATH, "model/raft/", ("raft",))  # trials in etcd add no key
    latest = releases[-1]
    monkeypatch.chdir(folder_of(latest))
    codes = {OUTPUTS[release][arguments]["exit_code"] for release in releases}
    assert {cli.main(shlex.split(arguments))} == ({1} if arguments.startswith(CORRECTED) else codes)
    keys = key_paths(json.loads(capsys.readouterr().out))
    released = {
        key
        for each in RELEASES[: RELEASES.index(latest) + 1]
        if arguments in OUTPUTS[each]
        for key in OUTPUTS[each][arguments]["keys"]
        if each != FIRST or not key.startswith(CHANGED_ENTRIES)
        if each in releases or not key.startswith("$.requests.")  # each has its own history
    }
    assert released - keys == set()


@pytest.mark.parametrize(
    "mode, runner", [("--tour", "tour.run_tour"), ("--operator mine.py", "operator.hunt_operator")]
)
def test_plain_is_accepted_where_it_has_no_effect(mode, runner, monkeypatch, capsys):
    monkeypatch.setattr(f"wavetank.cli.{runner}", lambda *_: 0)
    assert cli.main(["hunt", *mode.split(), "--plain", "--no-save"]) == 0
    assert f"--plain has no effect with {mode.split()[0]}" in capsys.readouterr().err
