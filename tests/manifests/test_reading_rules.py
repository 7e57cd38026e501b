"""Scalars, warnings, encodings and limits of the manifest readers, and seeded property tests."""

import io
import json
from random import Random

import pytest
import yaml

from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.core.files.input_files import MAX_FILE_BYTES, read_stream
from wavetank.http_api.yaml_bodies import yaml_to_json
from wavetank.manifests import read_manifests
from wavetank.manifests.dump import read_dump
from wavetank.manifests.fast_parser import UnsupportedSyntax, parse_items
from wavetank.manifests.located_yaml import MAX_DOCUMENTS, parse_documents
from wavetank.manifests.read import read_manifests_text

HEAD = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: settings\n"
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web, labels: &labels {app: web}}
spec:
  nodeSelector: {<<: *labels}
  containers:
    - name: web
      image: "web:1"
      ports: [{containerPort: 80}]
      resources: {requests: {cpu: 0.5}}
"""


def read(text):
    return read_manifests_text([("a.yaml", text)])


def parsed(text):
    return [document.plain() for _, document in parse_documents(text, "a")]


@pytest.mark.parametrize("word", ["y", "N", "12345e6", "09", "0123456789", "0o644"])
def test_a_scalar_that_kubectl_converts_is_no_string(word):
    with pytest.raises(BadInput, match=r"line 6: data\.a: expected a string, .*quote it"):
        read(f"{HEAD}data:\n  a: {word}\n")
    assert json.loads(yaml_to_json(f"a: {word}"))["a"] != word


@pytest.mark.parametrize(
    ("data", "expected", "id"),
    [
        ("{a: first,\n  a: last}", {"a": "last"}, "duplicate-key"),
        ("{a: own,\n  <<: {a: merged}}", {"a": "merged"}, "merge-overrides-key"),
        ("{\n  on: x}", {"true": "x"}, "boolean-key"),
    ],
)
def test_a_surprising_mapping_is_read_with_a_warning(data, expected, id):
    manifests = read(f"{HEAD}data: {data}\n")
    assert dict(manifests.objects[0].data) == expected
    assert [(each.id, each.place.line) for each in manifests.warnings] == [(id, 6)]


def test_overriding_a_merged_field_is_no_warning():
    assert read(f"{HEAD}data: {{<<: {{a: merged}}, a: own}}\n").warnings == ()


def test_a_duplicate_json_key_is_a_warning():
    warnings = []
    ((_, document),) = parse_documents('{"a": 1,\n"a": 2}', "a.json", warnings.append)
    assert document.plain() == {"a": 2}
    assert str(warnings[0]).startswith("a.json: document 1, line 2: duplicate field 'a'")


def test_commands_print_each_warning_once_to_standard_error(tmp_path, capsys):
    (tmp_path / "a.yaml").write_text(POD + "kind: Pod\n")
    (tmp_path / "b.yaml").write_text(
        "{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {allocatable: {pods: '9'}}}"
    )
    main(["feasible", str(tmp_path), "--format", "json"])
    output = capsys.readouterr()
    assert output.err.count("line 11: duplicate field 'kind' replaces the one on line 2") == 1
    assert json.loads(output.out)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be", "utf-32-le"])
def test_a_byte_order_mark_selects_the_encoding(encoding, tmp_path, monkeypatch):
    content = f"\ufeff{HEAD}data:\n  a: é\n".replace("\n", "\r\n").encode(encoding)
    (tmp_path / "a.yaml").write_bytes(content)
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(content)))
    for path in (str(tmp_path), "-"):
        assert read_manifests([path]).objects[0].data["a"] == "é"
    assert read_dump([str(tmp_path)], large=0).objects[0].data["a"] == "é"


@pytest.mark.slow
def test_input_beyond_the_limits_is_refused_before_it_is_parsed(tmp_path):
    with (tmp_path / "a.yaml").open("wb") as file:
        file.truncate(MAX_FILE_BYTES + 1)
    with pytest.raises(BadInput, match="larger than the limit of 128 MiB"):
        read_manifests([str(tmp_path)])
    with pytest.raises(BadInput, match="larger than the limit"):
        read_stream(io.BytesIO(b"abc"), "standard input", 2)
    with pytest.raises(BadInput, match="more than the limit of 50,000 documents"):
        read("}" + "\n---" * (MAX_DOCUMENTS + 1))


def test_aliases_count_towards_the_nesting_limit():
    chain = "".join(f"a{n + 1}: &a{n + 1} {'[' * 60}*a{n}{']' * 60}\n" for n in range(40))
    for text in ("a0: &a0 1\n" + chain, "a: " + "[" * 100_000 + "]" * 100_000):
        with pytest.raises(BadInput, match=r"nested more than 100 levels|maximum nesting depth"):
            parsed(text)


WORDS = [
    "y",
    "on",
    "a-b",
    "1e-3",
    "0b-1",
    "09",
    "1.0",
    "null",
    "é🚀",
    "a: b",
    "x\ny\n",
    "",
    "#",
    "<<",
]


def random_value(random, depth=0):
    kind = random.randrange(3 if depth > 2 else 5)
    if kind == 3:
        return [random_value(random, depth + 1) for _ in range(random.randrange(3))]
    if kind == 4:
        return {key: random_value(random, depth + 1) for key in random.sample(WORDS, 2)}
    return random.choice(WORDS if kind else [None, True, -7, 2**62, 0.25])


@pytest.mark.parametrize("seed", range(3))
def test_written_data_is_read_back(seed):
    random = Random(seed)
    for _ in range(100):
        data = {"spec": random_value(random)}
        as_json = json.dumps(data, indent=random.choice([None, 1]), ensure_ascii=seed == 0)
        as_yaml = yaml.safe_dump(data, default_style='"', default_flow_style=seed == 0)
        assert parsed(as_json) == parsed(as_yaml) == [data]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_the_fast_parser_agrees_with_the_regular_one(seed):
    random, compared = Random(seed), 0
    for _ in range(100):
        fields = {key: random.choice(WORDS) for key in random.sample(WORDS[:7], 2)}
        text = yaml.safe_dump({"kind": "Thing", "spec": fields, "z": random_value(random)})
        text = text.replace("'", "") if random.random() < 0.5 else text
        try:
            fast = [item.data for item in parse_items(text)]
        except UnsupportedSyntax:
            continue
        assert fast == parsed(text), text
        compared += 1
    assert compared > 20


@pytest.mark.costly
@pytest.mark.parametrize("seed", range(3))
def test_a_damaged_manifest_is_read_or_refused_in_one_line(seed):
    random, refused = Random(seed), 0
    pieces = [*"{}[]:,-&*!|>'\"\n\t\0\x1b%?", "<<", "!!int ", "\n---\n", "\ufeff", "\ud800", *WORDS]
    for _ in range(200):
        at = random.randrange(len(POD))
        try:
            read(POD[:at] + random.choice(pieces) + POD[at + random.randrange(4) :])
        except BadInput as error:
            assert str(error).isprintable() and "line" in str(error)
            refused += 1
    assert 0 < refused < 200


@pytest.mark.parametrize(
    ("text", "hint"),
    [
        ("a:\n\tb: 1", "not tabs"),
        ("```yaml\na: 1", "code fence"),
        ("a:\xa01\nb: 2", "non-breaking space"),
        ('{"a": "\\ud83d\\ude80",\n}', "nor is it JSON: line"),
    ],
)
def test_a_syntax_error_names_its_likely_cause(text, hint):
    with pytest.raises(BadInput, match=hint):
        parsed(text)


def test_a_manifest_that_non_breaking_spaces_turn_into_a_string_says_so(tmp_path):
    (tmp_path / "a.yaml").write_text("apiVersion:\xa0v1\nkind:\xa0Pod\n", encoding="utf-8")
    with pytest.raises(BadInput, match=r"line 1: expected an object.*non-breaking space"):
        read_manifests([str(tmp_path / "a.yaml")])


def test_cluster_info_dump_may_end_with_kubectls_last_line(tmp_path):
    lists = (
        {"apiVersion": "v1", "kind": "ConfigMapList", "items": [{"metadata": {"name": name}}]}
        for name in ("a", "b")
    )
    logs = "==== START logs for container a of pod default/a ====\n{\n"
    logs += logs.replace("START", "END").removesuffix("{\n")
    text = "".join(f"{json.dumps(each)}\n{logs}" for each in lists)
    (tmp_path / "dump.txt").write_text(f"{text}Cluster info dumped to standard output\n")
    objects = read_manifests([str(tmp_path / "dump.txt")]).objects
    assert [each.metadata.name for each in objects] == ["a", "b"]


def test_dump_without_kinds_says_what_to_do(tmp_path):
    (tmp_path / "nodes.json").write_text('{"selfLink": "/api/v1/nodes", "Items": []}')
    with pytest.raises(BadInput, match="dump the cluster again"):
        read_manifests([str(tmp_path)])
