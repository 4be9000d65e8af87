# SPDX-License-Identifier: Apache-2.0
"""Records what a release answers to the corpus, or replays the recordings. See ../README.md."""
import argparse
import sys
from collections.abc import Iterator
from pathlib import Path

import allowed
import comparison
import node_programs
import python_programs
import recording
import sql_expressions
import sql_files
import sql_indexes
import sql_language
import sql_models
import sql_reports
import sql_writes
from comparison import Difference
from recording import Script
from runners import Target, run_scripts

COMPAT = Path(__file__).resolve().parent.parent
GENERATORS = {
    "sql": [sql_expressions.scripts, sql_indexes.scripts, sql_writes.scripts, sql_reports.scripts,
            sql_models.scripts, sql_files.scripts, sql_language.scripts],
    "python": [python_programs.scripts],
    "node": [node_programs.scripts],
}


def recording_path(release: str, language: str) -> Path:
    return COMPAT / "releases" / release / f"corpus-{language}.jsonl.xz"


def recorded_releases(language: str) -> Iterator[tuple[str, str]]:
    """Yields each version that has a recording, oldest first, with its value of `compatibility`."""
    for line in (COMPAT / "releases.txt").read_text("utf-8").splitlines():
        if not line.startswith("#"):
            release, _, setting = line.split()
            if recording_path(release, language).exists():
                yield release, setting.strip("-")


def record(target: Target, release: str) -> int:
    scripts = [script for generate in GENERATORS[target.language] for script in generate()]
    answered, repeated = run_scripts(target, scripts), run_scripts(target, scripts)
    unstable = list(comparison.differences(release, answered, repeated))
    if unstable:
        print("A second run gave other answers:", *unstable, sep="\n")
        return 1
    recording.save(answered, recording_path(release, target.language))
    return 0


def replay_releases(target: Target, only: str) -> list[Difference]:
    found: list[Difference] = []
    earlier: tuple[str, list[Script]] | None = None
    for release, setting in recorded_releases(target.language):
        recorded = [script for script in recording.load(recording_path(release, target.language))
                    if allowed.compile_pattern(only).fullmatch(script.name)]
        if not recorded:
            sys.exit(f"{release} has no script that matches {only}")
        replayed = run_scripts(Target(target.language, target.path, setting), recorded)
        found += comparison.differences(release, recorded, replayed, None if setting else earlier)
        if setting:
            earlier = release, recorded
        print(f"{release}: replayed {recording.count_steps(recorded)} steps in "
              f"{len(comparison.cases_of(recorded))} cases, with "
              + (f"compatibility={setting}" if setting else "the defaults"))
    return found


def replay(target: Target, only: str, max_shown: int) -> int:
    if not any(recorded_releases(target.language)):
        sys.exit(f"no release has a recording for {target.language}")
    entries = allowed.load(COMPAT, target.language)
    breaks = allowed.unlisted(entries, replay_releases(target, only))
    problems = [problem for entry in entries for problem in entry.problems() if only == "**"]
    for item in [*breaks[:max_shown], *problems]:
        print(item)
    print(f"{sum(len(entry.steps) for entry in entries)} steps are listed, {len(breaks)} "
          f"differences are not, and the lists have {len(problems)} errors")
    return 1 if breaks or problems else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("language", choices=GENERATORS)
    parser.add_argument("path", type=Path, help="sql_runner, or the folder that has the package")
    parser.add_argument("--record", metavar="VERSION", help="write the recording of this release")
    parser.add_argument("--show", type=int, default=30, metavar="N",
                        help="print at most N differences (default: 30)")
    parser.add_argument("--only", default="**", metavar="PATTERN",
                        help="replay only these scripts, and do not check the lists' counts")
    arguments = parser.parse_args()
    target = Target(arguments.language, arguments.path.resolve())
    if arguments.record:
        return record(target, arguments.record)
    return replay(target, arguments.only, arguments.show)


if __name__ == "__main__":
    sys.exit(main())
