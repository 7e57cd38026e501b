"""JSON manifests are read as JSON, including the forms that a YAML 1.1 parser misreads."""

import io
import json

import pytest

from wavetank.core.errors import BadInput
from wavetank.manifests.located_yaml import parse_documents
from wavetank.manifests.read import read_manifests, read_manifests_text

NOTE = "ship it \N{ROCKET}"
NODE = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1", "annotations": {"a": NOTE}}}


def parsed(text):
    return [document.plain() for _, document in parse_documents(text, "a.json")]


def test_manifest_with_a_surrogate_pair_escape():
    text = json.dumps(NODE, indent=2)
    assert r"\ud83d\ude80" in text
    (node,) = read_manifests_text([("a.json", text)]).objects
    assert node.metadata.annotations["a"] == NOTE


def test_json_with_a_byte_order_mark_on_standard_input(monkeypatch):
    stdin = io.TextIOWrapper(io.BytesIO(json.dumps(NODE).encode("utf-8-sig")))
    monkeypatch.setattr("sys.stdin", stdin)
    (node,) = read_manifests(["-"]).objects
    assert node.metadata.annotations["a"] == NOTE


@pytest.mark.parametrize(
    "text",
    [
        r'{"\uD83D\uDE80": "\\ud83d \" \/ \\", "]": "}"}',
        '{"a": "\x7f \x85 \x9f \u2028 \uffff"}',
        '{"a": [1e3, 1E-2, -0.5, 0, true, false, null, [], {}, "[", ""]}',
        '{\t"a"\r\n:\t1}',
        '{"' + "k" * 2000 + '": 1}',
    ],
    ids=["escapes", "unescaped characters", "scalars", "whitespace", "long key"],
)
def test_values_equal_those_of_the_json_module(text):
    assert parsed(text) == [json.loads(text)]


def test_a_lone_surrogate_becomes_the_replacement_character():
    assert parsed(r'{"a": "x\ud83dy"}') == [{"a": "x\ufffdy"}]


def test_concatenated_objects_keep_their_numbers_and_lines():
    documents = parse_documents('\n{"a": 1}\n{\n"b": [\n2,\n3]}', "a.json")
    assert [(number, each.line, each.line_of("b[1]")) for number, each in documents] == [
        (1, 2, 2),
        (2, 3, 6),
    ]


def test_a_yaml_flow_mapping_is_still_read():
    assert parsed('{"a": b}  # not JSON') == [{"a": "b"}]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('{"a": ' + "[" * 200 + "]" * 200 + "}", "nested more than 100 levels deep"),
        (json.dumps(NODE)[:-1] + ', "spec": 1e999}', "expected a valid JSON number, found 1e999"),
    ],
    ids=["depth", "overflow"],
)
def test_invalid_input_is_rejected(text, message):
    with pytest.raises(BadInput, match=message):
        read_manifests_text([("a.json", text)])
