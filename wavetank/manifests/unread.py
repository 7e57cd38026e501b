"""Parts of the input that could not be read, and what they may contain."""

from __future__ import annotations

from attrs import frozen

from wavetank.manifests.located_yaml import SourceLocation


@frozen
class Unread:
    """A release that was not rendered, or a document that is invalid.

    - ``title``: what it is: ``HelmRelease shop/web``, ``chart charts/web``, ``Secret shop/db``.
    - ``reason``, ``fix``: why it was not read, and what the user can do about it.
    - ``place``: where it is defined.
    - ``namespace``: where it installs its objects, or "" if that is unknown.
    - ``is_invalid``: it is one document that a cluster rejects, and not a release.
    - ``digest``: changes whenever its definition does.
    """

    title: str
    reason: str
    place: SourceLocation
    fix: str = ""
    namespace: str = ""
    is_invalid: bool = False
    digest: str = ""

    def may_supply(self, kind: str, namespace: str, name: str = "") -> bool:
        """Return whether it may contain such an object. Cluster-scoped ones have no namespace."""
        if self.namespace and namespace and self.namespace != namespace:
            return False
        if not self.is_invalid:
            return True
        own_kind, _, key = self.title.partition(" ")
        return kind in ("", own_kind) and name in ("", key.rpartition("/")[2])
