"""wavetank deletes or replaces no file that a user has edited."""

import json
import shutil
from pathlib import Path

import pytest

from tests.support.paths import ROOT
from wavetank.cli import main
from wavetank.core.files.own_files import delete_if_unedited, is_unedited, save_own_file
from wavetank.report.patch_file import save_patch

EDITS = {
    "line added": lambda content: content + b"mine\n",
    "text changed": lambda content: content.replace(b"one", b"two"),
    "line ends changed": lambda content: content.replace(b"\n", b"\r\n"),
    "checksum removed": lambda content: b"one\n",
    "emptied": lambda content: b"",
}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("edit", EDITS)
@pytest.mark.parametrize("suffix", [".patch", ".html", ".mmd", ".json", ".itf.json"])
def test_an_edited_file_is_neither_replaced_nor_deleted(suffix, edit):
    text = '{"one": 1}\n' if suffix.endswith("json") else "one\n"
    path = Path(f"a.b{suffix}")
    assert save_own_file(path, text) == save_own_file(path, text) == path
    edited = EDITS[edit](path.read_bytes())
    path.write_bytes(edited)
    assert save_own_file(path, text) == save_own_file(path, text) == Path(f"a.b-2{suffix}")
    for each in list(Path().iterdir()):
        delete_if_unedited(each)
    assert [each.read_bytes() for each in Path().iterdir()] == [edited]


def test_a_copy_a_link_and_a_folder_are_the_users():
    path = save_own_file(Path("kept/a.patch"), "one\n")
    Path("a.patch").symlink_to(path)
    shutil.copy(path, "a-2.patch")
    Path("a-3.patch").mkdir()
    assert save_own_file(Path("a.patch"), "two\n") == Path("a-4.patch")
    assert is_unedited(path)


def test_the_patch_of_an_earlier_release_stays():
    earlier = ROOT / "tests/compat/releases/383a31e5/machine_traces/fixes.patch"
    shutil.copy(earlier, ".")
    assert save_patch(Path(), ["diff"])[0] == Path("fixes-2.patch")
    assert save_patch(Path(), []) == (None, [])
    assert [each.read_bytes() for each in Path().iterdir()] == [earlier.read_bytes()]


@pytest.mark.slow
@pytest.mark.parametrize(("form", "suffix"), [("html", ".html"), ("itf", ".itf.json")])
def test_show_keeps_an_edited_file_unless_it_is_named(form, suffix, capsys):
    shutil.copy(next(ROOT.glob("traces/raft-R2-*.json")), "a.json")
    command = ["show", "a.json", "--format", form]
    assert main(command) == 0
    path = Path(f"a{suffix}")
    edited = path.read_text() + "\n"
    assert form == "html" or json.loads(edited)["states"]
    path.write_text(edited)
    assert main(command) == 0
    assert f"a-2{suffix}: " in capsys.readouterr().out
    assert path.read_text() == edited
    assert main([*command, "-o", str(path)]) == 0
    assert path.read_text() != edited


@pytest.mark.slow
@pytest.mark.parametrize(("checked", "summary"), [(".", "web.yaml"), ("rendered", "./rendered")])
def test_a_summary_replaces_no_input(checked, summary, capsys):
    Path(summary).write_text("mine")
    assert main(["check", checked, "--summary", summary]) == 2
    assert "would replace an input" in capsys.readouterr().err
    assert Path(summary).read_text() == "mine"


@pytest.mark.slow
def test_a_recording_does_not_replace_the_one_that_is_repeated(capsys):
    assert main(["serve", "--record", "a.json", "--", "true"]) == 0
    assert main(["serve", "--again", "a.json", "--record", "./a.json", "--", "true"]) == 2
    assert "would replace the recording" in capsys.readouterr().err
