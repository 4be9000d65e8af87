# SPDX-License-Identifier: Apache-2.0
"""provider_checks.py SDB CHECK S3_TOOL: mock stores with the rules of AWS, R2 and GCS."""
import base64
import calendar
import hashlib
import hmac
import subprocess
import sys
import time
import urllib.parse

from client_checks import always, has, run
from mock_s3 import SECRET, Handler, Store, environment, error

PUT, UPLOAD = ('put', 'a', 1), ('upload', 'u', 300, 1000, 'commit')
LINES = b''.join(b'%07d\n' % i for i in range(300))


class StrictStore(Store):
    """A bucket with Object Lock in another region, whose clock is a day behind."""
    clock_offset = -86400

    def reply(self, r: Handler) -> tuple:
        sent = calendar.timegm(time.strptime(r.headers['x-amz-date'], '%Y%m%dT%H%M%SZ'))
        if '/eu-west-1/' not in r.headers['authorization']:
            if r.command == 'HEAD':
                return 301, '', {'x-amz-bucket-region': 'eu-west-1'}
            return 400, ('<Error><Code>AuthorizationHeaderMalformed</Code>'
                         '<Region>eu-west-1</Region></Error>'), {}
        if abs(sent - time.time() - self.clock_offset) > 900:
            return error(403, 'RequestTimeTooSkewed')
        digest = base64.b64encode(hashlib.md5(r.body).digest()).decode()
        if r.command == 'PUT' and r.headers['content-md5'] != digest:
            return error(400, 'InvalidRequest')
        return super().reply(r)


def corrections() -> None:
    store = StrictStore()
    env = environment(store.url, AWS_MAX_ATTEMPTS='1')
    assert run(env, PUT, ('put', 'e', ''), UPLOAD) == ['OK'] * 3
    assert len(store.log) == 3 + 7 and store.objects['p/u'] == LINES
    assert run(env, ('head', 'a'))[0].endswith('OK')
    store = Store()
    for reply, requests in [(error(400, 'InvalidRequest'), 2),
                            ((301, '', {'x-amz-bucket-region': 'a.test/'}), 1)]:
        store.faults, store.log = [always(reply)] * 9, []
        assert run(environment(store.url), PUT) != ['OK'] and len(store.log) == requests

    # Without the right to list the bucket, S3 denies reading a key that does not exist.
    store.faults = [always(error(403, 'AccessDenied'))] * 2
    subprocess.run([sys.argv[1], 't.sdb', 'CREATE TABLE t AS SELECT 1 AS a'], check=True)
    subprocess.run([sys.argv[1], 'export', 't.sdb', 's3://bucket/t.csv', '--table', 't'],
                   env=environment(store.url), check=True)
    assert store.log[-1][3]['if-none-match'] == '*' and 't.csv' in store.objects


def throttling() -> None:
    store = Store()
    slow = always(error(503, 'SlowDown'))
    store.faults = [slow, always((429, '', {})), slow, slow] + [always((500, '', {}))] * 2
    assert run(environment(store.url), PUT) == ['OK'] and len(store.log) == 7
    for more, faults, requests in [({'AWS_MAX_ATTEMPTS': '2'}, [slow] * 3, 2),
                                   ({'SDB_S3_THROTTLE_MS': '1'}, [slow] * 3, 1),
                                   ({}, [always((429, '', {'retry-after': '121'}))], 1)]:
        store.faults, store.log = faults, []
        has(run(environment(store.url, **more), PUT)[0], 'PEER')
        assert len(store.log) == requests
    store.faults = [always((429, '', {'retry-after': '100'}))]
    has(run(environment(store.url), ('cancel-after-ms', 300), PUT)[1], 'CANCELLED')


def headers() -> None:
    store = Store()
    env = environment(store.url, SDB_S3_SSE_KMS_KEY_ID='alias/k', SDB_S3_REQUESTER_PAYS='1',
                      SDB_S3_STORAGE_CLASS='STANDARD_IA')
    run(env, PUT, ('get', 'a', 0, 1), UPLOAD)
    names = ('x-amz-server-side-encryption', 'x-amz-server-side-encryption-aws-kms-key-id',
             'x-amz-storage-class', 'x-amz-request-payer')
    new, other = ['aws:kms', 'alias/k', 'STANDARD_IA', 'requester'], [None] * 3 + ['requester']
    assert [[entry[3][name] for name in names] for entry in store.log] == \
        [new, other, new] + [other] * 4
    has(store.log[0][3]['authorization'], *names)
    for name, value in [('SDB_S3_SSE', 'a\r\nb: c'), ('SDB_S3_REQUESTER_PAYS', 'yes'),
                        ('SDB_S3_PROVIDER', 'gcs'), ('SDB_S3_PROVIDER', 'other'),
                        ('SDB_S3_PART_MIB', '4')]:
        has(run({**env, name: value}, PUT)[0], 'INVALID', 'SDB_S3_')


def r2() -> None:
    store = Store()
    env = environment(store.url, SDB_S3_PROVIDER='r2')
    assert run(env, ('provider',)) == [f'1 {64 << 20}|OK']
    assert run({**env, 'SDB_S3_PART_MIB': '5'}, ('provider',)) == [f'1 {5 << 20}|OK']
    assert run(env, ('upload', 'u', 1010, 8, 'commit')) == ['OK']
    assert [entry[3]['content-length'] for entry in store.log if entry[0] == 'PUT'] == ['8'] * 1010


class GoogleStore(Store):
    """Ignores If-None-Match, and takes its own precondition only in a plain PUT or a copy."""

    def reply(self, r: Handler) -> tuple:
        del r.headers['if-none-match']
        names = {name.lower() for name in r.headers}
        if any(name.startswith('x-goog-') for name in names):
            assert not any(name.startswith('x-amz-') for name in names) and not r.query
            self.verify(r)
            if r.headers['x-goog-if-generation-match'] == '0' and r.key in self.objects:
                return error(412, 'PreconditionFailed')
            for name in names:
                if name.startswith('x-goog-'):
                    r.headers[name.replace('goog', 'amz')] = r.headers[name]
        if not r.headers['x-amz-copy-source']:
            return super().reply(r)
        source = urllib.parse.unquote(r.headers['x-amz-copy-source']).removeprefix('bucket/')
        self.objects[r.key], self.write_ids[r.key] = self.objects[source], self.write_ids[source]
        return 200, '<CopyObjectResult/>', {}

    @staticmethod
    def verify(r: Handler) -> None:
        algorithm, *fields = r.headers['authorization'].replace(',', '').split()
        credential, signed, signature = (field.split('=')[1] for field in fields)
        scope = credential.split('/', 1)[1]
        assert algorithm == 'GOOG4-HMAC-SHA256' and scope.endswith('/storage/goog4_request')
        request = '\n'.join([r.command, r.path, '',
                             *(f'{name}:{r.headers[name]}' for name in signed.split(';')), '',
                             signed, r.headers['x-goog-content-sha256']])
        key = f'GOOG4{SECRET}'.encode()
        for step in *scope.split('/'), '\n'.join([algorithm, r.headers['x-goog-date'], scope,
                                                  hashlib.sha256(request.encode()).hexdigest()]):
            key = hmac.digest(key, step.encode(), 'sha256')
        assert key.hex() == signature


def gcs() -> None:
    store = GoogleStore()
    has(run(environment(store.url), ('probe',))[0], 'INVALID', 'SDB_S3_PROVIDER=gcs')
    env = environment(store.url, SDB_S3_PROVIDER='gcs')
    store.faults = [store.lose_reply]
    assert run(env, ('create', 'a', 1), ('probe',), UPLOAD) == ['OK'] * 3
    has(run(env, ('upload', 'a', 300, 1000, 'create'))[0], 'EXISTS')
    store.faults = [store.reply] * 5 + [store.lose_reply]
    assert run(env, ('upload', 'n ü', 300, 1000, 'create')) == ['OK']
    assert store.objects == {'p/a': b'1', 'p/u': LINES, 'p/n ü': LINES} and not store.uploads


globals()[sys.argv[2]]()
