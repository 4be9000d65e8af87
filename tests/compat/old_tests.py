# SPDX-License-Identifier: Apache-2.0
"""old_tests.py VERSION SOURCE BUILD [TEST...]: runs a release's black-box tests on a later build.

SOURCE is the release's source tree. old_tests.txt names the tests, and the checks of them that
are expected to fail. Any other failure, and an expected one that does not happen, gives status 1.
"""
import fnmatch
import importlib.util
import os
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

TEST_SECONDS = 1200  # only ends a test that hangs
ENDS_EARLY = "(the test ends early)"


@dataclass
class Outcome:
    test: str
    passed: int
    failed: list[str]
    output: str


def read_list(version: str) -> tuple[list[str], list[tuple[str, str]]]:
    """Returns the patterns of the tests, and each expected failure as a test and a pattern."""
    tests: list[str] = []
    expected: list[tuple[str, str]] = []
    has_reason = False
    lines = Path(__file__).with_suffix(".txt").read_text("utf-8").splitlines()
    for number, line in enumerate(lines, 1):
        entry = re.fullmatch(r"(run|fails) (\S+)\.\.(\S*) (\S+) ?(.*)", line)
        if not entry:
            has_reason = line.startswith("# ")
            if line and not line.startswith("#"):
                sys.exit(f"old_tests.txt:{number}: expected run, fails or a comment")
            continue
        kind, first, last, test, rest = entry.groups()
        if kind == "fails" and not (has_reason and rest):
            sys.exit(f"old_tests.txt:{number}: a failure needs a check, and a reason above it")
        if numbers(first) <= numbers(version) <= numbers(last or version):
            if kind == "run":
                tests += [test, *rest.split()]
            else:
                expected.append((test, rest))
    return tests, expected


def numbers(version: str) -> list[int]:
    return [int(part) for part in version.split(".")]


def select(source: Path, patterns: list[str]) -> list[str]:
    """A pattern that starts with ! removes tests."""
    tests: set[str] = set()
    for pattern in patterns:
        found = {str(path.relative_to(source)) for path in source.glob(pattern.lstrip("!"))}
        if not found:
            sys.exit(f"old_tests.txt: {source} has no {pattern}")
        tests = tests - found if pattern.startswith("!") else tests | found
    return sorted(tests)


def has_old_django() -> bool:
    """Whether the installed Django is too old for the backend of every release."""
    return (importlib.util.find_spec("django") is not None
            and importlib.import_module("django").VERSION < (4, 2))


def prepare(test: Path, build: Path, folder: Path) -> list[str]:
    """Returns the command that runs a test in an empty folder."""
    if test.suffix == ".py":
        # SQLAlchemy finds the dialect through the metadata of the wheel.
        [path] = (build / "bindings/python/dist").glob("*.whl")
        with zipfile.ZipFile(path) as wheel:
            wheel.extractall(folder, fnmatch.filter(wheel.namelist(), "*.dist-info/*"))
        if has_old_django():
            (folder / "sitecustomize.py").write_text("import sys\nsys.modules['django'] = None\n")
        return [sys.executable, "-B", "-m", "unittest", "discover", "-v", "-s", str(test.parent),
                "-p", test.name]
    if test.suffix == ".js":
        # In their own package, the tests would load that as 'sdb'.
        for name in ["test", "examples"]:
            if (test.parent.parent / name).exists():
                shutil.copytree(test.parent.parent / name, folder / name)
        shutil.copytree(build / "bindings/node/node_modules", folder / "node_modules")
        return [os.environ.get("NODE", "node"), "--expose-gc", f"test/{test.name}"]
    return ["sh", str(test)]


def run_test(test: str, source: Path, build: Path) -> Outcome:
    with tempfile.TemporaryDirectory(prefix="sdb-old.") as folder:
        environment = {**os.environ, "srcdir": str(source), "builddir": str(build),
                       "TMPDIR": folder, "PYTHONPATH": f"{build}/bindings/python/lib:{folder}"}
        done = subprocess.run(prepare(source / test, build, Path(folder)), cwd=folder,
                              env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=TEST_SECONDS, check=False)
    output = done.stdout.decode(errors="replace")
    if test.endswith(".py"):
        passed, failed, end = r"\.\.\. ok$", r"^(?:FAIL|ERROR): (\w+)", r"^Ran \d+ test"
    else:
        passed, failed, end = r"^ *ok \d+ (?!# SKIP)", r"^ *not ok \d+ - (.*)", r"^1\.\.\d+"
    failures = re.findall(failed, output, re.MULTILINE)
    if not re.search(end, output, re.MULTILINE) or (done.returncode and not failures):
        failures.append(ENDS_EARLY)
    return Outcome(test, len(re.findall(passed, output, re.MULTILINE)), failures, output)


def main() -> int:
    version, source, build = sys.argv[1], Path(sys.argv[2]).resolve(), Path(sys.argv[3]).resolve()
    patterns, expected = read_list(version)
    tests = select(source, sys.argv[4:] or patterns)
    unused = {entry for entry in expected if not sys.argv[4:] or fnmatch.filter(tests, entry[0])}
    errors = passed = failed = 0
    with ThreadPoolExecutor((os.cpu_count() or 1) + 1) as pool:
        for outcome in pool.map(lambda test: run_test(test, source, build), tests):
            passed, failed = passed + outcome.passed, failed + len(outcome.failed)
            unexpected = []
            for check in outcome.failed:
                entries = {(test, pattern) for test, pattern in expected
                           if fnmatch.fnmatchcase(outcome.test, test)
                           and fnmatch.fnmatchcase(check, pattern)}
                unused -= entries
                if not entries:
                    unexpected.append(f"not ok - {outcome.test} {check}")
            print(*unexpected or [f"ok - {outcome.test}: {outcome.passed} checks"], sep="\n")
            if unexpected:
                print(*(f"#   {line}" for line in outcome.output.splitlines()
                        if not re.match(r" *ok |.*\.\.\. ok$", line)), sep="\n")
            errors += len(unexpected)
            sys.stdout.flush()
    for test, pattern in sorted(unused):
        print(f"not ok - listed in old_tests.txt, but does not fail: {test} {pattern}")
    print(f"{len(tests)} tests: {passed} checks pass, {failed - errors} fail as listed, "
          f"and {errors} fail otherwise")
    return 1 if errors or unused or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
