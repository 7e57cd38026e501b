"""What remains of the cache of compiled attrs methods, which patched a private module of attrs."""


def keep_compiled() -> None:
    """Do nothing. The cache only ever saved start-up time."""
