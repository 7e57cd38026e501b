"""Differential test: the YAML reader against real kubectl, which needs no cluster for this."""

import json
import os
import subprocess
from random import Random

import pytest

from tests.support.real_programs import require_kubectl, require_program
from wavetank.core.errors import BadInput
from wavetank.manifests.located_yaml import parse_documents, read_text

pytestmark = pytest.mark.slow

HEAD = "apiVersion: example.com/v1\nkind: Thing\nmetadata: {name: t}\n"
JSON_HEAD = '{"apiVersion": "example.com/v1", "kind": "Thing", "metadata": {"name": "t"}, "spec": '

SCALARS = """y Y n N yes yEs No ON off True tRUE ~ null Null nULL 12345e6 1e3 1E+3 1e-3 1e999 09 010
0123456789 0o644 0O17 0x1F 0X_f -0x10 0b101 -0b11 0b2 1_000 _1 1__ +1 -0 +.5 .5 5. 1.0 1.10 ._5 .5_5
1.2.3 22:22 1:30.5 2024-01-02 2024-01-02T03:04:05Z 9223372036854775807 -9223372036854775808 = <<
0xFFFFFFFFFFFFFFFFF 1e21 .e3 0. +-1 1e 100m 1Gi inf nan .Nan \u0663"""

FORMS = [
    "a: 1\nb: 2\na: 3",
    "a: {x: 1}\na: {z: 2}",
    "a: &a {x: 1, z: 2}\nb: {x: 3, <<: *a}\nc: {<<: *a, x: 3}",
    "a: &a {x: 1}\nb: &b {x: 2, z: 2}\nc: {<<: [*a, *b]}\nd: {<<: *a, <<: *b}",
    "a: &a {x: 1}\nb: {'<<': *a}\nc: {!!merge <<: *a}",
    "a: &v 1\nb: *v\nc: &v 2\nd: *v",
    "a: &v [&v 1, *v]\nb: *v",
    "&k key: 1\nb: {*k : 2}\nc: *k",
    "on: 1\nn: 2\n0x10: 3\n1.50: 4\n1e3: 5\n1e7: 6\n.inf: 7\n2024-01-02: 8\n'y': 9\n0.1: 0",
    "a: !!str 1\nb: !!int '2'\nc: !!float 3\nd: !!bool 'y'\ne: !!null ''\nf: !Ref 4\ng: ! 5",
    "a: !!binary aGk=\nb: !!set {x, z}\nc: !!timestamp 2024-01-02",
    "a: |+\n  x\n\nb: >-\n  x\n  z\nc: 'it''s'\nd: \"\\e\\u00e9\\x41\"\ne: x\n  z\nf:",
    "a: [x:z, 'q', {b: c}]\nb: http://x/#y # comment",
]

REFUSED = [
    "a: .inf",
    "~: 1",
    "[x]: 1",
    "a: *b",
    "a: &a [*a]",
    "a: !!int x",
    "a: {<<: 1}",
    "a: b: c",
    'a: é\nb: "x\\/z"',
]


def document(spec):
    return HEAD + "spec:\n" + "".join(f"  {line}\n" for line in spec.split("\n"))


FILES = {
    "forms": "---\n".join(map(document, FORMS)).encode(),
    "utf-16-le": ("\ufeff" + document("a: é")).replace("\n", "\r\n").encode("utf-16-le"),
    "utf-16-be": ("\ufeff" + document("a: é")).encode("utf-16-be"),
    "latin-1": document("a: é # é").encode("latin-1"),
    "concatenated with marks": f"\ufeff{HEAD}---\n\ufeff{HEAD}--- # note\n\n---\n{HEAD}".encode(),
    "anchor of another document": f"{document('a: &a 1')}---\n{document('a: *a')}".encode(),
    "text after a separator": f"{HEAD}--- {JSON_HEAD}1}}\n".encode(),
    "json": (JSON_HEAD + '{"a": "\\ud83d\\ude80\\/", "b": 1e3, "c": 1, "c": 2.0}}').encode() * 2,
    "backslash before a slash": document('a: "x\\\\/z"\nb: x\\/z').encode(),
    "directive": f"%YAML 1.1\n---\n{HEAD}".encode(),
    "directive without a separator": document("a: |\n  %YAML 1.1").encode(),
    "json and yaml": f"{JSON_HEAD}1}}\n---\n{HEAD}".encode(),
    **{spec: document(spec).encode() for spec in REFUSED},
}


def read_by_kubectl(path):
    """Return the objects as kubectl would send them, or None if it refuses the file."""
    kubectl = require_program("kubectl")
    command = [kubectl, "patch", "--local", "-f", path, "--type=merge", "-p", "{}", "-o", "json"]
    environment = {"KUBECONFIG": os.devnull, "HOME": str(path.parent)}
    done = subprocess.run(command, capture_output=True, env=environment, check=False)
    if done.returncode:
        return None
    return json.loads(b"[" + done.stdout.replace(b"\n}\n{", b"\n},\n{") + b"]")


def read_by_wavetank(path):
    try:
        documents = [found for _, found in parse_documents(read_text(path), path.name)]
    except BadInput:
        return None
    return None if any(any(d.not_json()) for d in documents) else [d.plain() for d in documents]


def canonical(value):
    """Return JSON text, in which 1, 1.0 and true differ."""
    return json.dumps(value, sort_keys=True)


@pytest.mark.costly
@pytest.mark.parametrize("name", FILES)
def test_a_file_is_read_as_kubectl_reads_it(name, tmp_path):
    if name == "json and yaml":
        require_kubectl(34)  # 1.32 refuses this file
    path = tmp_path / "input.yaml"
    path.write_bytes(FILES[name])
    assert canonical(read_by_wavetank(path)) == canonical(read_by_kubectl(path))


def test_scalars_are_read_as_kubectl_reads_them(tmp_path):
    random = Random(0)
    drawn = (
        "".join(random.choices("001179_.eExob+-", k=random.randint(2, 6))) for _ in range(3000)
    )
    scalars = [*SCALARS.split(), *drawn]
    path = tmp_path / "input.yaml"
    path.write_text(document("\n".join(f"- {each}" for each in scalars)), encoding="utf-8")
    ours, theirs = read_by_wavetank(path)[0]["spec"], read_by_kubectl(path)[0]["spec"]
    rows = zip(scalars, ours, theirs, strict=True)
    assert [row for row in rows if canonical(row[1]) != canonical(row[2])] == []
