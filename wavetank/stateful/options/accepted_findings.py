"""The option ``accepted_findings``, and the lines of a report about accepted findings."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from wavetank.core.errors import BadInput
from wavetank.engine.acceptance.config_file import (
    ACCEPT_VERSION,
    CONFIG_FILE_NAME,
    CheckConfig,
    find_config,
    read_config,
)
from wavetank.engine.acceptance.entries import Acceptance, annotated_acceptances
from wavetank.engine.acceptance.outages import AcceptedOutages
from wavetank.manifests import Manifests
from wavetank.manifests.confinement import Confinement
from wavetank.manifests.file_tree import FileTree
from wavetank.stateful.options.machine_options import MachineOptions
from wavetank.stateful.options.paths import option_path
from wavetank.stateful.pass_warnings import warn_if_test_passes

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass

ACCEPT_TITLE = "To accept it"


def load_accepted_outages(
    machine: MachineClass, options: MachineOptions, manifests: Manifests
) -> AcceptedOutages | None:
    """Return what a machine accepts, or None if it has switched that off. Raises ``BadInput``.

    A file that the test does not name may be meant for ``check`` alone, so its errors only warn.
    """
    given = options.accepted_findings
    config = CheckConfig()
    if given is False:
        return None
    if given is True:
        try:
            config = read_config(find_config(), FileTree(None, Confinement()), skip_bad_paths=True)
        except BadInput as error:
            warn_if_test_passes(machine, f"its accepted findings are not read: {error}")
    else:
        path = Path(option_path(machine, "accepted_findings", given))
        if not path.is_file():
            raise BadInput(f"accepted_findings: {given}: no such file")
        config = read_config(path, skip_bad_paths=True)
    entries = (*config.accept, *annotated_acceptances(manifests))
    return AcceptedOutages(tuple(each for each in entries if not each.gate), config.namespace)


def describe_accepted(matches: Collection[tuple[str, str]]) -> Iterator[str]:
    """Yield the lines of a pass, given pairs of an entry and what it has matched, or ""."""
    yield from sorted({f"accepted: {failure}" for _, failure in matches if failure})
    for entry in sorted({e for e, _ in matches} - {e for e, failure in matches if failure}):
        yield f"accepted, but not found: {entry}; obsolete, unless check or another test needs it"


def describe_how_to_accept(options: MachineOptions, entries: Sequence[Acceptance]) -> Iterator[str]:
    """Yield the lines that a user adds to the configuration file."""
    given = options.accepted_findings
    file = CONFIG_FILE_NAME if given is True else given
    if entries:
        yield f"add this to `accept:` in {file} (version: {ACCEPT_VERSION}), with your reason"
    for each in entries:
        yield f"- {{id: {each.id}, object: {each.object}, trigger: {each.trigger}, reason: TODO}}"
