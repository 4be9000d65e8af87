# SPDX-License-Identifier: Apache-2.0
"""The marks in a generated statement.

    @kind_size   a source, which is plain_size in the reference
    ‹5›          a bound parameter
    «a¦b»        a, which may shrink to b
    ⟦a¦b⟧        a, but b in the reference
    query § p    the query, which is split into the rows with p, NOT p and p IS NULL
                 (Rigger and Su, Finding bugs in database systems via query partitioning, 2020)
    a; b         two statements
"""
import ast
import re

INNERMOST_CHOICE = re.compile("([«⟦])([^«»⟦⟧¦]*)¦([^«»⟦⟧¦]*)[»⟧]")


def render(text, is_reference=False):
    """Returns SQL in which only the parameters are still marked."""
    while "¦" in text:
        text = INNERMOST_CHOICE.sub(lambda m: m[3] if is_reference and m[1] == "⟦" else m[2], text)
    if is_reference:
        text = re.sub("@[a-z]+_", "plain_", text)
    text = re.sub(r"@(csv|parquet)_(\w+)", r"'\2.\1'", text).replace("@", "")
    query, _, p = text.partition(" § ")
    if p and not is_reference:
        query = " UNION ALL ".join(f"{query} AND {x}" for x in (p, f"NOT ({p})", f"({p}) IS NULL"))
    return query.replace("WHERE true AND", "WHERE").replace(" WHERE true", "")


def statements_of(sql):
    """Yields each statement of rendered SQL, with its parameters."""
    for statement in sql.split("; "):
        yield (re.sub("‹.*?›", "?", statement),
               [ast.literal_eval(text) for text in re.findall("‹(.*?)›", statement)])


def simpler(text):
    """Yields the text with one choice resolved, the longest first; then with one source plain."""
    opened, spans = [], []
    for i, character in enumerate(text):
        if character in "«⟦¦":
            opened.append(i)
        elif character in "»⟧":
            spans.append((opened.pop(), opened.pop(), i))
    for bar, start, end in sorted(spans, key=lambda span: span[1] - span[0]):
        yield text[:start] + text[bar + 1:end] + text[end + 1:]
    if "; " not in text:  # a change and the queries after it must keep to one table
        for kind in sorted(set(re.findall("@[a-z]+_", text))):
            yield text.replace(kind, "@plain_")
