# SPDX-License-Identifier: Apache-2.0
"""Runs each analytic function over seeded rows in sdb and DuckDB. An error is a failure too."""
import datetime
import math
import os
import random
import subprocess
import sys

SEED = int(os.environ.get("SEED", 1))
ROWS = 150
rng = random.Random(SEED)
ZONES = ["Europe/Paris", "America/New_York", "Asia/Kathmandu", "Australia/Lord_Howe", "UTC"]
# Clock changes, a leap day, the ends of months and of ISO years, and the epoch.
EDGES = ["2024-03-31 01:00", "2024-10-27 01:00", "2024-03-10 05:00", "2024-11-03 04:00",
         "2024-04-06 15:00", "2024-02-29", "2023-01-31", "2021-01-04", "2000-01-01", "1970-01-01"]
UNITS = ("microseconds millisecond second minute hour day week month quarter year decade century "
         "millennium isoyear").split()


def moment():
    scale = rng.choice([3600, 3 * 3600, 3 * 86400, 25 * 365 * 86400])
    return datetime.datetime.fromisoformat(rng.choice(EDGES)) + datetime.timedelta(
        seconds=rng.randint(-scale, scale), microseconds=rng.choice([0, rng.randrange(10**6)]))


def word(longest):
    return "".join(rng.choices("aabB,, 12é日", k=rng.randint(0, longest)))


COLUMNS = {
    "g INTEGER": lambda: rng.choice([0, 1, 2, rng.randrange(20)]),
    "n INTEGER": lambda: rng.randint(-4, 9),
    "x DOUBLE": lambda: round(rng.gauss(50, 100), 3),
    "p DECIMAL(9,2)": lambda: f"{rng.uniform(-200, 2000):.2f}",
    "b BOOLEAN": lambda: rng.choice(["TRUE", "TRUE", "FALSE"]),
    "s TEXT": lambda: f"'{word(9)}'",
    "w TEXT": lambda: f"'{word(2)}'",
    "d DATE": lambda: f"'{moment().date()}'",
    "t TIMESTAMP": lambda: f"'{moment()}'",
    "u TIMESTAMP": lambda: f"'{moment()}'",
    "z TIMESTAMPTZ": lambda: f"'{moment()}+00'",
    "i INTERVAL": lambda: "'%d months %d days %d seconds'" % (
        rng.randint(-30, 30), rng.randint(-40, 40), rng.randint(-200000, 200000)),
    "tz TEXT": lambda: f"'{rng.choice(ZONES)}'",
}


def date_calls():
    for unit in UNITS:
        yield from (f"date_trunc('{unit}', {time})" for time in "tdi")
        yield from (f"{name}('{unit}', t, u)" for name in ["date_diff", "date_sub"])
        yield f"date_diff('{unit}', d, DATE '2024-02-29')"
    for part in UNITS + "dow isodow doy epoch yearweek julian".split():
        yield from (f"date_part('{part}', {time})" for time in "td")
    for name in "year quarter month day hour minute second millisecond epoch".split():
        yield from (f"{name}({time})" for time in "zi")
    for name in "dayname monthname last_day dayofweek weekofyear epoch_ms epoch_us".split():
        yield f"{name}(t)"
    for width in ["15 minutes", "6 hours", "1 day", "3 days", "1 week", "1 month", "1 year"]:
        for rest in ["t", "d", "z", "z, 'Europe/Paris'", "z, 'America/New_York'"]:
            yield f"time_bucket(INTERVAL '{width}', {rest})"
    for pattern in ["%c.%f", "%a %-d %b %y, %I:%M %p", "%Y%m%d%H%M%S", "%A %B %d %Y %z", "%Y-%j"]:
        yield f"strptime(strftime(t, '{pattern}'), '{pattern}')"
    yield from ["age(t, u)", "timezone(tz, t)", "timezone(tz, z)", "date_trunc('week', z)",
                "strftime(t, '%G %V %u %w %U %W %g %-m %-H %x %X %%')", "strftime(z, '%c%z %Z')",
                "make_date(2000 + n, 5 + n % 5, 10 + n)", "make_time(g, 5 + n, 1.25)",
                "make_timestamptz(2024, 10, 27, g, 30, 0, tz)", "to_timestamp(x)", "epoch_ms(n)",
                "make_timestamp(2024, 2, 29, g, 0, 59.5)", "try_strptime(w, '%m')",
                "date_add(t, i)", "time_bucket(INTERVAL '1 day', t, INTERVAL '2 hours')",
                "minute(t::TIME)", "epoch(t::TIME)", "date_diff('minute', t::TIME, u::TIME)"]


def other_calls():
    yield from (f"{name}(s, n)" for name in ["left", "right", "repeat"])
    yield from (f"{name}(s, w)" for name in ["starts_with", "ends_with", "contains", "strpos"])
    yield from (f"{name}(s)" for name in "reverse md5 sha256 strlen char_length ascii".split())
    yield from ["split_part(s, w, n)", "split_part(s, ',', n)", "lpad(s, n, w || 'é')",
                "rpad(w, n, s || '.')", "translate(s, 'aé,', w)", "chr(230 + n)"]
    for pattern in ["(a*)", r"(\d+)", "^(.)", "(b|é)?,", r"(\w)\s*$", "([^,]*)"]:
        yield from (f"regexp_replace(s, '{pattern}', '<\\1\\0>', '{o}')" for o in ["", "g", "gi"])
        yield from (f"regexp_{f}(s, '{pattern}')" for f in ["matches", "full_match", "extract"])
        yield f"regexp_extract(s, '{pattern}', 1, 'i')"
    for args in ["n, x, 3", "p, 100, n", "s, w", "d, t", "d, '2024-1-5'"]:
        yield from (f"{name}({args})" for name in ["greatest", "least"])


def aggregate_calls():
    for name in "stddev stddev_pop variance var_pop".split():
        yield from (f"{name}({column})" for column in "np")
    for name in "slope intercept r2 count avgx avgy sxx syy sxy".split():
        yield f"regr_{name}(n, x)"
    yield from (f"{name}(n, x)" for name in ["corr", "covar_pop", "covar_samp"])
    for fraction in [0.5, rng.randint(0, 100) / 100]:
        yield from (f"quantile_cont({column}, {fraction})" for column in "nxp")
        yield from (f"quantile_disc({column}, {fraction})" for column in "nxpsd")
    yield from ["arg_min(s, p)", "arg_max(p, x)", "min_by(d, t)", "bool_and(b)", "bool_or(n > 7)",
                "count_if(b)", "bit_and(n)", "bit_or(n)", "bit_xor(n)", "quantile_cont(d, 0.25)"]


def queries():
    for call in [*date_calls(), *other_calls()]:
        yield f"SELECT id, {call} FROM r ORDER BY id"
    grouped = "SELECT g, {} FROM r GROUP BY g ORDER BY g NULLS FIRST".format
    for call in aggregate_calls():
        yield grouped(f"{call}, {call} FILTER (WHERE n > 2), {call.replace('(', '(DISTINCT ')}")
        for frame in ["UNBOUNDED PRECEDING", "BETWEEN 5 PRECEDING AND 1 FOLLOWING",
                      "BETWEEN 3 PRECEDING AND 3 FOLLOWING EXCLUDE CURRENT ROW"]:
            yield f"SELECT id, {call} OVER (ORDER BY id ROWS {frame}) FROM r ORDER BY id"
    for name in ["mode", "any_value", "first", "last"]:
        yield from (grouped(f"{name}({column} ORDER BY id)") for column in "nwp")
    yield grouped("quantile_disc(x, -0.25), quantile_cont(x, -0.3)")
    for name in ["range", "generate_series"]:
        for args in ["9, -3, -4", "DATE '2024-01-31', DATE '2024-06-29', INTERVAL '1 month'",
                     "TIMESTAMP '2024-01-02', TIMESTAMP '2024-01-01', INTERVAL '-6 hours'"]:
            yield f"SELECT * FROM {name}({args})"


def answers(command, setup, statements):
    script = ".bail off\n.mode list\n.headers off\n.nullvalue NULL\n" + setup
    script += "".join(f"SELECT '#next';\n{each};\n" for each in statements)
    done = subprocess.run(command, input=script, encoding="utf-8", stdout=subprocess.PIPE)
    results = [part.splitlines() for part in done.stdout.split("#next\n")[1:]]
    assert len(results) == len(statements), f"{command} ended with status {done.returncode}"
    return results


def same_cell(ours, theirs):
    if ours == {"true": "1", "false": "0", "nan": "NULL", "-nan": "NULL"}.get(theirs, theirs):
        return True
    try:
        return "." in ours + theirs and math.isclose(float(ours), float(theirs), rel_tol=1e-11,
                                                     abs_tol=1e-8)
    except ValueError:
        return False


def main():
    print(f"# SEED={SEED}")
    rows = [", ".join([str(n)] + ["NULL" if rng.random() < 0.08 else str(make())
                                  for make in COLUMNS.values()]) for n in range(ROWS)]
    create = f"CREATE TABLE r(id INTEGER, {', '.join(COLUMNS)})"
    insert = f";\nINSERT INTO r VALUES ({'), ('.join(rows)});\n"
    statements = list(queries())
    expected = answers(["duckdb", "-init", os.devnull],
                       "SET autoinstall_known_extensions = false; SET threads = 1;\n"
                       "SET TimeZone = 'UTC';\n" + create + insert, statements)
    failures = 0
    for options in [" STRICT", " STRICT, ENGINE = COLUMN"]:
        setup = create.replace("DOUBLE", "REAL") + options + insert
        found = answers([sys.argv[1], ":memory:"], setup, statements)
        for statement, ours, theirs in zip(statements, found, expected):
            wrong = [(a, b) for a, b in zip(ours, theirs)
                     if not all(map(same_cell, a.split("|"), b.split("|")))]
            if wrong or not ours or len(ours) != len(theirs):
                failures += 1
                print(f"#{options}: {statement}: {len(ours)} and {len(theirs)} rows; {wrong[:2]}")
    print(f"# {len(statements)} statements on each table, {failures} failed")
    return failures != 0


sys.exit(main())
