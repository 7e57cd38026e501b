"""The pytest test through which a trace replays, with that test's fixtures and parameters.

Its ID is text from a file. It is only compared with the IDs of tests that pytest has collected.
"""

from __future__ import annotations

from enum import Enum
from pathlib import PurePosixPath

from wavetank.core.traces.trace import FUNCTION_DRIVER, MachineRecord
from wavetank.model.values import frozen


class KindOfTest(Enum):
    """How a test uses wavetank. A trace can select only a test of its own kind."""

    FUNCTION = "test that takes tank"
    PLAIN = "test that takes tank_simulation"
    TEST_CASE = "machine's TestCase"


@frozen
class SavedTest:
    """The test that has saved a trace.

    - ``machine_file``: the file that defines the class that the test ran.
    - ``checks_function``: whether the trace fails a claim or an assertion of a test function.
    """

    kind: KindOfTest
    nodeid: str
    machine_file: str
    checks_function: bool = False

    @property
    def file(self) -> PurePosixPath:
        """The test's file, relative to pytest's rootdir."""
        return PurePosixPath(self.nodeid.partition("::")[0])

    @property
    def field(self) -> str:
        """The field of the trace's file that has the test's pytest ID."""
        return "machine.test" if self.kind is KindOfTest.PLAIN else "machine.saved_by"


def saved_test(record: MachineRecord | None, driver: str) -> SavedTest | None:
    """Return the test of a trace, or None if the trace does not replay through one.

    A function that runs a machine itself looks like any other test, so no trace may start it.
    """
    if record is None:
        return None
    if record.test:
        return SavedTest(KindOfTest.PLAIN, record.test, record.file)
    if driver == FUNCTION_DRIVER:
        return SavedTest(KindOfTest.FUNCTION, record.saved_by, record.file, record.is_own_check)
    if record.needs_test and record.saved_by.endswith("::runTest"):
        return SavedTest(KindOfTest.TEST_CASE, record.saved_by, record.file)
    return None
