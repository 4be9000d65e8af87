# SPDX-License-Identifier: Apache-2.0
"""A database in an answers_driver process."""
import json
import subprocess
import types


class Crash(Exception):
    """The driver has died, or a statement that must succeed has failed."""


def parameter(value):
    kind = {type(None): "NULL", int: "BIGINT", float: "DOUBLE", str: "TEXT"}[type(value)]
    return f"\t{kind}={value}"


class Connection:
    def __init__(self, driver, folder, name, morsel_rows):
        self.log = open(f"{folder}/{name}.txt", "w", encoding="utf-8")
        self.errors = open(f"{folder}/{name}.err", "w+", encoding="utf-8", errors="replace")
        self.process = subprocess.Popen(
            [driver, f"{name}.sdb", str(morsel_rows)], cwd=folder, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=self.errors, encoding="utf-8", errors="replace")
        self.in_transaction = False
        self.settings = {}

    def attempt(self, sql, parameters=(), max_rows=0, max_ms=0, failing_allocation=0):
        """Returns the driver's answer, with its fields as attributes."""
        line = f".limits {max_rows} {max_ms} {failing_allocation}\n"
        line += " ".join(sql.split("\n")) + "".join(map(parameter, parameters)) + "\n"
        self.log.write(line)
        self.process.stdin.write(line)
        self.process.stdin.flush()
        text = self.process.stdout.readline()
        if not text.endswith("}\n"):
            self.fail(sql)
        answer = types.SimpleNamespace(**json.loads(text, strict=False))
        self.in_transaction = answer.in_transaction
        return answer

    def execute(self, sql, parameters=()):
        answer = self.attempt(sql, parameters)
        if answer.status != "SDB_OK":
            raise Crash(f"{answer.message}\n  in {sql[:500]}")
        return answer.rows

    def set(self, **pragmas):
        for name, value in pragmas.items():
            if self.settings.get(name) != value:
                self.execute(f"PRAGMA {name} = {value!r}")
                self.settings[name] = value

    def fail(self, doing):
        status = self.process.wait()
        self.errors.seek(0)
        raise Crash(f"the driver ended with {status}\n  in {doing}\n{self.errors.read(4000)}")

    def close(self):
        self.log.close()
        self.process.stdin.close()
        self.process.stdout.close()
        if self.process.poll() is None and self.process.wait() != 0:
            self.fail("closing")
        self.errors.close()
