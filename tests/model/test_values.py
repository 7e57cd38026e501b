"""``model.values.frozen`` behaves like ``attrs.frozen``, and its values cannot be changed."""

from __future__ import annotations

import copy
import inspect
import pickle
from importlib import import_module
from operator import attrgetter
from typing import ClassVar

import attrs
import pytest
from attrs import field

from wavetank.core.algorithms.relations import reachable
from wavetank.model.api.json_mapping import ApiStruct
from wavetank.model.evolve import evolve
from wavetank.model.values import SupportsVars, frozen


def declare_sample_class(decorator):
    @decorator
    class Sample:
        size: int
        name: str = "web"
        note: str = field(default="", eq=False, repr=False)
        code: int = field(default=255, repr=hex)

    return Sample


@frozen(cache_hash=True)
class Hashed:
    size: int
    name: str = ""


@frozen
class Converted:
    size: int = field(validator=attrs.validators.ge(0))
    names: tuple = field(default=(), converter=tuple)


Ours, Theirs = declare_sample_class(frozen), declare_sample_class(attrs.frozen)


def test_signature_repr_and_errors_are_those_of_attrs():
    assert inspect.signature(Ours) == inspect.signature(Theirs)
    assert repr(Ours(1, note="x")) == repr(Theirs(1, note="x"))
    with pytest.raises(TypeError, match=r"Sample\.__init__.*'size'"):
        Ours()


def test_equality_and_hash_use_the_compared_fields_and_the_class():
    assert Ours(1, note="x") == Ours(1)
    assert hash(Ours(1, note="x")) == hash(Ours(1))
    assert Ours(1) != Ours(1, code=0)
    assert Ours(1) != Theirs(1)


@pytest.mark.parametrize("value", [Ours(1), evolve(Ours(1), size=2), evolve(Hashed(1), size=2)])
def test_a_value_cannot_be_changed(value):
    assert type(value) in (Ours, Hashed)
    with pytest.raises(attrs.exceptions.FrozenInstanceError):
        value.size = 3
    with pytest.raises(attrs.exceptions.FrozenInstanceError):
        del value.size


def test_a_copy_has_its_own_hash():
    value = Hashed(1)
    hash(value)
    assert hash(evolve(value, size=2)) == hash(Hashed(2)) != hash(value)
    assert pickle.loads(pickle.dumps(value)) == copy.deepcopy(value) == value


def test_a_subclass_keeps_its_class():
    class Special(Ours):
        pass

    assert type(Special(1)) is type(evolve(Special(1), size=2)) is Special


def test_converters_and_validators_still_run():
    assert evolve(Converted(1), names=["a"]).names == ("a",)
    with pytest.raises(ValueError, match="size"):
        evolve(Converted(1), size=-1)


def test_evolve_rejects_an_unknown_field():
    with pytest.raises(TypeError, match="colour"):
        evolve(Ours(1), colour="red")


def test_inherited_fields_are_those_of_attrs():
    def declare_child(decorator, parent):
        @decorator(cache_hash=True)
        class Child(parent):
            limit: ClassVar[int] = 3
            zone: str = field(default="a", metadata={"digest": False})

        return Child

    def described(cls):
        names = ("name", "alias", "type", "default", "eq", "order", "repr", "metadata", "inherited")
        return [attrgetter(*names)(each) for each in attrs.fields(cls)]

    ours, theirs = declare_child(frozen, Ours), declare_child(attrs.frozen, Theirs)
    assert described(ours) == described(theirs)
    assert (ours.__slots__, ours.__match_args__) == (theirs.__slots__, theirs.__match_args__)
    assert (attrs.fields(ours).zone.default, ours.limit) == ("a", 3)


@pytest.mark.parametrize("decorator", [frozen, attrs.frozen])
def test_a_trailing_field_follows_those_of_subclasses(decorator):
    @frozen
    class Base:
        rest: str = field(default="", kw_only=True, metadata={"trailing": True})

    @frozen
    class Child(Base):
        size: int

    @decorator
    class Grandchild(Child):
        pass

    assert [each.name for each in attrs.fields(Grandchild)] == ["size", "rest"]
    assert Grandchild(1, "more") == evolve(Grandchild(1), rest="more")


def test_every_api_type_takes_rest_as_its_last_argument():
    """The order holds only if ``plain_classes`` builds the class, and digests depend on it."""
    import_module("wavetank.model.api.kind_table")
    types = reachable([ApiStruct], type.__subclasses__)
    ours = [e for e in types if "__slots__" in vars(e) and e.__module__.startswith("wavetank.")]
    assert len(ours) > 100
    last = {each: [field for field in attrs.fields(each) if field.eq][-1] for each in ours}
    assert not [cls for cls, field in last.items() if field.name != "rest" or field.kw_only]


def test_vars_reads_the_fields_of_a_slotted_value_that_supports_it():
    @frozen
    class Outer(SupportsVars):
        inner: Ours

    assert vars(evolve(Outer(Ours(1)), inner=Ours(2))) == {"inner": Ours(2)}


def test_a_required_field_cannot_follow_a_default():
    with pytest.raises(ValueError, match="No mandatory attributes"):

        @frozen
        class Wrong(Ours):
            zone: str


def test_a_method_can_call_super():
    @frozen
    class Child(Ours):
        def __str__(self):
            return super().__repr__().lower()

    assert str(Child(1)).startswith("child(size=1")


def test_methods_are_built_whichever_is_used_first():
    sample = declare_sample_class(frozen)
    restored = object.__new__(sample)
    restored.__setstate__({"size": 1, "name": "web", "note": "", "code": 255})
    assert {evolve(restored, size=2): "found"}[sample(2)] == "found"


def test_a_copy_does_not_call_the_metaclass():
    class Doubling(type):
        def __call__(cls, size):
            return super().__call__(2 * size)

    @frozen
    class Box(metaclass=Doubling):
        size: int

    assert evolve(Box(1), size=3).size == 3
