from wavetank import Question, place

report = place(["examples/port"], Question(lose="zone"))
assert (report.verdict, report.outcome.cases) == ("feasible", 3)
