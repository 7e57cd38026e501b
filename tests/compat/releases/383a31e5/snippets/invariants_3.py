# capacity.py
from wavetank import Question, always, place


@always("kube")
def everything_fits_after_losing_a_node(cluster):
    report = place(cluster, Question(lose=1))
    assert report, report.why_not
