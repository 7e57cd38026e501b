"""Measurements that are taken in the same way from an old release and from the current code.

The frozen fixtures hold their results, so these functions must not change what they compute.
"""


def key_paths(data, path="$"):
    """Return the path of every key in a JSON value, with ``[]`` for the items of a list."""
    if isinstance(data, list):
        return set().union(*(key_paths(item, f"{path}[]") for item in data))
    if isinstance(data, dict):
        below = (key_paths(value, f"{path}.{key}") for key, value in data.items())
        return {f"{path}.{key}" for key in data}.union(*below)
    return set()
