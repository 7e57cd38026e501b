"""Leaves out the changed files that people copy and fill in, and that nothing deploys."""

from __future__ import annotations

import os
import re

from attrs import evolve

from wavetank.checks.comparison.revision import BaseRevision
from wavetank.manifests.documents import Document
from wavetank.manifests.repository import Release, Repository
from wavetank.manifests.unread import UnreadInput, UnreadReason

_PLACEHOLDER_PATTERN = re.compile(
    r"(?i:(change|replace|fill)[-_]?me(?![a-z]))|^(TODO|TBD|FIXME|<.+>)$"
)
"""A value for a person to replace. A pipeline may well deploy a file with ``${NAME}``."""

_SCAFFOLD_PATH_PATTERN = re.compile(r"(?i)template|skel|scaffold|boilerplate|example|sample")


def without_scaffolds(repository: Repository, revision: BaseRevision) -> Repository:
    """Return the repository with its scaffold files listed as excluded.

    A scaffold has a placeholder such as ``CHANGEME`` in an object's kind or name. A file that had
    no such placeholder in the base is not a scaffold.
    """
    deployed = {
        d.place.file
        for each in repository.releases
        if each.owner or each.tool
        for d in each.documents
    }
    has_deployers = any(each.owner and each.documents for each in repository.releases)

    def is_scaffold(document: Document) -> bool:
        kind = document.get("kind")
        placeholder = _PLACEHOLDER_PATTERN.search(kind) or _PLACEHOLDER_PATTERN.search(
            document.name
        )
        if not placeholder or (path := os.path.realpath(document.place.file)) not in revision.files:
            return False
        if (base_content := revision.files[path]) and placeholder[0] not in os.fsdecode(
            base_content
        ):
            return False
        has_scaffold_path = _SCAFFOLD_PATH_PATTERN.search(os.path.relpath(path, revision.root))
        return bool(has_scaffold_path or (has_deployers and _PLACEHOLDER_PATTERN.search(kind)))

    documents = (d for each in repository.releases if not each.is_literal for d in each.documents)
    if not (files := {each.place.file for each in documents if is_scaffold(each)} - deployed):
        return repository

    def strip_scaffolds(release: Release) -> Release:
        scaffolds = sorted(files & {each.place.file for each in release.documents})
        kept = tuple(each for each in release.documents if each.place.file not in files)
        return evolve(
            release, documents=kept, unread=(*release.unread, *map(_excluded_scaffold, scaffolds))
        )

    found = (
        evolve(e, releases=tuple(map(strip_scaffolds, e.releases))) for e in repository.environments
    )
    return evolve(repository, environments=tuple(found))


def _excluded_scaffold(file: str) -> UnreadInput:
    reason = "it is a template that nothing deploys"
    return UnreadInput.of_path(
        "file", file, reason, is_invalid=True, obstacle=UnreadReason.EXCLUDED
    )
