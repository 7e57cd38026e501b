"""Removes the unknown fields that the base has too, so that the rest of an edit can be judged.

Argo CD's client-side apply does not ask the API server for strict field validation (gitops-engine,
``newApplyOptions``). Under a strict tool the object is rejected, but not because of the change.
"""

from __future__ import annotations

from collections.abc import Mapping

from attrs import evolve

from wavetank.checks.comparison.pairing import EnvironmentPair
from wavetank.manifests.documents import Document
from wavetank.manifests.located_yaml import InputErrorType, LocatedValue
from wavetank.manifests.read import read_documents
from wavetank.manifests.repository import Environment, Release
from wavetank.manifests.unread import UnreadInput


def without_dropped_fields(
    pair: EnvironmentPair,
) -> tuple[EnvironmentPair, tuple[UnreadInput, ...]]:
    """Return the pair without unchanged unknown fields in its edited objects, and those fields."""
    edited, dropped = pair.changed - pair.added - pair.removed, list[UnreadInput]()
    before, after = dict[int, Document](), dict[int, Document]()
    for name in sorted(
        edited - (_leniently_applied_objects(pair.old) - _leniently_applied_objects(pair.new))
    ):
        # In a copy, YAML aliases share no nodes.
        old, new = (e.moved_to(e.place, e.item) for e in (pair.before[name], pair.after[name]))
        while invalid := next(iter(read_documents([new], keep_going=True).unread), None):
            (was, absent), (now, rest) = (e.item.find(invalid.place.path) for e in (old, new))
            is_unchanged = not (absent or rest) and was.plain() == now.plain()
            if (
                invalid.defect is not InputErrorType.UNKNOWN_FIELD
                or not is_unchanged
                or now is new.item
            ):
                break
            before[id(pair.before[name])] = old = Document(_without_field(old.item, was), old.place)
            after[id(pair.after[name])] = new = Document(_without_field(new.item, now), new.place)
            dropped.append(invalid)
    if dropped:
        pair = EnvironmentPair(
            _with_replaced_documents(pair.old, before), _with_replaced_documents(pair.new, after)
        )
    return pair, tuple(dropped)


def _leniently_applied_objects(environment: Environment) -> set[str]:
    return {
        d.title for r in environment.releases for d in r.documents if _ignores_unknown_fields(r, d)
    }


def _ignores_unknown_fields(release: Release, document: Document) -> bool:
    texts = (each.text for each in (release.owner, document) if each)
    return release.tool == "argocd" and not any("ServerSideApply=true" in each for each in texts)


def _without_field(node: LocatedValue, field: LocatedValue) -> LocatedValue:
    if isinstance(node.value, dict):
        kept = {
            key: _without_field(each, field)
            for key, each in node.value.items()
            if each is not field
        }
        return LocatedValue(kept, node.line)
    if isinstance(node.value, list):
        return LocatedValue([_without_field(each, field) for each in node.value], node.line)
    return node


def _with_replaced_documents(
    environment: Environment, documents: Mapping[int, Document]
) -> Environment:
    releases = (
        evolve(each, documents=tuple(documents.get(id(d), d) for d in each.documents))
        for each in environment.releases
    )
    return evolve(environment, releases=tuple(releases))
