# SPDX-License-Identifier: Apache-2.0
"""Reads the data that a program leaves."""

import re
from dataclasses import dataclass

from drivers import Driver, parse


@dataclass(frozen=True)
class Data:
    """Each list holds sorted lines of the driver."""

    schema: list[str]
    rows: list[str]
    sqlite_sequence: list[str]
    autocommit: list[str]


def unnumbered(schema: list[str]) -> list[str]:
    """Removes the numbers from the names of automatic indexes."""
    return sorted(re.sub(r"(sqlite_autoindex_\w+_)\d+", r"\1", line) for line in schema)


def read_data(driver: Driver, program: list[str]) -> Data:
    seen = parse(driver.run(program + [".state"])[-1])
    return Data(unnumbered(seen.get("schema", [])), seen.get("rows", []),
                seen.get("sqlite_sequence", []), seen["autocommit"])
