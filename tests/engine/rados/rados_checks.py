# SPDX-License-Identifier: Apache-2.0
"""rados_checks.py SDB CHECK: databases in the Ceph pool of build-aux/test-servers.sh."""
import http.client
import itertools
import json
import os
import pathlib
import random
import re
import signal
import socket
import subprocess
import sys
import time

import sdb_server

SDB, NAME = sys.argv[1:3]
POOL = os.environ['SDB_TEST_RADOS_POOL']
URL = f'rados://{POOL}/{NAME}'
FILL = ("CREATE TABLE IF NOT EXISTS big(id INTEGER PRIMARY KEY, data BLOB); "
        "INSERT INTO big(data) SELECT randomblob(1000) FROM generate_series(1, %d)")


def run(*command, status=0, env=None):
    done = subprocess.run(command, text=True, capture_output=True, timeout=300, env=env)
    assert done.returncode == status, done
    return (done.stdout + done.stderr).strip()


def sdb(*args, **options):
    return run(SDB, *args, **options)


def fails(expected, *args, **options):
    message = sdb(*args, status=1, **options)
    assert expected in message, (expected, message)
    return message


def rados(*args):
    return run('rados', '-p', POOL, *args)


def objects():
    return sorted(o for o in rados('ls').split() if o.split(':')[0] == NAME)


def check_and_delete():
    assert sdb('check', URL).startswith('sound')
    sdb('rados', 'delete', URL)
    assert not objects()


def wait_until(condition):
    deadline = time.time() + 120
    while not condition():
        assert time.time() < deadline
        time.sleep(0.2)


def succeeds(*args):
    return subprocess.run([SDB, *args], capture_output=True).returncode == 0


class Owner(subprocess.Popen):
    """A shell that has the database open, and ends at its first error."""

    def __init__(self, url, *options):
        super().__init__([SDB, *options, url], text=True, bufsize=1, stdin=subprocess.PIPE,
                         stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def send(self, sql):
        self.stdin.write(f"{sql};\nSELECT 'acknowledged';\n")

    def commit(self, sql):
        self.send(sql)
        return self.stdout.readline() == 'acknowledged\n'


def commands():
    pathlib.Path('t.csv').write_text('a,b\n1,x\n2,y\n')
    fails('does not exist', 'stat', URL)
    assert not objects()
    sdb('import', URL, 't.csv', '--table', 't')
    sdb('kv', 'put', URL, 'space', 'key', 'value')
    sdb('snapshot', 'make', URL, 'before')
    sdb(URL, FILL % 9000)
    sdb(URL, '.cd /', 'DELETE FROM big WHERE id < 8990')
    assert sdb('kv', 'get', URL, 'space', 'key', '--snapshot', 'before') == 'value'
    sdb('snapshot', 'drop', URL, 'before')
    before = len(objects())
    sdb('vacuum', URL)
    assert len(objects()) < before
    assert sdb('export', URL, '-', '--table', 't') == 'a,b\n1,x\n2,y'
    assert sdb(':memory:', f"ATTACH '{URL}' AS r", 'SELECT sum(a) FROM r.t') == '3'
    assert '"backend":"rados"' in sdb('stat', URL, '--json')
    serve = [SDB, 'serve', URL, '--json', '--listen', '127.0.0.1:0', '--resp', '127.0.0.1:0']
    with subprocess.Popen(serve, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        try:
            server = sdb_server.Server(process, json.loads(process.stdout.readline()))
            server.token = pathlib.Path(f'{NAME}.token').read_text().strip()
            server.sql('INSERT INTO t VALUES (4, NULL)')
            fails(f'is open in process {process.pid}', 'rados', 'delete', URL)
        finally:
            process.terminate()
    assert process.returncode == 0 and sorted(os.listdir()) == [f'{NAME}.token', 't.csv']

    sdb('backup', URL, 'copy.sdb')
    sdb('--archive', 'archive', URL, 'INSERT INTO t VALUES (8, NULL)')
    fails('already exists', 'backup', 'copy.sdb', URL)
    fails('already exists', 'restore', 'copy.sdb', URL)
    for command, total in [(['backup'], '7'), (['restore'], '7'),
                           (['restore', '--archive', 'archive'], '15')]:
        check_and_delete()
        sdb(*command, 'copy.sdb', URL)
        assert sdb(URL, 'SELECT sum(a) FROM t') == total
    check_and_delete()
    fails('t.csv', 'restore', 't.csv', URL)
    assert not objects()


def larger_than_cache():
    cache = ('--cache', '4M')
    sdb(*cache, '--txn-memory', '1M', URL, FILL % 45000,
        'CREATE INDEX i ON big(substr(data, 1, 9))',
        'UPDATE big SET data = randomblob(900) WHERE id % 9 = 0')
    size = json.loads(sdb('stat', URL, '--json'))['used_bytes']
    assert size > 10 * 4 << 20
    assert sdb(*cache, URL, 'SELECT sum(length(data)) FROM big') == '44500000'
    assert sdb('check', URL, *cache).startswith('sound')
    print(f'# {size} bytes with a cache of 4 MiB')
    check_and_delete()


def paused_owner():
    sdb(URL, 'CREATE TABLE t(x)')
    for lease, take_over in [
            (3600, lambda: sdb('rados', 'takeover', URL)),
            (3600, lambda: sdb(URL + '?takeover=1', 'SELECT 1')),
            (1, lambda: wait_until(lambda: succeeds(URL, 'SELECT 1')))]:
        owner = Owner(f'{URL}?lease={lease}')
        assert owner.commit("INSERT INTO t VALUES ('old')")
        if lease > 1:
            fails(f'is open in process {owner.pid} on {socket.gethostname()}', URL, 'SELECT 1')
        owner.send_signal(signal.SIGSTOP)
        take_over()
        sdb(URL, "INSERT INTO t VALUES ('new')")
        owner.send_signal(signal.SIGCONT)
        assert not owner.commit("INSERT INTO t VALUES ('stale')")
        assert 'taken the database over' in owner.communicate()[1]
    assert sdb(URL, 'SELECT group_concat(x) FROM t') == ','.join(['old,new'] * 3)

    # An owner whose lock has expired goes on if no other has come.
    owner = Owner(f'{URL}?lease=1')
    assert owner.commit('DELETE FROM t')
    owner.send_signal(signal.SIGSTOP)
    wait_until(lambda: '"lockers":[]' in rados('lock', 'info', NAME, 'sdb', '--format=json'))
    owner.send_signal(signal.SIGCONT)
    wait_until(lambda: str(owner.pid) in rados('lock', 'info', NAME, 'sdb'))
    assert owner.commit('INSERT INTO t VALUES (1)') and owner.communicate() == ('', '')
    check_and_delete()


def interrupted_owners(interrupt):
    """Each owner commits as fast as it can, with checkpoints, until `interrupt` ends it."""
    sdb(URL, 'CREATE TABLE t(id INTEGER PRIMARY KEY, data BLOB)')
    seed = int(os.environ.get('SEED', random.getrandbits(32)))
    print(f'# SEED={seed}')
    random.seed(seed)
    total = 0
    for _ in range(10):
        with open('script', 'w') as script:
            for i in range(total + 1, total + 20000):
                script.write(f'INSERT INTO t VALUES ({i}, randomblob({random.randrange(9000)}));\n'
                             f'SELECT {i};\n' + 'PRAGMA wal_checkpoint;\n' * (i % 97 == 0))
        with open('script') as script:
            owner = subprocess.Popen([SDB, '--cache', '1M', URL], text=True, stdin=script,
                                     stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        seen = ''.join(itertools.islice(owner.stdout, random.randrange(1, 400)))
        interrupt(owner)
        acknowledged = max(map(int, re.findall(r'^(\d+)\n', seen + owner.stdout.read(), re.M)))
        assert owner.wait() != 0
        reader = random.choice([[], ['--readonly']])
        total, last = map(int, sdb(*reader, URL, 'SELECT count(*), max(id) FROM t').split('|'))
        assert total == last and acknowledged <= last <= acknowledged + 1, (acknowledged, last)
    sdb('checkpoint', URL)
    print(f'# {total} commits')
    check_and_delete()


def killed_owner():
    interrupted_owners(lambda owner: owner.kill())


def running_owner():
    interrupted_owners(lambda owner: sdb('rados', 'takeover', URL))


def damage():
    def data_object(number):
        return [o for o in objects() if o.count('.') == 2][number]

    pathlib.Path('junk').write_bytes(b'junk' * 100)
    query = (URL, 'SELECT sum(length(hex(data))) FROM big')
    for harm, expected in [(lambda o: rados('rm', o), 'is missing'),
                           (lambda o: rados('put', o, 'junk'), 'is damaged')]:
        for find in (lambda: data_object(1)), (lambda: NAME):
            sdb(URL, FILL % 9000)
            victim = find()
            harm(victim)
            for command in query, ('check', URL):
                fails(f'the object {victim} in pool {POOL} {expected}', *command)
            sdb('rados', 'delete', URL)
            assert not objects()

    # A lost object of the log must not look like the end of the log.
    owner = Owner(URL)
    assert owner.commit('CREATE TABLE t(x)')
    owner.kill()
    owner.wait()
    victim = data_object(1)
    rados('rm', victim)
    fails(f'{victim} in pool {POOL} is missing', URL, 'SELECT 1')
    sdb('rados', 'delete', URL)

    rados('put', NAME, 'junk')
    for command in (URL, 'SELECT 1'), ('rados', 'delete', URL):
        fails('is not an sdb database', *command)
    assert objects() == [NAME] and rados('listxattr', NAME) == ''


def access():
    fails('the Ceph pool absent does not exist', 'rados://absent/db', 'SELECT 1')
    fails('cannot read the Ceph configuration', URL + '?conf=absent', 'SELECT 1')
    run('ceph-authtool', '--create-keyring', 'wrong', '--gen-key', '-n', 'client.admin')
    key = run('ceph-authtool', '--print-key', 'wrong')
    assert key not in fails('rejected the credentials', URL + '?keyring=wrong', 'SELECT 1')
    pathlib.Path('malformed').write_text('[client.admin]\nkey = MalformedSecret\n')
    assert 'MalformedSecret' not in fails(URL, URL + '?keyring=malformed', 'SELECT 1')
    fails('check the user and the keyring', URL + '?keyring=absent', 'SELECT 1')
    for user, caps in ('app', f'allow rwx pool={POOL}'), ('other', 'allow rwx pool=other'):
        run('ceph', 'auth', 'get-or-create', f'client.{user}', 'mon', 'allow r', 'osd', caps,
            '-o', user)
    sdb(URL + '?id=app&keyring=app&takeover=1', 'CREATE TABLE t(x)')
    fails("'allow rwx'", URL + '?id=other&keyring=other', 'SELECT 1')
    with socket.socket() as closed:
        closed.bind(('127.0.0.1', 0))
        env = {**os.environ, 'CEPH_ARGS': f'--mon-host [v2:127.0.0.1:{closed.getsockname()[1]}]'}
        fails('the Ceph cluster is unreachable', URL + '?timeout=1', 'SELECT 1', env=env)
    check_and_delete()


def silent_osd():
    osd = int(pathlib.Path(os.environ['CEPH_CONF']).with_name('osd.pid').read_text())
    owner = Owner(URL + '?timeout=3')
    assert owner.commit('CREATE TABLE t(x)')
    os.kill(osd, signal.SIGSTOP)
    try:
        assert not owner.commit('INSERT INTO t VALUES (1)')
        assert 'an OSD did not reply in time' in owner.communicate()[1]
        fails('an OSD did not reply in time', URL + '?timeout=1', 'SELECT 1')
    finally:
        os.kill(osd, signal.SIGCONT)
    assert sdb(URL, 'SELECT count(*) FROM t') in ('0', '1')
    check_and_delete()


def slow_osd() -> None:
    osd = int(pathlib.Path(os.environ['CEPH_CONF']).with_name('osd.pid').read_text())
    owner = Owner(URL + '?timeout=3&patience=5m')
    assert owner.commit('CREATE TABLE t(x)')
    os.kill(osd, signal.SIGSTOP)
    try:
        owner.send('INSERT INTO t VALUES (1)')
        time.sleep(5)
    finally:
        os.kill(osd, signal.SIGCONT)
    assert owner.stdout.readline() == 'acknowledged\n' and owner.commit('INSERT INTO t VALUES (2)')
    owner.communicate()
    assert sdb(URL, 'SELECT sum(x) FROM t') == '3'
    check_and_delete()


def get(server: sdb_server.Server, path: str) -> tuple:
    connection = http.client.HTTPConnection(server.address)
    connection.request('GET', path)
    with connection.getresponse() as reply:
        return reply.status, reply.read().decode()


def redis_get(server: sdb_server.Server) -> str:
    with socket.create_connection(('127.0.0.1', server.resp_port)) as connection:
        connection.sendall(b'GET tea\r\n')
        return connection.recv(1000).decode()


def lost_lease() -> None:
    osd = int(pathlib.Path(os.environ['CEPH_CONF']).with_name('osd.pid').read_text())
    tea = '/v1/kv/redis/tea'
    with sdb_server.serve(SDB, '--no-auth', database=URL + '?lease=2') as server:
        server.request('PUT', tea, b'3')
        os.kill(osd, signal.SIGSTOP)
        try:
            wait_until(lambda: 'no_lease' in get(server, '/ready')[1])
            assert get(server, tea)[0] == get(server, tea + '?consistency=stale')[0] == 503
            assert redis_get(server).startswith('-TRYAGAIN the lease')
        finally:
            os.kill(osd, signal.SIGCONT)
        wait_until(lambda: get(server, tea) == (200, '3'))

        sdb('kv', 'put', URL + '?takeover=1', 'redis', 'tea', '4')
        wait_until(lambda: 'fenced' in get(server, '/ready')[1])
        assert 'taken the database over' in get(server, tea)[1]
        assert 'taken the database over' in redis_get(server)
        server.process.kill()

    # A paused process finds out with its first read, whether it is the owner or a reader.
    sdb(URL, 'CREATE TABLE t(x)')
    for options in [], ['--readonly']:
        paused = Owner(URL + '?lease=1', *options)
        assert paused.commit('DELETE FROM t' if not options else 'SELECT * FROM t WHERE x = 0')
        paused.send_signal(signal.SIGSTOP)
        wait_until(lambda: succeeds(URL, 'INSERT INTO t VALUES (1)'))
        paused.send('SELECT count(*) FROM t')
        paused.send_signal(signal.SIGCONT)
        printed, error = paused.communicate()
        assert not printed and 'taken the database over' in error, (printed, error)
    check_and_delete()


def lock_holders() -> list:
    return json.loads(rados('lock', 'info', NAME, 'sdb', '--format=json'))['lockers']


def blocklist_owner() -> str:
    """Returns the address, once the OSD refuses it."""
    wait_until(lock_holders)
    address = lock_holders()[0]['addr']
    run('ceph', 'osd', 'blocklist', 'add', address)
    rados('stat', NAME)  # a new client has the newest map, so the OSD must fetch that first
    return address


def blocklisted() -> None:
    owner = Owner(URL + '?lease=4')
    assert owner.commit('CREATE TABLE t(x)')
    for _ in range(5):  # more than the sessions that a client can have at once
        address = blocklist_owner()
        assert owner.commit('INSERT INTO t VALUES (1)') and owner.commit(FILL % 5000)
        wait_until(lambda: [each for each in lock_holders() if each['addr'] != address])
    owner.communicate()
    assert owner.returncode == 0 and not lock_holders()

    owner = Owner(URL + '?lease=1h')
    assert owner.commit('INSERT INTO t VALUES (1)')
    blocklist_owner()
    sdb('rados', 'takeover', URL)
    assert not owner.commit('INSERT INTO t VALUES (100)')
    assert 'taken the database over' in owner.communicate()[1]

    owner = Owner(URL + '?reconnect=0')
    assert owner.commit('INSERT INTO t VALUES (1)')
    blocklist_owner()
    assert not owner.commit('INSERT INTO t VALUES (100)')
    assert 'has blocklisted this client' in owner.communicate()[1]
    assert sdb(URL, 'SELECT sum(x) FROM t') == '7'
    check_and_delete()


def namespaces() -> None:
    run('ceph', 'auth', 'get-or-create', 'client.tenant', 'mon', 'allow r', 'osd',
        f'allow rwx pool={POOL} namespace=a', '-o', 'tenant')
    tenant = URL + '?id=tenant&keyring=tenant'
    fails('?namespace=', tenant, 'SELECT 1')
    sdb(tenant + '&namespace=a', 'CREATE TABLE t AS SELECT 1 AS x')
    sdb('backup', URL + '?namespace=a', URL + '?namespace=b')
    sdb(URL + '?namespace=b', 'UPDATE t SET x = 2')
    assert not objects()
    assert sdb(URL + '?namespace=a', f"ATTACH '{URL}?namespace=b' AS b; "
               'SELECT 10 * main.t.x + b.t.x FROM main.t, b.t') == '12'
    for name in 'a', 'b':
        sdb('rados', 'delete', f'{URL}?namespace={name}')
        assert not rados('-N', name, 'ls')


def full_pool():
    def set_full(ratio, is_full):
        for level in 'nearfull', 'backfillfull', 'full':  # an OSD is full at the highest of these
            run('ceph', 'osd', f'set-{level}-ratio', ratio)
        wait_until(lambda: is_full == bool(re.search(r'\bfull\b', run('ceph', 'osd', 'pool', 'ls',
                                                                      'detail'))))

    sdb(URL, FILL % 5000)
    set_full('0.0001', True)
    try:
        fails('the Ceph pool is full', URL, FILL % 9000)
        assert sdb(URL, 'SELECT count(*) FROM big') == '5000'
    finally:
        set_full('0.95', False)
    assert sdb(URL, FILL % 9000, 'SELECT count(*) FROM big') == '14000'
    check_and_delete()


globals()[NAME]()
