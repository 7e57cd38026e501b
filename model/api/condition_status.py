"""The status of a condition, as a test reads it."""


class ConditionStatus(str):
    """The status of a condition as text. Only "True" is true, so that ``assert`` can test it."""

    __slots__ = ()

    def __bool__(self) -> bool:
        return str.__eq__(self, "True")

    def __eq__(self, other: object) -> bool:
        """Compare as text, or with a Boolean as a truth value."""
        return bool(self) is other if type(other) is bool else str.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = str.__hash__
