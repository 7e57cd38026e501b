"""The check of each test's declared result."""

import warnings
from types import SimpleNamespace

import pytest

from tests.conformance_list import conftest
from tests.conformance_list.objects import quota
from tests.conformance_list.results import warns


def warning():
    warnings.warn("Widget is not simulated", stacklevel=1)


def silent_difference():
    raise AssertionError


@pytest.mark.parametrize(
    ("test", "error"),
    [
        (warning, "must not warn"),
        (warns("Gadget")(warning), "no 'Gadget'"),
        (warns("Widget")(silent_difference), "no 'Widget'"),
    ],
)
def test_a_wrong_result_fails(test, error):
    hook = conftest.pytest_runtest_call(SimpleNamespace(function=test))
    next(hook)
    test()
    with pytest.raises(AssertionError, match=error):
        next(hook)


@warns("the recount of count/serviceaccounts is not simulated")
def test_a_warning_after_a_failed_assertion_counts(cluster):
    cluster.apply(quota({"count/serviceaccounts": "1"}))
    cluster.wait_for("ResourceQuota/quota", "status.used", {"count/serviceaccounts": "1"}, within=1)
