"""What happens when the user's code reads ``api_url``, ``kubeconfig`` or ``etcd_url``."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from wavetank.core.modules.extras import require_extra
from wavetank.stateful.pass_warnings import NO_ACCEPTED_REQUEST, note_gap
from wavetank.stateful.user_code.user_source import is_library_class
from wavetank.stateful.uses import Use

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def read_address(machine: ModelMachine[Any], name: str) -> str:
    """Return the value of this attribute, and record that the test needs a server."""
    __tracebackhide__ = True
    for cls in type(machine).__mro__:  # a mixin may come after wavetank's class
        if name in vars(cls) and not is_library_class(cls):
            own: Any = vars(cls)[name]
            return own.__get__(machine) if hasattr(own, "__get__") else own  # type: ignore[no-any-return]
    require_extra(f"self.{name}", "libraries")
    from wavetank.programs.libraries.addresses import kubeconfig_file, server_url

    execution = machine._wavetank
    execution.note_built_in_attributes([name])
    advice = "send one with a client library, in a @procedure"
    note_gap(execution.gaps, NO_ACCEPTED_REQUEST, f"no request reached self.{name}; {advice}")
    if not execution.setup.has_address:
        execution.uses.require(Use.ADDRESS)
        if execution.rule_run is not None:
            execution.rule_run.stop_if_server_is_missing()
    return kubeconfig_file() if name == "kubeconfig" else server_url()
