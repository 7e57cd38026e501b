"""The search for the users of a name reads each file once, and notices every change."""

import ast
from pathlib import Path

import pytest

from wavetank.stateful.user_code import user_source
from wavetank.stateful.user_code.user_source import helpers_of, importers_of


@pytest.fixture
def shop(tmp_path):
    (tmp_path / "pyproject.toml").touch()
    (tmp_path / "shop.py").write_text("import helper")
    (tmp_path / "helper.py").write_text("grow")
    (tmp_path / "tool.py").write_text("import shop; shop.grow")
    (tmp_path / "other.py").write_text("import shop")
    return str(tmp_path / "shop.py")


def sources(search, file, word):
    return [ast.unparse(tree) for tree in search(file, [word])]


def test_a_file_is_read_once_and_parsed_only_if_it_has_the_name(shop, monkeypatch):
    read = []
    parsed = []
    read_bytes = Path.read_bytes
    parse_file = user_source.parse_file
    monkeypatch.setattr(Path, "read_bytes", lambda path: read.append(path.name) or read_bytes(path))
    monkeypatch.setattr(user_source, "parse_file", lambda e: parsed.append(e) or parse_file(e))
    assert sources(importers_of, shop, "grow") == ["import shop\nshop.grow"]
    assert sources(importers_of, shop, "shrink") == []
    assert [Path(each).name for each in parsed] == ["tool.py"]
    assert sources(helpers_of, shop, "grow") == ["grow"]
    assert sorted(read) == ["helper.py", "other.py", "tool.py"]


def test_an_added_an_edited_and_a_deleted_file_are_noticed(shop, tmp_path):
    assert sources(importers_of, shop, "shrink") == sources(helpers_of, shop, "shrink") == []
    (tmp_path / "conftest.py").write_text("shrink")
    (tmp_path / "other.py").write_text("from shop import shrink")
    (tmp_path / "tool.py").unlink()
    assert sources(helpers_of, shop, "shrink") == ["shrink"]
    assert sources(importers_of, shop, "shrink") == ["from shop import shrink"]
    assert sources(importers_of, shop, "grow") == []


def test_a_name_is_found_in_another_encoding(shop, tmp_path):
    (tmp_path / "other.py").write_bytes(
        "# coding: latin-1\nfrom shop import größe".encode("latin-1")
    )
    assert "from shop import größe" in sources(importers_of, shop, "größe")
