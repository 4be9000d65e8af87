# SPDX-License-Identifier: Apache-2.0
"""pairs.py SDB FOLDER: all pairs of types, in all constructs and kinds of table, beside DuckDB.

Two types of one family must give DuckDB's answer. So must text, JSON or an untyped column that
holds values of a type, where DuckDB's column has that type. All other pairs must be refused by
every construct that compares them, except that a blob may be tested for equality. Arithmetic gives
DuckDB's answer, or is refused.
"""
import itertools
import re
import subprocess
import sys

UUIDS = ['0189ab00-ffff-7abc-8def-001122334455', 'f189ab00-0000-7abc-8def-001122334455']
# column: type, family, and values that meet those of the family's other columns
TYPES = {
    'b': ('BOOLEAN', 'number', ['1', '0', '1', '0']),
    'n': ('INTEGER', 'number', ['1', '9', '100', '-3']),
    'r': ('REAL', 'number', ['1', '9.5', '100', '20.25']),
    'p': ('DECIMAL(10,2)', 'number', ['9.5', '100', '0', '-3']),
    'q': ('DECIMAL(24,3)', 'number', ['1', '9.5', '20.25', '9']),
    'd': ('DATE', 'datetime', ['2024-01-31', '2024-02-01', '1969-12-31', '2024-10-05']),
    'ts': ('TIMESTAMP', 'datetime', ['2024-01-31 00:00:00.000', '2024-02-01 09:30:00.50',
                                     '2024-02-01 00:00:00', '2024-02-01 09:30:00.5']),
    'tz': ('TIMESTAMPTZ', 'datetime', ['2024-02-01 11:30:00.5+02', '2024-01-31 00:00:00+00',
                                       '2024-01-31 23:00:00-01', '1999-01-01 00:00:00+00']),
    'tm': ('TIME', 'time', ['09:30:00', '23:59:59.5', '00:00:00', '10:00:00']),
    'i': ('INTERVAL', 'interval', ['9 days', '100 hours', '216 hours', '10 days']),
    'u': ('UUID', 'uuid', [UUIDS[0], UUIDS[1], UUIDS[0], UUIDS[1].upper()]),
    'x': ('BLOB', 'blob', ['a', 'b', 'c', 'd'])}
PLAIN = ('n', 'r', 'x')
# column: its type in sdb, the column whose type it has in DuckDB, and its values
HOLDERS = {
    'text_b': ('TEXT', 'b', ['true', 'false', 't', '0']),
    'text_p': ('TEXT', 'p', ['9.5', '100.0', '20', '-3']),
    'text_d': ('TEXT', 'd', ['2024-01-31', '2024-2-1', '1969-12-31', '2024-10-5']),
    'text_ts': ('TEXT', 'ts', ['2024-01-31 00:00:00', '2024-02-01T09:30:00.500',
                               '2024-02-01T00:00:00', '2024-02-01 10:00:00']),
    'text_tm': ('TEXT', 'tm', ['9:30:00', '23:59:59.50', '00:00:00', '11:00:00']),
    'text_i': ('TEXT', 'i', ['9 days', '4 days 4 hours', '2 days', '240 hours']),
    'text_u': ('TEXT', 'u', [UUIDS[0].upper(), UUIDS[1], UUIDS[1].upper(), UUIDS[0]]),
    'json_p': ('JSON', 'p', ['9.5', '100', '20', '-3']),
    'json_d': ('JSON', 'd', ['"2024-01-31"', '"2024-02-01"', '"1969-12-31"', '"2025-01-01"']),
    'any_n': ('ANY', 'n', ['1', '9', '100', '2024'])}

FROM = 'FROM t AS l, t AS r'
IDS = f'SELECT l.id, r.id {FROM} WHERE %s ORDER BY 1, 2'
LEFT = 'SELECT l.id FROM t AS l WHERE %s ORDER BY 1'
# DuckDB compares rows as structs, in which NULL is a value. For intervals it lacks ANY, and its
# greatest() disagrees with its own >. So it gets the expansion of these.
SPREAD = 'greatest({a}, {b}) > least({a}, {b})'
ANY_LESS = '{a} > ANY (SELECT {b} FROM t AS r WHERE r.id < 5)'
ROW_EQUAL, ROW_GREATER = '({a}, 1) = ({b}, 1)', '({a}, l.id) > ({b}, r.id)'
EXPANSIONS = {ROW_EQUAL: '{a} = {b}', ROW_GREATER: '({a} > {b} OR {a} = {b} AND l.id > r.id)',
              ANY_LESS: '{a} > (SELECT min({b}) FROM t AS r)', SPREAD: '{a} <> {b}'}
# {a} is a column of l, {b} one of r, and {B} is a literal of the same type.
EQUALITIES = [
    IDS % '{a} = {b}', IDS % '{a} <> {b}', IDS % '{a} IS DISTINCT FROM {b}',
    IDS % '{a} IN ({b}, {b})', IDS % ROW_EQUAL, IDS % 'nullif({a}, {b}) IS NULL',
    IDS % 'CASE {a} WHEN {b} THEN 1 ELSE 0 END = 1', IDS % 'l.id = r.id AND {a} = {b}',
    LEFT % '{a} = {B}', LEFT % '{a} IN ({B}, {B})', LEFT % '{a} IN (SELECT {b} FROM t AS r)',
    LEFT % '{a} NOT IN (SELECT {b} FROM t AS r WHERE r.id < 3)',
    LEFT % 'l.id < 5 AND ({a}, 1) IN (SELECT {b}, 1 FROM t AS r)',
    LEFT % 'EXISTS (SELECT 1 FROM t AS r WHERE {b} = {a})',
    'SELECT l.id, r.id FROM t AS l LEFT JOIN t AS r ON {a} = {b} ORDER BY 1, 2 NULLS FIRST',
    'SELECT count(*) FROM (SELECT {a} AS k FROM t AS l) AS f '
    'JOIN (SELECT {b} AS k FROM t AS r) AS g USING (k)']
ORDERINGS = [
    IDS % '{a} < {b}', IDS % '{a} >= {b}', IDS % '{a} BETWEEN {b} AND {b}',
    IDS % ROW_GREATER, LEFT % '{a} > {B}', LEFT % '{a} <= {B}',
    LEFT % 'coalesce({a}, {a}) BETWEEN {B} AND {B}',
    LEFT % '{a} > (SELECT {b} FROM t AS r WHERE r.id = 2)',
    LEFT % ANY_LESS, IDS % SPREAD]
COUNT = 'SELECT count(*) FROM (SELECT {a} FROM t AS l %s SELECT {b} FROM t AS r) AS c'
RANKS = 'SELECT rank() OVER (ORDER BY k NULLS FIRST) FROM (%s) AS c ORDER BY 1'
COMBINATIONS = [
    COUNT % 'UNION', COUNT % 'INTERSECT', COUNT % 'EXCEPT',
    RANKS % 'SELECT {a} AS k FROM t AS l UNION ALL SELECT {b} FROM t AS r',
    RANKS % f'SELECT coalesce({{a}}, {{b}}) AS k {FROM}',
    RANKS % f'SELECT CASE WHEN l.id < r.id THEN {{a}} ELSE {{b}} END AS k {FROM}',
    f'SELECT count(DISTINCT CASE WHEN l.id < r.id THEN {{a}} ELSE {{b}} END) {FROM}']
ARITHMETIC = [f'SELECT {{a}} {op} {{b}} {FROM} WHERE l.id = 2 AND r.id = 1' for op in '+-*']

COLUMNS = list(TYPES) + list(HOLDERS)
KINDS = {
    'row': '; CREATE TABLE t(%s) STRICT',
    'indexed': '; CREATE TABLE t(%s) STRICT' + ''.join(
        f'; CREATE INDEX by_{c} ON t({c})' for c in COLUMNS),
    'clustered': '; CREATE TABLE t(%s, PRIMARY KEY (id)) STRICT, WITHOUT ROWID',
    'LSM': '; CREATE TABLE t(%s) STRICT, ENGINE = LSM',
    'column': '; CREATE TABLE t(%s) STRICT, ENGINE = COLUMN',
    'TYPED': '; CREATE TABLE t(%s) TYPED'}


def typed_as(column):
    return HOLDERS[column][1] if column in HOLDERS else column


def literal(column, row, is_duckdb):
    value = (HOLDERS.get(column) or TYPES[column])[2][row]
    if column in HOLDERS and not is_duckdb:
        return {'ANY': value, 'TEXT': f"'{value}'", 'JSON': f"'{value}'::JSON"}[HOLDERS[column][0]]
    name = TYPES[typed_as(column)][0].replace('REAL', 'DOUBLE')
    return f"""'{value.strip('"')}'::{name}"""


def definition(is_duckdb):
    types = {c: (TYPES[typed_as(c)] if is_duckdb else HOLDERS.get(c) or TYPES[c])[0]
             for c in COLUMNS}
    return ', '.join(['id INTEGER'] + [
        f"{c} {t.replace('REAL', 'DOUBLE') if is_duckdb else t}" for c, t in types.items()])


def rows(is_duckdb):
    values = [[literal(c, row, is_duckdb) for c in COLUMNS] for row in range(4)]
    return ''.join(f"; INSERT INTO t(id, {', '.join(COLUMNS)}) VALUES ({n + 1}, {', '.join(row)})"
                   for n, row in enumerate(values + [['NULL'] * len(COLUMNS)]))


def expectations(a, b):
    """Yields each construct with 'same', 'refused' or 'same or refused'."""
    first, second = typed_as(a), typed_as(b)
    holders = [c for c in (a, b) if c in HOLDERS]
    is_related = TYPES[first][1] == TYPES[second][1]
    if len(holders) == 2 or all(c in PLAIN or c.startswith(('text', 'any')) for c in (a, b)):
        return  # SQLite's rules
    if not holders:
        yield from ((c, 'same' if is_related else 'refused') for c in EQUALITIES + ORDERINGS
                    if is_related or ('nullif' not in c and {a, b} != {'u', 'x'}
                                      and ('x' not in (a, b) or c in ORDERINGS)))
        yield from ((c, 'same') for c in COMBINATIONS if is_related)
        yield from ((c, 'same or refused') for c in ARITHMETIC)
    elif is_related and (first == second or 'b' not in (first, second)):
        yield from ((c, 'same') for c in EQUALITIES + ORDERINGS)
    elif 'any_n' in holders and not is_related and 'x' not in (a, b):
        yield from ((c, 'refused') for c in ORDERINGS if '{B}' not in c or b != 'any_n')


def fill(construct, a, b, is_duckdb):
    left, right, value = f'l.{a}', f'r.{b}', f'({literal(b, 1, is_duckdb)})'
    if is_duckdb and 'b' in (a, b) and typed_as(a) != typed_as(b) and construct not in ARITHMETIC:
        # DuckDB has no rule for a BOOLEAN beside every number.
        left = left + '::INTEGER' if a == 'b' else left
        right, value = (right + '::INTEGER', value + '::INTEGER') if b == 'b' else (right, value)
    for short, expansion in EXPANSIONS.items():
        construct = construct.replace(short, expansion) if is_duckdb else construct
    return construct.format(a=left, b=right, B=value)


def run(command, setup, queries):
    """Returns the text of each result, or None if the query was refused."""
    # Both shells skip the rest of a line after an error.
    script = f'.bail off\n.nullvalue NULL\nSELECT 1{setup};\n'
    script += ''.join(f"SELECT '#';\n{q}; SELECT 'end';\n" for q in queries)
    done = subprocess.run(command, input=script, capture_output=True, text=True, check=False)
    results = done.stdout.split('#\n')[1:]
    if done.returncode not in (0, 1) or len(results) != len(queries):
        sys.exit(f'{command[0]} stopped at {queries[len(results) - 1]}: {done.stderr[-500:]}')
    return [normalize(text) if text.endswith('end\n') else None for text in results]


def normalize(text):
    text = re.sub(r'(\.\d*?)0+\b', r'\1', text)
    return re.sub(r'\.(?!\d)', '', text).replace('true', '1').replace('false', '0')


def is_right(wanted, ours, theirs):
    if ours is None:
        return wanted != 'same'
    # Where DuckDB has no such operator, a BOOLEAN is a number as in SQLite.
    return ours == theirs if wanted == 'same' else wanted != 'refused' and theirs in (ours, None)


def report(name, cases, queries, results, expected):
    wrong = [(query, case[3], ours, theirs)
             for case, query, ours, theirs in zip(cases, queries, results, expected)
             if not is_right(case[3], ours, theirs)]
    for query, wanted, ours, theirs in wrong[:int(sys.argv[3]) if len(sys.argv) > 3 else 10]:
        print(f'{query}: wanted {wanted}: {theirs!r}, got {ours!r}')
    print(f'{name}: {len(cases)} queries, {results.count(None)} refused, {len(wrong)} wrong')
    return bool(wrong)


def applies(kind, a, b, construct, wanted):
    has_json = 'json' in a + b
    if kind == 'TYPED' and {a, b} & set(PLAIN):  # untyped there, and may equal nothing
        return not has_json if wanted != 'refused' else construct in ORDERINGS and 'x' not in (a, b)
    return not (kind == 'Parquet' and has_json)  # a file has it as text


def check_tables(sdb, duckdb, folder):
    cases = [(a, b, *found) for a, b in itertools.product(COLUMNS, repeat=2)
             for found in expectations(a, b)]
    expected = run(duckdb, f"; SET TimeZone = 'UTC'; CREATE TABLE t({definition(True)})"
                   + rows(True), [fill(c, a, b, True) for a, b, c, _ in cases])
    queries = [fill(c, a, b, False) for a, b, c, _ in cases]
    setups = {name: text % definition(False) + rows(False) for name, text in KINDS.items()}
    setups['Parquet'] = (f"{setups['row']}; COPY t TO '{folder}/t.parquet'; DROP TABLE t; "
                         f"CREATE TEMP VIEW t AS SELECT * FROM '{folder}/t.parquet'")
    others = ', '.join(c for c in COLUMNS if c != 'ts')
    setups['series'] = (
        f"{setups['row']}; ALTER TABLE t RENAME TO base; "
        'CREATE TABLE s(ts TIMESTAMP, tag TEXT, id INTEGER) ENGINE = SERIES; '
        'INSERT INTO s SELECT ts, id, id FROM base WHERE ts IS NOT NULL; '
        f'CREATE VIEW t AS SELECT id, s.ts, {others} FROM base LEFT JOIN s USING (id)')
    failures = []
    for name, setup in setups.items():
        kept = [n for n, case in enumerate(cases) if applies(name, *case)]
        own = [queries[n] for n in kept]
        failures.append(report(name, [cases[n] for n in kept], own, run(sdb, setup, own),
                               [expected[n] for n in kept]))
    return failures


def check_keys_and_files(sdb, duckdb, folder):
    """Values of two types in one key, and in two files."""
    pairs = [(a, b) for a, b in itertools.product(TYPES, repeat=2)
             if TYPES[a][1] == TYPES[b][1] and 'b' not in (a, b) and not {a, b} <= set(PLAIN)]
    cases = [(a, b, c, 'same') for a, b in pairs for c in ('key', 'files')]

    def query(a, b, construct, is_duckdb):
        if construct == 'key':
            kind = TYPES[a][0].replace('REAL', 'DOUBLE') if is_duckdb else TYPES[a][0]
            values = ' UNION ALL '.join(f'SELECT {c} AS v FROM t WHERE id < 5'
                                        for c in (a, b if a == b else f'{b}::{kind}'))
            if is_duckdb:  # which has no keys on intervals
                return f'SELECT count(DISTINCT v) FROM ({values})'
            return (f'DROP TABLE IF EXISTS k; CREATE TABLE k(v {kind} PRIMARY KEY) STRICT; '
                    f'INSERT OR IGNORE INTO k {values}; SELECT count(*) FROM k')
        name = f"{folder}/{'duck' if is_duckdb else 'sdb'}_{a}_{b}_"
        files = f"read_parquet('{name}*.parquet', union_by_name = true)" if is_duckdb \
            else f"'{name}*.parquet'"
        return ''.join(f"COPY (SELECT {c} AS k FROM t) TO '{name}{n}.parquet'; "
                       for n, c in enumerate((a, b))) + RANKS % f'SELECT k FROM {files}'

    expected = run(duckdb, f"; SET TimeZone = 'UTC'; CREATE TABLE t({definition(True)})"
                   + rows(True), [query(a, b, c, True) for a, b, c, _ in cases])
    queries = [query(a, b, c, False) for a, b, c, _ in cases]
    results = run(sdb, KINDS['row'] % definition(False) + rows(False), queries)
    return report('keys and files', cases, queries, results, expected)


def main():
    sdb, duckdb = [sys.argv[1], ':memory:'], ['duckdb', '-list', '-noheader']
    return int(any([*check_tables(sdb, duckdb, sys.argv[2]),
                    check_keys_and_files(sdb, duckdb, sys.argv[2])]))


if __name__ == '__main__':
    sys.exit(main())
