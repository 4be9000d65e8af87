# SPDX-License-Identifier: Apache-2.0
"""The tables and the plot of the vector benchmark."""
from __future__ import annotations

import math
from pathlib import Path
from typing import NamedTuple

RECALL = 0.95
COLORS = ["#c0392b", "#e59866", "#2471a3", "#1e8449", "#7d3c98"]


class Line(NamedTuple):
    measure: str
    setting: float
    value: float
    recall: float


Results = dict[str, list[Line]]


def read_results(folder: Path, engines: list[str]) -> Results:
    files = {engine: folder / f"{engine}.txt" for engine in engines}
    return {engine: [Line(words[0], *map(float, words[1:]))
                     for words in map(str.split, path.read_text().splitlines())]
            for engine, path in files.items() if path.exists()}


def select(lines: list[Line], measure: str) -> list[Line]:
    return [line for line in lines if line.measure == measure]


def speed_at_recall(lines: list[Line]) -> float | None:
    """Interpolates between the settings around RECALL, or takes the first if that reaches it."""
    points = select(lines, "search")
    for before, after in zip(points[:1] + points, points):
        if after.recall >= RECALL:
            if before.recall >= RECALL:
                return after.value
            part = (RECALL - before.recall) / (after.recall - before.recall)
            return before.value * math.pow(after.value / before.value, part)
    return None


def formats_table(lines: list[Line]) -> list[str]:
    rows: dict[str, dict[str, Line]] = {}
    for line in lines:
        column, codes, what = line.measure.split("/")
        rows.setdefault(f"`{column}`, {codes}", {})[what] = line
    return ["", "| type and codes | index / vectors | after replacing half | replaced rows/s | "
            "recall@10 | queries/s, first pass | cached |", "|---|--:|--:|--:|--:|--:|--:|",
            *(f"| {name} | {row['size'].value:.2f} | {row['size-replaced'].value:.2f} | "
              f"{row['updates'].value:,.0f} | {row['cached'].recall:.3f} | "
              f"{row['first'].value:,.0f} | {row['cached'].value:,.0f} |"
              for name, row in rows.items())]


def tables(results: Results) -> str:
    def cell(lines: list[Line], measure: str, form: str) -> str:
        return "".join(format(line.value, form) for line in select(lines, measure))

    out = [f"| engine | queries/s at recall {RECALL} | build, s | index / vectors | "
           "exact scans/s |",
           "|---|--:|--:|--:|--:|"]
    for engine, lines in results.items():
        if engine == "sdb-formats":
            continue
        speed = speed_at_recall(lines)
        shown = f"{speed:,.0f}" if speed else "not reached" if select(lines, "search") else ""
        out.append(f"| {engine} | {shown} | {cell(lines, 'build', '.1f')} | "
                   f"{cell(lines, 'size', '.2f')} | {cell(lines, 'exact', '.1f')} |")
    for engine, lines in results.items():
        if not select(lines, "default"):
            continue
        out += ["", f"| {engine}, default effort | recall@10 | queries/s |", "|---|--:|--:|"]
        for line in lines:
            name = {"default": "no filter", "filter": f"a filter that keeps {line.setting:g} %",
                    "replaced": "after replacing half of the rows"}.get(line.measure)
            if name:
                out.append(f"| {name} | {line.recall:.3f} | {line.value:,.0f} |")
        out += ["", f"Replacing ran at {cell(lines, 'updates', ',.0f')} rows/s, and left the index "
                    f"at {cell(lines, 'size-replaced', '.2f')} of the vectors."]
    if "sdb-formats" in results:
        out += formats_table(results["sdb-formats"])
    return "\n".join(out)


def plot(results: Results, title: str) -> str:
    """Queries a second, on a logarithmic axis, against recall."""
    curves = {engine: select(lines, "search") for engine, lines in results.items()}
    curves = {engine: points for engine, points in curves.items() if points}
    points = [point for curve in curves.values() for point in curve] or [Line("", 0, 1, 0.9)]
    least_recall = min(0.9, math.floor(min(p.recall for p in points) * 20) / 20)
    ticks = [m * 10**e for e in range(7) for m in (1, 2, 5)]
    low = max((t for t in ticks if t <= min(p.value for p in points)), default=1)
    high = min(t for t in ticks if t > max(p.value for p in points))

    def x(recall: float) -> str:
        return f"{70 + 450 * (recall - least_recall) / (1 - least_recall):.1f}"

    def y(speed: float) -> str:
        return f"{330 - 290 * math.log(speed / low) / math.log(high / low):.1f}"

    out = ['<svg xmlns="http://www.w3.org/2000/svg" width="640" height="380" '
           'font-family="sans-serif" font-size="12">',
           '<rect width="640" height="380" fill="white"/>',
           f'<text x="70" y="22" font-size="14">Queries a second on one thread: {title}</text>',
           '<text x="295" y="370" text-anchor="middle">recall@10</text>']
    for tick in (t for t in ticks if low <= t <= high):
        out.append(f'<path d="M70 {y(tick)}H520" stroke="#ddd"/>'
                   f'<text x="64" y="{y(tick)}" dy="4" text-anchor="end">{tick:,}</text>')
    for step in range(round(least_recall * 20), 21):
        out.append(f'<path d="M{x(step / 20)} 40V330" stroke="#ddd"/>'
                   f'<text x="{x(step / 20)}" y="348" text-anchor="middle">{step / 20:.2f}</text>')
    for i, (engine, curve) in enumerate(curves.items()):
        path = " ".join(f"{x(p.recall)},{y(p.value)}" for p in curve)
        out.append(f'<g fill="{COLORS[i]}"><polyline points="{path}" fill="none" '
                   f'stroke="{COLORS[i]}" stroke-width="2"/>'
                   f'<text x="535" y="{55 + 20 * i}">{engine}</text>')
        out += [f'<circle cx="{x(p.recall)}" cy="{y(p.value)}" r="3"/>' for p in curve] + ["</g>"]
    return "\n".join([*out, "</svg>\n"])
