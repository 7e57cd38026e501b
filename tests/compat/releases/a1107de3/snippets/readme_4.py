# checks.py
from wavetank import always


@always("raft")
def leaders_have_distinct_terms(group):
    terms = [group.running(member).term for member in group.leaders()]
    assert len(set(terms)) == len(terms), f"the leaders' terms are {terms}"
