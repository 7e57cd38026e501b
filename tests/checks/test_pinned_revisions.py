"""Only a release whose revision changes is reported as deploying another one."""

from types import SimpleNamespace

import pytest

from wavetank.checks.comparison.unread import repinned_releases
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.manifests.repository import Release
from wavetank.manifests.unread import UnreadInput


def input_with_revisions(revisions):
    pins = (
        UnreadInput("web", "", SourceLocation("a.yaml", 1, 1), digest=each) for each in revisions
    )
    return SimpleNamespace(releases=[Release("web", pinned=(pin,)) for pin in pins])


@pytest.mark.parametrize(("new", "moved"), [("ab", ""), ("ba", ""), ("ac", "c"), ("bb", "b")])
def test_releases_of_one_name_keep_their_own_revisions(new, moved):
    pair = SimpleNamespace(
        old=input_with_revisions("ab"), new=input_with_revisions(new), is_upgrade=True
    )
    assert {pin.digest for pin in repinned_releases(pair)} == set(moved)
