"""Prints the table for ``docs/serve.md``."""

from tests.programs.serve.clients import kopf, kubectl, lightkube, python, table  # noqa: F401

print(table())
