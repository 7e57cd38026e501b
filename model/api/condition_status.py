"""The status of a condition, as a test reads it."""


class ConditionStatus(str):
    """The status of a condition as text. Only "True" is true, so that ``assert`` can test it."""

    __slots__ = ()

    def __bool__(self) -> bool:
        return self == "True"
