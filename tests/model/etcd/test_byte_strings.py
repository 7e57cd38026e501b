"""The text that stands for any bytes."""

from itertools import product

from wavetank.model.etcd.alarms import value_size
from wavetank.model.etcd.byte_strings import bytes_in, bytes_of, text_of

BYTES = [bytes([each]) for each in b"\x00\x7f\x80\xbf\xc0\xc2\xd0\xe0\xed\xa0\xf0\xf4\x8f\xff"]
CHARACTERS = [each.encode() for each in "\nп\ud7ff\ue000\U0010fe80\U0010fffe\U0010ffff"]
SAMPLES = sorted({b"".join(each) for each in product([b"", *BYTES, *CHARACTERS], repeat=3)})


def test_texts_have_the_order_of_their_bytes_and_give_them_back():
    texts = list(map(text_of, SAMPLES))
    assert texts == sorted(texts)
    assert list(map(bytes_of, texts)) == SAMPLES
    assert "".join(texts).encode()  # a trace can store no surrogate


def test_utf_8_stands_for_itself():
    for text in ("", "a\0", "поле/山", "\U0010fe80\U0010ff80"):
        assert text_of(text.encode()) == text
    assert bytes_of("a\U0010ffffb") == "a\U0010ffffb".encode()


def test_a_part_of_a_binary_value_has_its_bytes():
    assert bytes_in(text_of(b"\xff password=\xc3\xa9").partition("=")[2]) == b"\xc3\xa9"


def test_a_binary_value_counts_as_its_bytes():
    assert value_size(text_of(b"\xff" * 1000)) == 1000
