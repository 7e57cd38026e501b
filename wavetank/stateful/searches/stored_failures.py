"""Keeps the last failure of a test in Hypothesis's example database, as one record.

The database is a cache. A record counts only with the release and the options that have written
it, because a failure under other options may be none under these. A checksum covers both, and so
also rejects any damaged or foreign entry.
"""

from __future__ import annotations

import json
import os
from hashlib import sha256
from typing import Any

from attrs import frozen
from hypothesis import Phase, core, settings

from wavetank.core.secrets.secret_texts import hide_in_message, may_have_value
from wavetank.manifests.data_paths import walk_values
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.hypothesis_api.draws import without_addresses
from wavetank.stateful.uses import Use
from wavetank.version import __version__

_CHECKSUM_BYTES = 8


@frozen
class FailureRecord:
    """The name of the ``search`` that has failed, the ``uses`` of its set-up, and its ``case``.

    The case is None if it would have shown a Secret. That search then runs first, as a whole.
    """

    search: str
    uses: Use
    case: Any


class FailureStore:
    """The record of one test. It does nothing if the settings have no database."""

    def __init__(self, test: MachineTest, wanted: settings) -> None:
        self._test = test
        self._may_reuse = Phase.reuse in wanted.phases
        # As in Hypothesis, a blob and --hypothesis-seed switch the database off.
        is_off = test.has_blob or core.global_force_seed is not None
        self._database = None if is_off else wanted.database
        self._key = _key_of(test)

    def load(self) -> FailureRecord | None:
        """Return the record, if the test may reuse one. Without one, delete what else is there."""
        if self._database is None or not self._may_reuse:
            return None
        for entry in sorted(self._database.fetch(self._key)):
            if self._is_record(entry):
                search, uses, case = json.loads(entry[_CHECKSUM_BYTES:])
                return FailureRecord(search, Use(uses), case)
        self.clear()
        return None

    def save(self, record: FailureRecord) -> None:
        """Replace the record."""
        if self._database is not None:
            case = None if _shows_secret(record.case) else record.case
            text = json.dumps([record.search, record.uses.value, case])
            self.clear()
            self._database.save(self._key, self._entry_for(text.encode()))

    def clear(self) -> None:
        """Delete the entries. A test that goes on past a deviation leaves that of the deviation."""
        if self._database is None:
            return
        for entry in list(self._database.fetch(self._key)):
            if self._is_record(entry) or not self._test.skipped_checks:
                self._database.delete(self._key, entry)

    def _is_record(self, entry: bytes) -> bool:
        return entry == self._entry_for(entry[_CHECKSUM_BYTES:])

    def _entry_for(self, text: bytes) -> bytes:
        options = without_addresses(hide_in_message(repr(self._test.options)))
        covered = __version__, options, sorted(self._test.skipped_checks), text
        return sha256(ascii(covered).encode()).digest()[:_CHECKSUM_BYTES] + text


def _key_of(test: MachineTest) -> bytes:
    """Return a key for the class in pytest's present test, since parameters make equal names.

    It is a digest, because the database stores its keys, and a parameter may be a password.
    """
    pytest_id = os.environ.get("PYTEST_CURRENT_TEST", "").removesuffix(" (call)")
    names = pytest_id, test.machine.__module__, test.machine.__qualname__
    return sha256(ascii(names).encode()).digest()


def _shows_secret(case: Any) -> bool:
    """Return whether JSON data may have a password or a Secret's value, even a short one.

    Leaving a case out only costs time. Hypothesis's choices are UTF-8, which is read as Latin-1.
    """
    texts = [each for _, each in walk_values(case) if isinstance(each, str)]
    choices = [each.encode("latin-1", "ignore").decode(errors="ignore") for each in texts]
    return any(map(may_have_value, {json.dumps(case), *texts, *choices}))
