"""Which release each object belongs to.

A release is what one tool installs in one go: a Helm release, a kustomization, a Flux Kustomization
or an Argo CD Application. Hooks, waves and upgrades are ordered only within it. For what wavetank
rendered, the release is known. Otherwise it is derived from the marks that the tools leave.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from wavetank.manifests.collection import Manifests
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.manifests.resource import Resource
from wavetank.model.api.meta import key_of
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.json_data import value_at_path

INSTANCE_LABEL = "app.kubernetes.io/instance"

_LabelsOrAnnotations = Mapping[str, Any]
_KindAndKey = tuple[str, str]


class ReleaseIndex:
    """Looks up the release of an object, a ``Resource``, or a name such as ``Secret shop/db``."""

    def __init__(self, manifests: Manifests) -> None:
        members: list[
            tuple[_KindAndKey, SourceLocation, _LabelsOrAnnotations, _LabelsOrAnnotations]
        ] = [
            (_kind_and_key(obj), place, obj.metadata.labels, obj.metadata.annotations)
            for obj, place in zip(manifests.objects, manifests.places, strict=False)
        ]
        members += [
            (
                _kind_and_key(each),
                each.place,
                _metadata_string_map(each, "labels"),
                _metadata_string_map(each, "annotations"),
            )
            for each in manifests.resources
        ]
        members.sort(key=lambda each: (each[1].file, each[1].line))
        instances: dict[tuple[str, str], set[str]] = {}
        first_instance: dict[tuple[str, str], str] = {}
        for _, place, labels, _ in members:
            if place.template and INSTANCE_LABEL in labels:
                instances.setdefault((_chart_of(place), place.template), set()).add(
                    labels[INSTANCE_LABEL]
                )
                first_instance.setdefault((place.file, _chart_of(place)), labels[INSTANCE_LABEL])
        # The charts that are installed more than once, under different instance labels.
        repeated_charts = {chart for (chart, _), names in instances.items() if len(names) > 1}
        self._names: dict[_KindAndKey, str] = {}
        latest = dict(first_instance)
        for name, place, labels, annotated in members:
            chart = _chart_of(place)
            release = place.release or _release_from_metadata(labels, annotated)
            # Unlabelled objects go with their neighbours.
            if not release and chart in repeated_charts:
                file_and_chart = place.file, chart
                latest[file_and_chart] = labels.get(INSTANCE_LABEL) or latest.get(
                    file_and_chart, chart
                )
                release = f"Helm release {latest[file_and_chart]}"
            elif not release and chart:
                release = f"chart {chart}"
            elif not release and labels.get("app.kubernetes.io/managed-by") == "Helm":
                release = (
                    f"Helm release {labels[INSTANCE_LABEL]}" if INSTANCE_LABEL in labels else ""
                )
            self._names.setdefault(name, release)
        self._locations = {name: place for name, place, _, _ in members}
        self.count = len(set(self._names.values()) - {""})

    def of(self, obj: Any) -> str:
        """Return the name of the release, such as ``HelmRelease shop/web``, or "" if unknown."""
        return self._names.get(_kind_and_key(obj), "")

    def are_separate(self, first: Any, second: Any) -> bool:
        """Return whether the two are known to belong to different releases."""
        one = self.of(first)
        other = self.of(second)
        return bool(one and other) and one != other

    def may_be_alternatives(self, first: Any, second: Any) -> bool:
        """Return whether nothing shows that the two are ever installed into one cluster."""
        return self.are_separate(first, second) and any(map(self.is_undeployed, (first, second)))

    def is_undeployed(self, obj: Any) -> bool:
        """Return whether the object is from a chart or kustomization that no input deploys.

        Its cluster is then unknown, and so is the namespace for which ``default`` stands.
        """
        place = self.place_of(obj)
        return place is not None and place.release.startswith(("chart ", "kustomization "))

    def is_deployed(self, obj: Any) -> bool:
        """Return whether Flux or Argo CD applies it as it was read."""
        return self.of(obj).startswith(("Kustomization ", "HelmRelease ", "Application"))

    def is_chart(self, obj: Any) -> bool:
        """Return whether the object is from a chart that is written for any cluster."""
        return self.of(obj).startswith(("chart ", "Helm release "))

    def is_floating(self, obj: Any) -> bool:
        """Return whether the object is in ``default``, which ``kubectl -n`` may override."""
        return _kind_and_key(obj)[1].startswith("default/") and not self.is_deployed(obj)

    def are_together(self, first: Any, second: Any) -> bool:
        """Return whether the two belong to one release or, as plain files, to one directory."""
        one = self.place_of(first)
        other = self.place_of(second)
        if one is None or other is None or self.of(first) != self.of(second):
            return False
        return bool(self.of(first)) or Path(one.file).parent == Path(other.file).parent

    def place_of(self, obj: Any) -> SourceLocation | None:
        """Return where it is written, or None if the input lacks it."""
        return self._locations.get(_kind_and_key(obj))


@memoize_last_call
def release_index_of(manifests: Manifests) -> ReleaseIndex:
    """Return the releases of these manifests, which are worked out once."""
    return ReleaseIndex(manifests)


def annotations_of(obj: Any) -> _LabelsOrAnnotations:
    """Return the annotations of an object or a ``Resource``."""
    return (
        _metadata_string_map(obj, "annotations")
        if isinstance(obj, Resource)
        else obj.metadata.annotations
    )


def _kind_and_key(obj: Any) -> _KindAndKey:
    if isinstance(obj, str | Resource):
        kind, _, key = (obj if isinstance(obj, str) else obj.title).partition(" ")
        return kind, key
    return obj.kind, key_of(obj)


def _chart_of(place: SourceLocation) -> str:
    """Return the chart that a template's path starts with, which owns its subcharts too."""
    return place.template.partition("/")[0]


def _metadata_string_map(resource: Resource, name: str) -> _LabelsOrAnnotations:
    found = value_at_path(resource.data, f"metadata.{name}")
    return {k: v for k, v in found.items() if isinstance(v, str)} if isinstance(found, dict) else {}


def _release_from_metadata(labels: _LabelsOrAnnotations, annotations: _LabelsOrAnnotations) -> str:
    """Return the release that Helm, Flux or Argo CD has recorded on an object, or ""."""
    if name := annotations.get("meta.helm.sh/release-name"):
        return f"Helm release {annotations.get('meta.helm.sh/release-namespace', '')}/{name}"
    for tool, kind in (("helm", "HelmRelease"), ("kustomize", "Kustomization")):
        if name := labels.get(f"{tool}.toolkit.fluxcd.io/name"):
            return f"{kind} {labels.get(f'{tool}.toolkit.fluxcd.io/namespace', '')}/{name}"
    tracked = annotations.get("argocd.argoproj.io/tracking-id", "").partition(":")[0]
    name = tracked or labels.get("argocd.argoproj.io/instance")
    return f"Application {name}" if name else ""
