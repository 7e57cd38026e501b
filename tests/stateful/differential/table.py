"""The table of small programs: each public function of each module in ``programs/``.

A program takes no argument, imports only the standard library, and returns a value whose ``repr``
is the same on any computer under any load. That is taken once its process has ended, so a thread
or an exit handler can still add to a returned list.

As a script, this runs each program in a real process of its own, and prints the results.
"""

import atexit
import json
import os
import sys
from importlib.util import module_from_spec, spec_from_file_location
from inspect import isfunction
from pathlib import Path


def load_programs():
    programs = {}
    for path in sorted(Path(__file__).with_name("programs").glob("*.py")):
        spec = spec_from_file_location(f"differential_{path.stem}", path)
        module = sys.modules[spec.name] = module_from_spec(spec)
        spec.loader.exec_module(module)
        for name, each in vars(module).items():
            if isfunction(each) and each.__module__ == spec.name and not name.startswith("_"):
                programs[f"{path.stem}.{name}"] = each
    return programs


def outcome_of(program):
    try:
        return program()
    except Exception as error:
        return f"raises {error!r}"


def run_as_process(name, program):
    outcomes = []

    def report():
        print(json.dumps([name, repr(outcomes[0])]), flush=True)
        os._exit(0)

    atexit.register(report)  # it runs after the program's own handlers
    outcomes.append(outcome_of(program))
    sys.exit()


if __name__ == "__main__":
    for name, program in load_programs().items():
        if (child := os.fork()) == 0:
            run_as_process(name, program)
        os.waitpid(child, 0)
