"""Variants of the sample objects, on both sides of each constraint on their fields.

Values come from a field's type in the schema, and from the constraints that the invariants
restate. Valid changes share a request, and each invalid one gets its own.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from typing import Any, TypeAlias

from wavetank.invariants.kube.oracle.api_constraints import (
    conflicts,
    domain_of,
    holds,
    parsed,
    values_at,
)
from wavetank.invariants.kube.oracle.api_objects import field_of, structs_in
from wavetank.invariants.kube.oracle.api_patches import (
    merge_patched,
)
from wavetank.invariants.kube.oracle.api_validation import field_error
from wavetank.model.api.feature_gates import DISABLED_BY_DEFAULT, is_disabled_field
from wavetank.model.api.schema.openapi import Field, struct
from wavetank.search.generation.api.samples import sample_file, samples

Path: TypeAlias = tuple[str | int, ...]
Probe: TypeAlias = dict[Path, Any]
"""New values by their paths. None removes a field."""

_LABEL = "0-" + "a" * 61
_DOMAIN = f"{_LABEL}.{_LABEL}.{_LABEL}.{'b' * 61}"
_TEXTS = {
    "label": (_LABEL, "a.b", _LABEL + "a"),
    "subdomain": (_DOMAIN, "A_b", _DOMAIN + "a"),
    "host": ("*.0.example.com", "10.2.0.1", "a.*.com"),
    "search": ("0.example.com.", "a..b"),
    "driver": ("Example.COM", f"{_LABEL}.a"),
    "key": (f"{_DOMAIN}/A_.{'a' * 60}", "a/b/c", _LABEL + "a"),
    "value": (f"A_.{'a' * 60}", "a/b", _LABEL + "a"),
    "file": (f".A_{'a' * 250}", "a/b", "..a"),
    "portname": (_LABEL[:15], _LABEL[:16], "80", "a--b"),
    "variable": ("1 a.b:~", "a=b"),
    "segment": (f"A:b {_LABEL}", "a/b"),
    "relative": ("a..b/.c:d", "a/../b", "/a"),
    "absolute": ("/a..b/c:d", "/a/../b"),
    "sysctl": ("net/ipv4/conf/eno2.100/rp_filter", "a..b"),
    "ip": ("2001:db8::1", "10.2.0"),
    "routable": ("2001:db8::1", "127.0.0.1", "169.254.0.1", "0.0.0.0"),
    "cidr": ("2001:db8::/112", "10.2.0.0"),
}
"""Texts at the limits of each format. All fields get the first two, and one field gets all."""

_WELL_KNOWN_PORTS = (22, 443, 2379, 6443, 10250, 10256)
_SKIPPED = re.compile(
    r"(ObjectMeta|JSONSchemaProps|\w*Condition(?<!MatchCondition))\..+|\w+\.(kind|apiVersion|nodePort)"
)


@cache
def sample_objects() -> list[Any]:
    """Return valid objects of every kind, smallest first. The caller must not modify them."""
    objects = (*samples("large", "default"), *sample_file("all_kinds")["objects"])
    named = [
        merge_patched({"metadata": {"name": f"x{number}"}}, each)
        for number, each in enumerate((*objects, *sample_file("sessions")["objects"]))
    ]
    statuses = dict(sample_file("sessions")["statuses"])
    named = [{"status": statuses.pop(e["kind"])} | e if e["kind"] in statuses else e for e in named]
    return sorted(json.loads(json.dumps(named)), key=lambda each: len(str(each)))


@cache
def _occurrences() -> dict[str, list[tuple[int, Path, Any]]]:
    """Return (index of the sample, path, value) for each occurrence of each struct."""
    found: dict[str, list[tuple[int, Path, Any]]] = {}
    for index, obj in enumerate(sample_objects()):
        for type, prefix, part in structs_in(obj):
            keys = (a or b for a, b in re.findall(r"\[(.*?)]|(\w+)", prefix))
            path = tuple(int(key) if key.isdigit() else key for key in keys)
            found.setdefault(type, []).append((index, path, part))
    return found


def qualified(type: str, key: str) -> str:
    """Return ``Struct.field``."""
    return f"{type.rpartition('/')[2]}.{key}"


def is_gated(type: str, key: str) -> bool:
    """Return whether a field's feature gate is off."""
    return is_disabled_field(type, key, DISABLED_BY_DEFAULT)


def changed(data: Any, probe: Probe) -> Any:
    """Return the data with a probe's values. Missing parents are added."""

    def put(part: Any, path: Path, value: Any) -> Any:
        if not path:
            return value
        if isinstance(key := path[0], int):
            part = part or [None]
            return [*part[:key], put(part[key], path[1:], value), *part[key + 1 :]]
        part = (part or {}) | {key: put((part or {}).get(key), path[1:], value)}
        return {name: each for name, each in part.items() if each is not None}

    for path, value in probe.items():
        data = put(data, path, value)
    return data


def other_value(type: str, key: str, value: Any = None) -> Any:
    """Return a well-formed value for a field other than ``value``, or None if none is known."""
    field, name = field_of(type, key), qualified(type, key)
    inner = field.type.removeprefix("[]")
    values = [part[key] for _, _, part in _occurrences().get(type, ()) if key in part]
    if field.type == "meta/v1/LabelSelector":
        values = [{"matchExpressions": [{"key": "app", "operator": "Exists"}]}]
    elif field.type == "{}string" and value:
        values = [value | {"other": "a"}]
    elif isinstance(value, dict) and "name" in value and key != "os":
        values = [value | {"name": "other"}]
    elif field.type in ("int32", "int64"):
        values = [value + 1] if value else [*values, 1]
    parts = [part for _, _, part in _occurrences().get(inner, ())]
    values += parts if inner == field.type else [[each] for each in parts]
    values += _values(name, field, None, set())
    values += {"string": [f"{value or 'a'}2"], "quantity": ["3"]}.get(field.type, ())
    return next((e for e in values if e != value and not field_error(name, field, e)), None)


def _values(name: str, field: Field, value: Any, formats: set[str]) -> list[Any]:
    type, domain = field.type.removeprefix("[]"), domain_of(name)
    low, dots, high = domain.partition("..")
    found: list[Any] = []
    if dots:
        found = [int(low), int(low) - 1, *((int(high), int(high) + 1) if high else ())]
        found += _WELL_KNOWN_PORTS if name == "ServicePort.port" else ()
    elif domain in _TEXTS:
        found = [*_TEXTS[domain][: 2 if domain in formats else None]]
        formats.add(domain)
    elif domain or field.values:
        found = [*(field.values or domain.split("|")), "Not Good"]
    elif type == "meta/v1/LabelSelector":
        found = [{"matchExpressions": [{"key": "a", "operator": "NotIn", "values": ["Not Good"]}]}]
    elif type == "{}quantity" and value:
        return [dict.fromkeys(value, "-1")]
    elif type == "{}string":
        return [{"a": "Not Good"}]
    elif field.list_keys and value:
        return [[*value, value[0]]]
    elif type == "string" and value and field_error(name, Field(type), "Not Good"):
        found = ["Not Good"]
    elif type == field.type:
        by_type: dict[str, list[Any]] = {
            "bool": [True, False],
            "intstr": [-1, 0, "100%", "101%"],
            "quantity": ["-1"],
        }
        found = [-1, 0] if type in ("int32", "int64") else by_type.get(type, [])
    return [each if type == field.type else [each] for each in found]


def _making(condition: str, truth: bool, type: str, part: Any) -> Probe:
    """Return a probe, relative to a struct, that gives a condition this truth value."""
    negation, dotted, operator, operand = parsed(condition)
    if holds(condition, part) == truth:
        return {}
    is_met, path, probe = truth != bool(negation), list[str | int](), Probe()
    *parents, key = dotted.split(".")
    for number, each in enumerate(parents, 1):
        path.append(each)
        inner = field_of(type, each).type
        if inner.startswith("[]"):
            if not values_at(part, ".".join(parents[:number])):
                probe[tuple(path)] = other_value(type, each)
            path.append(0)
        type = inner.removeprefix("[]")
    field, choices = field_of(type, key), operand.split("|")
    value: Any = other_value(type, key) if is_met else None
    if operator == ">":
        bound = operand if operand.isdigit() else (*values_at(part, operand), 0)[0]
        value = int(bound) + is_met
    elif operator and is_met:
        value = choices[-1] if "string" in field.type else json.loads(choices[0].lower())
        value = [value] if field.type.startswith("[]") else value
    elif operator and key != "clusterIP":
        value = other_value(type, key, values_at(part, dotted)[0])
    return probe | {
        (*path, key): True if field.type == "bool" and is_met > bool(operator) else value
    }


def _conflict_probes(type: str, conditions: list[str]) -> Iterator[tuple[int, bool, Probe]]:
    """Yield (sample, whether it spares one, probe) to meet all conditions, or all but one."""
    index, path, part = max(
        _occurrences()[type], key=lambda each: sum(_closeness(c, each[2]) for c in conditions)
    )
    for spared in ("", *conditions):
        probe = Probe()
        for each in conditions:
            probe |= _making(each, each != spared, type, changed(part, probe))
        if probe and not (spared and spared[0] != "!" and holds(spared, part)):
            yield index, bool(spared), {(*path, *key): value for key, value in probe.items()}


def _closeness(condition: str, part: Any) -> int:
    negation, path, _, _ = parsed(condition)
    has_parent = bool(values_at(part, path.rpartition(".")[0] or path))
    return has_parent + 2 * (not negation and holds(condition, part))


@cache
def field_probes() -> list[tuple[list[Probe], list[Probe]]]:
    """Return, for each sample object, the probes that break a constraint, and the others.

    A field is probed in the smallest object that sets it. The ports of a Service are probed for
    each type of Service.
    """
    found: list[tuple[list[Probe], list[Probe]]] = [([], []) for _ in sample_objects()]
    formats: set[str] = set()
    for type, places in _occurrences().items():
        for key, field in struct(type).items():
            if _SKIPPED.fullmatch(name := qualified(type, key)) or is_gated(type, key):
                continue
            hosts = [each for each in places if key in each[2]] or places
            for index, path, part in hosts[: None if name in _EVERYWHERE else 1]:
                for value in _values(name, field, part.get(key), formats):
                    if field_error(name, field, value):
                        found[index][0].append({(*path, key): value})
                    elif value != part.get(key) and not is_dependent(name):
                        found[index][1].append({(*path, key): value})
        name = type.rpartition("/")[2]
        for conditions in conflicts().get(name, ()) if name != "JSONSchemaProps" else ():
            for index, is_spared, probe in _conflict_probes(type, conditions):
                found[index][is_spared].append(probe)
    return found


_EVERYWHERE = ("ServicePort.port", "SecretReference.name", "SecretReference.namespace")


def is_dependent(name: str) -> bool:
    """Return whether a ``Struct.field`` is subject to rules that are not restated."""
    return bool(re.fullmatch(sample_file("sessions")["dependent"].replace(" ", "|"), name))


def packed(
    obj: Any, probes: Iterable[Probe], is_valid: Callable[[Any], bool]
) -> tuple[list[Any], list[Any]]:
    """Return a few valid objects with all harmless probes, and an invalid one for each other."""
    batches: list[Probe] = []
    invalid = []
    for probe in probes:
        free = (e for e in batches if all(a[: len(b)] != b[: len(a)] for a in e for b in probe))
        batch = next(free, None)
        if batch and is_valid(changed(obj, batch | probe)):
            batch |= probe
        elif is_valid(alone := changed(obj, probe)):
            batches.append(dict(probe))
        else:
            invalid.append(alone)
    return [changed(obj, each) for each in batches], invalid
