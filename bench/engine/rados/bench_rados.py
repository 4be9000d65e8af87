# SPDX-License-Identifier: Apache-2.0
"""bench_rados.py SDB: durable commits in a Ceph pool, beside SQLite on libcephsqlite.

It starts one monitor and one OSD on loopback, unless CEPH_CONF and SDB_TEST_RADOS_POOL name a pool.
Both shells run the same script, and read the clock in SQL, so connecting is not counted. SQLite
has the settings that Ceph's manual recommends, with either journal mode, and the faster one
counts. The engines take turns for three rounds, and the median is reported.
"""
import ctypes.util
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

SDB = sys.argv[1]
SERVERS = pathlib.Path(__file__).resolve().parents[3] / 'build-aux/test-servers.sh'
ROWS, COMMITS, ROUNDS = 20000, 200, 3
NOW = "SELECT 'time', (julianday('now') - 2440587.5) * 86400;\n"
SERIES = 'WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < %d) '
INSERT_MANY = SERIES + 'INSERT INTO t(n, data) SELECT 0, randomblob(100) FROM s;\n'
WORKLOADS = {
    'insert 1 row': lambda i: 'INSERT INTO t(n, data) VALUES (0, randomblob(100));\n',
    'update 1 random row': lambda i: f'UPDATE t SET n = n + 1 WHERE id = {i * 7919 % ROWS + 1};\n',
    'insert 100 rows': lambda i: INSERT_MANY % 100}


def shell(command, script):
    return subprocess.run(command, input=script, text=True, check=True, timeout=600,
                          stdout=subprocess.PIPE).stdout


def seconds(output):
    times = [float(t) for t in re.findall(r'^time\|(.*)', output, re.M)]
    return [end - begin for begin, end in zip(times, times[1:])]


def measure(command, prologue):
    """Returns the commits per second of each workload."""
    script = (prologue + 'CREATE TABLE t(id INTEGER PRIMARY KEY, n INTEGER, data BLOB);\n'
              + INSERT_MANY % ROWS + NOW)
    for statement in WORKLOADS.values():
        script += ''.join(map(statement, range(COMMITS))) + NOW
    output = shell(command, script + 'SELECT count(*), sum(n) FROM t;\n')
    assert output.split()[-1] == f'{ROWS + 101 * COMMITS}|{COMMITS}', output
    return [COMMITS / s for s in seconds(output)]


def measure_sdb(url):
    rates = measure([SDB, '--durability', 'full', url], '')
    shell([SDB, 'rados', 'delete', url], '')
    return rates


def measure_sqlite(library, pool, name, journal):
    rates = measure(['sqlite3', '-bail'],
                    f'.load {library}\n.open file:///{pool}:/{name}?vfs=ceph\n'
                    'PRAGMA page_size = 65536; PRAGMA cache_size = 4096;\n'
                    f'PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = {journal};\n'
                    'PRAGMA synchronous = FULL;\n')
    names = [o for o in shell(['rados', '-p', pool, 'ls'], '').split() if o.startswith(name)]
    assert names, 'SQLite did not use the pool'
    shell(['rados', '-p', pool, 'rm', *names], '')
    return rates


def compare_commits(pool, name):
    library = shutil.which('sqlite3') and ctypes.util.find_library('cephsqlite')
    rounds = []
    for _ in range(ROUNDS):
        rounds.append([measure_sdb(f'rados://{pool}/{name}')])
        for journal in ('WAL', 'PERSIST') if library else ():
            rounds[-1].append(measure_sqlite(library, pool, f'{name}-{journal}.db', journal))
    print('| durable commits/s | sdb | SQLite, WAL | SQLite, PERSIST | sdb / faster SQLite |')
    print('|---|---:|---:|---:|---:|')
    for i, workload in enumerate(WORKLOADS):
        own, *peers = [statistics.median(r[e][i] for r in rounds) for e in range(len(rounds[0]))]
        cells = [f'{p:,.0f}' for p in peers] + [f'{own / max(peers):.1f}x'] if peers else [
            'skipped: needs sqlite3 and libsqlite3-mod-ceph', 'skipped', '']
        print(f'| {workload} | {own:,.0f} | {" | ".join(cells)} |')


def timed(*args):
    begun = time.monotonic()
    output = shell([SDB, *args], '')
    return time.monotonic() - begun, output


def measure_large(url):
    cache, rows = ('--cache', '16M'), 160000
    load, _ = timed(*cache, url, 'CREATE TABLE t(id INTEGER PRIMARY KEY, data BLOB)', *[
        f'INSERT INTO t(data) SELECT randomblob(1000) FROM generate_series(1, {rows // 20})'] * 20)
    opening, _ = timed(url, 'SELECT 1')
    _, output = timed(*cache, url, NOW, 'SELECT sum(length(data)) FROM t', NOW,
                      f'SELECT sum((SELECT length(data) FROM t WHERE id = value * 7919 % {rows} + 1'
                      ')) FROM generate_series(1, 2000)', NOW)
    assert output.split()[1::2] == [str(rows * 1000), '2000000'], output
    scan, lookups = seconds(output)
    owner = subprocess.Popen([SDB, url], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    print('DELETE FROM t WHERE id = 1; SELECT 1;', file=owner.stdin, flush=True)
    owner.stdout.readline()
    takeover, _ = timed('rados', 'takeover', url)
    owner.kill()
    owner.wait()
    timed('check', url, *cache)
    timed('rados', 'delete', url)
    print(f'\n| {rows // 1000} MB of rows, 16 MiB cache | sdb |\n|---|---:|\n'
          f'| load, with the final checkpoint | {rows / 1000 / load:,.0f} MB/s |\n'
          f'| scan | {rows / 1000 / scan:,.0f} MB/s |\n'
          f'| random lookup | {lookups / 2000 * 1e6:,.0f} µs |\n'
          f'| start, open and close | {opening * 1000:,.0f} ms |\n'
          f'| the same with a take-over | {takeover * 1000:,.0f} ms |')


def main(folder):
    if 'SDB_TEST_RADOS_POOL' not in os.environ:
        started = subprocess.run(['sh', SERVERS, 'start', 'ceph', folder], text=True,
                                 capture_output=True)
        if started.returncode == 77:
            print('RADOS: skipped;', started.stderr.strip())
            return
        assert started.returncode == 0, started.stderr
        os.environ.pop('CEPH_ARGS', None)
        os.environ.update(re.findall(r"export (\w+)='(.*)'", started.stdout))
    pool, name = os.environ['SDB_TEST_RADOS_POOL'], f'sdb-bench-{os.getpid()}'
    compare_commits(pool, name)
    measure_large(f'rados://{pool}/{name}')


with tempfile.TemporaryDirectory(prefix='sdb-bench-rados.', dir='.') as scratch:
    try:
        main(scratch)
    finally:
        subprocess.run(['sh', SERVERS, 'stop', 'ceph', scratch])
