"""Decides what the content of a Git repository may refer to.

That is the rest of its work tree, and what the user has named. Git's own directory is not part of
the work tree: in CI it holds a token. Files outside any repository may refer to anything.
"""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path

from wavetank.core.errors import BadInput

LINK_LEAVES_REPOSITORY = "it is a symbolic link to a path outside the repository"
OUTSIDE_FIX_HINT = "name the link's target on the command line, or --exclude the link"


class OutsideRepository(BadInput):
    """A path leads out of the repository through a symbolic link."""

    def __init__(self, path: str) -> None:
        super().__init__(f"{path}: {LINK_LEAVES_REPOSITORY}")


class Confinement:
    """The limits for one command, whose user has ``named`` these files and directories.

    A named path may go through a link that Git does not track, such as one to a build's output.
    A tracked link is the repository's choice. If it leads outside, that is ``BadInput``.
    """

    def __init__(self, named: Iterable[str] = ()) -> None:
        paths = [each for each in named if each != "-" and "\0" not in each]
        tracked = {each: [*filter(_is_tracked, _links_in(each))] for each in paths}
        self._named = [os.path.realpath(each) for each in paths if not tracked[each]]
        self._roots = {*filter(None, map(git_root, self._named))}
        self._links = {e for path in paths for e in _links_in(path) if e not in tracked[path]}
        for path in paths:
            self.require_own(path)
        self._named = list(map(os.path.realpath, paths))

    def require_own(self, path: str) -> None:
        """Raise ``BadInput`` if a tracked link leads a path of the user's out of the repository."""
        for link in filter(_is_tracked, _links_in(path)):
            if not self.allows(os.path.dirname(link), os.path.realpath(link)):
                raise BadInput(
                    f"{path}: a symbolic link that Git tracks leads outside the repository; to "
                    "use its target, name that instead"
                )

    def is_named(self, link: str) -> bool:
        """Return whether a link is the user's own, on the way to a named path."""
        return link in self._links

    def allows(self, folder: str, target: str) -> bool:
        """Return whether a file in ``folder`` may refer to ``target``. Both are real paths."""
        if not (root := git_root(folder)):
            return True
        around = (each for each in self._roots if Path(folder).is_relative_to(each))  # submodules
        return any(is_in_work_tree(target, each) for each in (root, *around, *self._named))


def is_in_work_tree(path: str, top: str) -> bool:
    """Return whether a real path is at or below ``top``, and not in a directory of Git's own."""
    is_below = Path(path).is_relative_to(top)
    return is_below and ".git" not in map(str.casefold, Path(path).relative_to(top).parts)


def git_root(path: str) -> str:
    """Return the root of the Git work tree around an absolute path, or ""."""
    while not os.path.exists(os.path.join(path, ".git")):
        # The root of the file system is its own parent.
        if path == (path := os.path.dirname(path)):
            return ""
    return path


def git_variables() -> dict[str, str]:
    """Return the environment without what Git sets for a hook, which would override ``-C``."""
    hook_variables = ("GIT_DIR", "GIT_INDEX_FILE", "GIT_WORK_TREE")
    return {name: value for name, value in os.environ.items() if name not in hook_variables}


def is_ignored(path: str) -> bool:
    """Return whether Git ignores a real path, which need not exist. It ignores no tracked file."""
    root = git_root(path)
    if not root or "\0" in path or not shutil.which("git"):
        return False
    command = ("git", "-C", root, "check-ignore", "-q", "--", path)
    return subprocess.call(command, env=git_variables(), stderr=subprocess.DEVNULL) == 0


def _links_in(path: str) -> list[str]:
    """Return where the symbolic links among the components of a path really are."""
    whole = Path(path).absolute()
    links = filter(os.path.islink, (whole, *whole.parents))
    return [os.path.join(os.path.realpath(each.parent), each.name) for each in links]


def _is_tracked(link: str) -> bool:
    """Return whether Git tracks a link. If Git cannot tell, it counts as tracked."""
    folder, name = os.path.split(link)
    if not git_root(folder):
        return False
    command = ("git", "--literal-pathspecs", "-C", folder, "ls-files", "--", name)
    try:
        return bool(subprocess.check_output(command, env=git_variables(), stderr=subprocess.PIPE))
    except OSError, subprocess.CalledProcessError:
        return True
