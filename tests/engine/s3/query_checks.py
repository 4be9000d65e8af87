# SPDX-License-Identifier: Apache-2.0
"""query_checks.py SDB CHECK: read_parquet(), sdb import and sdb export on S3."""
import os
import pathlib
import subprocess
import sys
import threading
import urllib.error

import sdb_server
from mock_s3 import Store, environment, error

SDB = sys.argv[1]
store = Store()
env = environment(store.url)


def sdb(*args, status=0):
    done = subprocess.run([SDB, *args], env=env, text=True, capture_output=True, timeout=120)
    assert done.returncode == status, done
    return (done.stderr if status else done.stdout).strip()


def query(sql, status=0):
    return sdb('-csv', ':memory:', sql, status=status)


def export(target, rows, *options, columns='value AS id, value % 7 AS small', status=0):
    if not os.path.exists('empty.sdb'):
        sdb('empty.sdb', 'CREATE TABLE t(x)')
    sql = f'SELECT {columns} FROM generate_series(1, {rows})'
    return sdb('export', 'empty.sdb', target, '--query', sql, *options, status=status)


def cost(sql, expected):
    """Returns the number of GETs of a query, and their bytes."""
    store.log.clear()
    result = query(sql)
    assert result == expected, (sql, result)
    sizes = [size for method, _, size, _ in store.log if method == 'GET']
    return len(sizes), sum(sizes)


def pruning():
    rows, groups, footers = 16000, 8, 2 * 8192
    chunk = rows // groups * 8 + 1024  # of 64-bit values, with its headers
    export('s3://bucket/t.parquet', rows, '--compression=none', f'--row-group={rows // groups}',
           columns='value AS id, -value AS a, hex(randomblob(20)) AS text, value * 2 AS b')
    table = "read_parquet('s3://bucket/t.parquet')"
    total = rows * (rows + 1) // 2
    for sql, expected, requests, chunks in [
            (f'SELECT count(*) FROM {table}', rows, 0, 0),
            (f'SELECT sum(b) FROM {table}', 2 * total, groups, groups),
            (f'SELECT sum(id + a) FROM {table}', 0, groups, 2 * groups),  # neighbours
            (f'SELECT sum(b - id) FROM {table}', total, 2 * groups, 2 * groups),
            (f'SELECT sum(b) FROM {table} WHERE id = 12345', 24690, 2, 2),
            (f'SELECT max(rowid) FROM {table} WHERE id > 15000', rows, 1, 1),
            (f'SELECT count(text) FROM {table} WHERE id < 0', 0, 0, 0)]:
        count, size = cost(sql, str(expected))
        assert count == requests + 2 and size <= footers + chunks * chunk, (sql, count, size)

    # With a small budget, a chunk is read through a window, and no byte is fetched twice.
    export('s3://bucket/wide.parquet', 3200, '--compression=none',
           columns="printf('%1000d', value) t")
    count, size = cost("PRAGMA soft_heap_limit = 8000000; "
                       "SELECT sum(length(t)) FROM 's3://bucket/wide.parquet'",
                       '8000000\n3200000')
    assert count > 4 and size <= len(store.objects['wide.parquet']) + footers, (count, size)


def patterns():
    export('one.parquet', 3)
    data = pathlib.Path('one.parquet').read_bytes()
    keys = ['a.parquet', 'b.parquet', '.hidden.parquet', 'é.parquet', 'x[1].parquet', 'x1.parquet',
            'y=1/a.parquet', 'y=2/a.parquet', 'y=2/z=a b/c.parquet', '.tmp/a.parquet']
    for key in keys:
        store.objects['d/' + key] = data
        os.makedirs(os.path.dirname('d/' + key), exist_ok=True)
        pathlib.Path('d/' + key).write_bytes(data)
    store.objects['d/y=1/'] = b''
    sql = ''.join(f"SELECT * FROM read_parquet('@d/{pattern}', filename = true);" for pattern in [
        '*.parquet', '?.parquet', '[ab].*', '*/*', '**', '**/a.parquet', 'y=2/**/*.parquet',
        'y=*/**', '.*/*', 'x[1].parquet', 'x[0-9].parquet', '*/**/c*'])
    remote = query(sql.replace('@', 's3://bucket/')).replace('s3://bucket/', '')
    assert remote == query(sql.replace('@', '')), remote

    store.log.clear()
    assert query("SELECT sum(id) FROM 's3://bucket/d/y=*/*.parquet' WHERE y = 2") == '6'
    reads = [key for _, key, _, _ in store.log]
    assert reads.count('d/y=1/a.parquet') < reads.count('d/y=2/a.parquet'), reads


def failures():
    def fails(path, *expected):
        message = query(f"SELECT sum(id) FROM read_parquet('{path}')", status=1)
        assert all(part in message for part in (path, *expected)), message

    def change_before_data(action):
        store.faults = [store.reply] * 4 + [lambda r: (action(), store.reply(r))[1]]

    url = 's3://bucket/t.parquet'
    export(url, 100)
    data = store.objects['t.parquet']
    fails('s3://bucket/absent.parquet', 'no such object')
    fails('s3://bucket/absent/*', 'no object matches')
    fails('s3://bucket/folder/', 'add a pattern')
    change_before_data(lambda: store.objects.update({'t.parquet': data[:-1] + b'2'}))
    fails(url, 'replaced while it was being read')
    fails(url, 'footer is missing')
    store.objects['t.parquet'] = data[:60] + bytes([data[60] ^ 1]) + data[61:]
    fails(url, 'checksum')
    store.objects['t.parquet'] = data
    change_before_data(store.objects.clear)
    fails(url, 'deleted while it was being read')
    store.objects.update({f'many/{i}': data for i in range(9)}, **{'many/5': b''})
    assert 'many/5: not a Parquet' in query("SELECT * FROM read_parquet('s3://bucket/many/*')", 1)

    # An interrupt ends the wait for a silent store.
    asked, never = threading.Event(), threading.Event()
    for request in 0, 4:
        store.faults = [store.reply] * request + [lambda r: (asked.set(), never.wait()) and None]
        shell = subprocess.Popen([SDB, ':memory:', "SELECT * FROM read_parquet('s3://bucket/*/0')"],
                                 stderr=subprocess.PIPE,
                                 env={**env, 'SDB_S3_TIMEOUT_MS': '3600000'})
        assert asked.wait(60)
        asked.clear()
        shell.terminate()
        assert b'interrupted' in shell.communicate(timeout=60)[1]


def failed_exports():
    url = 's3://bucket/t.csv'
    export(url, 5)
    before = dict(store.objects)
    assert 'already exists; use --force' in export(url, 6, status=1)
    for rows in 6, 2500:  # one PUT, and a multipart upload
        store.faults = [lambda r: error(404, 'NoSuchKey')]  # the object appears after the check
        assert 'already exists; use --force' in export(url, rows, columns="printf('%.5000c', 'x')",
                                                       status=1)
    overflow = "printf('%.5000c', 'x'), iif(value < 2500, 1, abs(-9223372036854775807 - 1))"
    store.log.clear()
    assert 'overflow' in export(url, 2500, '--force', columns=overflow, status=1)
    assert [entry[0] for entry in store.log] == ['POST', 'PUT', 'DELETE'], store.log
    store.faults = [lambda r: error(403, 'AccessDenied')]
    assert f'cannot write {url}: access denied' in export(url, 6, '--force', status=1)
    assert 'cannot be written to S3' in sdb('export', 'empty.sdb', 's3://bucket/t.sqlite', status=1)
    assert store.objects == before and not store.uploads


def round_trips(bucket='bucket'):
    for number, name in enumerate(['t.parquet', 't.csv', 't.jsonl']):
        url = f's3://{bucket}/round trip/{name}'
        export(url, 1000, columns="value id, printf('%.400c', 'x') text")
        sdb('import', 'copy.sdb', url, '--table', f't{number}')
        assert sdb('-csv', 'copy.sdb', f"SELECT sum(id + length(text)) FROM t{number} UNION "
                   f"SELECT sum(id + length(text)) FROM '{url}'") == '900500'
    sdb('import', 'copy.sdb', f's3://{bucket}/round*/*.parquet', '--table', 't0')
    sdb('export', 'copy.sdb', f's3://{bucket}/all.dump')
    sdb('import', 'second.sdb', f's3://{bucket}/all.dump')
    assert sdb('-csv', 'second.sdb', 'SELECT count(*) FROM t0') == '2000'


def real_round_trips():
    env.update(os.environ)
    round_trips(os.environ['SDB_TEST_S3_BUCKET'])


def network_sql():
    export('s3://bucket/t.parquet', 3)
    store.log.clear()
    os.environ.clear()
    os.environ.update(env)
    with sdb_server.serve(SDB) as server:
        for source in ["read_parquet('s3://bucket/t.parquet')", "'s3://bucket/t.parquet'",
                       "read_csv('s3://bucket/t.parquet')"]:
            try:
                raise AssertionError(server.sql(f'SELECT * FROM {source}'))
            except urllib.error.HTTPError as refusal:
                assert refusal.code in (400, 403), refusal.read()
    assert not store.log


globals()[sys.argv[2]]()
