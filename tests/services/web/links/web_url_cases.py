# SPDX-License-Identifier: Apache-2.0
"""web_url_cases.py PARSER FOLDER: the URL cases of web-platform-tests. Prints TAP.

A valid URL with a scheme other than http and https must be refused.
"""
import json
import pathlib
import subprocess
import sys
import urllib.parse

PARTS = ("href", "hostname", "host", "pathname", "search", "hash")


def load(path):
    return [case for case in json.loads(path.read_bytes()) if isinstance(case, dict)]


def agrees(case, line):
    if case.get("protocol") not in ("http:", "https:"):
        return line == "failure"
    parts = dict(zip(PARTS, ("" if part in ("?", "#") else part for part in line.split(" "))))
    return all(parts.get(name) == case[name] for name in PARTS if name in case)


def main(parser, folder):
    cases = load(folder / "urltestdata_part.json")
    cases += [{"input": "http://host/?" + case["input"], "base": None, "protocol": "http:",
               "search": "?" + case["output"]["utf-8"]}
              for case in load(folder / "percent-encoding.json")]
    queries = [urllib.parse.urlencode({"input": case["input"], "base": case["base"] or ""})
               for case in cases]
    lines = subprocess.check_output([parser], input="\n".join(queries), text=True).splitlines()
    print(f"1..{len(cases)}")
    passed = 0
    for number, (case, query, line) in enumerate(zip(cases, queries, lines), 1):
        if agrees(case, line):
            passed += 1
            print(f"ok {number} - {query}")
        else:
            print(f"not ok {number} - {query}\n# got {line}")
    return passed != len(cases)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], pathlib.Path(sys.argv[2])))
