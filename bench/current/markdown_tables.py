# SPDX-License-Identifier: Apache-2.0
"""Reads, prints and replaces Markdown tables. Unexpected text raises ValueError."""
import re
from collections.abc import Iterable, Sequence


def row(cells: Iterable[str]) -> str:
    return f"| {' | '.join(cells)} |"


def table(header: Sequence[str], rows: Iterable[Sequence[str]], text_columns: int = 1) -> str:
    rule = "|" + "---|" * text_columns + "--:|" * (len(header) - text_columns)
    return "\n".join([row(header), rule, *map(row, rows)])


def read_rows(text: str, columns: int) -> list[list[str]]:
    """Returns the body of the only table in the text."""
    rows = [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]
            for line in text.splitlines() if line.startswith("|")][2:]
    if not rows or any(len(cells) != columns for cells in rows):
        raise ValueError(f"expected a table with {columns} columns")
    return rows


def find(pattern: str, text: str) -> re.Match[str]:
    match = re.search(pattern, text, re.M)
    if not match:
        raise ValueError(f"found no text that matches {pattern}")
    return match


def replace_rows(page: str, label: str, rows: Sequence[Sequence[str]]) -> str:
    """Replaces as many rows as it is given, from the first whose first cell contains `label`."""
    old = find(rf"^\|[^|\n]*{re.escape(label)}.*(\n\|.*){{{len(rows) - 1}}}", page)
    return page[:old.start()] + "\n".join(map(row, rows)) + page[old.end():]


def find_block(page: str, name: str) -> re.Match[str]:
    """Group 1 is the text between the block's markers."""
    return find(rf"^<!-- {name} begin.*\n([\s\S]*?)^<!-- {name} end -->", page)


def replace_block(page: str, name: str, text: str) -> str:
    old = find_block(page, name)
    return f"{page[:old.start(1)]}\n{text}\n\n{page[old.end(1):]}"
