# checks.py
from wavetank import Question, always, place


@always("raft")
def leaders_have_distinct_terms(group):
    terms = [group.node(member).term for member in group.leaders()]
    assert len(set(terms)) == len(terms), f"the leaders' terms are {terms}"


@always("kube")
def pods_fit_without_any_one_node(cluster):
    report = place(cluster, Question(lose=1))
    assert report, report.why_not
