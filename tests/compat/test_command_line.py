"""The commands, flags and JSON keys of earlier releases are still there."""

import argparse
import json
import shlex
import shutil

import pytest

from tests.compat.fixtures import EXHAUSTIVE, FIRST, RELEASES, frozen, label
from tests.compat.observe import key_paths
from wavetank import cli
from wavetank.plugin import plugin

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


@pytest.mark.parametrize("release", RELEASES, ids=label)
def test_pytest_has_its_options_and_fixtures(release, pytestconfig):
    old = frozen(release, "pytest")
    for option in old["options"]:
        pytestconfig.getoption(option)  # raises for an unknown one, as does getini
    for name in old["ini"]:
        pytestconfig.getini(name)
    assert all(hasattr(plugin, name) for name in old["fixtures"])
    assert set(old["profiles"]) <= set(plugin.HYPOTHESIS_PROFILES)


OUTPUTS = [
    pytest.param(release, row, id=f"{release.name}-{row['arguments'][:45]}")
    for release in (RELEASES if EXHAUSTIVE else RELEASES[-1:])
    for row in frozen(release, "json_outputs")
    if EXHAUSTIVE or not row["arguments"].startswith(SLOW)
]


@pytest.fixture(scope="module")
def copies(tmp_path_factory):
    folder = tmp_path_factory.mktemp("releases")
    for release in RELEASES:
        shutil.copytree(release, folder / release.name)
    return folder


@pytest.mark.slow
@pytest.mark.parametrize("release, old", OUTPUTS)
def test_a_json_output_has_all_its_keys(release, old, copies, monkeypatch, capsys):
    monkeypatch.chdir(copies / release.name)
    code = 1 if old["arguments"].startswith(CORRECTED) else old["exit_code"]
    assert cli.main(shlex.split(old["arguments"])) == code
    keys = key_paths(json.loads(capsys.readouterr().out))
    released = {
        key
        for each in RELEASES[: RELEASES.index(release) + 1]
        for row in frozen(each, "json_outputs")
        if row["arguments"] == old["arguments"]
        for key in row["keys"]
        if each != FIRST or not key.startswith(CHANGED_ENTRIES)
        if each == release or not key.startswith("$.requests.")  # each has its own history
    }
    assert released - keys == set()


@pytest.mark.parametrize(
    "mode, runner", [("--tour", "tour.run_tour"), ("--operator mine.py", "operator.hunt_operator")]
)
def test_plain_is_accepted_where_it_has_no_effect(mode, runner, monkeypatch, capsys):
    monkeypatch.setattr(f"wavetank.cli.{runner}", lambda *_: 0)
    assert cli.main(["hunt", *mode.split(), "--plain", "--no-save"]) == 0
    assert f"--plain has no effect with {mode.split()[0]}" in capsys.readouterr().err
