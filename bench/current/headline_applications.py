# SPDX-License-Identifier: Apache-2.0
"""Puts the whole applications, in Python and in C, into the performance page and the README."""
import statistics

from headline_tables import Pages, peer_version, summary_cells, summary_sentence
from markdown_tables import read_rows, table

# Each suite runs by wall time, and again by CPU time.
SUITES = ["applications", "applications-cpu", "compiled", "compiled-cpu"]
ANCHOR = "whole-applications"
COLUMNS = 9
OUR_MEMORY = 4
# The columns of each peer's ratio and memory in the output of comparison.py.
PEERS = {"default": (3, 5), "tuned": (7, 8)}


def both_languages(python: str, c: str) -> list[list[str]]:
    return [[f"{cells[0]} ({language})", *cells[1:]]
            for language, text in (("Python", python), ("C", c))
            for cells in read_rows(text, COLUMNS)]


def applications(pages: Pages, python: str, python_cpu: str, c: str, c_cpu: str) -> None:
    wall, cpu = both_languages(python, c), both_languages(python_cpu, c_cpu)
    if [cells[0] for cells in wall] != [cells[0] for cells in cpu]:
        raise ValueError("the runs by wall time and by CPU time have different applications")
    version, work = peer_version("SQLite", python), f"{len(wall)} whole applications"
    headlines, summaries, means = [], [], []
    for name, (ratio, memory) in PEERS.items():
        peer, worst = f"{version}, {name}", min(wall, key=lambda cells: float(cells[ratio]))
        figures = summary_cells(*([float(cells[ratio]) for cells in rows] for rows in (wall, cpu)))
        if any(float(cells[column]) <= 0 for cells in wall for column in (OUR_MEMORY, memory)):
            raise ValueError("peak memory must be positive")
        factors = [float(cells[OUR_MEMORY]) / float(cells[memory]) for cells in wall]
        factor = statistics.geometric_mean(factors)
        headlines += [(f"[{work}](#{ANCHOR}), mean", peer, figures[0]),
                      (f"Worst application: {worst[0]}", peer, figures[1])]
        summaries.append((f"[{work}](docs/performance.md#{ANCHOR})", peer, *figures,
                          f"{factor:.1f} times, at most {max(factors):.1f}"))
        means.append(f"- **Against the {name} SQLite.** {summary_sentence(figures)} sdb needs "
                     f"{factor:.1f} times its memory in the mean, and at most {max(factors):.1f}.")
    pages.headline("whole applications", *headlines)
    pages.quote("whole applications", *summaries)
    pages.block("applications", "\n".join(means), table(
        ["Application", "Ratio to SQLite", "By CPU time", "Ratio to tuned SQLite", "By CPU time",
         "sdb's memory, MiB", "SQLite's", "Tuned SQLite's"],
        [[by_wall[0], *(cells[ratio] for ratio, _ in PEERS.values() for cells in (by_wall, by_cpu)),
          by_wall[OUR_MEMORY], *(by_wall[memory] for _, memory in PEERS.values())]
         for by_wall, by_cpu in zip(wall, cpu)]))
