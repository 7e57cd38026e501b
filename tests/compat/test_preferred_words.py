"""The public API has one word for each concept, and the former words give the same objects."""

import inspect
import pickle
import re
from importlib import import_module
from pathlib import Path

import attrs
import pytest

import wavetank
from tests.docs.pages import PAGES
from wavetank import KUBE, RAFT, Defect, KubeConfig, Model, NetworkConfig, Transition, evolve
from wavetank.model.digest import digest
from wavetank.report.model_views import scene_for_model

ROOT = Path(__file__).parents[2]
FORMER_WORDS = {"layer", "layers", "world", "worlds", "calm", "wish", "wishes"}


def has_former_word(text):
    return not FORMER_WORDS.isdisjoint(re.findall("[a-z]+", re.sub("(?=[A-Z])", " ", text).lower()))


def public_names():
    former = wavetank._sections()["Former names"]
    modules = (
        "wavetank",
        "wavetank.stateful",
        "wavetank.states",
        "wavetank.strategies",
        "wavetank.etcd",
    )
    for module in map(import_module, modules):
        yield from ((name, getattr(module, name)) for name in module.__all__ if name not in former)


def visible_texts(name, value):
    """Yield (place, text) for the names, signatures and docstrings that a user sees."""
    yield name, name
    if isinstance(value, property):
        value = value.fget
    if not str(getattr(value, "__module__", "")).startswith(("wavetank", __name__)):
        return
    if inspect.isclass(value) or inspect.isroutine(value):
        yield name, value.__doc__ or ""
        function = value.__init__ if inspect.isclass(value) else value
        signature = inspect.signature(function)
        for each in signature.parameters.values():
            yield name, each.name
        annotations = getattr(function, "__annotations__", {}).values()
        yield from ((name, each) for each in annotations if isinstance(each, str))
    if inspect.isclass(value):
        fields = attrs.fields(value) if attrs.has(value) else ()
        aliases = {f.name for f in fields if f.name != f.alias}  # stored names
        declared = {key for each in value.__mro__ for key in inspect.get_annotations(each)}
        for member in sorted({*dir(value), *declared} - aliases):
            if not member.startswith("_"):
                found = getattr(value, member, None)
                yield from visible_texts(
                    f"{name}.{member}", None if inspect.isclass(found) else found
                )


def places_with_former_words(name, value):
    return {place for place, text in visible_texts(name, value) if has_former_word(text)}


@pytest.mark.slow
def test_public_api_has_no_former_word():
    public = dict(public_names())
    assert {"Model", "hunt", "KubeMachine"} <= public.keys()
    assert not [each for item in public.items() for each in places_with_former_words(*item)]


def test_former_words_are_found_in_fields_parameters_annotations_and_docstrings():
    @attrs.frozen
    class Old:
        rare_wishes: int

        def step(self, world): ...

        def etcd(self) -> "EtcdWorld": ...  # noqa: F821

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
        r"|`EtcdWorld\.backends`"  # the upgrade steps name it as release 07ac9cd9 did
        r"|worlds/\S*|model/world\.py"
    )
    files = [*PAGES, *ROOT.glob("examples/**/*.py")]
    lines = [
        f"{path.name}: {line}"
        for path in files
        for line in (path.name, *path.read_text(encoding="utf-8").splitlines())
        if has_former_word(allowed.sub("", line))
    ]
    assert not lines


@pytest.mark.parametrize(
    "former, present",
    [
        ("Layer", "Model"),
        ("EtcdWorld", "EtcdState"),
        ("FullWorld", "FullState"),
        ("add_world", "add_model"),
        ("layer_named", "model_named"),
        ("load_manifest_world", "load_manifest_model"),
    ],
)
def test_former_name_is_the_same_object(former, present):
    assert getattr(wavetank, former) is getattr(wavetank, present)


@pytest.mark.parametrize("config", [KubeConfig, NetworkConfig])
def test_user_operation_keywords_make_the_same_configuration(config):
    new = config(max_user_operations=7, rare_user_operations=True)
    assert digest(new) == digest(config(wishes=7, rare_wishes=True)) != digest(config())
    assert (new.max_user_operations, new.rare_user_operations) == (7, True)
    assert evolve(new, max_user_operations=2).wishes == evolve(new, wishes=2).wishes == 2


def test_model_takes_recovery_for_calm():
    parts = (RAFT.name, RAFT.config, RAFT.start, RAFT.rules, RAFT.components)
    assert Model(*parts, recovery=RAFT.calm) == Model(*parts, calm=RAFT.recovery)
    assert attrs.evolve(RAFT, recovery=KUBE.calm).calm is KUBE.calm


def test_defect_takes_model_for_layer():
    common = {"id": "X1", "name": "x", "title": "x", "source": "", "breaks": ()}
    assert Defect(model="raft", **common) == Defect(layer="raft", **common)
    assert Defect(layer="raft", **common).model == "raft"


def test_transition_has_its_state():
    assert Transition("after").state == "after"


@pytest.mark.parametrize("keyword", ["model", "world"])
def test_add_rule_takes_either_keyword(keyword):
    with pytest.raises(wavetank.BadInput, match="unknown model 'rafts'"):
        wavetank.add_rule(**{keyword: "rafts"}, rule=RAFT.rules[0])


def renamed_field_cases():
    trace = wavetank.Trace("raft", RAFT.config(), (), "x", ())
    result = wavetank.HuntResult("raft", 1, wavetank.Budget(steps=1), None, 0, 0, 0.0, ())
    return [
        (trace, "layer", "model", "kube"),
        (result, "layer", "model", "kube"),
        (wavetank.defect_named("R1"), "layer", "model", "kube"),
        (Transition(1), "world", "state", 2),
        (RAFT, "calm", "recovery", KUBE.recovery),
        (KubeConfig(), "wishes", "max_user_operations", 9),
        (NetworkConfig(), "rare_wishes", "rare_user_operations", True),
        (KUBE.start(KubeConfig()), "wishes", "user_operations_left", 9),
    ]


@pytest.mark.slow
def test_renamed_fields_take_either_word_and_keep_their_stored_name():
    for value, former, present, new in renamed_field_cases():
        for keyword in (former, present):
            changed = attrs.evolve(value, **{keyword: new})
            assert getattr(changed, former) == getattr(changed, present) == new
        assert former in attrs.asdict(value, recurse=False)
        assert not re.search(rf"[( ]{former}=", repr(value).partition("config=")[0])


def test_repr_uses_the_present_word_and_pickles_load():
    assert repr(Transition(world=1)) == "Transition(state=1, observed=())"
    assert "max_user_operations=3" in repr(KubeConfig(wishes=3))
    assert pickle.loads(pickle.dumps(Transition(state=1))).world == 1


@pytest.mark.parametrize("slots", [True, False])
def test_subclasses_take_either_word(slots):
    @attrs.frozen(slots=slots)
    class Extended(KubeConfig):
        extra: int = 0

    @attrs.frozen(kw_only=True)
    class Overriding(Defect):
        layer: str = "etcd"

    assert Extended(wishes=7, extra=1) == Extended(max_user_operations=7, extra=1) != Extended()
    common = {"id": "X1", "name": "x", "title": "x", "source": "", "breaks": ()}
    assert Overriding(**common).model == "etcd"
    assert Overriding(layer="raft", **common).model == Overriding(model="raft", **common).layer


def test_overriding_method_may_use_the_former_word():
    class Logging(Model):
        def why_not(self, world, action):
            asked.append(action)
            return super().why_not(world=world, action=action)

    asked, state = [], RAFT.start(RAFT.config())
    model = Logging("x", RAFT.config, RAFT.start, RAFT.rules, RAFT.components, calm=RAFT.calm)
    action = next(model.enabled(world=state))
    assert list(model.transitions(world=state, action=action))
    assert asked == [action]


@pytest.mark.slow
def test_functions_take_the_former_keywords():
    state = RAFT.start(config := RAFT.config())
    action = next(RAFT.enabled(state=state))
    assert RAFT.step(world=state, action=action) == RAFT.step(state=state, action=action)
    rule = RAFT.rule_of(action)
    assert rule.allowed(world=state)
    assert action in rule.enabled(world=state)
    assert scene_for_model("raft").told(world=state, action=action)
    invariants = wavetank.invariants_for(layer=RAFT)
    assert invariants == wavetank.invariants_for(model=RAFT)
    assert wavetank.refinement_invariants(layer=RAFT)
    assert wavetank.Restrictions().apply(layer=RAFT, config=config) == config
    common = {"config": config, "invariants": invariants}
    assert wavetank.machine_for(layer=RAFT, **common)
    assert wavetank.hunt(layer=RAFT, **common, budget=wavetank.Budget(steps=5), seed=1).steps
