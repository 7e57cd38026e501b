"""Generates ``wavetank/http_api/protobuf_numbers.py``: Kubernetes' protobuf field numbers.

The published OpenAPI schema does not include them, but Go binaries do: each struct field keeps its
tag (``protobuf:"bytes,2,opt,name=spec"``) for reflection. Put a kubectl on PATH that is at least as
new as the schema, which that of ``make programs`` is not. Then run ``python
tools/protobuf_tables.py KUBE-APISERVER``. The argument is the path of a kube-apiserver binary, for
the types that kubectl lacks.

The script reads the binary's ``.typelink`` section, which lists the types available to reflection,
and the struct descriptors in ``.rodata`` (Go's internal/abi/type.go defines their layout).
"""

from __future__ import annotations

import re
import shutil
import struct
import sys
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path

from wavetank.model.api.schema import openapi
lazy from wavetank.model.api.kind_table import KIND_TABLE

TARGET = Path(__file__).parents[1] / "wavetank/http_api/protobuf_numbers.py"
PACKAGES = {
    "k8s.io/apimachinery/pkg/apis/meta/v1": "meta/v1",
    "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1": "apiextensions/v1",
    "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1": "apiregistration/v1",
    "k8s.io/apimachinery/pkg/runtime": "runtime",
    "k8s.io/apimachinery/pkg/api/resource": "resource",
    "k8s.io/apimachinery/pkg/util/intstr": "intstr",
}
LEAVES = {
    "meta/v1/Time": "time",
    "meta/v1/MicroTime": "micro",
    "meta/v1/FieldsV1": "any",
    "runtime/RawExtension": "any",
    "apiextensions/v1/JSON": "any",
    "apiextensions/v1/CustomResourceSubresourceStatus": "empty",
    "resource/Quantity": "quantity",
    "intstr/IntOrString": "intstr",
}
ALSO = [
    "authentication/v1/SelfSubjectReview",
    "authentication/v1/TokenRequest",
    "authentication/v1/TokenReview",
    "authorization/v1/LocalSubjectAccessReview",
    "authorization/v1/SelfSubjectAccessReview",
    "authorization/v1/SelfSubjectRulesReview",
    "authorization/v1/SubjectAccessReview",
    "autoscaling/v1/Scale",
    "core/v1/Binding",
    "meta/v1/DeleteOptions",
    "policy/v1/Eviction",
]
"""Request types that are not stored objects, and so are not among the schema tables' kinds."""

POINTER, STRUCT, SLICE, MAP = 22, 25, 23, 21
KINDS = {1: "bool", 2: "int32", 3: "int32", 4: "int32", 5: "int32", 6: "int64", 8: "int32"}
KINDS |= {10: "int32", 14: "number", 24: "string"}
TAG = re.compile(r'protobuf:"[^,"]*,(\d+)(?:,[^"]*name=([^,"]+))?')


JSON_NAME = re.compile(r'json:"([^",]+)')


class Program:
    """A reader for the type metadata in a Go binary. Addresses are runtime addresses."""

    def __init__(self, path: Path) -> None:
        self.content = path.read_bytes()
        self.types, self._at, _ = self._section(
            ".data.rel.ro" if ".data.rel.ro.typelink" in self._sections else ".rodata"
        )

    @cached_property
    def _sections(self) -> dict[str, tuple[int, int, int]]:
        """The address, file offset and size of each section, by name (64-bit ELF)."""
        (start,) = struct.unpack_from("<Q", self.content, 40)
        size, count, names = struct.unpack_from("<HHH", self.content, 58)
        heads = [
            struct.unpack_from("<IIQQQQ", self.content, start + size * n) for n in range(count)
        ]
        texts = heads[names][4]
        return {
            self.content[texts + head[0] :].split(b"\0", 1)[0][:32].decode(): head[3:6]
            for head in heads[1:]
        }

    def _section(self, name: str) -> tuple[int, int, int]:
        return self._sections.get(f".data.rel.ro{name}") or self._sections[name]

    def number(self, address: int, size: int = 8) -> int:
        """Read an unsigned integer."""
        place = address - self.types + self._at
        return int.from_bytes(self.content[place : place + size], "little")

    def text(self, address: int) -> tuple[str, str]:
        """Read a name and its struct tag."""
        found = []
        flags, at = self.number(address, 1), address + 1
        for is_present in (True, bool(flags & 2)):
            length = shift = 0
            while is_present:
                byte = self.number(at, 1)
                length, shift, at = length | (byte & 127) << shift, shift + 7, at + 1
                if byte < 128:
                    break
            place = at - self.types + self._at
            found.append(self.content[place : place + length].decode(errors="replace"))
            at += length
        return found[0], found[1]

    def kind(self, type: int) -> int:
        """Return the type's kind, such as pointer or struct."""
        return self.number(type + 23, 1) & 31

    def inner(self, type: int) -> int:
        """Return the element type of a pointer or slice."""
        return self.number(type + 48)

    def listed(self) -> Iterator[int]:
        """Yield the types listed in ``.typelink``."""
        _, place, size = self._section(".typelink")
        for (offset,) in struct.iter_unpack("<i", self.content[place : place + size // 4 * 4]):
            yield self.types + offset

    def name(self, type: int) -> str:
        """Return a name such as ``core/v1/Pod``; "" for an unnamed type or an unrelated package."""
        after = {STRUCT: 80, SLICE: 56, MAP: 112}.get(self.kind(type), 48)
        if not self.number(type + 20, 1) & 1:
            return ""
        package = self.text(self.types + self.number(type + after, 4))[0]
        short = PACKAGES.get(package, package.removeprefix("k8s.io/api/"))
        return "" if "." in short else f"{short}/{self._own_name(type)}"

    def _own_name(self, type: int) -> str:
        return self.text(self.types + self.number(type + 40, 4))[0].rpartition(".")[2]

    def fields(self, type: int) -> Iterator[tuple[str, int, int, bool]]:
        """Yield each protobuf field's JSON name, number and type, and whether JSON inlines it."""
        start, count = self.number(type + 56), self.number(type + 64)
        for at in range(start, start + 24 * count, 24):
            in_go, tag = self.text(self.number(at))
            found = TAG.search(tag)
            if found is not None:
                in_json = JSON_NAME.search(tag)
                is_inline = 'json:"' in tag and in_json is None
                yield (
                    (in_json[1] if in_json else found[2] or in_go),
                    int(found[1]),
                    self.number(at + 8),
                    is_inline,
                )

    def described(self, type: int) -> str:
        """Format a type in the notation of the schema tables."""
        name, kind = self.name(type), self.kind(type)
        if name in LEAVES:
            return LEAVES[name]
        if kind == POINTER:
            return self.described(self.inner(type))
        if kind == SLICE:
            inner = self.inner(type)
            return "byte" if self.kind(inner) == 8 else f"[]{self.described(inner)}"
        if kind == MAP:
            return f"{{}}{self.described(self.number(type + 56))}"
        return name if kind == STRUCT else KINDS[kind]


def structs(program: Program) -> dict[str, int]:
    """Return the structs that have protobuf fields, by name."""
    found = {}
    for each in program.listed():
        if program.kind(each) == POINTER and program.kind(program.inner(each)) == STRUCT:
            name = program.name(program.inner(each))
            if name and any(program.fields(program.inner(each))):
                found[name] = program.inner(each)
    return found


def line(program: Program, name: str, type: int) -> tuple[str, list[str]]:
    """Return a struct's table line, and the names of the structs that it contains."""
    try:
        known = openapi.struct_fields(name)
    except KeyError:
        known = {}
    words, inner = [name], []
    for field, number, of, is_inline in program.fields(type):
        described = program.described(of)
        mark = "+" if is_inline else "*" if program.kind(of) == POINTER else ""
        same = field in known and known[field].type == described
        words.append(f"{field}={number}{mark}" + ("" if same else f":{described}"))
        inner.append(described.lstrip("[]{}"))
    return " ".join(words), [each for each in inner if "/" in each]


def main() -> None:
    """Write the table."""
    path = shutil.which("kubectl")
    if path is None:
        sys.exit("kubectl not found on PATH")
    if len(sys.argv) != 2:
        sys.exit("usage: python tools/protobuf_tables.py KUBE-APISERVER")
    programs = (Program(Path(sys.argv[1])), Program(Path(path)))  # the later one wins
    available = {name: (each, type) for each in programs for name, type in structs(each).items()}

    served = (
        (version, row.kind) for row in KIND_TABLE for version in (row.api_version, *row.served)
    )
    pending = [openapi.struct_name_of(*each) or "" for each in served] + ALSO
    lines: dict[str, str] = {}
    while pending:
        name = pending.pop()
        if name in available and name not in lines:
            lines[name], inner = line(available[name][0], name, available[name][1])
            pending += inner
    text = "\n".join(lines[name] for name in sorted(lines))
    TARGET.write_text(HEAD + text + '\n"""\n', encoding="utf-8")
    print(f"{TARGET}: {len(lines)} structs")


HEAD = '''"""Generated by tools/protobuf_tables.py from Kubernetes' Go types. Do not edit.

One line per struct: its name, then its fields as ``name=number``. The number may be followed by
``*`` for a pointer field, whose zero value is significant; by ``+`` for a field that JSON inlines
into its parent; and by ``:type`` if the OpenAPI tables do not give that type.
"""

# ruff: noqa: E501

NUMBERS = """\\
'''


if __name__ == "__main__":
    main()
