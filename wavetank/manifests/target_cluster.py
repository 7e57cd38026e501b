"""The cluster that manifests are read for, as stated by ``--kube-version`` and ``--api-versions``.

It decides how charts are rendered, and which objects are accepted. In the model, it changes only
the feature gate MaxUnavailableStatefulSet.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import AbstractContextManager
from contextvars import ContextVar

from wavetank.core.context_variables import setting
from wavetank.core.errors import BadInput, short_repr
from wavetank.model.api.next_release import NEXT_RELEASE
from wavetank.model.api.schema.tables import RELEASE
from wavetank.model.values import frozen

NEXT_RELEASE_HINT = (
    f"for Kubernetes {NEXT_RELEASE}, which has it, pass --kube-version {NEXT_RELEASE}"
)

_VERSION = re.compile(r"v?(0|[1-9][0-9]{0,8})\.([0-9]{1,9})(?![0-9])[!-~]*")
"""Helm needs two numbers, and allows any suffix (``ParseKubeVersion``, in ``capabilities.go``)."""

_API_VERSION = re.compile(r"[\w.-]+(/[\w.-]+)*", re.ASCII)


@frozen
class TargetCluster:
    """A ``kube_version``, or "" for the model's, and the ``api_versions`` that the cluster adds."""

    kube_version: str = ""
    api_versions: tuple[str, ...] = ()

    def overridden_by(self, other: TargetCluster) -> TargetCluster:
        """Return this cluster, with each setting that ``other`` has in place of its own."""
        return TargetCluster(
            other.kube_version or self.kube_version, other.api_versions or self.api_versions
        )

    def as_arguments(self) -> list[str]:
        """Return the options that state it, which are the same for Helm and for wavetank."""
        version = [f"--kube-version={self.kube_version}"] if self.kube_version else []
        return [*version, *(f"--api-versions={each}" for each in self.api_versions)]

    def extended_by(self, other: TargetCluster) -> TargetCluster:
        """Return this cluster with the version of ``other`` if it has one, and also its APIs."""
        apis = dict.fromkeys((*self.api_versions, *other.api_versions))
        return TargetCluster(other.kube_version or self.kube_version, tuple(apis))

    @property
    def accepted_release(self) -> str:
        """The release whose defaults decide which objects are accepted."""
        is_newer = _major_and_minor(self.kube_version) > _major_and_minor(RELEASE)
        return NEXT_RELEASE if is_newer else RELEASE

    def describe_difference(self) -> str:
        """Return what a result says if the version is not the model's, and otherwise ""."""
        stated = _major_and_minor(self.kube_version)
        if stated == _major_and_minor(RELEASE):
            return ""
        read = f"manifests are read for Kubernetes {self.kube_version}"
        if stated < _major_and_minor(RELEASE):
            rendered = f"charts are rendered for Kubernetes {self.kube_version}"
            return f"{rendered}, but validation and the simulation follow {RELEASE}"
        if stated > _major_and_minor(NEXT_RELEASE):
            read += f" with the API of {NEXT_RELEASE}, the newest that is known"
        return f"{read}, but the simulation follows {RELEASE}"


def _major_and_minor(version: str) -> tuple[int, int]:
    """Helm reports an Argo CD Application's invalid version, which counts as the model's here."""
    found = _VERSION.match(version)
    return (int(found[1]), int(found[2])) if found else _major_and_minor(RELEASE)


def parse_kube_version(text: object, origin: str) -> str:
    """Return a version, or "" for none. ``origin`` says where it is from. Raises ``BadInput``."""
    if not isinstance(text, str):
        raise BadInput(f'{origin}: expected a string such as "1.37", found {short_repr(text)}')
    if text and not _VERSION.fullmatch(text.strip()):
        example = "1.37, v1.37.3 or 1.37.3-gke.100"
        raise BadInput(f"{origin}: expected a version such as {example}, found {short_repr(text)}")
    return text.strip()


def parse_api_versions(texts: object, origin: str) -> tuple[str, ...]:
    """Return the APIs in a text or a list of texts, split at commas. Raises ``BadInput``."""
    entries: Iterable[object] = texts if isinstance(texts, list | tuple) else (texts,)
    found: list[str] = []
    for entry in entries:
        names = entry.replace(",", " ").split() if isinstance(entry, str) else None
        if names is None or not all(map(_API_VERSION.fullmatch, names)):
            raise BadInput(
                f"{origin}: expected GROUP/VERSION or GROUP/VERSION/KIND, such as "
                f"monitoring.coreos.com/v1, found {short_repr(entry)}"
            )
        found += names
    return tuple(dict.fromkeys(found))


_UNSTATED = TargetCluster()
_current = ContextVar("target_cluster", default=_UNSTATED)


def current_target_cluster() -> TargetCluster:
    """Return the cluster for which manifests are being read."""
    return _current.get()


def accepts_next_release() -> bool:
    """Return whether manifests are being read for a newer release than the model's."""
    return _current.get().accepted_release == NEXT_RELEASE


def use_target_cluster(cluster: TargetCluster) -> AbstractContextManager[None]:
    """Within the block, read manifests for this cluster. What it does not state stays as it is."""
    return setting(_current, _current.get().overridden_by(cluster))
