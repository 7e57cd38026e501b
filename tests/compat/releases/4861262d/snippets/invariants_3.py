# capacity.py
from wavetank import Question, always, place


@always("kube")
def everything_fits_after_losing_a_node(cluster):
    report = place(cluster, Question(lose=1), confirm_with_z3=True)
    assert report, report.why_not
