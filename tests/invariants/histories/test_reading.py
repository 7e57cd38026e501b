"""History files: unordered values, EDN layout, limits, and the modes of ``linearizable``."""

import json
from random import Random

import pytest

from wavetank.cli import linearizable, main
from wavetank.core.errors import BadInput
from wavetank.core.histories import jepsen
from wavetank.invariants.histories.offline import check_linearizability


def events(written, read):
    rows = [("invoke", "write", written), ("ok", "write", written), ("invoke", "read", None)]
    return [
        {"process": 0, "type": t, "f": f, "value": v} for t, f, v in (*rows, ("ok", "read", read))
    ]


def as_edn(written, read, separator="\n"):
    return separator.join(
        f"{{:process 0, :type :{e['type']}, :f :{e['f']}, :value {e['value'] or 'nil'}}}"
        for e in events(written, read)
    )


def verdict(text):
    history = jepsen.parse_history(text, "a")
    assert len(history.operations) == 2
    return check_linearizability(history.operations, history.specification).linearizable


@pytest.mark.parametrize(
    ("written", "read", "expected"),
    [
        ("{:a 1, :b #{1 2}}", "{:b #{2 1} :a 1}", True),
        ("{:a 1, :b 2}", "{:a 2, :b 1}", False),
        ("{:a 1}", "[:a 1]", False),
        ("[1 2]", "[2 1]", False),
        ('[";" #_ 2 \\;]', '(";" \\;)', True),
    ],
)
def test_only_maps_and_sets_are_unordered(written, read, expected):
    assert verdict(as_edn(written, read)) is expected


def test_json_objects_are_unordered():
    assert verdict(json.dumps(events({"a": 1, "b": 2}, {"b": 2, "a": 1})))


@pytest.mark.parametrize("read", [1, 2])
def test_the_layout_does_not_matter(read):
    texts = [
        f"[{as_edn(1, read, ' ')}]",
        "; a comment {\n(" + as_edn(1, read, " ; ]\n#jepsen.history.Op").replace(", ", "\n") + ")",
        json.dumps(events(1, read), indent=1),
        "".join(map(json.dumps, events(1, read))),
    ]
    assert [verdict(text) for text in texts] == [read == 1] * 4


@pytest.mark.parametrize("text", [as_edn("[1]", "#{1}"), json.dumps(events(1, 1), indent=1)])
def test_a_damaged_history_is_read_or_refused_with_its_line(text):
    random, refused = Random(0), 0
    for _ in range(500):
        at = random.randrange(len(text))
        piece = random.choice([*'{}[]()"#;:\\\n', "#_", "#{", "nil", ""])
        try:
            jepsen.parse_history(text[:at] + piece + text[at + random.randrange(3) :], "a")
        except BadInput as error:
            assert str(error).startswith("a: line ")
            refused += 1
    assert 0 < refused < 500


def test_a_history_beyond_the_limit_is_refused():
    with pytest.raises(BadInput, match="more than the limit of 5,000,000 lines"):
        jepsen.parse_history("\n" * (jepsen.MAX_HISTORY_LINES + 1), "a")


def test_an_error_message_escapes_control_characters(tmp_path, capsys):
    (tmp_path / "a.edn").write_text("{:process 0, :type :invoke, :f :\x1bc}")
    assert main(["linearizable", str(tmp_path)]) == 2
    assert ":\\x1bc" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("files", "flags", "is_explained"),
    [(1, [], True), (1, ["--verdicts-only"], False), (2, [], False), (2, ["--explain"], True)],
)
def test_many_histories_get_only_verdicts(files, flags, is_explained, tmp_path, capsys):
    for number in range(files):
        (tmp_path / f"{number}.edn").write_text(as_edn(1, 2), encoding="utf-16")
    assert main(["linearizable", str(tmp_path), *flags]) == 1
    assert ("contradict" in capsys.readouterr().out) is is_explained


def test_the_time_limit_includes_reading(tmp_path, capsys, monkeypatch, clock):
    monkeypatch.setattr(linearizable, "read_text", lambda path: clock.compute(6))
    assert main(["linearizable", str(tmp_path / "a.edn"), "--timeout", "5"]) == 3
    assert "undecided" in capsys.readouterr().out
