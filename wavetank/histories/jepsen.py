"""Reader and text timeline for Jepsen histories: log lines, EDN maps or JSON objects.

``:invoke`` starts an operation and ``:ok`` completes it. ``:fail`` means that it had no effect (for
compare-and-set, that the comparison failed). After ``:info``, or with no completion, the outcome is
unknown. Any other line is reported as bad input, with its number.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from attrs import evolve, frozen

from wavetank.histories.edn import format_edn, parse_edn
from wavetank.invariants.histories.offline import Operation, Specification
from wavetank.invariants.histories.specifications import REGISTER_SPEC, STORE_SPEC, TEXT_SPEC
from wavetank.support.errors import BadInput, truncate_name

LOG_LINE = re.compile(r"(?:.*?jepsen\.util\b[\s:-]*?\s)?(:?\w+)\s+:(\w+)\s+:([\w-]+)\s+(.*)")
OTHER_LOG_LINE = re.compile(r"(?!.*jepsen\.util)(?:\S+ \S+\s+)?(?:INFO|WARN|DEBUG|ERROR)\s")
EDN_MAP = re.compile(r"[\[(]?\s*(?:#[\w.]+)?(\{\s*:.*\})[\s,\])]*")
JSON_OBJECT = re.compile(r'\{\s*"')
JSON_ARRAY = re.compile(r'\s*\[\s*\{\s*"')
TYPES = ("invoke", "ok", "fail", "info")


@frozen
class History:
    """Operations in invocation order, and the sequential specification to check them against."""

    operations: tuple[Operation, ...]
    specification: Specification


@frozen
class _Line:
    """One event in any format. ``value`` is parsed EDN; ``error`` is set if it reports an error."""

    number: int
    process: str
    type: str
    f: str
    key: str
    value: Any
    error: bool = False


def read_history(path: Path) -> History:
    """Read a history file. Raises ``BadInput`` with the file and line if it is invalid."""
    return parse_history(read_text(path), str(path))


def read_text(path: Path) -> str:
    """Return the text of a file. Raises ``BadInput`` if it cannot be read as UTF-8."""
    try:
        return path.read_text(encoding="utf-8-sig")
    except (OSError, UnicodeDecodeError) as error:
        raise BadInput(f"{path}: cannot be read: {error}") from None


def parse_history(text: str, where: str) -> History:
    """Parse a history. ``where`` names its source in error messages."""
    lines = list(_parse_lines(text, where))
    if not lines:
        raise BadInput(
            f"{where}: no operations; expected Jepsen log lines, EDN maps or JSON objects"
        )
    calls = [line for line in lines if line.type == "invoke"]
    kinds = {line.f for line in calls}
    if "txn" in kinds:
        return History(tuple(_pair_operations(lines, where, _parse_transaction)), STORE_SPEC)
    if any(map(_must_be_keyed, calls)):
        lines = [_split_key(line, where) for line in lines]
    if kinds & {"get", "put", "append"}:
        return History(tuple(_pair_operations(lines, where, _parse_string_operation)), TEXT_SPEC)
    return History(tuple(_pair_operations(lines, where, _parse_register_operation)), REGISTER_SPEC)


def _is_row(value: Any, length: int) -> bool:
    return isinstance(value, tuple) and len(value) == length


def _must_be_keyed(call: _Line) -> bool:
    """Return whether a call has the key of ``jepsen.independent``, as in ``read [k nil]``."""
    if call.key or not _is_row(call.value, 2):
        return False
    key, value = call.value
    return call.f in ("read", "get") or (
        call.f == "cas" and _is_row(value, 2) and isinstance(key, str)
    )


def _split_key(line: _Line, where: str) -> _Line:
    if line.type in ("info", "fail"):
        return line
    if not _is_row(line.value, 2):
        raise BadInput(
            f"{where}: line {line.number}: {line.f} {truncate_name(format_edn(line.value))}: "
            "expected [key value], as in other lines"
        )
    return evolve(line, key=format_edn(line.value[0]), value=line.value[1])


def _split_json_array(text: str, where: str) -> list[str]:
    """Return the elements of a JSON array, each as one line of JSON."""
    try:
        return [json.dumps(each) for each in json.loads(text)]
    except (ValueError, RecursionError) as error:
        raise BadInput(f"{where}: invalid JSON: {error}") from None


def _parse_lines(text: str, where: str) -> Iterator[_Line]:
    rows = _split_json_array(text, where) if JSON_ARRAY.match(text) else text.splitlines()
    for number, line in enumerate(map(str.strip, rows), 1):
        if line in ("", *"[]()") or ":process :nemesis" in line or OTHER_LOG_LINE.match(line):
            continue
        try:
            read = _parse_line(line, number)
        except (ValueError, RecursionError) as error:
            raise BadInput(f"{where}: line {number}: {error}") from None
        if read is not None:
            yield read


def _parse_line(line: str, number: int) -> _Line | None:
    if JSON_OBJECT.match(line):
        read = _parse_json_line(line, number)
        return None if read.process == "nemesis" else read
    if found := EDN_MAP.fullmatch(line):
        return _parse_edn_line(found[1], number)
    if found := LOG_LINE.match(line):
        process, kind, f, rest = found.groups()
        if process == ":nemesis":  # nemesis events have no fixed format
            return None
        value, _, error = rest.partition("\t")
        return _Line(number, process, kind, f, "", next(parse_edn(value), None), bool(error))
    raise ValueError(
        "expected a Jepsen log line (INFO jepsen.util - 0 :invoke :read nil), "
        "an EDN map or a JSON object"
    )


def _parse_edn_line(text: str, number: int) -> _Line:
    """Parse an EDN map such as ``{:type :invoke, :f :write, :value 3, :process 0}``."""
    row, *more = parse_edn(text)
    if more or len(row) % 2:
        raise ValueError("expected one EDN map per line, with a value for each field")
    fields = dict(zip(row[::2], row[1::2], strict=True))
    for name in (":process", ":type", ":f"):
        if name not in fields:
            raise ValueError(f"the field {name} is missing")
    process, kind, f = (
        format_edn(fields[n]).removeprefix(":") for n in (":process", ":type", ":f")
    )
    key = format_edn(fields.get(":key", ""))
    return _Line(number, process, kind, f, key, fields.get(":value"), bool(fields.get(":error")))


def _as_edn(value: Any) -> Any:
    if isinstance(value, list):
        return tuple(map(_as_edn, value))
    return None if value is None else json.dumps(value)


def _parse_json_line(line: str, number: int) -> _Line:
    """Parse ``{"process": 0, "type": "invoke", "f": "cas", "value": [1, 2], "key": "k"}``."""
    try:
        event = json.loads(line)
    except (ValueError, RecursionError) as error:
        raise ValueError(f"invalid JSON: {error}") from None
    for name in ("process", "type", "f"):
        if not isinstance(event.get(name), str | int):
            raise ValueError(f"{name}: expected a string or a number")
    process, kind, f = (str(event[name]) for name in ("process", "type", "f"))
    return _Line(
        number,
        process,
        kind,
        f,
        str(event.get("key", "")),
        _as_edn(event.get("value")),
        bool(event.get("error")),
    )


def _pair_operations(lines: list[_Line], where: str, read: Any) -> list[Operation]:
    """Pair each invocation with its completion, by process. Failed reads and writes are dropped."""
    operations: list[Operation | None] = []
    pending: dict[str, int] = {}
    for line in lines:
        if line.type not in TYPES:
            known = ", ".join(TYPES)
            raise BadInput(
                f"{where}: line {line.number}: unknown type :{line.type}; choose from: {known}"
            )
        if line.type == "invoke":
            if line.process in pending:
                raise BadInput(
                    f"{where}: line {line.number}: process {line.process} invokes an operation "
                    "before its previous one has completed"
                )
            pending[line.process] = len(operations)
            request, _ = read(line, where)
            operations.append(Operation(line.process, line.number, None, request, key=line.key))
            continue
        position = pending.pop(line.process, None)
        if position is None:
            if line.type == "info":
                continue
            raise BadInput(
                f"{where}: line {line.number}: process {line.process} completes an operation that "
                "it did not invoke"
            )
        invocation = operations[position]
        assert invocation is not None
        if line.type != "info" and line.f != invocation.request[0]:
            raise BadInput(
                f"{where}: line {line.number}: process {line.process} invoked "
                f":{invocation.request[0]} on line {invocation.called}, but completes :{line.f}"
            )
        if line.type == "ok":
            _, result = read(line, where)
            operations[position] = evolve(invocation, returned=line.number, result=result)
        elif line.type == "fail":
            failed = evolve(invocation, returned=line.number, result=False)
            operations[position] = failed if line.f == "cas" and not line.error else None
    return [operation for operation in operations if operation is not None]


def _parse_register_operation(line: _Line, where: str) -> tuple[Any, Any]:
    """Return the request and result of a register operation."""
    if line.f == "read":
        return ("read",), line.value
    if line.f == "write":
        return ("write", line.value), True
    if line.f == "cas":
        words = line.value if isinstance(line.value, tuple) else ()
        if line.type == "invoke" and len(words) != 2:
            raise BadInput(
                f"{where}: line {line.number}: cas {truncate_name(format_edn(line.value))}: "
                "expected two values, [old new]"
            )
        return ("cas", *words), True
    raise BadInput(
        f"{where}: line {line.number}: unknown register operation :{line.f}; choose from: read, "
        "write, cas"
    )


def _parse_transaction(line: _Line, where: str) -> tuple[Any, Any]:
    """Return the request and the values read of ``txn [[:r x nil] [:w y 1]]``."""
    rows = line.value if line.f == "txn" and isinstance(line.value, tuple) else (None,)
    parts = [
        (format_edn(row[0]).strip(':"'), format_edn(row[1]), row[2])
        for row in rows
        if _is_row(row, 3)
    ]
    if len(parts) < len(rows) or any(kind not in ("r", "w", "append") for kind, _, _ in parts):
        raise BadInput(
            f"{where}: line {line.number}: {line.f} {truncate_name(format_edn(line.value))}: "
            "expected txn [[:r key nil] [:w key value] [:append key value]]"
        )
    found = tuple(value or None for kind, _, value in parts if kind == "r")
    return ("txn", *(part[:2] if part[0] == "r" else part for part in parts)), found or True


def _parse_string_operation(line: _Line, where: str) -> tuple[Any, Any]:
    """Return the request and result of a string operation (get, put or append)."""
    at = f"{where}: line {line.number}"
    if line.f not in ("get", "put", "append"):
        raise BadInput(f"{at}: unknown string operation :{line.f}; choose from: get, put, append")
    text = '""' if line.value is None else format_edn(line.value)
    if not text.startswith('"'):
        raise BadInput(f"{at}: {line.f} {truncate_name(text)}: expected a quoted string")
    value = text[1:-1]
    return (("get",), value) if line.f == "get" else ((line.f, value), True)


def describe_operation(operation: Operation) -> str:
    """Describe an operation, for example ``process 3: cas 1 4 -> False``."""
    words = " ".join(map(format_edn, operation.request))
    about = f" of {operation.key}" if operation.key else ""
    result = "no response" if operation.returned is None else operation.result
    suffix = (
        "" if result is True else f" -> {'nothing' if result in (None, '') else format_edn(result)}"
    )
    return f"process {operation.client}: {words}{about}{suffix}"


def draw_timeline(operations: Sequence[Operation]) -> Iterator[str]:
    """Yield a timeline with one bar per operation, from invocation to response."""
    ends = sorted({t for each in operations for t in (each.called, each.returned) if t is not None})
    place = {time: 3 * number for number, time in enumerate(ends)}
    width = 3 * len(ends)
    for each in sorted(operations, key=lambda each: each.called):
        first = place[each.called]
        last = width if each.returned is None else place[each.returned]
        bar = (
            f"{' ' * first}|{'-' * max(0, last - first - 1)}{'>' if each.returned is None else '|'}"
        )
        yield f"{bar:{width}} {describe_operation(each)}"
