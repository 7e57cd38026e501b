"""``model.values.frozen`` behaves like ``attrs.frozen``, and its values cannot be changed."""

import copy
import inspect
import pickle

import attrs
import pytest
from attrs import field

from wavetank.model.evolve import evolve
from wavetank.model.values import frozen


def declare(decorator):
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


Ours, Theirs = declare(frozen), declare(attrs.frozen)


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
