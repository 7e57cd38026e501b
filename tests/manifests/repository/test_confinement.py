"""A repository gives no options to Helm, and gets no outside file or credential into a report."""

from pathlib import Path

import pytest

from tests.manifests.repository.layouts import chart, read, write
from wavetank.manifests.repository.helm import has_remote_schema


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("helmCharts: [{name: db, releaseName: --debug}]", "must not start with a hyphen"),
        ("helmCharts: [{name: db, Name: other}]", "differ only in case"),
        ("helmCharts: [{name: db}]\nhelmglobals: {chartHome: ..}", "differ only in case"),
        ("helmCharts: [{name: db}]\nhelmGlobals: {chartHome: ..}", "outside the repository"),
        ("helmChartInflationGenerator: [{chartName: db}]", "is not run"),
        ("configMapGenerator: [{name: a, files: ['{/../../a']}]", "outside the repository"),
        ("transformers: [plugins]", "patches the settings of a plugin"),
        (
            "resources: ['https://me:word@example.invalid/a?token=b']",
            "//***@example.invalid/a?token=***",
        ),
        ("secretGenerator: [{name: a, literals: [a=word, b]}]", "sources ***, expected"),
    ],
)
def test_forbidden_kustomization_is_left_unread_with_a_reason(kustomize, text, reason):
    files = {"kustomization.yaml": text, "plugins/kustomization.yaml": "patches: []"}
    assert reason in read(chart("charts/db") | files, "kustomization.yaml").unread[0].reason


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        ("A=MARKERé Error: MARKER".encode("latin-1"), "[.env]: a line is not UTF-8"),
        ("A=MARKER".encode("utf-16"), "[.env]: a line is not UTF-8"),
        (b"MARKER\nMARKER\n", "repeats a key"),
    ],
)
def test_an_error_does_not_quote_a_line_of_an_env_file(kustomize, content, reason):
    write({"base/kustomization.yaml": "secretGenerator: [{name: a, envs: [.env]}]"})
    Path("base/.env").write_bytes(content)
    (unread,) = read({"kustomization.yaml": "resources: [base]"}, "kustomization.yaml").unread
    assert reason in unread.reason
    assert "MARKER" not in unread.reason and "65 " not in unread.reason


@pytest.mark.parametrize(("target", "is_read"), [("../inside", True), ("../../outside", False)])
def test_a_chart_follows_links_only_within_the_repository(helm, target, is_read):
    write(chart() | {"inside": "a", "../outside": "a"})
    Path("chart/link").symlink_to(target)
    reasons = [each.reason for each in read({}).unread]
    assert reasons == ([] if is_read else ["link is outside the repository"])


def test_only_a_custom_meta_schema_needs_a_download():
    hosts = b"json-schema.org", b"example.invalid"
    schemas = (b'{"$schema": "https://%s/schema"}' % each for each in hosts)
    assert [has_remote_schema("values.schema.json", each) for each in schemas] == [False, True]
