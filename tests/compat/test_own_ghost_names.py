"""A user's ghost variable keeps its name, although a later release has a built-in one like it."""

import pytest

EXTENSION = """
from wavetank import always, ghost

@ghost("kube", start=lambda cluster: 0)
def {name}(steps, before, seen, after):
    return steps + 1

@always("kube", ghosts=({name},))
def run_is_short(cluster, steps):
    if steps > 1:
        yield f"counted {{steps}} steps"
"""


@pytest.mark.slow
@pytest.mark.parametrize("name", ["nodes_to_register", "always_local_policies"])
def test_a_ghost_works_beside_the_built_in_one(wavetank, tmp_path, name):
    (tmp_path / f"{name}.py").write_text(EXTENSION.format(name=name))
    done = wavetank(
        "hunt", "--model=network", f"--with={name}.py", "--steps=20", "--seed=1", "--plain"
    )
    assert done.returncode == 1, done.stderr
    assert "counted 2 steps" in done.stdout
