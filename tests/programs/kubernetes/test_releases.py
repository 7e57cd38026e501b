"""Finding a release's binaries, and installing them with a fake installer."""

import json
import pickle
import shutil
from pathlib import Path

import pytest

from tests.support.real_programs import require_control_plane
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.programs.kubernetes import releases
from wavetank.programs.kubernetes.releases import find_release

NAMES = "kube-controller-manager", "kube-scheduler"
VERSIONS = "1.23.6", "1.34.3", "1.32.10", "1.32.2", "1.32.2", "1.24.3", "1.35.0rc1"

INSTALLER = """
PATH={path}
echo "$@" >> {calls}
[ "$1" = search ] && exec echo '{answer}'
for last; do :; done
mkdir "$5/bin"
for name in kube-controller-manager kube-scheduler; do
    printf '#!/bin/sh\\necho Kubernetes v%s\\n' "${{last#*==}}" > "$5/bin/$name"
    chmod +x "$5/bin/$name"
    {after_first_file}
done
"""


def write_script(path, body):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{body}\n")
    path.chmod(0o755)


def write_release(folder, version="v1.34.3"):
    for name in NAMES:
        write_script(folder / name, f"echo Kubernetes {version}")


@pytest.mark.parametrize("named", ["k8s", "k8s/bin"])
def test_a_release_is_found_in_a_folder_or_its_bin(tmp_path, monkeypatch, named):
    write_release(tmp_path / "k8s/bin")
    monkeypatch.chdir(tmp_path)
    release = find_release(named)
    assert (release.folder, release.version, release.minor) == (tmp_path / named, "1.34.3", 34)
    assert release.controller_manager == tmp_path / "k8s/bin/kube-controller-manager"
    assert release.scheduler == tmp_path / "k8s/bin/kube-scheduler"
    assert {pickle.loads(pickle.dumps(release))} == {release}


@pytest.mark.parametrize(
    ("printed", "version"),
    [("v1.24.3-dirty", "1.24.3"), ("v1.31.4+k3s1", "1.31.4"), ("v1.36.0-rc.1.5+ab", "1.36.0-rc.1")],
)
def test_a_build_suffix_is_not_part_of_the_version(tmp_path, printed, version):
    write_release(tmp_path, printed)
    assert find_release(tmp_path).version == version


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (lambda file: shutil.rmtree(file.parent), "does not exist.*install-kubernetes"),
        (Path.unlink, "has no kube-scheduler; `wavetank install-kubernetes`"),
        (lambda file: file.chmod(0o644), "kube-scheduler is not executable; run `chmod"),
        (lambda file: file.write_bytes(b"\0"), "Exec format error.*for this machine"),
        (lambda file: write_script(file, "exit 3"), "exited with code 3"),
        (lambda file: write_script(file, "echo Kubernetes v0.0.0-master"), "printed 'Kub.*v0.0.0"),
        (lambda file: write_script(file, "echo Kubernetes v1.34.2"), "1.34.3 but .* 1.34.2"),
        (lambda file: write_release(file.parent, "v1.23.6"), "1.23.6, but 1.24 or later"),
    ],
)
def test_an_unusable_release_gets_one_error(tmp_path, damage, message):
    write_release(tmp_path / "k8s")
    damage(tmp_path / "k8s/kube-scheduler")
    with pytest.raises(BadInput, match=message):
        find_release(tmp_path / "k8s")


def test_a_program_that_hangs_is_an_error(tmp_path, monkeypatch):
    monkeypatch.setattr(releases, "VERSION_TIMEOUT_SECONDS", 0.05)
    for name in NAMES:
        write_script(tmp_path / name, "exec sleep 600")
    with pytest.raises(BadInput, match="did not finish"):
        find_release(tmp_path)


@pytest.mark.slow
def test_the_real_binaries_are_a_release():
    assert find_release(require_control_plane()).minor >= 24


@pytest.fixture
def installer(tmp_path, monkeypatch):
    """Return a function that makes a fake installer the only one, and returns its call log."""
    path = Path(shutil.which("mkdir")).parent
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path / "tools"))
    for name in ("MAMBA_EXE", "CONDA_EXE"):
        monkeypatch.delenv(name, raising=False)

    def write(name="micromamba", versions=VERSIONS, after_first_file=""):
        found = [{"version": each} for each in versions]
        answer = {"kubernetes-server": found} if name == "conda" else {"result": {"pkgs": found}}
        calls = tmp_path / "calls"
        script = INSTALLER.format(
            path=path, calls=calls, answer=json.dumps(answer), after_first_file=after_first_file
        )
        write_script(tmp_path / "tools" / name, script)
        return calls

    return write


@pytest.mark.parametrize("name", ["micromamba", "mamba", "conda"])
def test_the_newest_release_is_installed_from_conda_forge_only(installer, capsys, name):
    calls = installer(name)
    assert main(["install-kubernetes"]) == 0
    assert capsys.readouterr().out.splitlines()[-1] == "wavetank hunt --real kubernetes-1.34.3"
    assert find_release("kubernetes-1.34.3").version == "1.34.3"
    assert calls.read_text().count("--override-channels --channel conda-forge ") == 2


@pytest.mark.parametrize(("wanted", "version"), [("1.32", "1.32.10"), ("v1.32.2", "1.32.2")])
def test_a_chosen_release_is_installed_once(installer, capsys, wanted, version):
    calls = installer()
    Path("my k8s").mkdir()
    for _ in range(2):
        assert main(["install-kubernetes", wanted, "--into", "my k8s"]) == 0
        assert capsys.readouterr().out.endswith("wavetank hunt --real 'my k8s'\n")
    assert find_release("my k8s").version == version
    assert calls.read_text().count("install --yes") == 1


@pytest.mark.parametrize("wanted", ["1.3", "1.23.6", "1.32.1", "newest", ""])
def test_unknown_version_lists_the_available_versions(installer, capsys, wanted):
    installer()
    assert main(["install-kubernetes", wanted]) == 2
    assert capsys.readouterr().err.endswith("choose from: 1.24.3, 1.32.2, 1.32.10, 1.34.3\n")


def test_a_missing_installer_and_a_failed_search_are_errors(installer, capsys):
    assert main(["install-kubernetes"]) == 2
    assert "install micromamba" in capsys.readouterr().err
    installer(versions=())
    assert main(["install-kubernetes"]) == 2
    assert "check the network" in capsys.readouterr().err


@pytest.mark.parametrize("into", ["notes", "notes/file", "notes/file/below", "old"])
def test_other_content_is_never_overwritten(installer, capsys, into):
    calls = installer()
    write_script(Path("notes/file"), "mine")
    write_release(Path("old/bin"), "v1.24.3")
    assert main(["install-kubernetes", "--into", into]) == 2
    assert "choose another folder with --into" in capsys.readouterr().err
    assert "install --yes" not in calls.read_text()
    assert "mine" in Path("notes/file").read_text() and find_release("old").minor == 24


@pytest.mark.parametrize("existed", [False, True])
def test_failed_installation_leaves_the_folder_unchanged(installer, capsys, existed):
    installer(after_first_file="echo no space left >&2; exit 1")
    folder = Path("k8s")
    if existed:
        folder.mkdir()
    assert main(["install-kubernetes", "--into", "k8s"]) == 2
    assert "no space left" in capsys.readouterr().err
    assert (folder.exists(), list(folder.glob("*"))) == (existed, [])
