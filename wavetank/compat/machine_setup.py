"""A function of release 3644b9e3 that has become a method of ``MachineSetup``."""

from wavetank.stateful.options.machine_setup import MachineSetup

REPLACEMENTS = {"": "wavetank.stateful.options.machine_setup:MachineSetup.with_config"}

starting_with = MachineSetup.with_config
