# SPDX-License-Identifier: Apache-2.0
"""SQLite's own benchmark programs on sdb beside SQLite: speedtest1, kvtest and wordcount.

Each is compiled once from the test folder of SQLite's sources, and runs with default settings.
The engines take turns, each run with a new file. The ratio is SQLite's time divided by sdb's.
"""
import argparse
import os
import random
import re
import statistics
import subprocess
import sys
import tempfile
import time

TEST_SETS = ["main", "orm", "cte", "fp", "json", "parsenumber", "rtree", "star", "app"]
KVTEST_INIT = "kvtest init db --count 5000 --size 10000 --variance 5000"
WORDCOUNT_FILL = "wordcount --insert db ../words"
# What is timed, and the command that prepares its file.
COMMANDS = {
    **{f"speedtest1 --testset {name} --size 25 db": "" for name in TEST_SETS},
    KVTEST_INIT: "",
    **{f"kvtest run db --count 20000 --max-id 5000 {how}": KVTEST_INIT
       for how in ["--random", "--random --blob-api", "--random --update"]},
    **{f"wordcount --{how} db ../words": ""
       for how in ["insert", "replace", "upsert", "select", "update"]},
    **{f"wordcount --{how} db ../words": WORDCOUNT_FILL for how in ["query", "delete"]},
}


def write_words(path: str) -> None:
    """500,000 words from a vocabulary of 30,000, with Zipf's frequencies."""
    dice = random.Random(1)
    vocabulary = ["".join(dice.choices("abcdefghijklmnopqrstuvwxyz", k=dice.randint(2, 11)))
                  for _ in range(30_000)]
    words = dice.choices(vocabulary, [1 / rank for rank in range(1, 30_001)], k=500_000)
    with open(path, "w", encoding="ascii") as file:
        file.writelines(" ".join(words[i:i + 10]) + "\n" for i in range(0, len(words), 10))


def run(command: str, library: str, folder: str) -> tuple[float, float]:
    """Returns seconds and peak MiB."""
    with tempfile.TemporaryDirectory(dir=folder) as files:
        os.symlink(library, os.path.join(files, "libsqlite3.so.0"))
        env = {**os.environ, "LD_LIBRARY_PATH": files + os.pathsep + os.path.dirname(library)}
        for line in filter(None, [COMMANDS[command], command]):
            start = time.perf_counter()
            # A child's peak memory would start at this process's; time(1) is a small parent.
            done = subprocess.run(["time", "-f", "%M", *f"../{line}".split()], cwd=files, env=env,
                                  stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
                                  check=False)
            seconds = time.perf_counter() - start
            if done.returncode:
                sys.exit(f"{line} failed with {library}: {done.stderr}")
        return seconds, int(done.stderr.split()[-1]) / 1024


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sdb", help="the path of libsdb-sqlite3.so")
    parser.add_argument("sqlite", help="the path of SQLite's lib/libsqlite3.so.0, beside include/")
    parser.add_argument("sources", help="the test folder of SQLite's sources")
    parser.add_argument("--only", default="", help="a regular expression that selects rows")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    libraries = [os.path.abspath(options.sdb), os.path.abspath(options.sqlite)]
    headers = os.path.join(os.path.dirname(libraries[1]), "..", "include")
    with tempfile.TemporaryDirectory(prefix="sdb-programs.") as folder:
        write_words(os.path.join(folder, "words"))
        for program in "speedtest1", "kvtest", "wordcount":
            subprocess.run(["cc", "-O2", "-w", "-DSQLITE_ENABLE_RTREE", "-I", headers, "-o",
                            os.path.join(folder, program),
                            os.path.join(options.sources, program + ".c"), libraries[1]],
                           check=True)
        with open(os.path.join(options.sources, "speedtest1.c"), encoding="utf-8") as file:
            speedtest = file.read()
        print("| work | sdb, ms | SQLite, ms | ratio | sdb, MiB | SQLite, MiB |\n"
              "|---|--:|--:|--:|--:|--:|")
        for command in filter(re.compile(options.only).search, COMMANDS):
            if "--testset" in command and f"testset_{command.split()[2]}(" not in speedtest:
                print(f"| {command} | not in these sources | | | | |")
                continue
            turns = [[run(command, library, folder) for library in libraries]
                     for _ in range(options.runs)]
            ours, theirs = (statistics.median(turn[i][0] for turn in turns) for i in (0, 1))
            memory = "".join(f" {max(turn[i][1] for turn in turns):.0f} |" for i in (0, 1))
            print(f"| {command} | {ours * 1e3:.0f} | {theirs * 1e3:.0f} | {theirs / ours:.2f} |"
                  f"{memory}", flush=True)


if __name__ == "__main__":
    main()
