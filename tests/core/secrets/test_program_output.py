"""What a program prints, logs or raises loses its passwords and the lines of Secrets."""

import json

import pytest

from wavetank.core.secrets.program_output import hide_in_output
from wavetank.core.secrets.secret_texts import (
    hide_distinctive_values,
    hide_in_message,
    register_passwords,
)
from wavetank.manifests.secret_values import SecretValues


@pytest.mark.parametrize(
    "start",
    [
        "",
        "WARNING  app:app.py:7 ",
        "\x1b[33mWARNING \x1b[0m app:app.py:7 ",
        "2026-01-01 10:00:00,000 [INFO] ",
        "ERROR:app.db:",
        "ValueError: ",
    ],
)
@pytest.mark.parametrize(
    ("form", "password"),
    [
        ("dials amqp://jobs:{}@broker", "abc"),
        ("password: {}", "two words"),
        ("auth_pass {}", "abc"),
        (r"read 'port 1\r\nrequirepass {}\r\n'", "abc"),
        (r"read 'user: a\npin: {}\n'", "4829"),
        ("{{b'password': b'{}'}}", "two words"),
        ("Command '['redis-cli', '-a', '{}']' failed", "abc"),
        ('runs ["mysql","-p{}"]', "abc"),
        ("token={}", "90817263"),
        ("logging in with password: {} as admin", "swordfish"),
        ("password: {}", "no-3xit"),
        ("secret: invalid with password={}", "abc"),
        ("failed to get secret: invalid with password={}", "abc"),
    ],
)
def test_a_password_that_no_input_has_is_hidden(start, form, password):
    assert hide_in_output(start + form.format(password)) == start + form.format("redacted")


@pytest.mark.parametrize(
    "text",
    [
        "INFO     app:app.py:7 password rotated",
        "write(token=12) is refused",
        "failed to get secret: not found",
        "RuntimeError: could not read Secret: Forbidden",
        "WARNING  app:app.py:7 error refreshing token: connection refused",
        "invalid password: must have 12 characters",
        "GET http://web:8080/a@b ping=1000 pinned=4829",
        "['mysql', '-h', 'db']",
    ],
)
def test_an_ordinary_message_stays(text):
    assert hide_in_output(text) == text


@pytest.mark.parametrize(
    "value",
    [
        "Qz7hK2m9x\r\nQz5tR8c1v\r\n",
        "Qzalpha\nQzbravo\nQzc",
        '{\n  "u": "Qz1",\n  "p": "Qzü2"\n}\n',
        "[Qz]\n\tuser = Qz1\n\tk = it's Qz\n",
        "a line of many Qz letters\nQz",
    ],
)
@pytest.mark.parametrize(
    "quote",
    [
        lambda text: repr(text.splitlines()),
        lambda text: ascii(text.splitlines()),
        lambda text: repr(text.encode().split(b"\n")),
        lambda text: json.dumps(text.splitlines(keepends=True)),
        lambda text: "; ".join(text.splitlines()),
        lambda text: "\n".join(f"E     + {line}" for line in text.splitlines()),
        lambda text: repr(text.splitlines()[-2]),
        lambda text: text.splitlines()[-2],
    ],
)
def test_the_short_lines_of_a_secret_are_hidden(value, quote):
    SecretValues().hide_value(value.encode())
    assert "Qz" not in hide_in_output(quote(value))


def test_a_short_line_stays_where_a_report_has_it_by_chance():
    SecretValues().hide_value(b"{\nreplicas: 3\ntrue\nready\n}\n")
    report = "assert {'a': 'true'} == {}\n}\n+  replicas: 3\nweb is ready"
    assert hide_in_message(report) == report


def test_a_code_is_hidden_in_a_sentence_and_keeps_no_trace_from_being_saved():
    SecretValues().hide_value(b"4829-1305\n7716-0042")
    assert hide_in_message("code 7716-0042 is used") == "code redacted is used"
    assert hide_distinctive_values("['7716-0042']") == "['7716-0042']"


def test_a_short_pin_is_hidden_only_where_it_stands_alone():
    register_passwords({"data": {"pin": "2026"}})
    report = "assert '{0}' == '0'\n  + {0}\nassert {0} == 0\nat 2026-01-01, after 2026 s"
    assert hide_in_message(report.format("2026")) == report.format("redacted")
