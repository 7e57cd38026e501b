from wavetank import INT, Execution, Proof, add_proof, prove

quota = Proof("quota", "Usage never exceeds the quota", assumes=["admission is atomic"])
quota.constant("limit", INT)
quota.variable("used", INT)


@quota.initially()
def nothing_is_used(s):
    return (s.used == 0) & (s.limit >= 0)


@quota.action(INT)  # the sorts of its parameters
def admit(s, amount):
    s.require("it fits", s.used + amount <= s.limit)
    s.used += amount


@quota.invariant()
def within_the_quota(s):
    return s.used <= s.limit


@quota.example
def one_request():
    run = Execution.start(quota, limit=4)
    run.take("admit", 3)
    return run


quota.bug("Q1", "admission skips the check", "admit", "it fits")  # omits this guard
add_proof(quota)  # for: wavetank prove --with FILE quota

result = prove(quota)  # or in a pytest test
assert result.verdict == "proved", (result.reason, result.counterexample)
