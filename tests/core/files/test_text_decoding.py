"""Every reader decodes text in one way."""

import pytest

from wavetank.core.errors import BadInput
from wavetank.core.files.input_files import decode_text, searchable_text

ENCODINGS = ["utf-8", "utf-8-sig", "utf-16", "utf-32"]


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_the_mark_is_dropped_and_lines_end_in_a_line_feed(encoding):
    content = "a: é\r\nb\rc\n".encode(encoding)
    assert decode_text(content, "a.yaml") == searchable_text(content) == "a: é\nb\nc\n"


@pytest.mark.parametrize("encoding", ENCODINGS)
@pytest.mark.parametrize("newline", ["\n", "\r\n", "\r"])
def test_a_bad_byte_gets_its_file_and_line(encoding, newline):
    content = newline.join(["é", "b", "\udc80", ""]).encode(encoding, "surrogatepass")
    with pytest.raises(BadInput, match=r"a\.yaml: line 3: not UTF-.* text; save it as UTF-8"):
        decode_text(content, "a.yaml")


def test_a_manifest_in_utf_16_needs_a_mark_as_in_kubectl():
    with pytest.raises(BadInput, match="no byte order mark"):
        decode_text("a: b\n".encode("utf-16-le"), "a.yaml", lenient=True)
