"""Without the extras, the tests that need one are skipped."""

import shutil
import subprocess
import sys

import pytest

from tests.support.paths import TESTS

FILES = {
    "test_import.py": "import sys\nsys.modules['trustme'] = None\nimport trustme\n",
    "test_call.py": (
        "from wavetank.core.modules.extras import require_package\n"
        "def test_guard(): require_package('--tls', 'trustme')\n"
        "def test_mistake(): import misspelled\n"
    ),
}


@pytest.mark.costly
def test_only_a_missing_package_of_an_extra_skips_a_test(tmp_path):
    shutil.copy(TESTS / "support/extras.py", tmp_path / "conftest.py")
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q"], cwd=tmp_path, capture_output=True, text=True
    )
    assert "1 failed, 2 skipped" in done.stdout
