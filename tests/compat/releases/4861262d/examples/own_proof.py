"""Example of a proof: wavetank prove --with examples/own_proof.py lock

A lock service gives its lock to one client at a time, however many clients there are.
"""

from wavetank import BOOL, Execution, Proof, Sort, add_proof, implies

lock = Proof("lock", "At most one client holds the lock", assumes=["a lock never expires"])
Client = Sort("Client")
lock.variable("free", BOOL)
lock.variable("holds", Client, BOOL)


@lock.initially(Client)
def nobody_holds_it(s, c):
    return s.free & ~s.holds(c)


@lock.action(Client)
def acquire(s, c):
    s.require("the lock is free", s.free)
    s.free = False
    s.holds[c] = True


@lock.action(Client)
def release(s, c):
    s.require("the client holds the lock", s.holds(c))
    s.holds[c] = False
    s.free = True


@lock.invariant(Client, Client)
def one_holder(s, c, d):
    return implies(s.holds(c) & s.holds(d), c == d)


@lock.invariant(Client)
def a_held_lock_is_not_free(s, c):
    return implies(s.holds(c), ~s.free)


@lock.example
def one_client_takes_a_turn():
    run = Execution.start(lock, free=True)
    run.take("acquire", "alice")
    run.take("release", "alice")
    return run


lock.bug("L1", "the lock is granted without a check", "acquire", "the lock is free")
add_proof(lock)
