"""An extension file that another one imports is loaded once."""

import pytest

from wavetank.core.extensions import load_extensions, loaded_extensions, why_extension_is_unused
from wavetank.core.models import model_named

SOURCE = """
from wavetank import always
print("running {0}")

@always("raft")
def declared_in_{0}(group):
    assert group is not None
"""


@pytest.mark.slow
@pytest.mark.parametrize("order", ["az", "za"])
@pytest.mark.parametrize("statement", ["import z", "from own_checks.z import declared_in_z"])
def test_a_file_that_is_named_and_imported(tmp_path, monkeypatch, capsys, order, statement):
    monkeypatch.chdir(tmp_path)
    (folder := tmp_path / "own_checks").mkdir()
    (folder / "__init__.py").touch()
    (folder / "a.py").write_text(statement + SOURCE.format("a"))
    (folder / "z.py").write_text(SOURCE.format("z"))
    names = [f"own_checks/{each}.py" for each in order]
    load_extensions(names)
    assert capsys.readouterr().out == "running z\nrunning a\n"
    assert set(names) <= {each.given for each in loaded_extensions()}
    assert not any(why_extension_is_unused(each, model_named("raft")) for each in names)
