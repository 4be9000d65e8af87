# SPDX-License-Identifier: Apache-2.0
"""SQLite's own benchmark programs on sdb beside SQLite: speedtest1, kvtest and wordcount.

Each is compiled once from the test folder of SQLite's sources, and runs with default settings.
The engines take turns, each run with a new file. The ratio is SQLite's time divided by sdb's.
"""
import argparse
import random
import re
import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import comparison
from comparison import Engine, Result

TEST_SETS = ["main", "orm", "cte", "fp", "json", "parsenumber", "rtree", "star", "app"]
KVTEST_INIT = "kvtest init db --count 5000 --size 10000 --variance 5000"
WORDCOUNT_FILL = "wordcount --insert db words"
# What is timed, and the command that prepares its file.
COMMANDS = {
    **{f"speedtest1 --testset {name} --size 25 db": "" for name in TEST_SETS},
    KVTEST_INIT: "",
    **{f"kvtest run db --count 20000 --max-id 5000 {how}": KVTEST_INIT
       for how in ["--random", "--random --blob-api", "--random --update"]},
    **{f"wordcount --{how} db words": ""
       for how in ["insert", "replace", "upsert", "select", "update"]},
    **{f"wordcount --{how} db words": WORDCOUNT_FILL for how in ["query", "delete"]},
}
COMPILE_FLAGS = {
    "speedtest1": ["-DSQLITE_ENABLE_RTREE"],
    "kvtest": [],
    # wordcount starts by deleting its database, which --query and --delete need. chdir() has the
    # type of unlink(), and does nothing when it is given a file.
    "wordcount": ["-Dunlink=chdir"],
}


def write_words(path: Path) -> None:
    """500,000 words from a vocabulary of 30,000, with Zipf's frequencies."""
    dice = random.Random(1)
    vocabulary = ["".join(dice.choices("abcdefghijklmnopqrstuvwxyz", k=dice.randint(2, 11)))
                  for _ in range(30_000)]
    words = dice.choices(vocabulary, [1 / rank for rank in range(1, 30_001)], k=500_000)
    with open(path, "w", encoding="ascii") as file:
        file.writelines(" ".join(words[i:i + 10]) + "\n" for i in range(0, len(words), 10))


def children_cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run(command: str, engine: Engine, programs: Path, by_cpu: bool) -> Result:
    clock = children_cpu_seconds if by_cpu else time.perf_counter
    with comparison.scratch_folder(engine) as (folder, env):
        def execute(line: str) -> Result:
            program, *arguments = line.split()
            # kvtest sets mmap_size itself, and the same cache_size on every engine.
            if engine.pragmas and line.startswith("kvtest run"):
                arguments += ["--mmap", str(comparison.MMAP_BYTES)]
            start = clock()
            # A child's peak memory would start at this process's; time(1) is a small parent.
            done = subprocess.run(["time", "-f", "%M", str(programs / program), *arguments],
                                  cwd=folder, env=env, capture_output=True, text=True, check=False)
            seconds = clock() - start
            if done.returncode:
                sys.exit(f"{line} failed on {engine.name}: {done.stderr}")
            sums = re.findall(r"sum of cnt: (\d+)", done.stdout)
            if "--query" in line and sums in ([], ["0"]):
                sys.exit(f"{line} found no word on {engine.name}: {done.stdout}")
            return Result(seconds, int(done.stderr.split()[-1]) / 1024, "".join(sums))

        (folder / "words").symlink_to(programs / "words")
        if COMMANDS[command]:
            execute(COMMANDS[command])
        return execute(command)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    comparison.add_library_options(parser)
    comparison.add_timing_options(parser)
    parser.add_argument("sources", type=Path, help="the test folder of SQLite's sources")
    options = parser.parse_args()
    engines = comparison.choose_engines(options, options.tuned)
    commands = list(filter(re.compile(options.only).search, COMMANDS))
    if not commands:
        sys.exit(f"nothing matches {options.only}")
    with tempfile.TemporaryDirectory(prefix="sdb-programs.") as folder:
        programs = Path(folder)
        write_words(programs / "words")
        for program in {command.split()[0] for command in commands}:
            comparison.compile_program(programs / program, engines[1], [
                "-w", *COMPILE_FLAGS[program], options.sources / f"{program}.c"])
        speedtest = (options.sources / "speedtest1.c").read_text(encoding="utf-8")
        print(f"SQLite's programs, {comparison.describe_runs(options)}\n")
        table = comparison.Table(engines)
        for command in commands:
            if "--testset" in command and f"testset_{command.split()[2]}(" not in speedtest:
                table.print_row(command, ["not in these sources"])
                continue
            table.add(command, [[run(command, engine, programs, options.cpu) for engine in engines]
                                for _ in range(options.runs)])
        table.print_means()


if __name__ == "__main__":
    main()
