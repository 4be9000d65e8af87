# SPDX-License-Identifier: Apache-2.0
"""stored_tables.py RECORDING: writes the databases that a recording contains into this folder.

Beside each NAME.sdb, NAME.sql gets the script's statements, for `list_tables` in ../files_lib.sh.
The files thus stay under test after the next release has replaced the recording.
"""
import sys
from pathlib import Path

import recording


def main() -> None:
    for script in recording.load(Path(sys.argv[1])):
        if not script.database:
            continue
        name = script.name.replace("/", "-")
        statements = [step.text for case in script.cases for step in case.steps
                      if step.text != recording.REOPEN]
        Path(f"{name}.sdb").write_bytes(script.database_bytes())
        Path(f"{name}.sql").write_text("".join(f".print statement {number}\n{text};\n" for
                                               number, text in enumerate(statements, 1)), "utf-8")


if __name__ == "__main__":
    main()
