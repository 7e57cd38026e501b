"""The public API has one word for each concept."""

import inspect
import re
from annotationlib import Format, get_annotations
from functools import cached_property
from importlib import import_module
from pathlib import Path

import attrs
import pytest

from tests.docs.pages import PAGES

ROOT = Path(__file__).parents[2]
FORMER_WORDS = {"layer", "layers", "world", "worlds", "calm", "wish", "wishes"}


def has_former_word(text):
    return not FORMER_WORDS.isdisjoint(re.findall("[a-z]+", re.sub("(?=[A-Z])", " ", text).lower()))


def public_names():
    modules = (
        "wavetank",
        "wavetank.stateful",
        "wavetank.states",
        "wavetank.strategies",
        "wavetank.etcd",
    )
    for module in map(import_module, modules):
        yield from ((name, getattr(module, name)) for name in module.__all__)


def visible_texts(name, value):
    """Yield (place, text) for the names, signatures and docstrings that a user sees."""
    yield name, name
    if isinstance(value, property):
        value = value.fget
    elif isinstance(value, cached_property):
        value = value.func
    if not str(getattr(value, "__module__", "")).startswith(("wavetank", __name__)):
        return
    if inspect.isclass(value) or inspect.isroutine(value):
        yield name, value.__doc__ or ""
        function = value.__init__ if inspect.isclass(value) else value
        signature = inspect.signature(function, annotation_format=Format.STRING)
        for each in signature.parameters.values():
            yield name, each.name
        annotations = get_annotations(function, format=Format.STRING).values()
        yield from ((name, each) for each in annotations)
    if inspect.isclass(value):
        declared = {key for each in value.__mro__ for key in inspect.get_annotations(each)}
        for member in sorted({*dir(value), *declared}):
            if not member.startswith("_"):
                found = getattr(value, member, None)
                yield from visible_texts(
                    f"{name}.{member}", None if inspect.isclass(found) else found
                )


def places_with_former_words(name, value):
    return {place for place, text in visible_texts(name, value) if has_former_word(text)}


@pytest.mark.costly
def test_public_api_has_no_former_word():
    public = dict(public_names())
    assert {"Model", "hunt", "KubeMachine"} <= public.keys()
    assert not [each for item in public.items() for each in places_with_former_words(*item)]


def test_former_words_are_found_in_fields_parameters_annotations_and_docstrings():
    @attrs.frozen
    class Old:
        rare_wishes: int

        def step(self, world): ...

        def etcd(self) -> EtcdWorld: ...  # noqa: F821

        def heal(self):
            """Run the calm phase."""

        def player(self, state): ...

    found = places_with_former_words("Old", Old)
    assert found == {"Old", "Old.rare_wishes", "Old.step", "Old.etcd", "Old.heal"}


@pytest.mark.slow
def test_manual_and_examples_have_no_former_word():
    allowed = re.compile(
        r"Stored field names and JSON keys keep older words.*"
        r"|\| `layer`, `config` \|"  # the keys of a trace file
        r"|worlds/\S*|model/world\.py"
    )
    pages = [each for each in PAGES if each.name != "CHANGELOG.md"]  # it has the upgrade steps
    files = [*pages, *ROOT.glob("examples/**/*.py")]
    lines = [
        f"{path.name}: {line}"
        for path in files
        for line in (path.name, *path.read_text(encoding="utf-8").splitlines())
        if has_former_word(allowed.sub("", line))
    ]
    assert not lines
