"""Parts of the input that could not be read, and what they may contain."""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum
from typing import Any

from attrs import evolve, field, frozen

from wavetank.core.errors import BadInput
from wavetank.manifests.confinement import (
    LINK_LEAVES_REPOSITORY,
    OUTSIDE_FIX_HINT,
    OutsideRepository,
)
from wavetank.manifests.documents import Document, digest_of
from wavetank.manifests.located_yaml import InputErrorType, LocatedError, SourceLocation
from wavetank.manifests.target_cluster import TargetCluster


class UnreadReason(Enum):
    """Why something was not read.

    - ``EXCLUDED``: the user said so, or it is a part of a dump that affects no result.
    - ``UNAVAILABLE``: it needs a download, a tool, a plugin or a secret. The result is undecided.
    - ``FAILED``: it does not render, perhaps for lack of values. That is undecided too, but an
      error in a change that causes it.
    - ``INVALID``: it is bad input.
    """

    EXCLUDED = "excluded"
    UNAVAILABLE = "unavailable"
    FAILED = "failed"
    INVALID = "invalid"


@frozen
class RepairOrExclude:
    """The advice to make a ``repair``, or else to exclude ``what`` was not read."""

    repair: str
    what: str = "it"

    def __str__(self) -> str:
        return f"{self.repair}, or --exclude {self.what}"


@frozen
class UnreadInput:
    """A release that was not rendered, or a file or document that is invalid.

    - ``title``: what it is: ``HelmRelease shop/web``, ``chart charts/web``, ``Secret shop/db``.
    - ``reason``, ``fix``: why it was not read, and what the user can do about it.
    - ``place``: where it is defined.
    - ``namespace``: where it installs its objects, or "" if that is unknown.
    - ``is_invalid``: it holds no other object than its title names, as an invalid document does.
    - ``digest``: changes whenever its definition does.
    - ``message``, ``defect``: for bad input, the whole error message and its type.
    - ``kinds``: the only kinds that it is expected to hold, if that is known.
    - ``is_template``: it is another tool's template, and no Flux or Argo CD object deploys it.
    - ``document``: the object as it is written or, if it does not parse, its kind and names.
    - ``part``: the file of a release that can be excluded alone, if that is what was not read.
    - ``absent_file``: a file of an external Secret, without which Flux or Argo CD cannot build.
    - ``advice``: the parts of ``fix``, if that offers an exclusion. ``with_fix`` sets both.
    - ``chart``: the directory of the local chart that the release renders, if it has one.
    - ``needs``: what must be stated about the cluster for that chart to get past ``reason``.
    - ``newer_field``: the path of a field, if the rest of its object was read (``newer_fields``).
    - ``affects_placement``: that field may decide where pods run.
    """

    title: str
    reason: str
    place: SourceLocation
    fix: str = ""
    namespace: str = ""
    is_invalid: bool = False
    digest: str = ""
    obstacle: UnreadReason = field(default=UnreadReason.UNAVAILABLE, kw_only=True)
    message: str = field(default="", kw_only=True)
    defect: InputErrorType = field(default=InputErrorType.OTHER, kw_only=True)
    kinds: tuple[str, ...] = field(default=(), kw_only=True)
    is_template: bool = field(default=False, kw_only=True)
    document: Document | None = field(default=None, kw_only=True, eq=False, repr=False)
    part: str = field(default="", kw_only=True, repr=False)
    absent_file: str = field(default="", kw_only=True, repr=False)
    advice: RepairOrExclude | None = field(default=None, kw_only=True, eq=False, repr=False)
    chart: str = field(default="", kw_only=True, repr=False)
    needs: TargetCluster | None = field(default=None, kw_only=True, repr=False)
    newer_field: str = field(default="", kw_only=True, repr=False)
    affects_placement: bool = field(default=False, kw_only=True, repr=False)

    @classmethod
    def of_path(cls, noun: str, path: str, reason: str, fix: str = "", **more: Any) -> UnreadInput:
        """Return the record of a whole file or directory. ``more`` sets further fields."""
        return cls(f"{noun} {path}", reason, SourceLocation(path, 1, 1), fix, **more)

    @classmethod
    def of_error(cls, file: str, error: BadInput, content: object = "") -> UnreadInput:
        """Return the record of a file, or of a part of it, that cannot be read or parsed."""
        place = SourceLocation(file, 1, 1)
        reason = str(error).removeprefix(f"{file}: ")
        if isinstance(error, LocatedError):
            place = error.place
            reason = ": ".join(filter(None, (error.place.path, error.problem)))
        if isinstance(error, OutsideRepository):  # its target may well be valid
            reason = LINK_LEAVES_REPOSITORY
            digest = digest_of(file)
            return cls(f"file {file}", reason, place, OUTSIDE_FIX_HINT, digest=digest)
        found = cls(f"file {file}", reason, place, digest=digest_of(content or reason))
        defect = error.defect if isinstance(error, LocatedError) else InputErrorType.OTHER
        return evolve(found, obstacle=UnreadReason.INVALID, message=str(error), defect=defect)

    @classmethod
    def of_invalid(cls, document: Document, error: BadInput) -> UnreadInput:
        """Return the record of an object that a cluster rejects."""
        found = cls.of_error(document.place.file, error, document.text)
        found = evolve(found, document=document)
        if overlay := _overlay_that_changes(document, found.place.path):
            remark = f" (as {overlay} builds it)"
            found = evolve(found, reason=found.reason + remark, message=found.message + remark)
        return evolve(found, title=document.title, namespace=document.namespace, is_invalid=True)

    @property
    def identity(self) -> tuple[str, str]:
        """What makes it one part of the input. Several files may define an object."""
        file = self.place.file if self.is_invalid else ""
        return self.title, file

    @property
    def is_remote(self) -> bool:
        """Whether ``--download`` would fetch it."""
        return self.fix.startswith("pass --download")

    @property
    def noun(self) -> str:
        """What a summary counts it as."""
        nouns = ("file", "unused file", "path", "variable", "field", "submodule")
        named = (each for each in nouns if self.title.startswith(f"{each} "))
        return next(named, "object" if self.is_invalid else "release")

    def with_fix(self, fix: str | RepairOrExclude) -> UnreadInput:
        """Return the unread input with another ``fix``, and the ``advice`` that agrees with it."""
        return evolve(self, fix=str(fix), advice=None if isinstance(fix, str) else fix)

    def describe(self) -> str:
        """Return the input's location, its title unless that repeats the file, and the reason."""
        if self.title.endswith(f" {self.place.file}"):
            return f"{self.place.file}: {self.reason}"
        return f"{self.place.file}:{self.place.line}: {self.title}: {self.reason}"

    def may_supply(self, kind: str, namespace: str, name: str = "") -> bool:
        """Return whether the input may have such an object, with "" for no namespace."""
        if self.newer_field or (self.namespace and namespace and self.namespace != namespace):
            return False
        if self.kinds:
            return kind in self.kinds
        if not self.is_invalid:
            return True
        own_kind, _, key = self.title.partition(" ")
        return kind in ("", own_kind) and name in ("", key.rpartition("/")[2])


def _overlay_that_changes(document: Document, path: str) -> str:
    """Return the kustomization's file, if a field or a sibling is not as it is written."""
    written, kustomization = document.place.overlay or (document.item, None)
    parent = path.rpartition(".")[0]
    if kustomization is None or not parent:
        return ""
    is_changed = written.find(parent)[0].plain() != document.item.find(parent)[0].plain()
    return kustomization.file if is_changed else ""


def left_out_if_template(unread: UnreadInput) -> UnreadInput:
    """Return another tool's template as left out. In a comparison, a changed one stays skipped."""
    return evolve(unread, obstacle=UnreadReason.EXCLUDED) if unread.is_template else unread


def distinct_unread_inputs(unread: Iterable[UnreadInput]) -> tuple[UnreadInput, ...]:
    """Return each part once for each reason, however many environments contain it."""
    return tuple({(e.identity, e.reason, e.obstacle): e for e in unread}.values())
