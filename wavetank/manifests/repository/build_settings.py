"""Finds the files of a repository that say how its kustomizations are built.

Such a file can be anywhere, also outside the paths that the user has asked to check.
"""

from __future__ import annotations

import os
import re
from enum import Enum
from functools import lru_cache
from pathlib import Path

from wavetank.manifests.confinement import git_root
from wavetank.manifests.file_tree import MANIFEST_SUFFIXES, FileTree
from wavetank.manifests.repository.setup_steps import SETUP_FILE
from wavetank.manifests.repository.workspace import ReleaseDraft, Workspace

_SUFFIXES = *MANIFEST_SUFFIXES, ".env", ".properties", ".jsonnet", ".libsonnet", ".gotmpl", ".tftpl"
_NO_RESTRICTION = rb"(?i:^[^#\n]*load[-_]restrictor\W+(LoadRestrictions)?None)"
_ENABLE_HELM = rb"^[^#\n]*--enable-helm"
_PATCHED_FIELD = (
    rb"/spec/%(field)b"
    rb"|^ {6}[^#\n]*\b%(field)b:\s*\{?\s*(provider|secretRef|substitute)"
    rb"|\A(?!(?s:.*)sourceRef)(?s:.*)^ +%(field)b:"
)
"""A JSON patch, an inline patch, or a file with a patch, which has no source."""


class BuildSetting(Enum):
    """What a file shows if it has this word, and matches this pattern."""

    FLUX = b"kustomize.toolkit", rb"apiVersion\W+kustomize\.toolkit\.fluxcd\.io/"
    UNRESTRICTED = b"estrictor", _NO_RESTRICTION
    # The ArgoCD resource of an operator has kustomizeBuildOptions.
    ARGO_CD_UNRESTRICTED = b"uildOptions", _NO_RESTRICTION
    ARGO_CD_BUILD_OPTIONS = b"buildOptions", rb"^[^#\n]*kustomize\.buildOptions"
    ARGO_CD_CONFIG_MAP = b"argocd-cm", rb"""^  name: ["']?argocd-cm["']?\s*$"""
    ARGO_CD_HELM = b"uildOptions", _ENABLE_HELM
    ARGO_CD_HELM_PLUGIN = b"discover:", _ENABLE_HELM  # an Application need not name this plugin
    DECRYPTION_PATCH = b"decryption", _PATCHED_FIELD % {b"field": b"decryption"}
    POST_BUILD_PATCH = b"postBuild", _PATCHED_FIELD % {b"field": b"postBuild"}


def find_build_settings(
    space: Workspace, folder: str, tree: FileTree | None = None
) -> dict[BuildSetting, str]:
    """Return the settings of the repository around a directory, each with a file that shows it."""
    tree = tree or space.tree
    root = git_root(folder) or os.path.commonpath([folder, *map(tree.resolve, space.paths)])
    return _scan(tree, root if root != "/" else folder)


def relies_on(draft: ReleaseDraft, folder: str, effect: str, *settings: BuildSetting) -> bool:
    """Return whether a file shows one of the settings, which have this ``effect`` on a release.

    If the base has none of them, that is recorded, because the change then relaxes its own check.
    """
    space = draft.space
    found = find_build_settings(space, folder)
    file = next((found[each] for each in settings if each in found), "")
    if (
        file
        and space.base
        and find_build_settings(space, folder, space.base.tree).keys().isdisjoint(settings)
    ):
        draft.new_hints.add(f"{space.shown(file)} {effect} {draft.name}")
    return bool(file)


@lru_cache(maxsize=2)
def _scan(tree: FileTree, root: str) -> dict[BuildSetting, str]:
    def is_inside(path: str) -> bool:
        return Path(tree.resolve(path)).is_relative_to(root)

    found = {}
    for path, _ in tree.walk(root, is_inside):
        if (path.endswith(_SUFFIXES) or SETUP_FILE.search(path)) and is_inside(path):
            content = tree.read_or_empty(path)
            for setting in BuildSetting:
                word, pattern = setting.value
                if word in content and re.search(pattern, content, re.MULTILINE):
                    found[setting] = path
    return found
