# SPDX-License-Identifier: Apache-2.0
"""DuckDB's answers to the first programs, in recorded.txt, for a run without DuckDB.

A line has a seed, a digest of its program, and a digest of the answer to each compared step.
An accepted difference is "-".
"""

import hashlib
import os

import template
from answers import Answer, digest
from compare import Difference
from programs import Program
from sdb_engine import CRASHED, Sdb

PATH = os.path.join(os.path.dirname(os.path.abspath(__file__)), "recorded.txt")


def _program_digest(program: list[str]) -> str:
    return hashlib.sha256("\n".join(program).encode()).hexdigest()[:8]


def line_for(seed: int, program: list[str], theirs: list[Answer], found: list[Difference]) -> str:
    digests = [digest(step, answer) for step, answer in zip(program, theirs)]
    for difference in found:
        if difference.rule:
            digests[difference.at] = "-"
    return f"{seed} {_program_digest(program)} {' '.join(digests)}\n"


def replay(sdb: Sdb) -> bool:
    """Prints the first difference of each program, and returns whether there was none."""
    agreed = failed = 0
    with open(PATH, encoding="ascii") as file:
        lines = [line.split() for line in file if not line.startswith("#")]
    for seed, expected_program, *digests in lines:
        program = Program(int(seed)).generate()
        if _program_digest(program) != expected_program:
            print(f"seed {seed} gives another program than the recorded one; use --record")
            return False
        for step, answer, expected in zip(program, sdb.run(program[:len(digests)]), digests):
            if answer.error.startswith(CRASHED) or expected not in ("-", digest(step, answer)):
                print(f"seed {seed} differs: {template.for_sdb(step)}\nsdb: {answer}\nDuckDB: "
                      f"{'an error' if expected == 'error' else 'another result'}")
                failed += 1
                break
            agreed += expected != "-"
    print(f"{agreed} steps agree with the record; {failed} of {len(lines)} programs differ")
    return agreed > 0 and not failed
