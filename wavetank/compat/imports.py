"""Import hooks that keep the module paths and names of earlier releases working.

``aliases.txt`` lists each moved module and each renamed or moved name. Using one gives the present
object and a ``DeprecationWarning`` that names the replacement. The table is read only after a
regular import or attribute lookup has failed, so current code does not pay for it.

The top-level names ``model`` and ``invariants`` resolve to ``wavetank.model`` and
``wavetank.invariants``, unless the user has a module or package of that name.
"""

from __future__ import annotations

import copyreg
import sys
from collections.abc import Sequence
from functools import cache, partial
from importlib import import_module
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import FrameType, ModuleType
from typing import Any

from wavetank.compat.members import (
    add_former_attributes,
    add_former_keywords,
)
from wavetank.core.support.deprecation import FORMER_TOP_LEVEL, aliases, warn_deprecated

_FORMER_MODULES = ("wavetank.hunt", "wavetank.replay")
"""Modules of release 07ac9cd9 whose names now belong to public functions."""

_CATALOGUE = ("wavetank.invariants.", "wavetank.core.variants.", "wavetank.variants.")
"""Packages of invariants and variants, whose former names are in ``invariants/renamed.txt``."""

_UNMOVED = tuple(
    f"wavetank.{package}."
    for package in ("model", "invariants", "checks", "cli", "manifests", "report", "stateful")
)
"""Packages whose modules can be imported without a deprecated path."""

_PACKAGE = Path(__file__).parents[1]


def _replacement(target: str) -> str | None:
    """Return what to use instead of an alias of the imported ``module`` or ``module:name``.

    That is the target itself, unless it is an adapter in this package. The module of an adapter
    lists its replacements by name in ``REPLACEMENTS``, with a default under the key "".
    """
    module, _, name = target.partition(":")
    if not module.startswith("wavetank.compat."):
        return target
    replacements: dict[str, str] = vars(sys.modules[module]).get("REPLACEMENTS", {})
    return replacements.get(name, replacements.get(""))


def deprecated_attribute(module: str, name: str, callers: int = 1) -> Any:
    """Resolve a name that ``module`` no longer has. Serves as the module's ``__getattr__``.

    A module that calls this from its own ``__getattr__`` passes ``callers=2``.
    """
    if name == "__all__" and (former := _former_members(module)):
        return [*(each for each in vars(sys.modules[module]) if not each.startswith("_")), *former]
    if not name.startswith("__") and not _is_submodule(module, name):
        for old in (f"{module}:{name}", f"{module}.{name}"):
            if new := aliases().get(old):
                place, _, attribute = new.partition(":")
                target = import_module(place)
                add_former_keywords(target)
                shown = name if module.startswith("wavetank.compat.") else old
                warn_deprecated(shown, _replacement(new), callers)
                return getattr(target, attribute) if attribute else _under_old_name(old, target)
        if present := _renamed_invariant(module, name):
            warn_deprecated(f"{module}:{name}", f"{module}:{present}", callers)
            return vars(sys.modules[module])[present]
    raise AttributeError(f"module {module!r} has no attribute {name!r}")


def _is_submodule(package: str, name: str) -> bool:
    """Return whether ``from package import name`` finds a file, and so needs no alias table."""
    folders = getattr(sys.modules.get(package), "__dict__", {}).get("__path__", ())[:1]
    files = (f"{name}.py", f"{name}/__init__.py")
    return any(Path(folder, file).is_file() for folder in folders for file in files)


@cache
def _aliased_names() -> dict[str, list[str]]:
    """Return the former names in the alias table, by their module."""
    names: dict[str, list[str]] = {}
    for old in aliases():
        module, _, name = old.partition(":")
        if name:
            names.setdefault(module, []).append(name)
    return names


def _former_members(module: str) -> list[str]:
    """Return the public names that were moved out of a module, or renamed in it."""
    from wavetank.invariants.renamed import load_rename_table

    present = vars(sys.modules[module])
    names = set(_aliased_names().get(module, ()))
    for section in load_rename_table().values():
        for old, new in section.items():
            if new.rpartition("/")[2] in present:
                names.add(old.rpartition("/")[2])
    return sorted(each for each in names if each not in present and not each.startswith("_"))


def _renamed_invariant(module: str, name: str) -> str | None:
    """Return the present name of a module's invariant, trigger or variant, given a former one."""
    if not module.startswith((*_CATALOGUE, "wavetank.compat.")):
        return None
    from wavetank.invariants.renamed import load_rename_table

    names = [name]
    for section in load_rename_table().values():
        names += [
            new.rpartition("/")[2]
            for old, new in section.items()
            if old.rpartition("/")[2] in names
        ]
    return next((each for each in names[1:] if each in vars(sys.modules[module])), None)


def add_former_module_names(name: str, function: Any) -> None:
    """Give a public function the contents of the former module of the same name, if there was one.

    ``wavetank.hunt`` was a module and is now a function, so ``wavetank.hunt.Budget`` has to be an
    attribute of the function.
    """
    if name not in _FORMER_MODULES:
        return
    module = import_module(aliases()[name])
    names = {key: value for key, value in vars(module).items() if not key.startswith("_")}
    for old, new in aliases().items():
        if old.startswith((f"{name}:", f"{module.__name__}:")):
            place, _, attribute = new.partition(":")
            names[old.partition(":")[2]] = getattr(import_module(place), attribute)
    vars(function).update(names)


class _Module(ModuleType):
    """A module of wavetank, in which assigning to a former name patches the present one."""

    def __setattr__(self, name: str, value: Any) -> None:
        namespace = vars(self)
        is_former = name not in namespace and not isinstance(value, ModuleType)
        new = aliases().get(f"{self.__name__}:{name}") if is_former and name[0] != "_" else None
        if new is None:
            super().__setattr__(name, value)
            return
        place, _, present = new.partition(":")
        original = getattr(import_module(place), present)
        patched = [import_module(place), *([self] if namespace.get(present) is original else [])]
        _PATCHES.setdefault((self.__name__, name), (patched, present, original))
        for module in _PATCHES[self.__name__, name][0]:
            setattr(module, present, value)

    def __delattr__(self, name: str) -> None:
        """Undo an assignment: patching tools delete what they did not find in ``vars(self)``."""
        if (self.__name__, name) not in _PATCHES:
            super().__delattr__(name)
            return
        patched, present, original = _PATCHES.pop((self.__name__, name))
        for module in patched:
            setattr(module, present, original)


_PATCHES: dict[tuple[str, str], tuple[list[ModuleType], str, Any]] = {}
"""For each patched former name: the patched modules, the present name and its original value."""


class _Package(_Module):
    """A package of wavetank that gives each of its submodules the deprecated names.

    Python assigns a submodule to its package after importing it, whichever loader did the import.
    """

    def __setattr__(self, name: str, value: Any) -> None:
        if isinstance(value, ModuleType) and value.__name__ == f"{self.__name__}.{name}":
            _add_deprecated_names(value)
            add_former_attributes(value)
            if value.__name__.startswith(_UNMOVED):
                add_former_keywords(value)
        elif isinstance(value, ModuleType) and f"{self.__name__}.{name}" in _FORMER_MODULES:
            return  # the former module wavetank.hunt must not replace the function wavetank.hunt
        super().__setattr__(name, value)


def _add_deprecated_names(module: ModuleType) -> None:
    namespace = vars(module)
    namespace.setdefault("__getattr__", partial(deprecated_attribute, module.__name__))
    if "__path__" not in namespace and type(module) is ModuleType:
        module.__class__ = _Module
    elif type(module) is ModuleType:
        module.__class__ = _Package
        for name, value in list(namespace.items()):  # submodules that its __init__ has imported
            if isinstance(value, ModuleType):
                setattr(module, name, value)


class _AdaptedModule(ModuleType):
    """A moved module in which some old names stand for adapters. The rest is the present module."""

    def __init__(self, name: str, present: ModuleType, adapted: list[str]) -> None:
        super().__init__(name, present.__doc__)
        former = _former_members(present.__name__)
        public = [each for each in (*vars(present), *adapted, *former) if not each.startswith("_")]
        vars(self).update(__wrapped__=present, __spec__=present.__spec__, __all__=public)
        vars(self).update(__getattr__=partial(deprecated_attribute, name), _overwritten={})

    def __getattr__(self, name: str) -> Any:
        present = self.__wrapped__
        if name in vars(present):
            return vars(present)[name]
        return deprecated_attribute(present.__name__, name, callers=2)

    def __setattr__(self, name: str, value: Any) -> None:
        if name in vars(self.__wrapped__):
            self._overwritten.setdefault(name, vars(self.__wrapped__)[name])
        setattr(self.__wrapped__, name, value)

    def __delattr__(self, name: str) -> None:
        """Undo an assignment: patching tools delete what they did not find in ``vars(self)``."""
        if name in self._overwritten:
            setattr(self.__wrapped__, name, self._overwritten.pop(name))
        else:
            delattr(self.__wrapped__, name)

    def __dir__(self) -> list[str]:
        return dir(self.__wrapped__)


@cache
def _under_old_name(old: str, present: ModuleType) -> ModuleType:
    """Return the module to bind to an old name: the present one, unless the old has adapters."""
    add_former_keywords(present)
    adapted = _aliased_names().get(old)
    return _AdaptedModule(old, present, adapted) if adapted else present


class _AliasLoader:
    """Binds an old module name to the present module, so that no second copy is made."""

    def __init__(self, target: str) -> None:
        self.target = target

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        target = import_module(self.target)
        if module.__name__ == "model":
            import_module("wavetank.compat.first_release.constructors").install()
        if not _is_importing_submodule_of(module.__name__):
            warn_deprecated(module.__name__, _replacement(self.target))
        sys.modules[module.__name__] = _under_old_name(module.__name__, target)


def _is_importing_submodule_of(package: str) -> bool:
    """Return whether ``package`` is being imported only as a parent, which needs no warning."""
    frame: FrameType | None = sys._getframe(2)
    while frame is not None and frame.f_code.co_filename.startswith("<frozen importlib"):
        if str(frame.f_locals.get("name")).startswith(f"{package}."):
            return True
        frame = frame.f_back
    return False


def _alias_spec(name: str, target: str) -> ModuleSpec:
    return ModuleSpec(name, _AliasLoader(target))  # type: ignore[arg-type]


class _MovedModuleFinder:
    """Finds moved modules of wavetank. It is the last finder, so existing modules win.

    For a module of an add-on that is not installed, it raises the error that says so.
    """

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        new = aliases().get(name) if name.startswith("wavetank.") else None
        if new is None and name.startswith("wavetank."):
            from wavetank.core.support.add_ons import add_on_of, require_add_on

            require_add_on(add_on_of(name), name)
        return None if new is None else _alias_spec(name, new)


class _AliasedPackageFinder:
    """Finds ``model``, ``invariants`` and the submodules of any aliased package.

    It is the first finder: Python would otherwise load these files again under the old name.
    """

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if name in FORMER_TOP_LEVEL:
            return None if self._user_has(name) else _alias_spec(name, f"wavetank.{name}")
        parent, _, child = name.rpartition(".")
        if name.partition(".")[0] not in ("wavetank", *FORMER_TOP_LEVEL):
            return None
        package = getattr(sys.modules.get(parent), "__name__", parent)
        if package == parent or not package.startswith("wavetank."):
            return None
        qualified = name if name.startswith("wavetank.") else f"wavetank.{name}"
        new = aliases().get(qualified) or aliases().get(f"{package}.{child}")
        if new is None:
            from importlib.util import find_spec

            new = f"{package}.{child}"
            if find_spec(new) is None:
                return None
        return _alias_spec(name, new)

    def _user_has(self, name: str) -> bool:
        """Return whether a regular import of ``name`` finds Python code that is not wavetank's."""
        finders = (
            each for each in sys.meta_path if each is not self and hasattr(each, "find_spec")
        )
        specs = (finder.find_spec(name, None) for finder in finders)
        spec = next(filter(None, specs), None)
        if spec is None:
            return False
        if spec.origin is None:  # a folder without __init__.py, which may hold only data
            folders = spec.submodule_search_locations or ()
            return any(any(Path(folder).rglob("*.py")) for folder in folders)
        ours = _PACKAGE / name if (_PACKAGE / name).is_dir() else _PACKAGE.parent / name
        return Path(spec.origin).resolve().parent != ours.resolve()


def _reduce_module(module: ModuleType) -> tuple[Any, tuple[str]]:
    return import_module, (module.__name__,)


def install(package: ModuleType) -> None:
    """Enable the deprecated names for ``package``, which is ``wavetank`` itself."""
    _add_deprecated_names(package)
    copyreg.pickle(_Module, _reduce_module)  # cloudpickle knows only plain modules
    copyreg.pickle(_Package, _reduce_module)
    if not any(isinstance(finder, _MovedModuleFinder) for finder in sys.meta_path):
        sys.meta_path.insert(0, _AliasedPackageFinder())
        sys.meta_path.append(_MovedModuleFinder())
