"""An exec hook takes as long as it would in a real shell, or says what cannot be read."""

import shutil
import subprocess

import pytest

from tests.model.kubelet.scenes import container
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.hooks import PRE_STOP, hook_seconds, read_hook
from wavetank.model.machines.behaviour import Behaviour

VARIABLES = {"DELAY": "10", "EMPTY": "", "TWO": "3 4"}
ENV = [{"name": name, "value": value} for name, value in VARIABLES.items()]


def with_hook(command, **fields):
    return container(lifecycle={"preStop": {"exec": {"command": command}}}, **{"env": ENV} | fields)


SEQUENTIAL_SCRIPTS = {
    "sleep 3; sleep 4\nsleep 5": 12,
    "sleep 1m 5s": 65,
    "sleep 0.5; sleep 1.5; sleep .9": 2,
    "'sleep' \"1\"0": 10,
    "'sleep 10'": 0,
    "echo sleep 10": 0,
    "echo 'a; sleep 10'; sleep 1 # ; sleep 20": 1,
    "echo a#b; sleep \\\n 4": 4,
    "sleep 5 >/dev/null 2>&1": 5,
    "sleep 5>/dev/null": 0,
    "sleep ten || sleep 2": 2,
    "sleep -1": 0,
    "true && sleep 3 || sleep 9": 3,
    "false && sleep 3 || sleep 9": 9,
    "! false &&\n sleep 3": 3,
    "exit 0; sleep 10": 0,
    "(sleep 1; exit 3; sleep 9) || sleep 2": 3,
    "exec sleep 4; sleep 5": 4,
    "exec >/dev/null; sleep 5": 5,
    "set -e; false || true; sleep 1; false; sleep 10": 1,
    "set -o errexit; set +e; false; sleep 10": 10,
    'sleep $DELAY; sleep "${DELAY}s"': 20,
    "sleep '$DELAY'": 0,
    "sleep \\$DELAY": 0,
    "sleep $(DELAY)": 0,
    "sleep $TWO": 7,
    'sleep "$TWO"': 0,
    "sleep $EMPTY 2": 2,
    'sleep "$EMPTY" 2': 0,
    "sleep ${UNSET:-5} ${DELAY:-5} ${EMPTY:-${UNSET-1}} ${EMPTY-7}": 16,
    ": ${UNSET:=6}; sleep $UNSET ${DELAY:+1}": 7,
    "sleep $((DELAY * 2 + (7 - $DELAY) / 2))": 19,
    "A=$(false) || sleep $((A + 2))": 2,
    "DELAY=3; sleep $DELAY": 3,
    "DELAY=3 sleep $DELAY; sleep $DELAY": 20,
    "(DELAY=3); sleep $DELAY": 10,
    "export A=2; B=3; sh -c 'sleep $A ${B:-20}'": 22,
    "env A=2 sh -c 'sleep $A'": 2,
    "sleep $(echo 4) `echo 1`": 5,
    'if [ "$DELAY" -gt 20 ]; then sleep 1; elif [ -n "$DELAY" ]; then sleep 2; else sleep 3; fi': 2,
    "for n in 1 2 3; do sleep $n; done": 6,
    "for n in $(seq 1 9); do [ $n = 2 ] && continue; [ $n = 5 ] && break; sleep 1; done": 3,
    "n=0; while [ $n -lt 4 ]; do sleep 2; n=$((n + 1)); done": 8,
    "pause() { sleep $1; return; sleep 50; }; pause 3; pause 4": 7,
    "{ sleep 1; sleep 2; } >/dev/null": 3,
}

SEQUENTIAL_COMMANDS = [
    *((["sh", "-c", script], seconds) for script, seconds in SEQUENTIAL_SCRIPTS.items()),
    (["sleep", "10"], 10),
    (["sleep", "$DELAY"], 0),
    (["sleep", "$(DELAY)"], 0),
    (["sleep", "5", "&&", "sleep", "5"], 0),
    (["sh", "-c", "sleep", "10"], 0),
    (["sh", "-c", 'sleep "$1" $#', "hook", "10"], 11),
    (["sh", "-c", '"$@"', "--", "sleep", "10"], 10),
    (["sh", "-ec", "false; sleep 10"], 0),
    (["sh", "-c", "-e", "--", "sleep 10"], 10),
    (["bash", "--norc", "-euo", "pipefail", "-c", "sleep 10 &>/dev/null"], 10),
    (["env", "bash", "-xc", "sleep 10"], 10),
]


@pytest.mark.parametrize(
    ("command", "seconds"),
    [
        *SEQUENTIAL_COMMANDS,
        (["sleep 10"], 0),
        (["/bin/sh -c", "sleep 10"], 0),
        (["/bin/busybox", "sleep", "10"], 10),
        (["timeout", "-s", "KILL", "2", "sleep", "10"], 2),
        (["timeout", "4", "sleep", "infinity"], 4),
        (["sh", "-c", "sleep 10 >/dev/null 2>&1 &"], 0),
        (["sh", "-c", "sleep 10 &>/dev/null"], 0),
        (["sh", "-c", "sleep 10 & sleep 3"], 3),
        (["sh", "-c", "sleep 10 & sleep 3; wait"], 10),
        (["sh", "-c", "sleep 4 & first=$!; sleep 9 & wait $first"], 4),
        (["sh", "-c", "(sleep 10 &); wait"], 0),
        (["sh", "-c", "sleep 10 | sleep 3"], 10),
    ],
)
def test_a_command_is_read_in_full(command, seconds):
    assert read_hook(with_hook(command), PRE_STOP).unread == ()
    assert hook_seconds(with_hook(command), PRE_STOP, Behaviour(hook_takes=99)) == seconds


FAKE_SLEEP = """#!/bin/sh
for each; do case $each in ''|*[!0-9.sm]*) exit 1;; esac; done
echo "$@" >>"$SLEEPS"
"""


@pytest.mark.slow
@pytest.mark.parametrize("shell", ["dash", "bash"])
def test_real_shells_sleep_as_long(shell, tmp_path):
    if not shutil.which(shell) or not shutil.which("bash"):
        pytest.skip(f"needs {shell} and bash")
    (tmp_path / "sh").symlink_to(shutil.which(shell))
    (tmp_path / "sleep").write_text(FAKE_SLEEP)
    (tmp_path / "sleep").chmod(0o755)
    log = tmp_path / "log"
    env = VARIABLES | {"PATH": f"{tmp_path}:/usr/bin:/bin", "SLEEPS": str(log)}
    for command, seconds in SEQUENTIAL_COMMANDS:
        log.write_text("")
        subprocess.run(command, env=env, cwd=tmp_path, capture_output=True, check=False)
        sleeps = log.read_text().split()
        slept = sum(float(each.rstrip("sm")) * (60 if "m" in each else 1) for each in sleeps)
        assert int(slept) == seconds, command


@pytest.mark.slow
@pytest.mark.parametrize(
    ("script", "seconds", "unread"),
    [
        ("/app/drain.sh", 0, "drain.sh"),
        ("sh /app/drain.sh", 0, "/app/drain.sh"),
        ("nginx -s quit && sleep 10", 10, "nginx"),
        ("gosu app sh -c 'sleep 10'", 10, "gosu"),
        ("drain || sleep 10", 0, "drain"),
        ("sleep 3; while pgrep nginx; do sleep 5; done", 3, "pgrep"),
        ("until drained; do sleep 5; done", 0, "drained"),
        ("for n in $(seq 30); do drained && break; sleep 1; done", 0, "drained"),
        ("if busy; then sleep 20; else sleep 15; fi", 15, "busy"),
        ("[ -f /tmp/skip ] && exit; sleep 10", 0, "a test"),
        ("sleep $FROM_THE_IMAGE", 0, "the duration of a sleep"),
        ("N=$(cat /etc/delay); sleep 1", 1, "cat"),
        ("sleep $((1 / 0))", 0, "the duration of a sleep"),
        ("case $A in a) sleep 9;; esac; sleep 2", 2, "case"),
        ("sleep 2\nsleep 10; echo 'unclosed", 2, "the script's syntax"),
        ("cat <<END\nsleep 10\nEND", 0, "the script's syntax"),
        ("f() { f; }; f", 0, "a long loop"),
        ("a=aa; while :; do a=$a$a; done", 0, "a long loop"),
    ],
)
def test_what_cannot_be_read_is_named_and_adds_no_time(script, seconds, unread):
    time = read_hook(with_hook(["sh", "-c", script]), PRE_STOP)
    assert time.seconds == seconds
    assert time.unread == (unread,)


@pytest.mark.parametrize(("script", "seconds"), [("drain", 7), ("touch /tmp/stop", 0)])
def test_the_declared_time_applies_only_to_a_program_that_may_wait(script, seconds):
    hooked = with_hook(["sh", "-c", script])
    assert hook_seconds(hooked, PRE_STOP, Behaviour(hook_takes=7)) == seconds


def reference(kind, key="wait"):
    return {"name": "T", "valueFrom": {kind: {"name": "settings", "key": key}}}


@pytest.mark.parametrize(
    ("fields", "seconds", "is_read"),
    [
        ({"env": [reference("configMapKeyRef")]}, 8, True),
        ({"env": [reference("configMapKeyRef", "missing")]}, 5, True),
        ({"env": [reference("secretKeyRef")]}, 0, False),
        ({"env": [*ENV, {"name": "T", "value": "$(DELAY)0"}]}, 100, True),
        ({"envFrom": [{"configMapRef": {"name": "settings"}}]}, 9, True),
        ({"envFrom": [{"configMapRef": {"name": "settings"}, "prefix": "X"}]}, 5, True),
        ({"envFrom": [{"secretRef": {"name": "settings"}}]}, 5, False),
    ],
)
def test_variables_come_from_env_and_config_maps(fields, seconds, is_read):
    config_maps = FrozenMap({"settings": FrozenMap({"wait": "8", "T": "9"})})
    time = read_hook(with_hook(["sh", "-c", "sleep ${T:-5}"], **fields), PRE_STOP, config_maps)
    assert (time.seconds, not time.unread) == (seconds, is_read)
