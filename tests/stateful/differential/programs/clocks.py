"""Clocks and random values."""

import os
import random
import sched
import secrets
import tempfile
import time
import uuid
from datetime import UTC, datetime


def _work():
    """Take longer than the resolution of any real clock."""
    return sum(range(1000))


def _advances(read):
    reads = [(read(), _work())[0] for _ in range(3)]
    return reads[0] < reads[1] < reads[2]


def work_takes_time():
    return [_advances(each) for each in (time.monotonic, time.perf_counter, time.monotonic_ns)]


def dates_differ():
    return [_advances(each) for each in (time.time, time.time_ns, datetime.now)]


def types_of_clocks():
    return [type(each()) for each in (time.time, time.time_ns, time.monotonic, time.monotonic_ns)]


def sleep_is_never_short():
    began = [time.monotonic() for _ in range(50)][-1]
    time.sleep(2**-8)
    return time.monotonic() - began >= 2**-8


def invalid_sleeps():
    errors = []
    for each in (-1, "1", float("nan")):
        try:
            time.sleep(each)
        except (TypeError, ValueError) as error:
            errors.append(type(error))
    return errors


def short_busy_wait_ends():
    deadline = time.monotonic() + 0.0002
    while time.monotonic() < deadline:
        pass
    return True


def texts_have_the_present_date():
    now = time.time()
    texts = time.ctime(), time.asctime(), time.strftime("%a %b %d %H:%M:%S %Y")
    return [abs(time.mktime(time.strptime(each)) - now) < 4000 for each in texts]


def texts_of_a_given_date():
    return time.ctime(86_400 * 180)[-4:], time.asctime(time.gmtime(0))


def clocks_by_id():
    return (
        abs(time.clock_gettime(time.CLOCK_REALTIME) - datetime.now(UTC).timestamp()) < 600,
        _advances(lambda: time.clock_gettime(time.CLOCK_MONOTONIC)),
        _advances(lambda: time.clock_gettime_ns(time.CLOCK_MONOTONIC)),
    )


def clock_by_id_follows_a_sleep():
    began = time.clock_gettime(time.CLOCK_MONOTONIC)
    time.sleep(2**-6)
    return time.clock_gettime(time.CLOCK_MONOTONIC) - began >= 2**-6


def scheduler_runs_in_order():
    events = sched.scheduler()
    done = []
    now = time.monotonic()
    for delay in (3, 1, 2):
        events.enterabs(now + delay / 1000, 0, done.append, [delay])
    events.run()
    return done


def seeded_values_are_pythons():
    random.seed(5)
    return random.random(), random.Random("a").getrandbits(32)


def fresh_values_differ():
    sources = (uuid.uuid1, uuid.uuid4, secrets.token_hex, lambda: random.Random().random())
    return [each() != each() for each in (*sources, random.SystemRandom().random)]


def entropy_checks_its_size():
    try:
        os.urandom(-1)
    except ValueError:
        return len(os.urandom(0)), len(os.urandom(5))


def temporary_names_differ():
    with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second:
        return first != second
