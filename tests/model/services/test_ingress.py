"""Which rule of which Ingress a request follows, by the table of the Kubernetes documentation."""

from __future__ import annotations

from typing import Any

import pytest

from wavetank.model.api.ingress import Ingress
from wavetank.model.api.meta import ObjectMeta, Unread
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.services.ingress import way_for


def frozen(json: Any) -> Any:
    if isinstance(json, dict):
        return FrozenMap({key: frozen(value) for key, value in json.items()})
    return tuple(map(frozen, json)) if isinstance(json, list) else json


def ingress(name: str, *rules: tuple[str, str, str, str], default: str = "") -> Ingress:
    """Of rules (host, type, path, Service)."""
    spec: dict[str, Any] = {
        "rules": [
            {
                "host": host,
                "http": {
                    "paths": [
                        {
                            "path": path,
                            "pathType": kind,
                            "backend": {"service": {"name": to, "port": {"number": 80}}},
                        }
                    ]
                },
            }
            for host, kind, path, to in rules
        ]
    }
    if default:
        spec["defaultBackend"] = {"service": {"name": default, "port": {"name": "http"}}}
    return Ingress(ObjectMeta(name), Unread(frozen(spec)))


def goes_to(url: str, *ingresses: Ingress) -> str | None:
    host, _, path = url.partition("/")
    way = way_for(ingresses, host, f"/{path}")
    return None if way is None else way.service.removeprefix("default/")


@pytest.mark.parametrize(
    ("kind", "path", "asked", "fits"),
    [
        ("Prefix", "/", "/anything", True),
        ("Exact", "/foo", "/foo", True),
        ("Exact", "/foo", "/foo/", False),
        ("Exact", "/foo/", "/foo", False),
        ("Prefix", "/foo", "/foo/", True),
        ("Prefix", "/foo/", "/foo", True),
        ("Prefix", "/aaa/bb", "/aaa/bbb", False),
        ("Prefix", "/aaa/bbb", "/aaa/bbb/ccc", True),
        ("ImplementationSpecific", "/foo", "/foo/bar", True),
    ],
)
def test_path_types(kind: str, path: str, asked: str, fits: bool) -> None:
    found = goes_to(f"a.example{asked}", ingress("one", ("a.example", kind, path, "web")))
    assert (found == "web") is fits


def test_the_longest_path_wins_and_an_exact_one_before_it() -> None:
    rules = ingress(
        "one",
        ("a.example", "Prefix", "/", "web"),
        ("a.example", "Prefix", "/api", "api"),
        ("a.example", "Exact", "/api", "door"),
    )
    assert goes_to("a.example/x", rules) == "web"
    assert goes_to("a.example/api/x", rules) == "api"
    assert goes_to("a.example/api", rules) == "door"


@pytest.mark.parametrize(
    ("host", "goes"),
    [("a.foo.com", "exact"), ("b.foo.com", "wild"), ("b.c.foo.com", "any"), ("foo.com", "any")],
)
def test_a_star_stands_for_one_label(host: str, goes: str) -> None:
    rules = ingress(
        "one",
        ("", "Prefix", "/", "any"),
        ("*.foo.com", "Prefix", "/", "wild"),
        ("a.foo.com", "Prefix", "/", "exact"),
    )
    assert goes_to(f"{host}/x", rules) == goes


def test_what_no_rule_is_for_goes_to_the_default_backend() -> None:
    """Also a path that only a rule for another host would have fitted."""
    rules = ingress(
        "one", ("a.example", "Prefix", "/api", "api"), ("", "Prefix", "/x", "any"), default="rest"
    )
    assert goes_to("a.example/x", rules) == "rest"
    assert goes_to("b.example/x", rules) == "any"
    assert goes_to("a.example/", ingress("two", ("a.example", "Prefix", "/api", "api"))) is None


def test_the_rules_of_all_ingresses_count() -> None:
    one = ingress("one", ("a.example", "Prefix", "/", "web"))
    two = ingress("two", ("a.example", "Prefix", "/api", "api"))
    assert goes_to("a.example/api/x", one, two) == "api"
