# SPDX-License-Identifier: Apache-2.0
"""Makes scripts from the text of Python and Node.js programs."""
import random
import re

from recording import Script
from sql_tables import SEED

# These are valid in both languages.
CONNECT, CONNECT_MEMORY = "db = connect()", "db = connect(':memory:')"


def steps(program: str) -> list[str]:
    """A step is an unindented line with the indented lines, `except` and `finally` after it."""
    return re.split(r"\n(?![ \n]|except|finally)", program.strip("\n"))


def script_of(name: str, text: str) -> Script:
    """Each program of the text starts with a line `## NAME`."""
    script = Script(name)
    for program in text.split("\n## ")[1:]:
        title, _, body = program.partition("\n")
        script.add(title, [CONNECT, *steps(body)])
    return script


def random_programs(model: str, opening: str, contents: str, operations: list[str]) -> Script:
    """Programs of random operations, in which KEY and NUMBER stand for random values."""
    script = Script(f"random/{model}")
    rng = random.Random(f"{SEED} {model}")
    for number in range(20):
        chosen = [rng.choice(operations).replace("KEY", rng.choice(["a", "a1", "a2", "b", "é"]))
                  .replace("NUMBER", str(rng.randint(1, 4))) for _ in range(12)]
        script.add(str(number), [CONNECT_MEMORY, opening, *chosen, contents])
    return script
