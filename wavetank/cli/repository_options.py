"""The options that say how to read a repository."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from pathlib import Path

from wavetank.core.errors import BadInput, truncate_name
from wavetank.manifests.files import parse_values_files
from wavetank.manifests.repository import ReadOptions
from wavetank.manifests.target_cluster import current_target_cluster


def add_repository_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that :func:`read_options_of` reads."""
    for flag, metavar, text in (
        ("--exclude", "PATTERN", "Leave out these paths, or objects such as 'HelmRelease db/*'"),
        ("--values", "[CHART=]FILE", "Values for a chart that Flux or Argo CD does not deploy"),
        ("--variable", "NAME=VALUE", "The value of ${NAME}, if the repository does not hold it"),
        ("--source", "URL=DIRECTORY", "A local checkout of a Flux or Argo CD source"),
    ):
        parser.add_argument(
            flag, action="append", default=[], metavar=metavar, help=f"{text} (repeatable)"
        )
    for flag, text in (
        ("--download", "Download remote charts, bases and Git repositories"),
        ("--skip-remote", "Leave out what needs a download, so that the rest can pass"),
        ("--enable-plugins", "Run kustomize and Helm plugins, which can execute any code"),
    ):
        parser.add_argument(flag, action="store_true", help=text)


def read_options_of(options: argparse.Namespace, configured: ReadOptions) -> ReadOptions:
    """Add the command line's options to those of the configuration file. Raises ``BadInput``."""
    values = tuple(parse_values_files(options.values, "--values"))
    sources = _parse_key_value_pairs("--source", "URL=DIRECTORY", options.source)
    for folder in sources.values():
        if not Path(folder).is_dir():
            raise BadInput(f"--source {folder}: no such directory")
    stated = current_target_cluster()
    return ReadOptions(
        (*configured.exclude, *filter(None, options.exclude)),
        configured.skip_remote or options.skip_remote,
        options.download,
        options.enable_plugins,
        (*configured.values, *values),
        {
            **configured.variables,
            **_parse_key_value_pairs("--variable", "NAME=VALUE", options.variable),
        },
        {**configured.sources, **sources},
        base_values=None if configured.base_values is None else (*configured.base_values, *values),
        kube_version=stated.kube_version or configured.kube_version,
        api_versions=tuple(dict.fromkeys((*configured.api_versions, *stated.api_versions))),
    )


def _parse_key_value_pairs(flag: str, form: str, texts: Sequence[str]) -> dict[str, str]:
    for text in texts:
        if text.find("=") < 1:
            raise BadInput(f"{flag} {truncate_name(text)!r}: expected {form}")
    return dict(text.split("=", 1) for text in texts)
