# SPDX-License-Identifier: Apache-2.0
"""Generates the files that a program reads or imports, as steps of the form `.file NAME TEXT`."""

import json

from vocabulary import KINDS, NESTED, Dice

# The kinds that both engines infer from the text of a file.
INFERRED = {"csv": "n r s b d ts tz tm".split(), "jsonl": "n r s b d ln ls".split()}


def _csv_cell(kind: str, text: str | None) -> str:
    if text is None:
        return ""
    if kind in (*NESTED, "j") or kind == "s" and ("," in text or " " in text):
        return '"' + text.replace('"', '""') + '"'
    return text


def _json_member(kind: str, text: str | None) -> str:
    if text is None:
        return "null"
    return text if kind in (*NESTED, *"knrpqbj") else json.dumps(text, ensure_ascii=False)


def file_step(dice: Dice, name: str, kinds: list[str], ids: range) -> str:
    """The first row has a value that shows the type of each column."""
    is_csv = name.endswith(".csv")
    lines = [",".join(["id", *kinds]) + "¶"] if is_csv else []
    for row_id in ids:
        cells: dict[str, str | None] = {}
        for kind in kinds:
            values = [text for text in KINDS[kind].values if text]
            is_first = row_id == ids[0]
            cells[kind] = values[2 % len(values)] if is_first else (
                None if dice.chance(0.15) else dice.pick(values))
        if is_csv:
            line = ",".join([str(row_id), *(_csv_cell(*cell) for cell in cells.items())])
        else:
            members = (f', "{kind}": {_json_member(kind, text)}' for kind, text in cells.items())
            line = f'{{"id": {row_id}{"".join(members)}}}'
        lines.append(f"{line}¶" if row_id == ids[0] else f"«?:{line}¶»")
    return f".file {name} {''.join(lines)}"
