"""Can these pods be placed on these nodes, and if not, why not? See docs/feasibility.md."""

from wavetank.invariants.feasibility.answers import Answer as Answer
from wavetank.invariants.feasibility.answers import Feasible as Feasible
from wavetank.invariants.feasibility.answers import Infeasible as Infeasible
from wavetank.invariants.feasibility.answers import Outcome as Outcome
from wavetank.invariants.feasibility.answers import Step as Step
from wavetank.invariants.feasibility.answers import Undecided as Undecided
from wavetank.invariants.feasibility.changes import drained as drained
from wavetank.invariants.feasibility.changes import without_nodes as without_nodes
from wavetank.invariants.feasibility.drains import Budget as Budget
from wavetank.invariants.feasibility.drains import during_drain as during_drain
from wavetank.invariants.feasibility.grouping import problem_of as problem_of
from wavetank.invariants.feasibility.losses import after_losing as after_losing
from wavetank.invariants.feasibility.preemption import with_preemption as with_preemption
from wavetank.invariants.feasibility.problem import PodGroup as PodGroup
from wavetank.invariants.feasibility.problem import Problem as Problem
from wavetank.invariants.feasibility.rollouts import Rollout as Rollout
from wavetank.invariants.feasibility.rollouts import during_rollouts as during_rollouts
from wavetank.invariants.feasibility.solve import feasible as feasible
from wavetank.invariants.feasibility.volumes import ZONE as ZONE
from wavetank.invariants.feasibility.volumes import Storage as Storage
