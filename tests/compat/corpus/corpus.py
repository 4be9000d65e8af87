# SPDX-License-Identifier: Apache-2.0
"""Records what a release answers to the corpus, or replays the recordings. See ../README.md."""
import argparse
import dataclasses
import itertools
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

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
from comparison import Difference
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
# With the defaults, this release keeps only its accepted statements and its indexes.
PARTLY_KEPT = "0.3.0"


class Release(NamedTuple):
    version: str
    setting: str  # its value of `compatibility`
    scripts: list[Script]


def recording_paths(version: str, language: str) -> Iterator[Path]:
    """Yields the names of a release's recordings without end. Later ones add scripts."""
    for number in itertools.count(1):
        suffix = f"-{number}" if number > 1 else ""
        yield COMPAT / "releases" / version / f"corpus-{language}{suffix}.jsonl.xz"


def recorded_scripts(version: str, language: str) -> list[Script]:
    paths = itertools.takewhile(Path.exists, recording_paths(version, language))
    return [script for path in paths for script in recording.load(path)]


def selected(scripts: Iterable[Script], only: str) -> list[Script]:
    return [script for script in scripts if allowed.compile_pattern(only).fullmatch(script.name)]


def settings_of_releases() -> dict[str, str]:
    """Returns each version, oldest first, with its value of `compatibility`."""
    lines = (COMPAT / "releases.txt").read_text("utf-8").splitlines()
    rows = [line.split() for line in lines if not line.startswith("#")]
    return {version: setting.strip("-") for version, _, setting in rows}


def record(target: Target, version: str, only: str) -> int:
    """Adds a recording of the scripts that the release's folder lacks."""
    versions = list(settings_of_releases())
    if version not in versions:
        sys.exit(f"releases.txt does not list {version}")
    later = versions[versions.index(version) + 1:]
    known = {script.name for script in recorded_scripts(version, target.language)}
    scripts = [script for generate in GENERATORS[target.language]
               for script in selected(generate(), only)
               if script.name not in known and script.since not in later]
    if not scripts:
        print(f"{version} has every script for {target.language}")
        return 0
    for script in scripts:
        if script.stored:
            store_database(target, script)
    answered, repeated = run_scripts(target, scripts), run_scripts(target, scripts)
    unstable = [*comparison.differences(version, answered, repeated),
                *comparison.differences(version, repeated, answered)]
    if unstable:
        print("A second run gave other answers:", *unstable, sep="\n")
        return 1
    recording.save(answered, next(path for path in recording_paths(version, target.language)
                                  if not path.exists()))
    return 0


class Replayer:
    """Runs a script only once with each setting, although several releases have recorded it."""

    def __init__(self, target: Target) -> None:
        self.target = target
        self.answered: dict[tuple[str, str], Script] = {}

    def run(self, scripts: list[Script], setting: str) -> list[Script]:
        keys = [(setting, script.digest()) for script in scripts]
        new = {key: script for key, script in zip(keys, scripts) if key not in self.answered}
        target = dataclasses.replace(self.target, compatibility=setting)
        self.answered.update(zip(new, run_scripts(target, list(new.values()))))
        return [self.answered[key] for key in keys]


def replay_releases(target: Target, releases: list[Release]) -> list[Difference]:
    found: dict[tuple[str, str, str, int], Difference] = {}
    replayer = Replayer(target)
    for number, (version, own_setting, recorded) in enumerate(releases):
        earlier = releases[number - 1] if number else None
        for setting in [own_setting] + [""] * bool(own_setting and version != PARTLY_KEPT):
            differences = list(comparison.differences(
                version, recorded, replayer.run(recorded, setting),
                (earlier.version, earlier.scripts) if earlier else None))
            if not setting and number + 1 < len(releases):
                comparison.mark_inherited((each for each in differences if each.release == version),
                                          releases[number + 1].scripts)
            for each in differences:
                each.setting = setting
                if not (setting and each.is_inherited):  # the option keeps the release's own errors
                    found.setdefault((each.release, setting, each.case, each.number), each)
            print(f"{version}: replayed {recording.count_steps(recorded)} steps in "
                  f"{len(comparison.cases_of(recorded))} cases, with "
                  + (f"compatibility={setting}" if setting else "the defaults"))
    return list(found.values())


def replay(target: Target, only: str, max_shown: int, unchanged_case: str) -> int:
    releases = [Release(version, setting, scripts)
                for version, setting in settings_of_releases().items()
                if (scripts := selected(recorded_scripts(version, target.language), only))]
    if not releases:
        sys.exit(f"no release has a script for {target.language} that matches {only}")
    entries = allowed.load(COMPAT, target.language)
    breaks = allowed.unlisted(entries, replay_releases(target, releases))
    problems = [problem for entry in entries for problem in entry.problems(unchanged_case)
                if only == "**"]
    for item in [*breaks[:max_shown], *problems]:
        print(item)
    print(f"{sum(len(entry.steps) for entry in entries)} steps are listed, {len(breaks)} "
          f"differences are not, and the lists have {len(problems)} errors")
    return 1 if breaks or problems else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("language", choices=GENERATORS)
    parser.add_argument("path", type=Path,
                        help="sql_runner, driver_sdb, or the folder that has the package")
    parser.add_argument("--sdb", type=Path, default="sdb", metavar="PROGRAM",
                        help="runs the commands of SQL scripts (default: ./sdb)")
    parser.add_argument("--record", metavar="VERSION",
                        help="record the scripts that this release lacks")
    parser.add_argument("--show", type=int, default=30, metavar="N",
                        help="print at most N differences (default: 30)")
    parser.add_argument("--only", default="**", metavar="PATTERN",
                        help="take only these scripts, and do not check the lists' counts")
    parser.add_argument("--unchanged", default="", metavar="CASE",
                        help="a listed case that need not differ, as on a platform that still "
                             "ignores a setting")
    arguments = parser.parse_args()
    target = Target(arguments.language, arguments.path.resolve(), arguments.sdb.resolve())
    if arguments.record:
        return record(target, arguments.record, arguments.only)
    return replay(target, arguments.only, arguments.show, arguments.unchanged)


if __name__ == "__main__":
    sys.exit(main())
