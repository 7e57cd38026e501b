"""A mypy plugin that rejects a product with a Boolean, such as ``[name] * is_urgent``.

``pyproject.toml`` loads it. mypy calls no plugin if either operand is ``Any``, so
``tools/check_statements.py`` also rejects the products that the syntax alone reveals.
"""

from __future__ import annotations

from collections.abc import Callable

from mypy.errorcodes import ErrorCode
from mypy.nodes import OperatorAssignmentStmt, OpExpr
from mypy.plugin import MethodSigContext, Plugin
from mypy.types import FunctionLike, Instance, LiteralType, Type, UnionType, get_proper_type

BOOLEAN_PRODUCT = ErrorCode("boolean-product", "Reject a Boolean operand of *", "General")
MESSAGE = "product with a Boolean; write an `if` statement or a conditional expression"


def may_be_boolean(operand: Type) -> bool:
    """Return whether a type is ``bool``, one of its literals, or a union that has either."""
    operand = get_proper_type(operand)
    if isinstance(operand, UnionType):
        return any(map(may_be_boolean, operand.items))
    if isinstance(operand, LiteralType):
        return may_be_boolean(operand.fallback)
    return isinstance(operand, Instance) and operand.type.fullname == "builtins.bool"


def check_operands(call: MethodSigContext) -> FunctionLike:
    """Report a Boolean on either side of ``*`` or ``*=``, and leave the signature as it is."""
    if isinstance(call.context, OpExpr | OperatorAssignmentStmt):
        others = [call.api.get_expression_type(each) for group in call.args for each in group]
        if any(map(may_be_boolean, [call.type, *others])):
            call.api.fail(MESSAGE, call.context, code=BOOLEAN_PRODUCT)
    return call.default_signature


class BooleanProducts(Plugin):
    """Checks each multiplication, whichever class implements it."""

    def get_method_signature_hook(
        self, fullname: str
    ) -> Callable[[MethodSigContext], FunctionLike] | None:
        """Return the check for the three methods of multiplication."""
        return check_operands if fullname.endswith((".__mul__", ".__rmul__", ".__imul__")) else None


def plugin(_version: str) -> type[Plugin]:
    """Return the plugin, as mypy requires."""
    return BooleanProducts
