"""Patches, printed commands and output, on an imitation of Windows."""

import _pyio
import io
import os
import shlex
import subprocess
import sys
from pathlib import PureWindowsPath
from types import SimpleNamespace

import pytest

from tests.support.apart import run_in_fork
from tests.support.windows import imitate_windows
from wavetank.checks import formats
from wavetank.cli import main, terminal
from wavetank.core import platforms
from wavetank.core.files.bundled_files import catalogue_traces
from wavetank.core.platforms import quote_argument, quote_path, use_utf8_output
from wavetank.core.traces.trace_file import read_trace
from wavetank.manifests import read_manifests
from wavetank.manifests.fixes.diffs import format_header, format_hunks
from wavetank.manifests.fixes.edits import Edit
from wavetank.manifests.fixes.patches import build_patch
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.report import patch_file
from wavetank.report.patch_file import apply_command, save_patch
from wavetank.report.terminal import replay_command

TRACE = min(catalogue_traces("raft"), key=lambda each: each.stat().st_size)


@pytest.fixture
def windows(monkeypatch, tmp_path):
    imitate_windows(monkeypatch, tmp_path, "C:\\shop")


@pytest.fixture
def windows_shell(monkeypatch):
    """The commands and streams of Windows, with the paths of this system."""
    imitation = SimpleNamespace(**vars(os) | {"name": "nt", "linesep": "\r\n"})
    for module in (platforms, patch_file, terminal):
        monkeypatch.setattr(module, "os", imitation)


@pytest.mark.parametrize(
    ("name", "header"),
    [
        ("k8s/web.yaml", "./k8s/web.yaml"),
        ("my app/web.yaml", "./my app/web.yaml\t"),
        ("(eu)/größe's.yaml", "./(eu)/größe's.yaml"),
        ("a\tb\n.yaml", '"./a\\011b\\012.yaml"'),
        ("a \x1b.yaml", '"./a \\033.yaml"'),
    ],
)
def test_a_header_quotes_only_control_characters(name, header):
    assert format_header(name) == [f"--- {header}", f"+++ {header}"]


@pytest.mark.slow
@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
@pytest.mark.parametrize("system", ["posix", "nt"])
def test_the_printed_command_applies_a_saved_patch(
    request, monkeypatch, tmp_path, system, line_end
):
    """Git has the defaults of Windows, and works in a folder that is named like the file's."""
    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    subprocess.run(["git", "-C", tmp_path, "config", "core.autocrlf", "true"], check=True)
    folder = tmp_path / "my app"
    file = folder / "my app" / 'w"é\\b (eu).yaml'
    file.parent.mkdir(parents=True)
    old, new = (f"a: 1{line_end}b: {value}{line_end}" for value in (1, 2))
    file.write_bytes(old.encode())
    patch = tmp_path / "my traces" / "fixes.patch"
    diff = [*format_header(f"my app/{file.name}"), *format_hunks(old, new, ())]
    with monkeypatch.context() as text_mode:
        text_mode.setattr("io.open", _pyio.open)  # the one in C ignores os.linesep
        text_mode.setattr("os.linesep", "\r\n")
        assert save_patch(patch.parent, diff) == (patch, [])
    if system == "nt":
        request.getfixturevalue("windows_shell")
    subprocess.run(apply_command(patch, folder), shell=True, check=True, capture_output=True)
    assert file.read_bytes() == new.encode()


def test_the_command_that_applies_a_patch_suits_cmd_and_powershell(windows):
    patch = patch_file.Path("my traces\\fixes.patch")
    apply = "-c core.autocrlf=false apply -p1 --unidiff-zero"
    assert apply_command(patch, None) == f'git {apply} "my traces/fixes.patch"'
    elsewhere = apply_command(patch, PureWindowsPath("D:\\k8s"))
    assert elsewhere == f'git -C D:/k8s {apply} "C:/shop/my traces/fixes.patch"'
    assert apply_command(None, None) == f"git {apply} -"
    assert terminal.wrap_line(f"  apply: {elsewhere}", 40) == f"  apply: {elsewhere}"


@pytest.mark.parametrize(
    ("argument", "quoted"),
    [
        ("größe/a.json", "größe/a.json"),
        ("", '""'),
        ("bob's app", '"bob\'s app"'),
        ("a,b&c", '"a,b&c"'),
        ("my app\\", '"my app\\\\"'),
        ('test[a"b]', '"test[a""b]"'),
        ("$(calc).yaml", '"`$(calc).yaml"'),
    ],
)
def test_an_argument_gets_double_quotes_only_on_windows(request, argument, quoted):
    assert quote_argument(argument) == shlex.quote(argument)
    request.getfixturevalue("windows_shell")
    assert quote_argument(argument) == quoted


def test_a_path_in_a_command_has_slashes(windows):
    assert quote_path("D:\\traces\\a.json") == "D:/traces/a.json"


@pytest.mark.slow
def test_replay_expands_wildcards_only_on_windows(request, wavetank, tmp_path):
    (tmp_path / "[old]").mkdir()
    for name in ("a.json", "b.json"):
        (tmp_path / "[old]" / name).write_bytes(TRACE.read_bytes())
    assert wavetank("replay", "[old]/*.json").returncode == 2
    request.getfixturevalue("windows_shell")
    assert "2 traces: 2 violated" in wavetank("replay", "[old]/*.json").stdout
    assert "*.jsn: no file matches this pattern" in wavetank("replay", "*.jsn").stderr


def test_the_replay_command_has_double_quotes(windows_shell, tmp_path):
    trace = read_trace(TRACE)
    command = replay_command(trace, tmp_path / "my traces/a.json", tmp_path)
    assert command == 'wavetank replay "my traces/a.json"'


@pytest.mark.slow
@pytest.mark.parametrize("program", ["wavetank", "pytest"])
def test_both_programs_write_utf8_to_a_file(windows_shell, monkeypatch, tmp_path, program):
    monkeypatch.delenv("PYTHONIOENCODING", raising=False)

    def run():
        sys.stdout = sys.stderr = (tmp_path / "output").open("w", encoding="cp1252")
        code = main(["replay", "日本"]) if program == "wavetank" else pytest.main(["-s", "日本"])
        sys.stdout.flush()
        return code

    run_in_fork(run, tmp_path)
    assert "日本" in (tmp_path / "output").read_text(encoding="utf-8")


def test_redirected_output_is_utf8_and_keeps_the_line_ends_of_a_diff(windows_shell, monkeypatch):
    monkeypatch.delenv("PYTHONIOENCODING", raising=False)
    file = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(file, "cp1252", newline="\r\n"))
    monkeypatch.setattr(sys, "stderr", None)
    use_utf8_output()
    terminal.print_diff("+++ ./日本.yaml\n+a\rb\r\n+c\r")
    assert file.getvalue().decode() == "+++ ./日本.yaml\n+a\\x0db\r\n+c\r\n"


@pytest.mark.parametrize(
    ("file", "uri"),
    [("k8s\\a b.yaml", "k8s/a%20b.yaml"), ("D:\\k8s\\a b.yaml", "file:///D:/k8s/a%20b.yaml")],
)
@pytest.mark.filterwarnings("ignore:pathlib.PurePath.as_uri:DeprecationWarning")
def test_sarif_names_a_file_on_any_drive(windows, file, uri):
    root = PureWindowsPath("C:\\shop")
    location = formats._sarif_location(SourceLocation(file, 1, 1), root, lambda _: [])
    assert location["artifactLocation"] == {"uri": uri}


@pytest.mark.slow
def test_a_diff_stays_on_one_drive(monkeypatch, tmp_path):
    for name in "CD":
        (tmp_path / name).mkdir()
        pod = f"metadata:\n  name: {name.lower()}\nspec:\n  containers: [{{name: a, image: a}}]\n"
        (tmp_path / name / "pod.yaml").write_text(f"apiVersion: v1\nkind: Pod\n{pod}")
    read_manifests([str(tmp_path)])  # imports the readers
    imitate_windows(monkeypatch, tmp_path, "C:\\")
    manifests = read_manifests(["C:\\pod.yaml", "D:\\pod.yaml"])
    titles = ("Pod default/c", "Pod default/d")
    patch = build_patch((manifests, e, [Edit(e, "spec.hostname", "a")]) for e in titles)
    assert list(patch.texts) == ["C:\\pod.yaml"]
    assert [each.title for each in patch.objects] == ["Pod default/d"]
