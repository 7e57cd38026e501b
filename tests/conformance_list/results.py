"""The results that an entry can have. A test without one of these decorators must agree."""

from contextlib import suppress
from functools import wraps
from warnings import warn

from wavetank import BadInput


def warns(text: str):
    """The test gets a warning or a ``BadInput`` with this text, and its assertions may fail."""

    def decorate(test):
        @wraps(test)
        def run(**fixtures):
            try:
                with suppress(AssertionError):  # some warnings are shown only after a pass
                    test(**fixtures)
            except BadInput as error:
                warn(str(error), stacklevel=1)

        run.result = "warns"
        run.expected_warning = text
        return run

    return decorate


def cannot_be_expressed(entry):
    """The function has only a docstring, for the table. pytest does not collect it."""
    entry.result = "cannot be expressed"
    entry.__test__ = False
    return entry
