"""Corpus, configuration, script and history files have a version, which is 1 if it is absent."""

import json

import pytest

from tests.compat.fixtures import THIRD
from wavetank.core.errors import BadInput
from wavetank.core.histories.jepsen import read_history
from wavetank.engine.acceptance.config_file import read_config
from wavetank.programs.operators.script import read_script
from wavetank.programs.serve.cluster import load_cluster_config
from wavetank.search.walks.corpus import CORPUS_VERSION, read_corpus, write_corpus
from wavetank.selftest.etcd_faults.checker import check_history_file
from wavetank.selftest.etcd_faults.history import format_history

CONFIG = THIRD.file("snippets/check_1.yaml")
SCRIPT = THIRD.file("snippets/operators_1.yaml")
HISTORY = THIRD.file("histories/live-0.jsonl")
CORPUS = THIRD.file("corpus/raft-*")


def script_of(path):
    manifests = THIRD.glob("examples/operator/*.yaml").values()
    return read_script(path, load_cluster_config(list(map(str, manifests))))


def config_of(path):
    config = read_config(path)
    return config.namespace, config.fail_on, len(config.accept)


READERS = {
    "configuration": (CONFIG, config_of),
    "script": (SCRIPT, script_of),
    "corpus": (CORPUS, lambda path: read_corpus(path.parent, "raft")),
    "linearizable": (HISTORY, read_history),
    "live": (HISTORY, check_history_file),
}


def with_version(old, folder, version):
    """Write the data of an old file in today's form, and then replace its version."""
    path, text = folder / old.name, old.read_text()
    if old == CORPUS:
        write_corpus(folder, read_corpus(old.parent, "raft"))
        text = path.read_text().replace(f'"version": {CORPUS_VERSION}', '"version": 1', 1)
    elif old == HISTORY:
        text = format_history(list(map(json.loads, text.splitlines())))
    else:
        text = '"version": 1\n' + "operations:\n" * (old == SCRIPT) + text
    assert '"version": 1' in text[:60]
    path.write_text(text.replace('"version": 1', f'"version": {version}', 1))
    return path


@pytest.mark.parametrize("name", READERS)
def test_a_file_without_a_version_is_version_1(name, tmp_path):
    old, read = READERS[name]
    assert read(old) == read(with_version(old, tmp_path, 1))


def test_the_old_configuration_and_script_open_whole():
    assert config_of(CONFIG) == ("prod", "warning", 2)
    assert [each.method for each in script_of(SCRIPT).operations] == ["POST", "PATCH", "DELETE"]


@pytest.mark.parametrize("name", READERS)
@pytest.mark.parametrize(
    "version, message",
    [(9, "needs a newer wavetank"), ("true", "expected a number"), ('"1"', "remove the quotes")],
)
def test_another_version_is_rejected(name, version, message, tmp_path):
    old, read = READERS[name]
    with pytest.raises(BadInput, match=f"{old.name}.*{message}"):
        read(with_version(old, tmp_path, version))


def test_a_newer_corpus_is_not_overwritten(tmp_path):
    path = with_version(CORPUS, tmp_path, 9)
    before = path.read_bytes()
    with pytest.raises(BadInput):
        write_corpus(tmp_path, read_corpus(CORPUS.parent, "raft"))
    assert path.read_bytes() == before


def test_a_newer_history_is_rejected_as_a_json_array(tmp_path):
    path = with_version(HISTORY, tmp_path, 9)
    path.write_text(f"[{','.join(path.read_text().splitlines())}]")
    with pytest.raises(BadInput, match="needs a newer wavetank"):
        read_history(path)


def test_another_tools_version_field_is_not_a_format_version(tmp_path):
    path = tmp_path / "other.jsonl"
    path.write_text('{"process": 0, "type": "invoke", "f": "write", "value": 1, "version": 7}\n')
    assert len(read_history(path).operations) == 1
