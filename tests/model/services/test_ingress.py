"""Which rule of which Ingress a request follows, by the table of the Kubernetes documentation."""

from __future__ import annotations

from typing import Any

import pytest

from wavetank.model.api.ingress import Ingress
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.services.ingress import match_ingress_route


def freeze_json(json: Any) -> Any:
    if isinstance(json, dict):
        return FrozenMap({key: freeze_json(value) for key, value in json.items()})
    return tuple(map(freeze_json, json)) if isinstance(json, list) else json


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
    return Ingress(ObjectMeta(name), UntypedStruct(freeze_json(spec)))


def backend_for_url(url: str, *ingresses: Ingress) -> str | None:
    host, _, path = url.partition("/")
    way = match_ingress_route(ingresses, host, f"/{path}")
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
    found = backend_for_url(f"a.example{asked}", ingress("one", ("a.example", kind, path, "web")))
    assert (found == "web") is fits


def test_longest_path_wins_and_exact_beats_prefix() -> None:
    rules = ingress(
        "one",
        ("a.example", "Prefix", "/", "web"),
        ("a.example", "Prefix", "/api", "api"),
        ("a.example", "Exact", "/api", "door"),
    )
    assert backend_for_url("a.example/x", rules) == "web"
    assert backend_for_url("a.example/api/x", rules) == "api"
    assert backend_for_url("a.example/api", rules) == "door"


@pytest.mark.parametrize(
    ("host", "goes"),
    [("a.foo.com", "exact"), ("b.foo.com", "wild"), ("b.c.foo.com", "any"), ("foo.com", "any")],
)
def test_wildcard_host_matches_one_dns_label(host: str, goes: str) -> None:
    rules = ingress(
        "one",
        ("", "Prefix", "/", "any"),
        ("*.foo.com", "Prefix", "/", "wild"),
        ("a.foo.com", "Prefix", "/", "exact"),
    )
    assert backend_for_url(f"{host}/x", rules) == goes


def test_unmatched_request_goes_to_the_default_backend() -> None:
    """Also a path that only a rule for another host would have fitted."""
    rules = ingress(
        "one", ("a.example", "Prefix", "/api", "api"), ("", "Prefix", "/x", "any"), default="rest"
    )
    assert backend_for_url("a.example/x", rules) == "rest"
    assert backend_for_url("b.example/x", rules) == "any"
    assert (
        backend_for_url("a.example/", ingress("two", ("a.example", "Prefix", "/api", "api")))
        is None
    )


def test_the_rules_of_all_ingresses_count() -> None:
    one = ingress("one", ("a.example", "Prefix", "/", "web"))
    two = ingress("two", ("a.example", "Prefix", "/api", "api"))
    assert backend_for_url("a.example/api/x", one, two) == "api"
