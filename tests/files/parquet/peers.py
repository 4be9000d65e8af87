# SPDX-License-Identifier: Apache-2.0
"""peers.py BUILD FILES SCRATCH: compares sdb's Parquet and Arrow support with DuckDB and pyarrow.

sdb is called through ctypes, so that values arrive exactly. Every reader's values are brought to
sdb's form: booleans are integers, NaN is NULL, and nested values are parsed JSON. A check whose
peer is missing is skipped. SDB_TEST_FULL=1 generates many more files; SEED selects them.
"""
import contextlib
import csv
import ctypes
import datetime
import decimal
import glob
import json
import os
import random
import shutil
import struct
import subprocess
import sys

try:
    import pyarrow as pa
    import pyarrow.parquet as pq
except ImportError:
    pa = None

BUILD, FILES, SCRATCH = sys.argv[1:4]
FULL = os.environ.get('SDB_TEST_FULL') == '1'
DUCKDB = shutil.which('duckdb')
decimal.getcontext().prec = 100
results = []


def report(name, problem=None, skip=None):
    results.append(not problem)
    print('%s %d - %s%s' % ('not ok' if problem else 'ok', len(results), name,
                            ' # SKIP ' + skip if skip else ''), flush=True)
    if problem:
        print('# ' + ascii(problem)[:700])


def check(name, action, *args):
    try:
        report(name, action(*args))
    except (RuntimeError, OSError, ValueError) as error:
        report(name, str(error))


# ---- sdb ---------------------------------------------------------------------------------------

class Slice(ctypes.Structure):
    _fields_ = [('data', ctypes.c_void_p), ('size', ctypes.c_size_t)]


class Options(ctypes.Structure):
    _fields_ = [('size', ctypes.c_size_t), ('codec', ctypes.c_int), ('level', ctypes.c_int),
                ('version', ctypes.c_uint), ('row_group_rows', ctypes.c_uint64)]


lib = ctypes.CDLL(os.path.join(os.path.abspath(BUILD), '.libs', 'libsdb.so'))
lib.sdb_errmsg.restype = ctypes.c_char_p
lib.sdb_stmt_int.restype = ctypes.c_int64
lib.sdb_stmt_real.restype = ctypes.c_double
lib.sdb_stmt_text.restype = Slice
WRITE = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t)
db, sql = ctypes.c_void_p(), ctypes.c_void_p()


def must(status):
    if status < 0:
        raise RuntimeError(lib.sdb_errmsg().decode(errors='replace'))
    return status


@contextlib.contextmanager
def prepared(query):
    stmt, text = ctypes.c_void_p(), query.encode()
    must(lib.sdb_stmt_prepare(sql, text, ctypes.c_size_t(len(text)), ctypes.byref(stmt), None))
    try:
        yield stmt
    finally:
        lib.sdb_stmt_free(stmt)


def cell(stmt, column):
    kind = lib.sdb_stmt_type(stmt, column)
    if kind < 3:
        return (lib.sdb_stmt_int, lib.sdb_stmt_real)[kind - 1](stmt, column) if kind else None
    text = lib.sdb_stmt_text(stmt, column)
    data = ctypes.string_at(text.data, text.size) if text.size else b''
    return data.decode() if kind == 3 else data


def sdb_rows(query):
    with prepared(query) as stmt:
        rows = []
        while must(lib.sdb_stmt_step(stmt)) == 0:
            rows.append([cell(stmt, i) for i in range(lib.sdb_stmt_columns(stmt))])
        return rows


def source(path):
    return "read_parquet('%s')" % path.replace("'", "''")


def sdb_export(query, path, codec, version, rows):
    with prepared(query) as stmt, open(path, 'wb') as file:
        write = WRITE(lambda _, data, size: file.write(ctypes.string_at(data, size)) != size)
        options = Options(ctypes.sizeof(Options), codec, 0, version, rows)
        must(lib.sdb_parquet_export(stmt, ctypes.byref(options), write, None, None))


# ---- comparing ---------------------------------------------------------------------------------

class Nested:
    def __init__(self, value):
        self.value = value

    def __repr__(self):
        return repr(self.value)


def parse_json(text):
    return json.loads(text, parse_float=decimal.Decimal,
                      parse_constant=lambda name: None if name == 'NaN' else float(name))


def same_json(ours, theirs):
    if isinstance(theirs, dict):
        return (isinstance(ours, dict) and ours.keys() == theirs.keys() and
                all(same_json(ours[key], theirs[key]) for key in theirs))
    if isinstance(theirs, list):
        return (isinstance(ours, list) and len(ours) == len(theirs) and
                all(map(same_json, ours, theirs)))
    if isinstance(ours, decimal.Decimal) and isinstance(theirs, float):
        return float(ours) == theirs
    if isinstance(ours, decimal.Decimal) and isinstance(theirs, decimal.Decimal):
        return ours == theirs or (max(len(x.as_tuple().digits) for x in (ours, theirs)) <= 17 and
                                  float(ours) == float(theirs))
    return ours == theirs and isinstance(ours, bool) == isinstance(theirs, bool)


def same(ours, theirs):
    if isinstance(theirs, Nested):
        return isinstance(ours, str) and same_json(parse_json(ours), theirs.value)
    if isinstance(theirs, int) and isinstance(ours, str):  # an unsigned 64-bit column
        return ours == str(theirs)
    return ours == theirs and isinstance(ours, float) == isinstance(theirs, float)


def difference(ours, theirs):
    if len(ours) != len(theirs) or (ours and len(ours[0]) != len(theirs[0])):
        return 'sdb has %d rows and the peer %d, or the columns differ' % (len(ours), len(theirs))
    for number, (a, b) in enumerate(zip(ours, theirs)):
        for column, (x, y) in enumerate(zip(a, b)):
            if not same(x, y):
                return 'row %d, column %d: sdb has %r, the peer %r' % (number, column, x, y)
    return None


# ---- DuckDB ------------------------------------------------------------------------------------

def duckdb(text):
    done = subprocess.run([DUCKDB, '-list', '-noheader', '-bail'], input=text.encode(),
                          capture_output=True, check=False)
    if done.returncode:
        raise RuntimeError('DuckDB: ' + done.stderr.decode(errors='replace').strip())
    return done.stdout.decode().split('\n')[:-1]


def duckdb_column(number, kind):
    """Returns the SQL that gives a column as text, and the function that converts that text."""
    column = '#%d' % number
    if kind.endswith(']') or kind.startswith(('STRUCT', 'MAP', 'VARIANT')):
        return column + '::JSON', lambda text: Nested(parse_json(text))
    if kind in ('FLOAT', 'DOUBLE'):
        return column + '::DOUBLE', lambda text: None if 'nan' in text else float(text)
    if kind == 'BLOB' or kind.startswith('GEOMETRY'):
        return 'hex(%s::BLOB)' % column, bytes.fromhex
    if kind == 'BOOLEAN' or kind.endswith(('INT', 'INTEGER')):
        return column + '::HUGEINT', int
    if kind.startswith('DECIMAL'):
        return column, lambda text: ('0' + text if text[0] == '.' else text.replace('-.', '-0.'))
    if kind == 'TIMESTAMP WITH TIME ZONE':
        return 'make_timestamp(epoch_us(%s))' % column, lambda text: text + '+00'
    return column + ('::TIME' if kind == 'TIME WITH TIME ZONE' else ''), str


def duckdb_rows(path):
    kinds = duckdb('SELECT column_type FROM (DESCRIBE FROM %s);' % source(path))
    columns = [duckdb_column(i + 1, kind) for i, kind in enumerate(kinds)]
    texts = ', '.join('(%s)::VARCHAR' % text for text, _ in columns)
    return [[None if text is None else convert(text)
             for text, (_, convert) in zip(json.loads(line), columns)]
            for line in duckdb('SELECT to_json([%s]) FROM %s;' % (texts, source(path)))]


# ---- pyarrow -----------------------------------------------------------------------------------

def clock(ticks, unit):
    digits = {'s': 0, 'ms': 3, 'us': 6, 'ns': 9}[unit]
    seconds, fraction = divmod(ticks, 10 ** digits)
    text = (datetime.datetime(1970, 1, 1) + datetime.timedelta(seconds=seconds)).isoformat(' ')
    return text + ('.%0*d' % (digits, fraction)).rstrip('0').rstrip('.')


def blob_text(data):
    return ''.join(chr(b) if 32 <= b < 127 and b not in b'\\\'"' else '\\x%02X' % b for b in data)


def arrow_value(scalar, is_inner=False):
    kind = scalar.type
    if not scalar.is_valid:
        return None
    if pa.types.is_dictionary(kind):
        return arrow_value(scalar.value, is_inner)
    if pa.types.is_nested(kind):
        if pa.types.is_struct(kind):
            value = {name: arrow_value(item, True) for name, item in scalar.items()}
        elif pa.types.is_map(kind):
            pairs = [[arrow_value(x, True) for x in pair.values()] for pair in scalar.values]
            value = {k if isinstance(k, str) else json.dumps(k): v for k, v in pairs}
        else:
            value = [arrow_value(item, True) for item in scalar.values]
        return value if is_inner else Nested(value)
    if pa.types.is_timestamp(kind) or pa.types.is_time(kind):
        zone = '+00' if getattr(kind, 'tz', None) and not is_inner else ''
        return clock(scalar.value, kind.unit)[11 if pa.types.is_time(kind) else 0:] + zone
    value = scalar.value if pa.types.is_duration(kind) else scalar.as_py()
    if isinstance(value, decimal.Decimal):
        return value if is_inner else format(value, 'f')
    if isinstance(value, bytes):
        return blob_text(value) if is_inner else value
    if isinstance(value, (int, float, str)):
        return value if value == value else None
    return str(value)


def arrow_rows(table):
    columns = [[arrow_value(x) for x in column] for column in table.columns]
    return [list(row) for row in zip(*columns)]


def scalar_types():
    """Pairs of an Arrow type and a function that makes a random value of it."""
    def integer(low, high):
        return lambda r: r.choice((low, high, r.randint(low, high), r.randint(0, min(high, 50))))

    def real(code):
        return lambda r: struct.unpack(code, r.randbytes(struct.calcsize(code)))[0]

    def number(kind):
        limit = 10 ** kind.precision - 1
        return kind, lambda r: decimal.Decimal(integer(-limit, limit)(r)).scaleb(-kind.scale)

    def text(r):
        return r.choice(('', 'prefix ')) + ''.join(r.choices('ab"\\\né☃😀', k=r.randint(0, 20)))

    types = [(pa.bool_(), lambda r: r.random() < .5), (pa.float16(), real('e')),
             (pa.float32(), real('f')), (pa.float64(), real('d')), (pa.string(), text),
             (pa.large_string(), text), (pa.binary(), lambda r: r.randbytes(r.randint(0, 9))),
             (pa.binary(5), lambda r: r.randbytes(5)), (pa.date32(), integer(-719162, 2932896)),
             (pa.time32('ms'), integer(0, 86399999)),
             (pa.time64('ns'), integer(0, 86399 * 10 ** 9)),
             (pa.timestamp('ms'), integer(-10 ** 12, 10 ** 12)),
             (pa.timestamp('us', 'UTC'), integer(-10 ** 15, 10 ** 15)),
             (pa.timestamp('ns'), integer(-10 ** 18, 10 ** 18)), number(pa.decimal128(7, 2)),
             number(pa.decimal128(18, 18)), number(pa.decimal128(38, 0)),
             number(pa.decimal256(76, 20))]
    for bits in (8, 16, 32, 64):
        half = 2 ** (bits - 1)
        types.append((getattr(pa, 'int%d' % bits)(), integer(-half, half - 1)))
        types.append((getattr(pa, 'uint%d' % bits)(), integer(0, 2 ** bits - 1)))
    return types


def random_type(rng, depth):
    shape = rng.randrange(6) if depth else 5
    if shape > 2:
        kind, make = rng.choice(scalar_types())
        if rng.random() < .4:
            pool = [make(rng) for _ in range(rng.choice((1, 3, 300)))]
            make = lambda r: r.choice(pool)
    else:
        (first, item), (second, other) = random_type(rng, depth - 1), random_type(rng, depth - 1)
        kind, make = [
            (pa.list_(first), lambda r: [item(r) for _ in range(r.randrange(4))]),
            (pa.map_(pa.int32(), first), lambda r: [(k, item(r)) for k in range(r.randrange(3))]),
            (pa.struct([('a', first), ('b "', second)]), lambda r: {'a': item(r), 'b "': other(r)})
        ][shape]
    nulls = rng.choice((0, 0, .05, .5, .98))
    return kind, lambda r: None if r.random() < nulls else make(r)


def random_table(rng):
    rows = rng.choice((0, 1, 70, 1024, 2500) if FULL else (1100,))
    kinds = [random_type(rng, 3 if i < 2 else 0) for i in range(8)]
    return pa.table({'c%d' % i: pa.array([make(rng) for _ in range(rows)], kind)
                     for i, (kind, make) in enumerate(kinds)})


def random_encoding(rng, kind):
    if pa.types.is_boolean(kind):
        return rng.choice(('PLAIN', 'RLE'))
    if pa.types.is_floating(kind) or pa.types.is_decimal(kind):
        return 'BYTE_STREAM_SPLIT'
    if pa.types.is_integer(kind) or pa.types.is_date(kind) or pa.types.is_time(kind):
        return rng.choice(('DELTA_BINARY_PACKED', 'BYTE_STREAM_SPLIT'))
    if kind == pa.binary(5):
        return rng.choice(('DELTA_BYTE_ARRAY', 'BYTE_STREAM_SPLIT'))
    if kind in (pa.string(), pa.binary()):
        return rng.choice(('DELTA_BYTE_ARRAY', 'DELTA_LENGTH_BYTE_ARRAY'))
    return 'PLAIN'


def reads_pyarrow_file(rng, path):
    table, coin = random_table(rng), lambda: rng.random() < .5
    encodings = coin() and {field.name: random_encoding(rng, field.type) for field in table.schema
                            if not pa.types.is_nested(field.type)}
    pq.write_table(table, path, use_dictionary=not encodings, column_encoding=encodings or None,
                   compression=rng.choice(('none', 'snappy', 'gzip', 'brotli', 'zstd', 'lz4')),
                   data_page_version=rng.choice(('1.0', '2.0')), write_page_checksum=coin(),
                   data_page_size=rng.choice((64, 2000, None)),
                   write_batch_size=rng.choice((7, 1024)),
                   dictionary_pagesize_limit=rng.choice((200, None)), write_statistics=coin(),
                   row_group_size=rng.choice((300, None)), use_compliant_nested_type=coin(),
                   use_deprecated_int96_timestamps=coin(), store_decimal_as_integer=coin())
    stored = pq.read_schema(path)
    for i, field in enumerate(table.schema):
        if pa.types.is_timestamp(field.type):  # INT96 has no zone
            kind = pa.timestamp(field.type.unit, stored[i].type.tz)
            table = table.set_column(i, field.name, table[i].cast(kind))
    rows = arrow_rows(table)
    return (difference(sdb_rows('SELECT * FROM ' + source(path)), rows) or
            difference(sdb_rows('SELECT * FROM %s WHERE rowid %% 1500 < 3' % source(path)),
                       [row for i, row in enumerate(rows) if (i + 1) % 1500 < 3]))


def arrow_round_trip(rng, flags):
    table = random_table(rng)
    words = pa.array([rng.choice(('a long string, not inlined', 'short', None))
                      for _ in range(len(table))], pa.string())
    table = table.append_column('coded', words.dictionary_encode())
    table = table.append_column('viewed', words.cast(pa.string_view())).slice(min(3, len(table)))
    stream = ctypes.create_string_buffer(40)
    table.to_reader(max_chunksize=rng.choice((90, 5000)))._export_to_c(ctypes.addressof(stream))
    sdb_rows('DROP TABLE IF EXISTS t')
    must(lib.sdb_arrow_insert(sql, b't', stream, flags, None))
    pa.RecordBatchReader._import_from_c(ctypes.addressof(stream)).close()
    rows = sdb_rows('SELECT * FROM t')
    with prepared('SELECT * FROM t') as stmt:
        must(lib.sdb_stmt_arrow(stmt, ctypes.c_uint64(1500), stream))
        with pa.RecordBatchReader._import_from_c(ctypes.addressof(stream)) as reader:
            back = reader.read_all()
    back.validate(full=True)
    return difference(rows, arrow_rows(table)) or difference(rows, arrow_rows(back))


# ---- the checks --------------------------------------------------------------------------------

def peer_rows(path):
    """DuckDB is the reference. pyarrow stands in for the files that DuckDB cannot read."""
    with contextlib.suppress(RuntimeError):
        if DUCKDB:
            return 'DuckDB', duckdb_rows(path)
    with contextlib.suppress(OSError, ValueError):
        if pa:
            return 'pyarrow', arrow_rows(pq.read_table(path))
    return None, None


def matches_expected_csv(path, expected):
    with open(expected, newline='', encoding='utf-8') as file:
        rows = list(csv.reader(file))[1:]
    return difference([['' if x is None else str(x) for x in row]
                       for row in sdb_rows('SELECT * FROM ' + source(path))], rows)


def counts_agree(path):
    count = sdb_rows('SELECT count(*) FROM ' + source(path))
    return difference(count, [[len(sdb_rows('SELECT * FROM ' + source(path)))]])


def check_files():
    paths = sorted(glob.glob(os.path.join(FILES, '**', '*.parquet'), recursive=True))
    for number, path in enumerate(paths):
        name, expected = os.path.basename(path), path[:-len('.parquet')] + '_expect.csv'
        if not FULL and os.path.getsize(path) > 100000:
            continue
        peer, rows = peer_rows(path) if FULL or number % 5 == 0 else (None, None)
        if peer:
            check('%s equals the reading of %s' % (name, peer),
                  lambda p=path, r=rows: difference(sdb_rows('SELECT * FROM ' + source(p)), r))
        else:
            check(name + ' is readable', counts_agree, path)
        if os.path.exists(expected):
            check(name + ' equals its CSV file', matches_expected_csv, path, expected)


DUCKDB_COLUMNS = '''i, (h >> 1)::BIGINT - 4611686018427387904 AS big, h,
    (h % 200)::UTINYINT AS tiny,
    CASE WHEN h % 7 > 0 THEN h / 3e9 END AS d, (h % 1000 / 8)::FLOAT AS f,
    nullif(h % 3, 2) = 1 AS b,
    CASE WHEN h % 9 > 0 THEN 'text é ' || h % (1 + i) END AS s, (h % 5)::VARCHAR::BLOB AS bytes,
    ((h % 20000)::INT - 10000)::DECIMAL(6, 0) * 0.01 AS d8, h::DECIMAL(30, 4) * -0.5 AS d38,
    DATE '1900-01-01' + (h % 60000)::INT AS day, md5(i::VARCHAR)::UUID AS u,
    make_timestamp((h % 4e15::BIGINT)::BIGINT - 2e15::BIGINT) AS ts,
    TIME '00:00' + to_seconds(i) AS tm,
    to_months((h % 30)::INT) + to_days(i % 3) + to_milliseconds(i * 10) AS span,
    (['x', 'y'])[i % 3]::ENUM('x', 'y') AS e, [range(i % 3), NULL] AS l,
    {'a': nullif(i % 4, 0), 'm': MAP {'k' || i: [i / 3]}} AS st,
    {'n': i, 't': ['a' || i]}::VARIANT AS v'''


def reads_duckdb_file(rng, path):
    duckdb("COPY (SELECT %s FROM (SELECT i, hash(i + %d) AS h FROM range(%d) r(i))) TO '%s' "
           "(FORMAT parquet, COMPRESSION %s, PARQUET_VERSION %s, ROW_GROUP_SIZE 2048);" %
           (DUCKDB_COLUMNS, rng.randrange(10 ** 9), rng.choice((1, 900, 5000) if FULL else (300,)),
            path, rng.choice(('uncompressed', 'snappy', 'gzip', 'zstd', 'brotli', 'lz4')),
            rng.choice(('V1', 'V2'))))
    return difference(sdb_rows('SELECT * FROM ' + source(path)), duckdb_rows(path))


def with_microsecond_times(rows, table):
    """DuckDB drops the nanoseconds of a TIME in any Parquet file."""
    fine = [i for i, field in enumerate(table.schema) if field.type == pa.time64('ns')]
    return [[x[:15].rstrip('0').rstrip('.') if i in fine and x and '.' in x else x
             for i, x in enumerate(row)] for row in rows]


def peers_read_export(rng, path):
    """Rewrites the file that a peer has just generated."""
    query, copy = 'SELECT * FROM ' + source(path), path + '.copy'
    rows = sdb_rows(query)
    sdb_export(query, copy, rng.randrange(6), rng.randint(1, 2), rng.choice((0, 700)))
    table = pq.read_table(copy, page_checksum_verification=True) if pa else None
    known = rows
    if pa and 'span' in table.column_names:  # pyarrow reads an INTERVAL as its 12 bytes
        at = table.column_names.index('span')
        spans = pq.read_table(path, columns=['span'])[0].to_pylist()
        known = [[*row[:at], span, *row[at + 1:]] for row, span in zip(rows, spans)]
    return (difference(sdb_rows('SELECT * FROM ' + source(copy)), rows) or
            (pa and difference(known, arrow_rows(table))) or
            (DUCKDB and difference(with_microsecond_times(rows, table) if pa else rows,
                                   duckdb_rows(copy))) or None)


def main():
    first = int(os.environ.get('SEED', '1'))
    path = os.path.join(SCRATCH, 'generated.pq')
    must(lib.sdb_open(b':memory:', None, ctypes.byref(db)))
    must(lib.sdb_sql_open(db, None, ctypes.byref(sql)))
    check_files()
    for name, peer, action, count in (('pyarrow', pa, reads_pyarrow_file, 100),
                                      ('DuckDB', DUCKDB, reads_duckdb_file, 12)):
        if not peer:
            report('generated files', skip='needs ' + name)
        for seed in range(first, first + (count if FULL else 1) * bool(peer)):
            rng = random.Random(seed)
            check('seed %d: sdb reads a file of %s' % (seed, name), action, rng, path)
            check('seed %d: the peers read its export' % seed, peers_read_export, rng, path)
    for seed in range(first, first + (60 if FULL else 2) * bool(pa)):
        check('seed %d: a pyarrow table goes in and comes out' % seed, arrow_round_trip,
              random.Random(seed), 1 + seed % 2)
    print('1..%d' % len(results))
    return 0 if all(results) else 1


sys.exit(main())
