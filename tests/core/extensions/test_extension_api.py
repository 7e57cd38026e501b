"""Extensions registered through ``wavetank``, and the errors that invalid ones produce.

Each file is loaded in a process of its own, because what it declares stays declared.
"""

import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.support.paths import ROOT

pytestmark = pytest.mark.slow

MODEL_SOURCE = '''
from collections.abc import Iterator

from wavetank import (
    Action, Card, Component, Fact, Lane, Model, Rule, Scene, Transition, add_model, always, evolve,
    frozen,
)


@frozen
class Config:
    """How many tills there are."""

    tills: int = 2


@frozen
class Shop:
    """What each till has taken."""

    taken: tuple[int, ...] = ()


@frozen
class Pay(Action):
    """A customer pays at a till."""

    till: int

    def sentence(self) -> str:
        return f"a customer pays at till {self.till}"


def pay(shop: Shop, action: Pay) -> Transition[Shop]:
    taken = [n + (till == action.till) for till, n in enumerate(shop.taken)]
    return Transition(evolve(shop, taken=tuple(taken)))


def cards(shop: Shop) -> tuple[Card, ...]:
    return tuple(
        Card(Lane(f"till/{till}", f"till {till}"), (Fact("holds", str(taken)),))
        for till, taken in enumerate(shop.taken)
    )


add_model(
    Model(
        name="shop",
        config=Config,
        start=lambda config: Shop((0,) * config.tills),
        rules=(Rule(Pay, pay, domains=lambda shop: (range(len(shop.taken)),)),),
        components=(Component("shop", lambda shop: shop),),
        recovery=lambda shop: (),
    ),
    scene=Scene(cards),
)


@always("shop", source="the till's manual")
def a_till_holds_three(shop: Shop) -> Iterator[str]:
    """A till never holds more than three coins."""
    for till, taken in enumerate(shop.taken):
        if taken > 3:
            yield f"till {till} holds {taken}"
'''


@pytest.mark.costly
def test_custom_model_is_hunted_listed_replayed_shrunk_and_shown(
    wavetank: Callable[..., Any], tmp_path: Path
) -> None:
    (tmp_path / "shop.py").write_text(MODEL_SOURCE)
    own = ("--with", "shop.py")
    hunted = wavetank("hunt", "--model", "shop", *own, "--steps", "2000")
    assert hunted.returncode == 1, hunted.stderr
    assert "4. a customer pays at till" in hunted.stdout
    (saved,) = (tmp_path / "traces").iterdir()
    replayed = wavetank("replay", str(saved), "--verbose", *own)
    assert replayed.returncode == 1, replayed.stderr
    assert "a_till_holds_three is violated" in replayed.stdout
    assert re.search(r"till \d holds: 3 -> 4", replayed.stdout)
    assert wavetank("shrink", str(saved), *own).returncode == 1
    shown = wavetank("show", str(saved), *own)
    assert shown.returncode == 0, shown.stderr
    assert "a_till_holds_three" in wavetank("invariants", *own).stdout
    without = wavetank("replay", str(saved))
    assert without.returncode == 2
    assert "the trace needs --with shop.py" in without.stderr


@pytest.mark.costly
def test_custom_model_is_checked_against_the_whole_contract(tmp_path: Path) -> None:
    (tmp_path / "shop.py").write_text(MODEL_SOURCE)
    command = [
        "tests/model/assembled/contract",
        "--tank-with",
        str(tmp_path / "shop.py"),
        "-k",
        "shop",
    ]
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", *command],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout
    asked = int(re.findall(r"(\d+) passed", done.stdout)[0])
    assert asked >= 13, "as many properties as of a built-in model"


GHOST = """from wavetank import always, ghost

@ghost('raft', start=lambda part: 0)
def led(value, before, seen, after):
    'Who led.'
    return value
"""
FAULT = """\
from wavetank import *
from wavetank import Action, Rule, Transition, add_rule, always, frozen


@frozen
class Sink(Action):
    member: int

"""

BROKEN = {
    "a rule that does not say what to act on": (
        FAULT + "add_rule('raft', Rule(Sink, lambda state, action: Transition(state)))\n",
        r"mine.py:9: the rule for Sink: it has 0 domains, but the action has 1 fields? \(member\): "
        r"pass domains=lambda state: \(values, ...\)",
    ),
    "a rule for an unknown model": (
        FAULT + "add_rule('rafft', Rule(Sink, lambda state, action: Transition(state)))\n",
        r"mine.py:9: add_rule: unknown model 'rafft'; did you mean 'raft'",
    ),
    "a step that returns no transition": (
        FAULT
        + "add_rule('raft', Rule(Sink, lambda state, action: state, lambda state: ((1, 2),)))\n",
        r"mine.py:9: the rule for Sink: step must return a Transition\(state\), not RaftGroup",
    ),
    "domains that throw": (
        FAULT + "add_rule('raft', Rule(Sink, lambda w, a: Transition(w), lambda w: (w.membrs,)))\n",
        r"mine.py:9: the rule for Sink: domains\(state\) raises AttributeError: .*membrs",
    ),
    "an action that is no attrs class": (
        FAULT.replace("@frozen\n", "")
        + "add_rule('raft', Rule(Sink, lambda w, a: Transition(w), lambda w: ((1,),)))\n",
        r"mine.py:8: Sink must be a frozen attrs class: decorate it with @frozen",
    ),
    "an invariant of no component": (
        FAULT
        + "@always('rafft', source='us')\ndef no_sinking(group):\n    'It does not.'\n    yield\n",
        r"mine.py:9: invariant no_sinking: no model has a component 'rafft'; did you mean 'raft'",
    ),
    "an invariant that takes something else": (
        FAULT
        + "@always('raft', source='us')\ndef no_sinking(a, b):\n    'It does not.'\n    yield\n",
        r"mine.py:9: invariant no_sinking: @always calls it with \(part\); "
        r"write def no_sinking\(part\)",
    ),
    "an invariant that takes its ghost for nothing": (
        GHOST
        + "@always('raft', source='us', ghosts=(led,))\n"
        + "def no_sinking(part):\n    'It does not.'\n    yield\n",
        r"mine.py:7: invariant no_sinking: @always calls it with \(part, led\); "
        r"write def no_sinking\(part, led\)",
    ),
    "a ghost that is none": (
        GHOST.replace("@ghost('raft', start=lambda part: 0)\n", "")
        + "@always('raft', source='us', ghosts=(led,))\n"
        + "def no_sinking(part, led):\n    'It does not.'\n    yield\n",
        r"mine.py:6: invariant no_sinking: led is not a ghost variable: decorate it with @ghost",
    ),
    "a ghost that takes something else": (
        GHOST.replace("led(value, before, seen, after)", "led(value, seen)")
        + "@always('raft', source='us', ghosts=(led,))\n"
        + "def no_sinking(part, led):\n    'It does not.'\n    yield\n",
        r"mine.py:3: ghost led: @ghost calls it with \(value, before, seen, after\)",
    ),
    "a ghost of no component": (
        GHOST.replace("@ghost('raft'", "@ghost('rafft'")
        + "@always('raft', source='us', ghosts=(led,))\n"
        + "def no_sinking(part, led):\n    'It does not.'\n    yield\n",
        r"mine.py:3: ghost led: no model has a component 'rafft'; did you mean 'raft'",
    ),
    "an invariant of a name that is taken": (
        FAULT + "@always('raft', source='us')\ndef twice(group):\n    'As well.'\n    yield\n" * 2,
        r"mine.py:13: .*invariant twice: declared in .* rename one of them",
    ),
    "a controller of a name that is taken": (
        "from wavetank import add_controller, controller\n"
        "def place(view, key):\n    yield from ()\n"
        "add_controller(controller('scheduler', 'Pod', place))\n",
        r"mine.py:4: .*scheduler",
    ),
    "a controller whose reconcile never asks": (
        "from wavetank import add_controller, controller\n"
        "def place(view, key):\n    return []\n"
        "add_controller(controller('placer', 'Pod', place))\n",
        r"^wavetank: \S*mine.py:2: place is not a generator; it must yield its requests",
    ),
    "a controller whose reconcile is inside a function": (
        "from wavetank import add_controller, controller\n"
        "def make():\n    def place(view, key):\n        yield from ()\n    return place\n"
        "add_controller(controller('placer', 'Pod', make()))\n",
        r"^wavetank: \S*mine.py:3: .*move it to the top level of its module",
    ),
    "a model whose name is taken": (
        MODEL_SOURCE.replace('name="shop"', 'name="kube"'),
        r"mine.py:\d+: model 'kube' is already defined by wavetank",
    ),
    "an action of a name that is taken": (
        FAULT.replace("Sink", "Crash")
        + "add_rule('raft', Rule(Crash, lambda w, a: Transition(w), lambda w: ((1,),)))\n",
        r"mine.py:9: .*two action types named 'crash'.*rename one with Rule",
    ),
    "no such name behind the door": (
        "from wavetank import alwys\n",
        r"mine.py:1: cannot be imported: ImportError: cannot import name 'alwys'",
    ),
}


NO_REQUEST = """\
from wavetank import add_controller, controller

def reconcile(view, key):
    yield "hello"

add_controller(controller("mine", "Deployment", reconcile))
"""


def test_program_yielding_a_non_request_is_reported_with_its_line(
    wavetank: Callable[..., Any], tmp_path: Path
) -> None:
    (tmp_path / "mine.py").write_text(NO_REQUEST)
    done = wavetank("hunt", "--model", "kube", "--with", "mine.py", "--steps", "500")
    assert done.returncode == 2, done.stdout
    assert re.search(r"mine.py:4: yields 'hello', which is not a request; .*Create", done.stderr)
    assert done.stderr.count("\n") == 1


@pytest.mark.parametrize(("text", "said"), BROKEN.values(), ids=BROKEN)
def test_contract_violation_is_one_message_with_file_and_line(
    wavetank: Callable[..., Any], tmp_path: Path, text: str, said: str
) -> None:
    (tmp_path / "mine.py").write_text(text)
    done = wavetank("hunt", "--model", "raft", "--with", "mine.py", "--steps", "100")
    assert done.returncode == 2, done.stdout + done.stderr
    assert re.search(said, done.stderr), done.stderr
    assert done.stderr.count("\n") == 1, done.stderr
    assert done.stdout == ""


CONTROLLER = """from wavetank import Deployment, Get, add_controller, controller
def reconcile(view, key):
    {body}
add_controller(controller('welcomer', 'Deployment', reconcile))
"""


@pytest.mark.parametrize(
    ("body", "code", "said"),
    [
        (
            "yield 'a cup of tea'",
            2,
            r"^wavetank: \S*mine.py:3: yields 'a cup of tea', which is not a request",
        ),
        (
            "yield Get('Deployment', key); return 7",
            2,
            r"^wavetank: \S*mine.py:2: reconcile returns 7; expected None or a Reconciled",
        ),
        ("(yield Get('Deployment', key)).obj.speck", 1, r"mine.py:3: reconcile raises AttributeE"),
        (
            "view.get('Pod', key); yield None",
            1,
            r"mine.py:3: .* has no informer for Pod \(it watches ",
        ),
    ],
)
def test_invalid_request_is_bad_input_and_an_exception_is_a_finding(
    wavetank: Callable[..., Any], tmp_path: Path, body: str, code: int, said: str
) -> None:
    (tmp_path / "mine.py").write_text(CONTROLLER.format(body=body))
    done = wavetank("hunt", "--model", "kube", "--with", "mine.py", "--steps", "3000")
    assert done.returncode == code, done.stdout + done.stderr
    assert re.search(said, done.stderr if code == 2 else done.stdout), done.stdout + done.stderr
