# SPDX-License-Identifier: Apache-2.0
"""Proves that no rule of diverging.py hides lost data, and prints the results as TAP.

Each rule must accept its program in rule_examples.py. The program is then compared with mutants of
sdb that lose, change or invent one row or definition at that step, and each must be reported.
"""

import argparse
import re
import sys
from collections.abc import Iterator

import diverging
from compare import compare
from drivers import Driver, parse
from random_writes import open_drivers
from rule_examples import EXAMPLES, Example


class Mutant(Driver):
    """sdb, except that one line of its data is replaced from the last step of a program on.

    Variants of the program are not affected, as with a fault that depends on the plan. With
    `once`, neither is a second run.
    """

    def __init__(self, sdb: Driver, program: list[str], line: str, replacement: list[str],
                 once: bool = False) -> None:
        self._sdb, self._program = sdb, program
        self._line, self._replacement = line, replacement
        self._once, self._is_active = once, True

    def run(self, program: list[str]) -> list[bytes]:
        outputs = self._sdb.run(program)
        if self._is_active and program[:len(self._program)] == self._program:
            self._is_active = not self._once
            for at in range(len(self._program) - 1, len(program)):
                lines = outputs[at].decode().split("\n")
                if self._line in lines:
                    found = lines.index(self._line)
                    lines[found:found + 1] = self._replacement
                outputs[at] = "\n".join(lines).encode()
        return outputs


def faults(sdb: Driver, program: list[str]) -> Iterator[tuple[str, list[str]]]:
    """Lines of sdb's data after a program, each with the lines that a mutant has in its place."""
    seen = parse(sdb.run(program + [".state"])[-1])
    for aspect in ("rows", "sqlite_sequence", "schema"):
        lines = [f"{aspect}\t{text}" for text in seen.get(aspect, [])]
        for line in lines[:3] + lines[3:][-2:]:
            yield line, []
            yield line, [re.sub(r"\S+$", "99", line)]
            yield line, [line, line]


def find_problems(sqlite: Driver, sdb: Driver, example: Example) -> Iterator[str]:
    program = example.program
    outcome = compare(sqlite, sdb, program)
    if outcome.kind or not outcome.accepted[example.rule] or outcome.agreed < len(program) - 2:
        yield f"the rule does not apply at the last step: {outcome}"
        return
    mutations = list(faults(sdb, program))
    row = next((line for line, _ in mutations if line.startswith("rows")), None)
    if not row:
        yield "the program leaves no row that could be lost"
    elif ".read-seldom" not in program and not compare(
            sqlite, Mutant(sdb, program, row, [], once=True), program).kind:
        yield f"accepted the loss of {row!r} in the first run alone"
    for line, replacement in mutations:
        mutant = Mutant(sdb, program, line, replacement)
        if not compare(sqlite, mutant, program + [".state"]).kind:
            yield f"accepted {replacement} in place of {line!r}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=".", help="the build directory (default: .)")
    parser.add_argument("--sqlite", metavar="FOLDER", help="where libsqlite3 is")
    examples, failures = {example.rule: example for example in EXAMPLES}, 0
    names = list(dict.fromkeys([rule.name for rule in diverging.RULES] + list(examples)))
    with open_drivers(parser.parse_args()) as (sqlite, sdb):
        for number, name in enumerate(names, 1):
            if name not in examples:
                problems = ["rule_examples.py has no program for this rule"]
            elif examples[name].needs_old_sqlite and not sqlite.version.startswith("3.40."):
                print(f"ok {number} - {name} # SKIP needs SQLite 3.40, not {sqlite.version}")
                continue
            else:
                problems = list(find_problems(sqlite, sdb, examples[name]))
            print(f"{'not ok' if problems else 'ok'} {number} - {name}")
            for problem in problems:
                print(f"# {problem}")
            failures += bool(problems)
    print(f"1..{len(names)}")
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main())
