"""The page on static checkers, made of the table. ``python -m tests.docs.linters`` writes it."""

from collections.abc import Iterator

from tests.paths import ROOT
from wavetank.checks.linters import CHECKS_BY_FINDING, HARMLESS_CHECKS, POLICY_CHECKS, ChecksByTool

PAGE = ROOT / "docs" / "linters.md"

HEAD = """\
# What static checkers say, and what comes of it

kube-linter, kube-score and polaris look at fields. `wavetank check` looks at what comes of them: a finding is an outcome, and mostly one that a run shows. This page says for each of their checks what `check` answers. Where a field is as they do not like it and nothing comes of it in your cluster, `check` says nothing.

With `--format json` each finding has `linted_as`, with `--format sarif` each rule has it among its properties: the names that the others have for it.

## Outcomes that `check` shows

| outcome | kube-linter | kube-score | polaris |
| --- | --- | --- | --- |
"""  # noqa: E501

NO_HARM_HEAD = """
## No harm in what is explored

These speak of what may go wrong, and in the runs of `check` nothing does, or not yet:

"""

NO_OUTCOME_HEAD = """
## No outcome

These speak of permissions, isolation or order. No run shows a difference; keep the static checker for them:

"""  # noqa: E501


def _names(checks: ChecksByTool, tool: str) -> str:
    return " ".join(f"`{name}`" for name in checks.get(tool, ()))


def _lines() -> Iterator[str]:
    tools = "kube-linter", "kube-score", "polaris"
    for outcome, checks in CHECKS_BY_FINDING.items():
        yield f"| {' | '.join((outcome, *(_names(checks, tool) for tool in tools)))} |"
    for head, checks in ((NO_HARM_HEAD, HARMLESS_CHECKS), (NO_OUTCOME_HEAD, POLICY_CHECKS)):
        yield head.rstrip("\n")
        yield ""
        yield from (f"- {tool}: {_names(checks, tool)}" for tool in tools)


def page() -> str:
    """The whole page."""
    return HEAD + "\n".join(_lines()) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page())
