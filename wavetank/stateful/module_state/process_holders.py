"""Reads and writes what the standard library keeps for a whole process."""

from __future__ import annotations

import logging
import os
import sys
from contextlib import suppress
from operator import attrgetter
from typing import Any, override

from wavetank.stateful.module_state.holders import ABSENT, Contents, Holder, changed_items

_UNCONFIGURED = logging.NOTSET, True, False, (), ()

_SETTINGS = attrgetter("level", "propagate", "disabled", "handlers", "filters")


class EnvironmentHolder(Holder):
    """``os.environ``."""

    __slots__ = ()

    def read(self) -> Contents:
        """Return the encoded variables."""
        return dict(self.target._data)

    def update(self) -> Contents | None:
        """Compare by equality, which is enough for bytes, and much faster."""
        return None if self.target._data == self.contents else super().update()

    def write(self, contents: Any) -> None:
        """Set the variables, for child processes too."""
        environment = self.target
        for key, value in changed_items(environment._data, contents).items():
            if value is ABSENT:
                del environment[environment.decodekey(key)]
            else:
                environment[environment.decodekey(key)] = environment.decodevalue(value)

    @override
    def containers(self) -> tuple[object, ...]:
        return (self.target._data,)


class FolderHolder(Holder):
    """The working directory."""

    __slots__ = ()
    has_plain_values = True

    def read(self) -> Contents:
        """Return the directory's path, unless the directory has been deleted."""
        try:
            return (os.getcwd(),)  # noqa: PTH109
        except OSError:
            return ()

    def write(self, contents: Any) -> None:
        """Change to the directory, if it still exists."""
        with suppress(OSError, IndexError):
            os.chdir(contents[0])


class LoggingHolder(Holder):
    """The configuration of all loggers. What their handlers have recorded is no part of it."""

    __slots__ = ("_known", "_loggers", "_settings")
    has_plain_values = True

    def update(self) -> Contents | None:
        """Compare the settings in bulk first, since this happens at each switch of clients."""
        is_same = self._known == [*logging.root.manager.loggerDict.values()]
        if is_same and self._settings == [*map(_SETTINGS, self._loggers)]:
            return None
        return super().update()

    def read(self) -> Contents:
        """Return the configuration of each logger that has any."""
        self._known: list[Any] = [*logging.root.manager.loggerDict.values()]
        loggers = (each for each in self._known if type(each) is not logging.PlaceHolder)
        self._loggers = [logging.root, *loggers]
        self._settings = [
            (each.level, each.propagate, each.disabled, each.handlers[:], each.filters[:])
            for each in self._loggers
        ]
        return {
            each: (each.level, each.propagate, each.disabled, (*each.handlers,), (*each.filters,))
            for each in self._loggers
            if each.level or each.handlers or each.filters or each.disabled or not each.propagate
        }

    def write(self, contents: Any) -> None:
        """Configure the loggers that differ."""
        assert isinstance(self.contents, dict)
        for logger in self.contents.keys() | contents.keys():
            wanted = contents.get(logger, _UNCONFIGURED)
            if wanted != self.contents.get(logger):
                level, logger.propagate, logger.disabled, handlers, filters = wanted
                logger.handlers = list(handlers)
                logger.filters = list(filters)
                logger.setLevel(level)

    def with_change(self, saved: Any, previous: Any) -> Contents:
        """Return other contents with the loggers that have changed since the ``previous`` ones."""
        present = self.contents
        assert isinstance(present, dict)
        changed = (e for e in present.keys() | previous.keys() if present.get(e) != previous.get(e))
        return dict(saved) | {each: present.get(each, _UNCONFIGURED) for each in changed}


class ArgumentsHolder(Holder):
    """``sys.argv``."""

    __slots__ = ()
    has_plain_values = True

    @override
    def read(self) -> Contents:
        return tuple(sys.argv)

    @override
    def write(self, contents: Any) -> None:
        sys.argv[:] = contents
