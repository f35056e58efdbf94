"""Text as editors and shells save it: UTF-8, or UTF-16 with a byte-order mark. No other encoding is guessed."""

import codecs


def decode(saved: bytes, errors: str = "strict") -> str:
    """The text of a file, without its byte-order mark. `errors` is as for `bytes.decode`."""
    is_utf16 = saved.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return saved.decode("utf-16" if is_utf16 else "utf-8-sig", errors)
