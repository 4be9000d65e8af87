# SPDX-License-Identifier: Apache-2.0
"""Records the latest release's answers to the corpus, or replays them. See ../README.md."""
import argparse
import sys
from collections.abc import Iterable
from pathlib import Path

import allowed
import comparison
import drop_in
import node_programs
import oracle_programs
import parameters
import python_programs
import recording
import settings
import sql_expressions
import sql_files
import sql_imports
import sql_indexes
import sql_language
import sql_large_values
import sql_models
import sql_reports
import sql_standard
import sql_views
import sql_writes
from recording import Script
from runners import Target, run_scripts, store_database

COMPAT = Path(__file__).resolve().parent.parent
GENERATORS = {
    "sql": [sql_expressions.scripts, sql_indexes.scripts, sql_writes.scripts, sql_reports.scripts,
            sql_models.scripts, sql_files.scripts, sql_language.scripts, sql_standard.scripts,
            parameters.sql_scripts, sql_imports.scripts, sql_views.scripts,
            sql_large_values.scripts, settings.sql_scripts, oracle_programs.sql_scripts],
    "sqlite3": [drop_in.scripts, settings.drop_in_scripts, oracle_programs.drop_in_scripts],
    "python": [python_programs.scripts, parameters.python_scripts],
    "node": [node_programs.scripts, parameters.node_scripts],
}


def recording_path(language: str) -> Path:
    """Only the latest release, which is the last one in releases.txt, has recordings."""
    version = (COMPAT / "releases.txt").read_text("utf-8").splitlines()[-1].split()[0]
    return COMPAT / "releases" / version / f"corpus-{language}.jsonl.xz"


def selected(scripts: Iterable[Script], only: str) -> list[Script]:
    return [script for script in scripts if allowed.compile_pattern(only).fullmatch(script.name)]


def record(target: Target) -> int:
    scripts = [script for generate in GENERATORS[target.language] for script in generate()]
    for script in scripts:
        if script.stored:
            store_database(target, script)
    answered, repeated = run_scripts(target, scripts), run_scripts(target, scripts)
    unstable = [*comparison.differences(answered, repeated),
                *comparison.differences(repeated, answered)]
    if unstable:
        print("A second run gave other answers:", *unstable, sep="\n")
        return 1
    recording.save(answered, recording_path(target.language))
    return 0


def replay(target: Target, only: str, max_shown: int, unchanged_case: str) -> int:
    recorded = selected(recording.load(recording_path(target.language)), only)
    if not recorded:
        sys.exit(f"no script for {target.language} matches {only}")
    entries = [entry for entry in allowed.load(COMPAT) if entry.language == target.language]
    found = comparison.differences(recorded, run_scripts(target, recorded))
    breaks = allowed.unlisted(entries, (each for each in found if each.case != unchanged_case))
    problems = [problem for entry in entries for problem in entry.problems() if only == "**"]
    for item in [*breaks[:max_shown], *problems]:
        print(item)
    print(f"replayed {recording.count_steps(recorded)} steps: "
          f"{sum(len(entry.steps) for entry in entries)} differences are listed, {len(breaks)} "
          f"are not, and the list has {len(problems)} errors")
    return 1 if breaks or problems else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("language", choices=GENERATORS)
    parser.add_argument("path", type=Path,
                        help="sql_runner, driver_sdb, or the folder that has the package")
    parser.add_argument("--sdb", type=Path, default="sdb", metavar="PROGRAM",
                        help="runs the commands of SQL scripts (default: ./sdb)")
    parser.add_argument("--record", action="store_true",
                        help="record the answers; the programs must be the latest release's")
    parser.add_argument("--show", type=int, default=30, metavar="N",
                        help="print at most N differences (default: 30)")
    parser.add_argument("--only", default="**", metavar="PATTERN",
                        help="replay only these scripts, and do not check the list's counts")
    parser.add_argument("--unchanged", default="", metavar="CASE",
                        help="do not compare this case, whose setting the platform ignores")
    arguments = parser.parse_args()
    target = Target(arguments.language, arguments.path.resolve(), arguments.sdb.resolve())
    if arguments.record:
        return record(target)
    return replay(target, arguments.only, arguments.show, arguments.unchanged)


if __name__ == "__main__":
    sys.exit(main())
