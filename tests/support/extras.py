"""Skips a test that needs a package which only an extra installs.

The gate and the costly tests run with all extras, so there a missing package stays an error.
"""

import pytest

PACKAGES_OF_EXTRAS = frozenset(
    [
        "aetcd",
        "cel",
        "cloudpickle",
        "cryptography",
        "distributed",
        "etcd3gw",
        "freezegun",
        "google",
        "grimp",
        "grpc",
        "importlinter",
        "itf_py",
        "kopf",
        "kubernetes",
        "kubernetes_asyncio",
        "lightkube",
        "markdown",
        "mkdocs",
        "mypy",
        "playwright",
        "trustme",
        "wsproto",
    ]
)


def missing_package(error):
    """Return the package of an extra whose absence has caused an error, or None."""
    while error is not None:
        if isinstance(error, ModuleNotFoundError) and error.name in PACKAGES_OF_EXTRAS:
            return error.name
        error = error.__cause__ or error.__context__
    return None


def skip_if_package_is_missing(node, call, report):
    package = report.failed and call.excinfo and missing_package(call.excinfo.value)
    if package and not node.config.getoption("results", None):
        report.outcome = "skipped"
        reason = f"Skipped: needs {package}: pip install -e '.[dev]'"
        report.longrepr = (str(node.path), 1, reason)
    return report


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    report = yield
    if not hasattr(report, "call"):  # --last-failed has skipped the file
        return report
    return skip_if_package_is_missing(collector, report.call, report)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    return skip_if_package_is_missing(item, call, (yield))
