# SPDX-License-Identifier: Apache-2.0
"""differential.py SDB SEED COUNT: compares random typed queries with the duckdb on PATH.

Each query runs on a row table, an indexed one and a column table. Results must have the same text,
except for the spelling of booleans and the last digits of reals. Either side may refuse a query,
but 90% must be compared. The grammar leaves out the differences in docs/sql-differences.md.
"""
import math
import random
import re
import subprocess
import sys

COLUMNS = {'n': 'INTEGER', 'd': 'DATE', 'ts': 'TIMESTAMP', 'tz': 'TIMESTAMPTZ', 'tm': 'TIME',
           'i': 'INTERVAL', 'p': 'DECIMAL(10,2)', 'q': 'DECIMAL(24,3)', 'b': 'BOOLEAN', 'u': 'UUID'}
DAYS = ['2024-01-31', '2024-02-29', '2024-03-01', '2023-12-31', '1969-12-31', '2025-06-15']
TIMES = ['00:00:00', '09:30:00', '23:59:59.999999', '12:00:00.500']
VALUES = {
    'n': ['0', '1', '-3', '9', '20', '100'], 'd': DAYS, 'tm': TIMES,
    'ts': [f'{day} {time}' for day in DAYS for time in TIMES],
    'tz': [f'{day} 00:00:00{zone}' for day in DAYS for zone in ('+00', '-09:30', '.25+02')],
    'i': ['1 month', '9 days', '100 hours', '1 year 2 days 03:04:05.5', '90 minutes', '0 seconds'],
    'p': ['9.50', '100', '20', '-0.05', '0', '-12.55', '99999.99'],
    'q': ['9.5', '0.001', '-2.555', '123456789012345678.915', '20'], 'b': ['0', '1'],
    'u': ['0189ab00-ffff-7abc-8def-001122334455', 'F189AB00-0000-7ABC-8DEF-001122334455']}

# {x} is an expression of the type of column x, and {'x} a quoted value. {T} is the rule's own
# type, {A} one random type, and {=} a comparison.
RULES = {
    'n': ['{d} - {d}', 'CAST(p AS INTEGER)', '{b}::INTEGER', '{n} + 1'],
    'd': ['{d} + n', '{d} - 30', '7 + {d}', 'CAST({ts} AS DATE)', '{tz}::DATE'],
    'ts': ['{d} + {i}', '{ts} - {i}', '{i} + {ts}', '{d} + {tm}', '{tz}::TIMESTAMP',
           'coalesce({d}, {ts})', '{ts} + INTERVAL (n) MONTH', '{ts} + ({ts} - {d})'],
    'tz': ['{tz} + {i}', '{ts}::TIMESTAMPTZ', 'coalesce({tz}, {d})'],
    'tm': ['{tm} + {i}', '{tm} - {i}', 'CAST({ts} AS TIME)'],
    'i': ['{i} + {i}', '{i} * 3', 'i * 1.5', 'i / 2', 'ts - ts::DATE'],
    'p': ['{p} + {p}', '{p} - q', '{p} * p', '{p} * {n}', '{p} * (1 - 0.15)', '-{p}', '{p} % 7.5',
          'abs({p})', 'round({p}, 1)', 'round({p}, -1)', 'floor({p})', 'ceil({p})', 'trunc({p})',
          'CAST({p} AS DECIMAL(30,1))', 'TRY_CAST({p} AS DECIMAL(5,2))', 'coalesce({p}, 0)',
          'CASE WHEN {b} THEN {n} ELSE {p} END'],
    'b': ['{A} {=} {A}', "{a} {=} {'A}", '{A} BETWEEN {A} AND {A}', '{A} NOT IN ({A}, {A})',
          "{a} IN ({'A}, {'A})", '{A} IN (SELECT {A} FROM t)', '{d} {=} {ts}', '{ts} {=} {tz}',
          '{tz} {=} {d}', '{ts} IN (SELECT {d} FROM t)', '{d} IN ({ts}, {d})', '{n} {=} {p}',
          '{p} {=} 9.5', '{n} IN (SELECT {p} FROM t)', '{A} IS DISTINCT FROM {A}', 'NOT {b}',
          '{b} AND {b}', '{b} OR {b}'],
    'u': []}
COMMON_RULES = ['coalesce({T}, {T})', 'CASE WHEN {b} THEN {T} ELSE {T} END', 'nullif({T}, {T})',
                'CASE {A} WHEN {A} THEN {T} END', '(SELECT max(x) FROM (SELECT {T} x FROM t))']
QUERIES = [
    'SELECT {A} FROM t ORDER BY id', 'SELECT id FROM t WHERE {b} ORDER BY id',
    'SELECT id FROM t ORDER BY {A} NULLS FIRST, id', 'SELECT {A}::VARCHAR FROM t ORDER BY id',
    'SELECT min({A}), max({A}), count(DISTINCT {A}) FROM t WHERE {b}',
    'SELECT {A}, sum({p}) FROM t GROUP BY 1 ORDER BY 1 NULLS FIRST',
    'SELECT {ts} - {ts}, -{i} FROM t ORDER BY id',
    'SELECT /* real */ avg(abs({p})), max({p} / 3) FROM t',
    'SELECT {A} FROM t UNION SELECT {A} FROM t ORDER BY 1 NULLS FIRST',
    'SELECT {n} FROM t UNION SELECT {p} FROM t ORDER BY 1 NULLS FIRST',
    'SELECT {d} FROM t EXCEPT SELECT {ts} FROM t ORDER BY 1 NULLS FIRST',
    'WITH c AS (SELECT DISTINCT {A} x FROM t) SELECT count(*) FROM c JOIN t ON x {=} {a}',
    'SELECT lag({A}) OVER w, sum({p}) OVER w FROM t WINDOW w AS (ORDER BY id) ORDER BY id',
    'SELECT count(*) OVER (ORDER BY {ts} RANGE INTERVAL 30 DAY PRECEDING) FROM t ORDER BY id']


def expand(rng, template, depth, own=None):
    chosen = rng.choice(list(RULES))

    def replace(match):
        kind = {'A': chosen, 'T': own}.get(match[2], match[2])
        if kind == '=':
            return rng.choice(['=', '<>', '<', '<=', '>', '>='])
        if kind == 'a':
            return chosen
        literal = f"'{rng.choice(VALUES[kind])}'"
        if match[1]:
            return literal
        if depth and rng.random() < 0.75:
            rule = rng.choice(RULES[kind] * 2 + COMMON_RULES)
            return f'({expand(rng, rule, depth - 1, kind)})'
        return kind if rng.random() < 0.7 else f'({literal}::{COLUMNS[kind]})'

    return re.sub(r"\{(')?([\w=]+)\}", replace, template)


def run(command, setup, queries):
    """Returns the fields of each query's result, or None if it was refused."""
    script = '.bail off\n.nullvalue NULL\n' + setup
    script += ''.join(f"\nSELECT '#';\n{q};" for q in queries)
    done = subprocess.run(command, input=script + '\n', capture_output=True, text=True, check=False)
    results = done.stdout.split('#\n')[1:]
    if done.returncode not in (0, 1) or len(results) != len(queries):
        sys.exit(f'{command[0]} stopped at {queries[len(results) - 1]}: {done.stderr[-500:]}')
    return [re.split(r'[|\n]', text) if text.endswith('end\n') else None for text in results]


def normalize(field):
    field = re.sub(r'(:\d\d\.\d*[1-9])0+$', r'\1', field)  # sdb prints a stored fraction as given
    return {'true': '1', 'false': '0'}.get(field, field)


def interval_length(text):
    units = {' year': 360 * 24, ' month': 30 * 24, ' day': 24, ':': 1}
    hours = sum(int(count) * length for unit, length in units.items()
                for count in re.findall(r'(?:^| )(\d+)' + unit, text))
    return hours, text.partition(':')[2] or '00:00'


def agrees(query, ours, theirs):
    if normalize(ours) == normalize(theirs):
        return True
    if re.search('GROUP|UNION|max', query) and re.search('day|month|year', ours + theirs):
        return interval_length(ours) == interval_length(theirs)  # either may stand for its equals
    return ('/* real */' in query and 'NULL' not in (ours, theirs)
            and math.isclose(float(ours), float(theirs), rel_tol=1e-12))


def main():
    sdb, seed, count = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    rng = random.Random(seed)
    create = f"CREATE TABLE t(id INTEGER, {', '.join(' '.join(c) for c in COLUMNS.items())})"
    insert = ''.join('INSERT INTO t VALUES (%d, %s);\n' % (row, ', '.join(
        f"'{rng.choice(VALUES[c])}'" if rng.random() < 0.85 else 'NULL' for c in COLUMNS))
        for row in range(24))
    # Both shells skip the rest of a line after an error.
    queries = [expand(rng, rng.choice(QUERIES), rng.randrange(4)) + "; SELECT 'end'"
               for _ in range(count)]
    expected = run(['duckdb', '-list', '-noheader'],
                   f"SET TimeZone = 'UTC'; SET threads = 1; {create};\n{insert}", queries)
    tables = {'row': '', 'indexed': ''.join(f'; CREATE INDEX by_{c} ON t({c})' for c in COLUMNS),
              'column': ', ENGINE = COLUMN'}
    failed = False
    for name, options in tables.items():
        results = run([sdb, ':memory:'], f'{create} STRICT{options};\n{insert}', queries)
        compared = [case for case in zip(queries, results, expected) if all(case)]
        different = [(q, a, b) for q, a, b in compared
                     if len(a) != len(b) or not all(agrees(q, x, y) for x, y in zip(a, b))]
        for query, ours, theirs in sorted(different, key=lambda case: len(case[0]))[:5]:
            print(query, [pair for pair in zip(ours, theirs) if not agrees(query, *pair)][:3])
        print(f'seed {seed}, {name} table: {len(compared)} compared, {len(different)} differ; '
              f'sdb refused {results.count(None)}, DuckDB {expected.count(None)}')
        failed = failed or bool(different) or len(compared) < 0.9 * count
    return int(failed)


if __name__ == '__main__':
    sys.exit(main())
