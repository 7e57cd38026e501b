"""Only a release whose revision changes is reported as deploying another one."""

from types import SimpleNamespace

import pytest

from wavetank.checks.comparison.unread import moved_revisions
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.manifests.repository import Release
from wavetank.manifests.unread import Unread


def deploying(revisions):
    pins = (Unread("web", "", SourceLocation("a.yaml", 1, 1), digest=each) for each in revisions)
    return SimpleNamespace(releases=[Release("web", pinned=(pin,)) for pin in pins])


@pytest.mark.parametrize(("new", "moved"), [("ab", ""), ("ba", ""), ("ac", "c"), ("bb", "b")])
def test_releases_of_one_name_keep_their_own_revisions(new, moved):
    pair = SimpleNamespace(old=deploying("ab"), new=deploying(new), is_upgrade=True)
    assert {pin.digest for pin in moved_revisions(pair)} == set(moved)
