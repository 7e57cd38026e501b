"""Runs the default test of a claim, until it passes or has found a failure."""

from contextlib import redirect_stdout
from io import StringIO
from unittest.mock import patch

from hypothesis import seed, settings

from benchmarks.oracle.claims import load_test
from wavetank.engine.cpu_limit import CpuLimit, OutOfTime, cpu_limit
from wavetank.stateful import runner

REFUTED, PASSED, UNDECIDED, OTHER = "refuted", "passed", "undecided", "failed otherwise"


class _Found(BaseException):
    """Ends a test before it shrinks and explains its failure, which is the argument."""


def _stop(_machine, failure):
    raise _Found(failure)


def default_verdict(application, claim, cpu_seconds=600, **options):
    """Return the test's outcome, and a message unless it is clear. ``options`` weaken the test."""
    machine = load_test(application, claim.source, timeline_jobs=1, **options).Generated
    return verdict_of(machine, application.seed, cpu_seconds, ("claim",))


def verdict_of(machine, number, cpu_seconds, claims):
    """Return the outcome of a machine's test with this seed. One of ``claims`` must fail."""
    case = seed(number)(machine).TestCase
    case.settings = settings(case.settings, database=None, derandomize=False)
    try:
        with (
            patch.object(runner, "shrink_failure", _stop),
            cpu_limit(CpuLimit(cpu_seconds)),
            redirect_stdout(StringIO()),
        ):
            case().runTest()
    except _Found as found:
        failure = found.args[0]
        if failure.name in claims and isinstance(failure.error, AssertionError):
            return REFUTED, ""
        return OTHER, f"{failure.name}: {failure.error!r:.300}"
    except OutOfTime:
        return UNDECIDED, f"stopped after {cpu_seconds} CPU-seconds"
    except Exception as error:
        return OTHER, f"{error!r:.300}"
    return PASSED, ""
