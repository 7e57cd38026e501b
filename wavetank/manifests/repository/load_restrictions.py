"""Decides whether a kustomization may load a file from outside its own directory.

Flux always allows it. kustomize, kubectl and Argo CD refuse, unless they get ``--load-restrictor``.
"""

from __future__ import annotations

from wavetank.manifests.file_tree import FileTree
from wavetank.manifests.repository.build_settings import BuildSetting, find_build_settings
from wavetank.manifests.repository.workspace import ReleaseDraft


def record_outside_file(draft: ReleaseDraft, folder: str, kustomization: str, file: str) -> None:
    """Record the file as restricted, unless both the repository and its base allow it."""
    if draft.tool == "flux":
        return
    space = draft.space
    permit = _find_permit(draft, folder, space.tree)
    if not permit or (space.base and not _find_permit(draft, folder, space.base.tree)):
        shown = space.shown
        draft.restricted_files.add((shown(kustomization), shown(file), permit and shown(permit)))


def _find_permit(draft: ReleaseDraft, folder: str, tree: FileTree) -> str:
    """Return a file which shows that the tool that builds a directory allows it, or ""."""
    found = find_build_settings(draft.space, folder, tree)
    if draft.tool == "argocd":
        return found.get(BuildSetting.ARGO_CD_UNRESTRICTED, "")
    permits = BuildSetting.UNRESTRICTED, BuildSetting.FLUX
    return min((found[each] for each in permits if each in found), default="")
