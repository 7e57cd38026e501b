"""Ordinary mistakes in a user's own file: each is one line that names the file and the line."""

import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

INVARIANT = """import sys; from tests.support.clock import compute_forever
from wavetank import always, eventually, history, sometimes, transition

@{kind}
{head}
    'It is so.'
    {body}
"""

ALWAYS = ("always('raft', source='us')", "def it_is_so(group):")
HISTORY = ("history('raft', source='us', start=0)", "def it_is_so(state, seen):")
EVENTUALLY = ("eventually('raft', source='us', within=5)", "def it_is_so(group):")
BOUNDED = ("eventually('raft', source='us', within=lambda group: None)", EVENTUALLY[1])
SOMETIMES = ("sometimes('raft', source='us')", "def it_is_so(group):")
ASYNC = (ALWAYS[0], "async def it_is_so(group):")

MISTAKES = {
    "an end of the program": (ALWAYS, "sys.exit('enough')", r"mine.py:7: SystemExit: enough"),
    "a bool": (ALWAYS, "return True", r"mine.py:4: invariant it_is_so returns a bool; to rep"),
    "nothing": (ALWAYS, "pass", r"mine.py:4: invariant it_is_so returns None; to rep"),
    "a string": (ALWAYS, "return 'no'", r"mine.py:4: invariant it_is_so returns a str; to rep"),
    "a number": (ALWAYS, "yield 5", r"mine.py:7: invariant it_is_so yields 5; yield a string"),
    "no end": (
        ALWAYS,
        "while True: yield 'no'",
        r"mine.py:7: invariant it_is_so yields more than 10000 messages",
    ),
    "a loop": (
        ALWAYS,
        "if any(each.disk.written.term for each in group.members.values()): compute_forever()\n"
        "    yield from ()",
        r"mine.py:7: InvariantHangs: an invariant does not terminate",
    ),
    "a loop in the initial state": (
        ALWAYS,
        "compute_forever()\n    yield from ()",
        r"mine.py:7: InvariantHangs: an invariant does not terminate",
    ),
    "async": (ASYNC, "return ()", r"mine.py:4: .*invariant it_is_so is async"),
    "a list of a monitor": (HISTORY, "return []", r"mine.py:4: invariant it_is_so returns a list"),
    "a list of what is missing": (EVENTUALLY, "return []", r"mine.py:4: .* returns a list; to rep"),
    "a bound that is none": (
        BOUNDED,
        "yield from ()",
        r"mine.py:4: .* within returns None; expected",
    ),
    "sentences of a situation": (SOMETIMES, "yield 'so'", r"mine.py:4: .*@sometimes returns True"),
}


@pytest.mark.slow
@pytest.mark.parametrize(("what", "body", "said"), MISTAKES.values(), ids=MISTAKES)
def test_malformed_invariant_is_reported_with_its_line(
    wavetank: Callable[..., Any],
    tmp_path: Path,
    clock: Any,
    what: tuple[str, str],
    body: str,
    said: str,
) -> None:
    kind, head = what
    (tmp_path / "mine.py").write_text(INVARIANT.format(kind=kind, head=head, body=body))
    done = wavetank("hunt", "--model", "raft", "--with", "mine.py", "--steps", "300")
    assert done.returncode == 2, done.stdout + done.stderr
    assert re.search(said, done.stderr), done.stderr
    assert done.stderr.count("\n") == 1, done.stderr


RULE = """from wavetank import *
from wavetank import Action, Rule, Schedule, Transition, add_rule, fault_rule, frozen
@frozen
class Sink(Action):
    member: int
def stay(state, action): return Transition(state)
def both(state): return ((1, 2),)
add_rule('raft', {rule})
"""

RULES = {
    "no candidates": (
        "Rule(Sink, stay, both, candidates=lambda w: ())",
        r"candidates\(state\) omits Sink\(member=1\); it must return every enabled action",
    ),
    "candidates of another kind": (
        "Rule(Sink, stay, both, candidates=lambda w: (1, 2))",
        r"candidates\(state\) returns 1, which is not an instance of Sink",
    ),
    "a set for a domain": (
        "Rule(Sink, stay, lambda w: ({1, 2},))",
        r"the domain of member must be a tuple or a range, .* found type set",
    ),
    "a reason without words": (
        "Rule(Sink, stay, both, why_not=lambda w, a: True)",
        r"why_not\(state, Sink\(member=1\)\) returns True; expected None if the action is enabled",
    ),
    "a weight that is none": (
        "Rule(Sink, stay, both, weight='x')",
        r"weight must be a non-negative int",
    ),
    "a name that is none": ("Rule(Sink, stay, both, name=5)", r"name must be a non-empty string"),
    "a step to nowhere": (
        "Rule(Sink, lambda w, a: Transition(5), both)",
        r"returns a state of type int; expected RaftGroup",
    ),
    "a step that shows no observation": (
        "Rule(Sink, lambda w, a: Transition(w, ('hello',)), both)",
        r"returns the observations \('hello',\); expected a tuple of Observation values",
    ),
    "a schedule of no actions": (
        "Schedule(Sink, lambda w, a: (each for each in (5,)), both)",
        r"steps\(state, Sink\(member=1\)\) must be a generator that yields actions, .* found 5",
    ),
    "a budget that nobody has": (
        "fault_rule('crahs', Sink, stay, both)",
        r"the raft model has no fault 'crahs'; did you mean 'crash'",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize(("rule", "said"), RULES.values(), ids=RULES)
def test_rule_breaking_the_contract_is_reported_with_its_line(
    wavetank: Callable[..., Any], tmp_path: Path, rule: str, said: str
) -> None:
    (tmp_path / "mine.py").write_text(RULE.format(rule=rule))
    done = wavetank("hunt", "--model", "raft", "--with", "mine.py", "--steps", "100")
    assert done.returncode == 2, done.stdout + done.stderr
    assert re.search(rf"^wavetank: mine.py:8: the rule for Sink: .*{said}", done.stderr), (
        done.stderr
    )
    assert done.stderr.count("\n") == 1, done.stderr


@pytest.mark.slow
def test_rule_that_is_never_enabled_is_reported_as_unused(
    wavetank: Callable[..., Any], tmp_path: Path
) -> None:
    """Its domain may fill later, or in other configurations: that is no mistake by itself."""
    (tmp_path / "mine.py").write_text(RULE.format(rule="Rule(Sink, stay, lambda w: ((),))"))
    done = wavetank("hunt", "--model", "raft", "--with", "mine.py", "--steps", "100")
    assert done.returncode == 0, done.stdout + done.stderr
    assert re.search(r"never enabled .*: sink \(mine.py:8\)", done.stdout), done.stdout
    (tmp_path / "mine.py").write_text(RULE.format(rule="Rule(Sink, stay, both)"))
    done = wavetank("hunt", "--model", "raft", "--with", "mine.py", "--steps", "500")
    assert "never enabled" not in done.stdout, done.stdout


SHOP = """from wavetank import Action, Component, Model, Rule, Transition, add_model, frozen
@frozen
class Config:
    tills: int = 2
@frozen
class Pay(Action):
    till: int
def pay(shop, action): return Transition(shop + 1)
def tills(shop): return (range(5),)
what = dict(
    name='shop', config=Config, start=lambda config: 0, rules=(Rule(Pay, pay, tills),),
    components=(Component('shop', lambda shop: shop),), recovery=lambda shop: (),
)
{change}
add_model(Model(**what), **more)
"""

SHOPS = {
    "no rules": ("what['rules'], more = (), {}", r"'shop' has no rules"),
    "a start that throws": (
        "what['start'], more = (lambda config: config.shelves), {}",
        r"start\(config\(\)\) raises AttributeError",
    ),
    "a state that is not a value": (
        "what['start'], more = (lambda config: [0]), {}",
        r"hashing its initial state, which must be immutable, raises TypeError",
    ),
    "a name that is a path": ("what['name'], more = 'a/b', {}", r"invalid model name 'a/b'"),
    "a component that is none": (
        "what['components'], more = ('shop',), {}",
        r"its components must be Component\(name, of\), not 'shop'",
    ),
    "a domain that shrinks": (
        "what['rules'], more = (Rule(Pay, pay, lambda shop: (range(5 - shop),)),), {}",
        r"the domain of till changed from \(0, 1, 2, 3, 4\) to .* in one step; "
        r"a domain may only grow",
    ),
    "a scene of no module": ("more = {'scene': 'nope'}", r"module 'nope' raises ModuleNotFound"),
    "invariants of no module": ("more = {'invariants': ('nope',)}", r"module 'nope' raises Modul"),
}


@pytest.mark.slow
@pytest.mark.parametrize(("change", "said"), SHOPS.values(), ids=SHOPS)
def test_model_breaking_the_contract_is_reported_with_its_line(
    wavetank: Callable[..., Any], tmp_path: Path, change: str, said: str
) -> None:
    (tmp_path / "mine.py").write_text(SHOP.replace("{change}", change))
    done = wavetank("hunt", "--model", "shop", "--with", "mine.py", "--steps", "100")
    assert done.returncode == 2, done.stdout + done.stderr
    assert re.search(rf"^wavetank: mine.py:\d+: .*{said}", done.stderr), done.stderr
    assert done.stderr.count("\n") == 1, done.stderr


CONTROLLERS = """from wavetank import Create, Reconciled, Remember, add_controller, controller
def reconcile(view, key):
    yield {asked}
def other(view, key):
    yield from ()
add_controller(controller({name!r}, 'Deployment', reconcile))
{more}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("asked", "name", "more", "said"),
    [
        ("Create({'a': 1})", "mine", "", r"mine.py:3: yields .* is not an API object"),
        (
            "Remember([1])",
            "mine",
            "",
            r"mine.py:3: cannot store \[1\] with Remember; use an immutable value",
        ),
        (
            "Remember((1, [2]))",
            "mine",
            "",
            r"mine.py:3: cannot store \(1, \[2\]\) with Remember; use an immutable value",
        ),
        (
            "Remember(1); return Reconciled(note=5)",
            "mine",
            "",
            r"mine.py:2: reconcile returns Reconciled\(.*, note=5\); expected .* note is a str",
        ),
        (
            "Remember(1); return Reconciled(requeue_after='5s')",
            "mine",
            "",
            r"mine.py:2: reconcile returns Reconciled\(requeue_after='5s', .* an int \(seconds\)",
        ),
        ("Remember(1)", "kubelet-n1", "", r"mine.py:6: invalid controller name 'kubelet-n1'"),
        (
            "Remember(1)",
            "mine",
            "add_controller(controller('mine', 'Pod', other))",
            r"mine.py:7: controller 'mine' is already defined at mine.py:6; choose another name",
        ),
    ],
)
def test_controller_breaking_the_contract_is_reported_with_its_line(
    wavetank: Callable[..., Any], tmp_path: Path, asked: str, name: str, more: str, said: str
) -> None:
    text = CONTROLLERS.replace("{asked}", asked).replace("{name!r}", repr(name))
    (tmp_path / "mine.py").write_text(text.replace("{more}", more))
    done = wavetank("hunt", "--model", "kube", "--with", "mine.py", "--steps", "500")
    assert done.returncode == 2, done.stdout + done.stderr
    assert re.search(said, done.stderr), done.stderr
    assert done.stderr.count("\n") == 1, done.stderr


TWICE = """from wavetank import always, ghost
{first}
def led(*given):
    'Who led.'
    {body}
old = led
{first}
def led(*given):
    'Who led, too.'
    {body}
@always('raft', source='us', ghosts=(old, led))
def no_sinking(group, one, two):
    'It does not.'
    yield from ()
"""


@pytest.mark.parametrize(
    ("first", "said"),
    [
        ("@always('raft', source='us')", r"mine.py:7: .*invariant led: declared in .* and again"),
        ("@ghost('raft', start=lambda group: 0)", r"ghost led: this name is already defined"),
    ],
)
def test_duplicate_name_in_one_file_is_reported(
    wavetank: Callable[..., Any], tmp_path: Path, first: str, said: str
) -> None:
    (tmp_path / "mine.py").write_text(TWICE.format(first=first, body="return ()"))
    done = wavetank("hunt", "--model", "raft", "--with", "mine.py", "--steps", "100")
    assert done.returncode == 2, done.stdout + done.stderr
    assert re.search(said, done.stderr), done.stderr


@pytest.mark.parametrize("end", ["import sys; sys.exit()", "raise SystemExit(0)", "exit(1)"])
def test_system_exit_on_import_is_an_error_not_a_verdict(
    wavetank: Callable[..., Any], tmp_path: Path, end: str
) -> None:
    (tmp_path / "mine.py").write_text(f"\n{end}\n")
    done = wavetank("hunt", "--model", "raft", "--with", "mine.py", "--steps", "100")
    assert done.returncode == 2
    assert re.search(r"mine.py:2: cannot be imported: SystemExit", done.stderr), done.stderr


def test_closed_stdout_gives_one_line_and_no_internal_error() -> None:
    command = f"exec {sys.executable} -m wavetank models >&-"
    done = subprocess.run(command, shell=True, capture_output=True, text=True, check=False)
    assert done.returncode == 70
    assert done.stderr == ("wavetank: cannot write the output: standard output is closed\n")
