"""Changes a safe procedure in one place: drops a check or a wait, or swaps two calls."""

import ast

_WAITS = ("run_for", "run_until", "wait_", "converge", "rollout_status")
_OTHER_METHODS = ("initialize", "invariant")


def mutants(source):
    """Yield the description and the source of each mutant of a procedure and its helpers."""
    tree = ast.parse(source)
    seen = {ast.unparse(tree)}
    for block in list(_blocks(tree)):
        original = list(block)
        for index, statement in enumerate(original):
            for title, rest in _changes(statement, original[index + 1 :]):
                block[:] = [*original[:index], *rest]
                text = ast.unparse(ast.fix_missing_locations(tree))
                if text not in seen:
                    seen.add(text)
                    yield f"line {statement.lineno}: {title}", text
        block[:] = original


def _blocks(tree):
    for method in ast.walk(tree):
        if isinstance(method, ast.FunctionDef) and not any(
            ast.unparse(each).startswith(_OTHER_METHODS) for each in method.decorator_list
        ):
            blocks = (getattr(node, "body", None) for node in ast.walk(method))
            yield from (each for each in blocks if isinstance(each, list))


def _methods_called(node):
    calls = (each.func for each in ast.walk(node) if isinstance(each, ast.Call))
    return [each.attr for each in calls if isinstance(each, ast.Attribute)]


def _changes(statement, later):
    """Yield each change of a statement, with the statements that replace it and the later ones."""
    if (unchecked := _without_check(statement)) is not None:
        yield "drop the check", [*unchecked, *later]
    if len(parts := _split_guard(statement)) > 1:
        for index, part in enumerate(parts):
            for title, rest in _changes(part, parts[index + 1 :]):
                yield f"in operand {index + 1}, {title}", [*parts[:index], *rest, *later]
    elif _is_wait(statement):
        yield "drop the wait", [ast.Pass(), *later]
    if later and _methods_called(statement) and _methods_called(later[0]):
        yield "swap with the next", [later[0], statement, *later[1:]]


def _is_wait(statement):
    is_simple = isinstance(statement, ast.Expr | ast.Assert) or _is_guard(statement)
    return is_simple and any(each.startswith(_WAITS) for each in _methods_called(statement))


def _split_guard(statement):
    """Return a guard for each operand of ``if not (a and b): return``, or else the statement."""
    match statement:
        case ast.If(ast.UnaryOp(ast.Not(), ast.BoolOp(ast.And(), operands)), body, []):
            if _is_guard(statement):
                return [ast.If(ast.UnaryOp(ast.Not(), each), body, []) for each in operands]
    return [statement]


def _is_guard(statement):
    """Return whether a statement only gives up if its condition is true."""
    exits = ast.Return | ast.Continue | ast.Raise
    return isinstance(statement, ast.If) and isinstance(statement.body[0], exits)


def _without_check(statement):
    """Return statements that make the same calls and go on whatever the result, or None."""
    if isinstance(statement, ast.Assert) or _is_guard(statement):
        return [_discarded(statement.test)]
    if isinstance(statement, ast.If):
        return [_discarded(statement.test), *statement.body]
    if isinstance(statement, ast.Return) and isinstance(statement.value, ast.BoolOp):
        *first, last = statement.value.values
        return [*map(_discarded, first), ast.Return(last)]
    return None


def _discarded(value):
    """A comparison that is a whole statement would be reported as a forgotten ``assert``."""
    if isinstance(value, ast.Call):
        return ast.Expr(value)
    return ast.Assign([ast.Name("_", ast.Store())], value)
