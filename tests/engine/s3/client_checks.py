# SPDX-License-Identifier: Apache-2.0
"""client_checks.py SDB CHECK S3_TOOL: the S3 client against a mock store and a real one."""
import os
import pathlib
import ssl
import subprocess
import sys
import time

from mock_s3 import SECRET, DeadEnd, Store, environment, error

TOOL = sys.argv[3]
TOKEN = 'FwoGZXIvYXdzEBYaDNq7token'


def run(env, *commands, url='s3://bucket/p'):
    """Returns what each command printed, with its status and message."""
    words = [word for c in commands for word in (*map(str, c), ',')]
    text = subprocess.run([TOOL, url, *words], env=env, check=True, text=True, timeout=60,
                          stdout=subprocess.PIPE).stdout
    assert SECRET not in text and TOKEN[:10] not in text, text
    results, lines = [], []
    for line in text.splitlines():
        lines.append(line.removeprefix('= SDB_').rstrip())
        if line.startswith('= SDB_'):
            results.append('|'.join(lines))
            lines = []
    return results


def has(result, *parts):
    assert all(part in result for part in parts), (result, parts)


def always(reply):
    return lambda request: reply


def retries():
    store = Store()
    env = environment(store.url)
    store.objects['p/a'] = b'hello'
    store.faults = [always(error(503, 'SlowDown')), always(None),
                    always((206, 'he', {'content-length': 5, 'content-range': 'bytes 0-4/5'}))]
    assert run(env, ('get', 'a', 0, 99)) == ['5:hello|OK'] and len(store.log) == 4
    store.faults = [always(error(403, 'AccessDenied'))] * 2
    has(run(env, ('put', 'a', 'x'))[0], 'DENIED cannot write s3://bucket/p/a', 'AccessDenied')
    assert len(store.faults) == 1, 'a denied request is not retried'

    store.faults = [store.lose_reply]
    created = run(env, ('create', 'c', 1), ('create', 'c', 1))
    assert created[0] == 'OK' and created[1].startswith('EXISTS'), created
    store.faults = [always(None), always(error(409, 'ConditionalRequestConflict'))]
    has(run(env, ('create', 'c', 1))[0], 'EXISTS cannot write s3://bucket/p/c')

    store.faults = [store.reply] * 4 + [always(error(200, 'InternalError')), store.lose_reply]
    assert run(env, ('upload', 'u', 300, 1000, 'commit')) == ['OK']
    assert store.objects['p/u'] == b''.join(b'%07d\n' % i for i in range(300))
    store.faults = [store.reply] * 2 + [always(error(507, 'XMinioStorageFull'))]
    has(run(env, ('upload', 'v', 300, 1000, 'commit'))[0], 'FULL cannot write s3://bucket/p/v')
    assert 'p/v' not in store.objects and not store.uploads

    store.faults = [always((200, '', {}))] * 3
    has(run(env, ('probe',))[0], 'INVALID', 'If-None-Match')


def outages():
    store = Store()
    store.faults = [always(error(500, 'InternalError'))] * 3
    put = ('put', 'a', 1)
    results = run(environment(store.url, AWS_MAX_ATTEMPTS='1'), put, put, put, put,
                  ('sleep-ms', 1050), put)
    has(results[3], 'BUSY', 'circuit breaker', 'InternalError')
    assert results[5] == 'OK' and len(store.log) == 4, results

    closed, silent = DeadEnd(False), DeadEnd(True)
    has(run(environment(closed.url, AWS_MAX_ATTEMPTS='2'), put)[0],
        'IO cannot write s3://bucket/p/a', closed.url[7:] + ' is unreachable')
    has(run(environment(silent.url, SDB_S3_TIMEOUT_MS='30'), put)[0], 'TIMEOUT', 'for 30 ms')
    for end in closed, silent:
        env = environment(end.url, AWS_MAX_ATTEMPTS='1000', SDB_S3_TIMEOUT_MS='3600000')
        has(run(env, ('cancel-after-ms', 60), put)[1], 'CANCELLED')


def bad_replies():
    store, other = Store(), Store()
    env = environment(store.url, AWS_MAX_ATTEMPTS='1', AWS_SESSION_TOKEN=TOKEN)
    get, listing = ('get', 'a', 2, 2), ('list', '', '', 0)
    page = '<ListBucketResult>%s</ListBucketResult>'
    more = '<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>'
    for command, reply, expected in [
            (get, (200, 'whole object', {}), 'more than the requested range'),
            (get, (206, 'ab', {'content-range': 'bytes 0-1/9'}), 'another range'),
            (get, (206, 'a', {'content-range': 'bytes 2-2/9'}), 'another range'),
            (get, (307, '', {'location': other.url}), 'redirect'),
            (get, error(301, 'PermanentRedirect', '', {'x-amz-bucket-region': 'eu-west-1'}),
             'in region eu-west-1, not us-east-1'),
            (get, error(400, 'InvalidToken', f'bad: {TOKEN[:15]}'), 'rejected the credentials'),
            (get, error(403, SECRET, SECRET), 'access denied'),
            (get, error(400, 'Odd', '&#155;2J'), 'Odd: ??2J'),
            (get, (502, '<!DOCTYPE html><html>', {}), 'HTTP 502'),
            (('head', 'a'), error(404, 'NoSuchBucket'), 'the bucket does not exist'),
            (listing, (200, '<html/>', {}), 'not a ListBucketResult'),
            (listing, (200, (page % '')[:-3], {}), 'malformed'),
            (listing, (200, '<!DOCTYPE a [<!ENTITY b "c">]><a>&b;</a>', {}), 'DOCTYPE'),
            (listing, (200, page % '<Contents><Key>q</Key></Contents>', {}), 'outside'),
            (listing, (200, page % more, {}), 'does not advance')]:
        store.faults = [always(reply)] * 2
        has(run(env, command)[0], 's3://bucket/p/', expected)
    assert not other.log, 'a redirect is not followed'


def settings():
    store, proxy = Store(), Store()
    put = ('put', 'a', 1)

    def sent(**more):
        assert run(environment(store.url, **more), put) == ['OK']
        return store.log[-1][3]

    def refused(expected, url='s3://bucket', **more):
        has(run(environment(store.url, **more), put, url=url)[0], 'INVALID', expected)

    no_keys = dict(AWS_ACCESS_KEY_ID=None, AWS_SECRET_ACCESS_KEY=None)
    refused('no credentials', **no_keys)
    refused('AWS_SECRET_ACCESS_KEY is missing', AWS_SECRET_ACCESS_KEY=None)
    refused('printable ASCII', AWS_SESSION_TOKEN=TOKEN + '\r\nx: y')
    refused('cannot hold credentials', url=f's3://id:{SECRET}@bucket/a')
    refused('must have the form', AWS_ENDPOINT_URL=store.url.replace('//', f'//id:{SECRET}@'))
    refused('AWS_REGION', AWS_REGION='a/b')
    refused('AWS_MAX_ATTEMPTS', AWS_MAX_ATTEMPTS='many')
    refused('"absent" is in neither', AWS_PROFILE='absent')
    assert sent(SDB_S3_ANONYMOUS='1', **no_keys)['authorization'] is None
    assert sent(AWS_SESSION_TOKEN=TOKEN)['x-amz-security-token'] == TOKEN
    has(sent(AWS_DEFAULT_REGION='r1', AWS_REGION='r2')['authorization'], '/r2/s3/')
    sent(AWS_ENDPOINT_URL_S3=store.url + '/', AWS_ENDPOINT_URL=proxy.url, http_proxy=proxy.url)
    assert not proxy.log

    os.mkdir('.aws')
    pathlib.Path('.aws/credentials').write_text(
        f'\ufeff[default]\r\naws_access_key_id=first\r\naws_secret_access_key = {SECRET}\r\n'
        f'# note\r\n[work]\r\nAWS_ACCESS_KEY_ID = second\r\naws_secret_access_key={SECRET}\r\n'
        f'[broken]\r\n{SECRET}')
    pathlib.Path('.aws/config').write_text(
        '[profile work]\ns3 =\n  addressing_style = virtual\nregion = r3\n'
        '[profile role]\nrole_arn = arn\n')
    has(sent(**no_keys)['authorization'], 'Credential=first/')
    has(sent()['authorization'], 'Credential=test-id/')
    refused('role_arn, which is not supported', AWS_PROFILE='role', **no_keys)
    refused('line 9', AWS_PROFILE='broken')
    # The mock is also the proxy, so that the made-up host name is never looked up.
    headers = sent(AWS_PROFILE='work', AWS_ENDPOINT_URL='http://s3.invalid', http_proxy=store.url,
                   **no_keys)
    has(headers['authorization'], 'Credential=second/', '/r3/s3/')
    assert headers['host'] == 'bucket.s3.invalid' and store.log[-1][1] == 'p/a'


def tls():
    subprocess.run('openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 '
                   '-subj /CN=test -addext subjectAltName=IP:127.0.0.1 -keyout key -out cert',
                   shell=True, check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain('cert', 'key')
    store = Store(context)
    has(run(environment(store.url), ('put', 'a', 1))[0], 'cannot verify the certificate')
    assert not store.log
    assert run(environment(store.url, AWS_CA_BUNDLE='cert'), ('put', 'a', 1)) == ['OK']


def real_store():
    url = f's3://{os.environ["SDB_TEST_S3_BUCKET"]}/client/'
    odd = 'd/ü +%&=?#~*'

    def ok(*commands):
        results = run(os.environ, *commands, url=url)
        assert all(r.endswith('OK') for r in results), results
        return [r.split('|')[:-1] for r in results]

    def keys(*command):
        return [line.rsplit(' ', 3)[0] for line in ok(command)[0]]

    ok(('probe',), ('create', 'a', 12345), ('put', 'e', ''), ('put', odd, 1), ('put', 'd/2', 2))
    assert ok(('get', 'a', 0, 99), ('get', 'a', 2, 2), ('get', 'a', 5, 1), ('get', 'e', 0, 9),
              ('get', odd, 0, 9)) == [['5:12345'], ['5:34'], ['5:'], ['0:'], ['1:1']]
    assert keys('list', '', '', 1) == ['a', 'd/2', odd, 'e']
    assert keys('list', 'd/', 'd/2', 0) == [odd]
    assert [key.split()[0] for key in keys('folders', '', '', 2)] == ['a', 'd/', 'e']
    head, listed = ok(('head', 'a'), ('list', 'a', '', 0))
    assert head == listed and abs(int(head[0].split()[2]) - time.time()) < 3600, (head, listed)

    racers = [subprocess.Popen([TOOL, url, 'create', 'race', str(i)], stdout=subprocess.PIPE)
              for i in range(4)]
    outcomes = [racer.communicate()[0].split()[1] for racer in racers]
    assert sorted(outcomes) == [b'SDB_EXISTS'] * 3 + [b'SDB_OK'], outcomes
    assert ok(('get', 'race', 0, 9)) == [[f'1:{outcomes.index(b"SDB_OK")}']]

    assert ok(('upload', 'big', 700000, 5 << 20, 'commit'), ('get', 'big', (5 << 20) - 4, 11))[
        1] == ['5600000:359', '0655360']
    run(os.environ, ('upload', 'killed', 700000, 5 << 20, 'exit'), url=url)
    ok(('abort-uploads', 'killed'), ('remove', 'a'), ('remove', 'a'))
    for result in run(os.environ, ('head', 'killed'), ('get', 'a', 0, 1), url=url):
        has(result, 'NOTFOUND', url)
    has(run({**os.environ, 'AWS_SECRET_ACCESS_KEY': SECRET}, ('head', 'e'), url=url)[0],
        f'DENIED cannot read {url}e', 'rejected the credentials')
    has(run(os.environ, ('head', 'e'), url='s3://absent')[0], 'the bucket does not exist')


if __name__ == '__main__':
    globals()[sys.argv[2]]()
