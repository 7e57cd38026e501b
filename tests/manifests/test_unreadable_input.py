"""Input that must not be skipped silently, and input that is readable although it looks odd."""

import os

import pytest

from wavetank.core.errors import BadInput
from wavetank.core.output.safe_text import escape_output
from wavetank.engine.acceptance.config_file import read_config
from wavetank.manifests.documents import split_documents
from wavetank.manifests.read import read_documents, read_manifests, read_manifests_text

CONFIG = "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\n"


def read_kind(api_version, kind):
    text = f"apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: a}}\n"
    return read_manifests_text([("a.yaml", text)])


@pytest.mark.parametrize(
    ("api_version", "kind", "fix"),
    [
        ("policies/v1", "PodDisruptionBudget", "use policy/v1"),
        ("apps/v2", "Deployment", "use apps/v1"),
        ("core/v1", "Service", "use v1"),
        ("rbac.k8s.io/v1", "Role", "use rbac.authorization.k8s.io/v1"),
        ("networking.k8.io/v1", "Ingress", "use networking.k8s.io/v1"),
        ("example/v1", "Website", "contains a dot"),
    ],
)
def test_an_api_group_that_no_cluster_serves_is_an_error(api_version, kind, fix):
    with pytest.raises(BadInput, match=f"line 1: apiVersion: no matches for kind .*{fix}"):
        read_kind(api_version, kind)


def test_a_custom_kind_may_have_the_name_of_a_built_in_one():
    assert read_kind("serving.knative.dev/v1", "Service").skipped


def test_a_sops_secret_has_its_name_and_keys():
    text = "apiVersion: v1\nkind: Secret\nmetadata: {name: a}\ndata: {K: 'ENC[AES]'}\nsops: {a: b}"
    (secret,) = read_manifests_text([("a.yaml", text)]).objects
    assert list(secret.data) == ["K"]


def test_every_invalid_document_is_listed_and_the_rest_is_read():
    text = CONFIG % "A" + CONFIG % "b" + CONFIG % "C"
    found = read_documents(list(split_documents("a.yaml", text)), keep_going=True)
    assert [obj.metadata.name for obj in found.objects] == ["b"]
    assert [each.place.line for each in found.unread] == [4, 12]


def test_a_linked_directory_is_read_once_and_a_dangling_link_is_an_error(tmp_path):
    for name in ("k8s", "shared"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "a.yaml").write_text(CONFIG % name)
        (tmp_path / "k8s" / f"to-{name}").symlink_to(tmp_path / name)
    assert len(read_manifests([str(tmp_path / "k8s")]).objects) == 2
    (tmp_path / "k8s/pdb.yaml").symlink_to("gone.yaml")
    with pytest.raises(BadInput, match=r"pdb.yaml: cannot be read"):
        read_manifests([str(tmp_path / "k8s")])


def test_an_unreadable_directory_is_an_error(tmp_path, monkeypatch):
    (tmp_path / "locked").mkdir()
    (tmp_path / "a.yaml").write_text(CONFIG % "a")
    listdir = os.listdir

    def refuse(path):  # root may read any directory
        if path.endswith("locked"):
            raise PermissionError(13, "Permission denied")
        return listdir(path)

    monkeypatch.setattr(os, "listdir", refuse)
    with pytest.raises(BadInput, match="locked: cannot be read: Permission denied"):
        read_manifests([str(tmp_path)])


def test_a_bad_namespace_is_blamed_on_the_configuration_file(tmp_path):
    (tmp_path / "c.yaml").write_text("fail-on: error\nnamespace: Prod\n")
    with pytest.raises(BadInput, match=r"c.yaml: line 2: namespace 'Prod'"):
        read_config(tmp_path / "c.yaml")


def test_text_is_never_a_command_for_a_ci_runner():
    text = escape_output("a\n \xa0::error::x\nb ##[error]y fd00::1")
    assert text == "a\n \xa0\\x3a:error::x\nb ##\\x5berror]y fd00::1"
