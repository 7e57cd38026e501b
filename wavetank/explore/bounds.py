"""Small configurations, and how the words of a command line change them (``terms=2 crash=1``).

A search ends only where everything that can go on for ever is bounded. What a user does not say is
as small as it can be and still show something.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

import attrs
from attrs import evolve

from wavetank.explore.space import AtMost, Question, Some
from wavetank.invariants.invariant import Invariant
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Layer, Rule
from wavetank.support.errors import BadInput, nearest, shortened
from wavetank.traces.bounds import check_config
from wavetank.traces.codec import build, plain

UNBOUNDED = ("tick", "pass_time", "pass_until_due", "raft.tick", "raft.pass_time")
"""Actions that a search leaves out unless they are asked for: no bound ever ends them."""


CLUSTERS = ("kube", "network", "full")
SIZES = ("nodes", "replicas", "pods")
"""Of a cluster: how many equal nodes, replicas of its Deployment, bare pods on the first node."""

MEASURES: dict[str, Callable[[Any], int]] = {
    "objects": lambda plane: len(plane.store.keys),
    "seconds": lambda plane: plane.clock,
}
"""Of a cluster: what may grow by so much. With ``seconds`` time passes, from timer to timer."""


def question_of(
    layer: Layer[Any],
    words: Sequence[str],
    invariants: Iterable[Invariant],
    *,
    without: Sequence[str] = (),
    only: Sequence[str] = (),
    also: Sequence[str] = (),
    config: Any = None,
) -> Question:
    """The question that the bounds in ``words`` make of ``config``, None for the small one.

    ``without``, ``only``: kinds of action, each with values of its fields if not all are meant
    (``crash kept=part,everything``). ``also``: some of ``UNBOUNDED``. Raises ``BadInput``.
    """
    plane = next((each.of for each in layer.components if each.name == "kube"), None)
    most, words = _counts(words, MEASURES if plane else ())
    config = bounded(layer, words, config)
    at_most = []
    for name, count in most.items():
        assert plane is not None
        at_most.append(AtMost(name, count, _growth(name, plane, layer.start(config))))
    some = [_some(layer, "--without", each) for each in without]
    wanted = {_some(layer, "--also", each).name for each in also}
    wanted |= {"pass_until_due"} if "seconds" in most else set()
    names = {row.name for row in layer.rules if isinstance(row, Rule)} - wanted
    left_out = [*filter(names.__contains__, UNBOUNDED), *(s.name for s in some if not s.fields)]
    some = [each for each in some if each.fields] + [_some(layer, "--only", each) for each in only]
    for each in some if layer.name == "raft" else ():  # elsewhere names come with time
        _check_values(layer, config, each)
    kinds = tuple(dict.fromkeys(left_out))
    return Question(layer, config, tuple(invariants), kinds, tuple(some), tuple(at_most))


def _growth(name: str, plane: Callable[[Any], Any], start: Any) -> Callable[[Any], int]:
    measure = MEASURES[name]
    at_first = measure(plane(start))
    return lambda world: measure(plane(world)) - at_first


def _counts(words: Iterable[str], names: Iterable[str]) -> tuple[dict[str, int], list[str]]:
    """The numbers that the words give to these names, and the other words."""
    counts, others = {}, []
    for word in words:
        name, _, text = word.partition("=")
        if name not in names:
            others.append(word)
        elif text.isascii() and text.isdigit() and len(text) <= (2 if name in SIZES else 9):
            counts[name] = int(text)
        else:
            raise BadInput(f"{shortened(word)}: expected a small whole number, as in {name}=2")
    return counts, others


def _some(layer: Layer[Any], option: str, text: str) -> Some:
    name, *words = text.split() or [""]
    kinds: dict[str, Any] = {row.name: row.action for row in layer.rules if isinstance(row, Rule)}
    if name not in kinds:
        raise BadInput(
            f"{option} {shortened(name)}: the {layer.name} world has no such action"
            f"{nearest(name, kinds)}; `wavetank worlds` lists them"
        )
    known = attrs.fields_dict(kinds[name])
    said = [word.partition("=") for word in words]
    if any(field not in known or not of for field, _, of in said) or (option, said) == (
        "--only",
        [],
    ):
        raise BadInput(
            f"{option} {shortened(text)!r}: expected '{name} FIELD=VALUE,VALUE'; "
            f"its fields: {', '.join(known) or 'none'}"
        )
    return Some(name, tuple((f, tuple(of.split(","))) for f, _, of in said), option == "--only")


def _check_values(layer: Layer[Any], config: Any, some: Some) -> None:
    row: Any = next(row for row in layer.rules if row.name == some.name)
    domains = zip(attrs.fields_dict(row.action), row.domains(layer.start(config)), strict=True)
    for field, domain in domains:
        known = [str(value) for value in domain]
        if not set(dict(some.fields).get(field, ())) <= set(known):
            raise BadInput(f"{shortened(str(some))}: expected as {field} some of {','.join(known)}")


def small_config(layer: Layer[Any], **sizes: int) -> Any:
    """A configuration of the layer that is as small as can be; a user's own world as it is."""
    if layer.name == "raft":
        return _small_raft()
    if layer.name == "etcd":
        from wavetank.model.etcd.cluster import EtcdConfig

        raft = evolve(_small_raft(), members=1, proposals=0)
        return EtcdConfig(clients=1, requests=1, watches=0, keys=("a",), raft=raft)
    if layer.name in CLUSTERS:
        if layer.name != "full":
            usual = layer.config()
            small = _small_cluster(usual, **sizes)
            services = [each for each in usual.objects if type(each).__name__ == "Service"]
            return evolve(small, objects=(*small.objects, *services[: layer.name == "network"]))
        kube = _small_cluster(type(layer.config().kube)(), **sizes)
        return layer.config(kube, evolve(_small_raft(), members=1, proposals=0))
    return layer.config()


def _small_cluster(usual: Any, nodes: int = 1, pods: int = 0, replicas: int | None = None) -> Any:
    from wavetank.model.api.meta import ObjectMeta
    from wavetank.model.api.pod import Pod
    from wavetank.model.cluster.config import example_node, web_deployment

    web = web_deployment(int(not pods) if replicas is None else replicas)
    bound = evolve(web.spec.template.spec, node_name="n1")
    bare = [Pod(ObjectMeta(f"p{n + 1}"), bound) for n in range(pods)]
    return evolve(
        usual,
        nodes=tuple(example_node(f"n{n + 1}", "zone-a") for n in range(nodes)),
        objects=(*([web] if web.spec.replicas else []), *bare),
        wishes=0,
        faults=FrozenMap(),
        warm_up=0,
    )


def _small_raft() -> Any:
    from wavetank.model.raft.group.config import REPLICATION_ONLY

    return evolve(REPLICATION_ONLY, terms=1, proposals=1, link_capacity=2, faults=FrozenMap())


def bounded(layer: Layer[Any], words: Iterable[str], config: Any = None) -> Any:
    """``config``, or the layer's small one, with what the ``words`` say, each ``name=value``.

    A name is that of a field of the configuration, of one within it (``raft.terms``, or ``terms``
    where only one has it), or of a fault (``crash=1`` or ``crashes=1``). Raises ``BadInput``.
    """
    if config is None:
        sizes, words = _counts(words, SIZES if layer.name in CLUSTERS else ())
        config = small_config(layer, **sizes)
    data = plain(config)
    places = dict(_places(layer, config))
    for word in words:
        name, equals, text = word.partition("=")
        if not equals or not text:
            raise BadInput(f"{shortened(word)!r}: expected a bound like terms=2")
        for spelt in (
            name,
            name.replace("_", " "),
            name.removesuffix("s"),
            name.removesuffix("es"),
        ):
            if found := [path for path in places if f".{path}".endswith(f".{spelt}")]:
                name = spelt
                break
        found = [path for path in found if _has_effect(layer, config, places[path])]
        if name in found:
            found = [name]
        if not found:
            raise BadInput(
                f"{shortened(word)}: the {layer.name} world has no bound {shortened(name)!r}"
                f"{nearest(name, [path.rpartition('.')[2] for path in places])}; "
                f"`wavetank worlds` lists them"
            )
        if len(found) > 1:
            raise BadInput(f"{shortened(word)}: there are several: {', '.join(found)}")
        _put(data, places[found[0]], _value(text))
    config = build(layer.config, data, "bounds", "$")
    check_config(layer, config, "bounds")
    return config


def _put(data: Any, way: tuple[str, ...], value: Any) -> None:
    for part in way[:-1]:
        data = data[part]
    data[way[-1]] = value


def _has_effect(layer: Layer[Any], config: Any, way: tuple[str, ...]) -> bool:
    """Not so a fault among those of an inner configuration whose rules do not have it."""
    if len(way) < 3 or way[-2] != "faults":
        return True
    _put(data := plain(config), way, 1)
    start = layer.start(build(layer.config, data, "bounds", "$"))
    return any(row.fault == way[-1] and row.allowed(start) for row in layer.rules)


def _value(text: str) -> Any:
    """A number, yes or no, nothing, or a word."""
    known = {"true": True, "false": False, "none": None}
    if text.lower() in known:
        return known[text.lower()]
    return int(text) if text.isascii() and text.removeprefix("-").isdigit() else text


def _places(
    layer: Layer[Any], config: Any, way: tuple[str, ...] = ()
) -> Iterator[tuple[str, tuple[str, ...]]]:
    """What can be said, by its name: where it stands in the data of the configuration.

    A fault goes by the name of its budget, and by that of each action that spends it.
    """
    prefix = "".join(f"{part}." for part in way)
    for name, value in attrs.asdict(config, recurse=False).items():
        if name == "faults" and isinstance(value, FrozenMap):
            for row in layer.rules:
                if row.fault is not None:
                    for called in (row.fault, row.name.rpartition(".")[2]):
                        yield f"{prefix}{called}", (*way, name, row.fault)
        elif not attrs.has(type(value)):
            yield f"{prefix}{name}", (*way, name)
        elif name != "flags":
            yield from _places(layer, value, (*way, name))
