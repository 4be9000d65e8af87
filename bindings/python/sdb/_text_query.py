# SPDX-License-Identifier: Apache-2.0
"""Turns the text of a search box into a full-text query in which nothing is an operator."""

import re

_SEPARATORS = {"all": '" "', "any": '" OR "', "phrase": " "}
# A query ends at a NUL, and a lone surrogate cannot be encoded.
_WORD = re.compile(r"[^\s\0\ud800-\udfff]+")


def check_mode(mode: str, prefix: bool) -> None:
    if mode not in (*_SEPARATORS, "raw"):
        raise ValueError(f"mode must be 'all', 'any', 'phrase' or 'raw', got {mode!r}")
    if mode == "raw" and prefix:
        raise ValueError("a raw query cannot have prefix=True; write * in the query")


def text_query(text: str, mode: str, prefix: bool) -> str:
    """Return the right operand of MATCH. Text without words matches no row."""
    check_mode(mode, prefix)
    if not isinstance(text, str):
        raise TypeError(f"the text of a search must be a str, got {type(text).__name__}")
    if mode == "raw":
        return text
    words = _WORD.findall(text.replace('"', '""'))
    return f'"{_SEPARATORS[mode].join(words)}"' + ("*" if prefix and words else "")
