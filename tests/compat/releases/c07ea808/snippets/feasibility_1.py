from wavetank.checks.placement import place
from wavetank.checks.placing.questions import Question

found = place(["examples/port"], Question(lose="zone"))
assert (found.verdict, found.outcome.cases) == ("feasible", 3)
