"""The names of attrs that ``wavetank`` offers. lazy-loader exports only from within a package."""

from attrs import evolve as evolve
from attrs import field as field
from attrs import frozen as frozen
