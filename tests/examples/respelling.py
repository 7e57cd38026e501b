"""Rewrites an example so that it means the same, with misleading names for all its own things."""

import ast
import re
from itertools import count

from tests.docs.test_code_blocks import run_preloaded

MISLEADING = ("leader", "restarts", "labels", "selection", "pods", "lease", "status", "servers")


class _ExtractAssertions(ast.NodeTransformer):
    def visit_Assert(self, node):
        return ast.parse(f"verdict = {ast.unparse(node.test)}\nassert verdict").body


def respell(source):
    """Extract each asserted value. Rename the variables, and the helpers and fields of ``self``."""
    tree = _ExtractAssertions().visit(ast.parse(source))
    functions = [each for each in ast.walk(tree) if isinstance(each, ast.FunctionDef)]
    helpers = [e for e in functions if not e.decorator_list and not e.name.startswith("test_")]
    nodes = [node for each in functions for node in ast.walk(each)]
    stored = [each for each in nodes if isinstance(getattr(each, "ctx", None), ast.Store)]
    variables = {each.id for each in stored if isinstance(each, ast.Name)}
    attributes = {each.attr for each in stored if isinstance(each, ast.Attribute)}
    own = variables | attributes | {each.name for each in helpers}
    names = (name + "_" * number for number in count() for name in MISLEADING)
    new = dict(zip(sorted(own, reverse=True), names, strict=False))
    for node in ast.walk(tree):
        if isinstance(node, ast.Attribute) and ast.unparse(node.value) != "self":
            continue
        for field in ("id", "attr", "name", "arg"):
            if getattr(node, field, None) in new and not isinstance(node, ast.keyword):
                setattr(node, field, new[getattr(node, field)])
    return ast.unparse(tree)


def cause_in(output):
    """Return the lines of the first cause, without what they quote of the test's source."""
    found = re.search(r"(?m)^( *)Cause:\n((?:\1 .*\n)+)", output)
    assert found, output
    lines = found[2].splitlines()
    return [re.sub(r"\w+\.py:\d+: .*|on line \d+", "", each).strip() for each in lines]


def assert_same_cause_when_respelled(path, output):
    """Repeat the failure that printed ``output`` on the rewritten example, without a search."""
    source = path.read_text()
    if "def " not in source:  # it has only options and claims
        return
    path.write_text(respell(source))
    command = f"wavetank replay traces/*.json --with {path.name}"
    if "tank_simulation" in source:
        command = f"pytest -q {path.name} --tank-save respelled"
    code, again = run_preloaded(command, path.parent)
    path.write_text(source)
    assert code == 1, again
    assert cause_in(again) == cause_in(output)
