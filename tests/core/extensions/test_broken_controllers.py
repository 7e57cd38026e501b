"""A controller of one's own that breaks in a reconcile is one finding, with its line."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.support.paths import ROOT
from wavetank.model import program

CONTROLLER = """from wavetank import Deployment, Reconciled, add_controller, controller
from tests.support.clock import compute_forever
def reconcile(view, key):
    deployment = view.get(Deployment, key)
    if deployment is None:
        return Reconciled()
    yield view.update_status(deployment)
    {body}
    return Reconciled()

add_controller(controller("mine", "Deployment", reconcile))
"""
PORT = str(ROOT / "examples" / "port")

BROKEN = {
    "throws": ("{}['no such key']", "mine.py:8: reconcile raises KeyError: 'no such key'"),
    "hangs": ("compute_forever()", "mine.py:8, reconcile"),
    "asks for ever": (
        "while True: yield view.update_status(deployment)",
        "mine.py:8: reconcile has yielded 500 requests without returning; "
        "check for an infinite loop",
    ),
}


@pytest.mark.costly
@pytest.mark.parametrize(("body", "said"), BROKEN.values(), ids=BROKEN)
def test_crashing_controller_is_reported_once_and_check_finishes(
    wavetank: Callable[..., Any],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    clock: Any,
    body: str,
    said: str,
) -> None:
    monkeypatch.setattr(program, "MAX_PROGRAM_REQUESTS", 500)
    (tmp_path / "mine.py").write_text(CONTROLLER.format(body=body))
    done = wavetank("check", PORT, "--with", "mine.py", "--steps", "60")
    assert done.returncode == 1, done.stdout + done.stderr
    assert done.stdout.count(said) == 1, done.stdout
    assert "\n1 error; " in done.stdout
    assert "in 1 step:" in done.stdout
    assert done.stdout.count("\n") < 40
