"""Compilation of instrumented modules, with a cache on disk.

A cache file is in the source's ``__pycache__`` or, if that is not writable, in the user's cache
directory. It starts with a hash of its inputs and contents, and is replaced atomically.
"""

from __future__ import annotations

import marshal
import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from hashlib import sha256
from importlib.machinery import SourceFileLoader
from importlib.util import MAGIC_NUMBER
from operator import attrgetter
from pathlib import Path
from types import CodeType
from typing import NamedTuple

from wavetank.core.conditions.goals import ProbeSite
from wavetank.core.conditions.instrument import PROBE_LAMBDA_MARKER, instrument
from wavetank.core.files.temporary_files import replace_atomically
from wavetank.model.grouping import group_by

_HASH_SIZE = sha256().digest_size


class CompiledModule(NamedTuple):
    """An instrumented module.

    - ``pairs``: the original and the instrumented code of each function that has probes.
    - ``goal_count``: the number of goals.
    - ``packed_sites``: the marshalled sites, which a search does not need to load.
    """

    pairs: list[tuple[CodeType, CodeType]]
    goal_count: int
    packed_sites: bytes

    def sites(self) -> list[ProbeSite]:
        """Return the instrumented expressions, in the order of their goals."""
        sites: list[ProbeSite] = marshal.loads(self.packed_sites)
        return sites


@cache
def load_instrumented_module(filename: str, thorough: bool) -> CompiledModule:
    """Return the instrumented code of a source file, from the cache if that is up to date."""
    source = Path(filename).read_bytes()
    inputs = _transformer_hash() + os.fsencode(filename) + bytes([0, thorough]) + source
    for path in _cache_paths(filename, thorough):
        with suppress(OSError):
            stored = path.read_bytes()
            if stored[:_HASH_SIZE] == sha256(inputs + stored[_HASH_SIZE:]).digest():
                return CompiledModule(*marshal.loads(stored[_HASH_SIZE:]))
    compiled = _instrument_and_compile(source, filename, thorough)
    payload = marshal.dumps(tuple(compiled))
    contents = sha256(inputs + payload).digest() + payload
    for path in _cache_paths(filename, thorough):
        with suppress(OSError):
            path.parent.mkdir(parents=True, exist_ok=True)
            replace_atomically(path, contents)
            break
    return compiled


def _instrument_and_compile(source: bytes, filename: str, thorough: bool) -> CompiledModule:
    tree, sites = instrument(source, filename, thorough)
    pairs = []
    original = SourceFileLoader("module", filename).get_code("module")
    if sites and original is not None:
        probed = _group_code_objects(compile(tree, filename, "exec", dont_inherit=True))
        for identity, olds in _group_code_objects(original).items():
            news = probed.get(identity, [])
            if len(olds) == len(news):
                pairs += [(old, new) for old, new in zip(olds, news, strict=True) if old != new]
    return CompiledModule(pairs, sum(len(site[3]) for site in sites), marshal.dumps(sites))


def _group_code_objects(module: CodeType) -> dict[object, list[CodeType]]:
    """Group a module's code objects by name, line and free variables. Lambdas can share these."""
    identity = attrgetter("co_qualname", "co_firstlineno", "co_freevars")
    return group_by(_nested_code_objects(module), identity)


def _nested_code_objects(code: CodeType) -> Iterator[CodeType]:
    for each in code.co_consts:
        if isinstance(each, CodeType) and PROBE_LAMBDA_MARKER not in each.co_varnames:
            yield each
            yield from _nested_code_objects(each)


@cache
def _transformer_hash() -> bytes:
    """Return a hash of the interpreter's version and of the code that determines the output."""
    names = ("compile_cache.py", "goals.py", "instrument.py", "syntax.py")
    sources = b"".join(Path(__file__).with_name(name).read_bytes() for name in names)
    return sha256(MAGIC_NUMBER + f"{sys.version}{sys.flags.optimize}".encode() + sources).digest()


def _cache_paths(filename: str, thorough: bool) -> Iterator[Path]:
    source = Path(filename)
    name = f"{source.stem}.{sys.implementation.cache_tag}.{'thorough' if thorough else 'fast'}"
    yield source.parent / "__pycache__" / f"{name}.probes"
    with suppress(RuntimeError):  # the user has no home directory
        home = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
        path_hash = sha256(os.fsencode(filename)).hexdigest()[:16]
        yield home / "wavetank" / "conditions" / f"{name}.{path_hash}.probes"
