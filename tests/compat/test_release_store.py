"""Each frozen file is stored once, and each release's complete folder can be rebuilt."""

import pytest

from tests.compat.fixtures import NINTH_SUPPLEMENT, RELEASES
from tests.compat.release_store import (
    STORE,
    Release,
    group_by_content,
    index_release,
    stored_files,
)

FOLDERS = {
    "old": {"a/one": b"1", "a/same": b"1", "b/two": b"2\r\n", "b/changed": b"3", "empty": b""},
    "new": {"a/one": b"1", "a/same": b"1", "c/moved": b"2\r\n", "b/changed": b"4", "empty": b""},
}


def every_stored_file():
    return [file for each in STORE.iterdir() if each.is_dir() for file in stored_files(each)]


@pytest.mark.slow
def test_no_two_frozen_files_are_copies():
    originals = {}
    for file in every_stored_file():
        assert not file.is_symlink()
        assert originals.setdefault(file.read_bytes(), file) == file


@pytest.mark.slow
def test_the_indexes_list_exactly_the_stored_files():
    listed = {file for release in (*RELEASES, NINTH_SUPPLEMENT) for file in release.index.values()}
    assert listed == set(every_stored_file())


@pytest.fixture
def releases(tmp_path):
    """The releases of ``FOLDERS``, in a store of their own."""
    store = tmp_path / "store"
    for name, files in FOLDERS.items():
        for path, content in files.items():
            (store / name / path).parent.mkdir(parents=True, exist_ok=True)
            (store / name / path).write_bytes(content)
        index_release(store / name)
    return [Release(name, store) for name in FOLDERS]


def content_of(folder):
    return {each.relative_to(folder).as_posix(): each.read_bytes() for each in stored_files(folder)}


def test_a_release_stores_only_new_content_and_unpacks_whole(releases, tmp_path):
    old, new = releases
    assert set(content_of(old.store / "old")) == {"a/one", "b/changed", "b/two", "empty"}
    assert content_of(new.store / "new") == {"b/changed": b"4"}
    for release in releases:
        assert content_of(release.unpack(tmp_path / release.name)) == FOLDERS[release.name]
    assert content_of(new.unpack(tmp_path / "part", "c")) == {"moved": b"2\r\n"}


def test_releases_are_grouped_only_if_paths_and_content_are_equal(releases):
    old, new = releases
    assert group_by_content(releases, "a/*", "empty") == [[old, new]]
    assert group_by_content(releases, "a/*", "b/changed") == [[old], [new]]
    assert group_by_content(releases, "b/two", "c/moved") == [[old], [new]]


def test_a_release_is_never_indexed_again(releases):
    with pytest.raises(FileExistsError):
        index_release(releases[0].store / "old")
