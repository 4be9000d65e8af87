# SPDX-License-Identifier: Apache-2.0
"""credential_checks.py SDB CHECK S3_TOOL: each source of keys, against a mock of its own."""
import json
import os
import pathlib
import sys
import time
import urllib.parse
from typing import Callable, Optional

from client_checks import TOKEN, always, has, run
from mock_s3 import SECRET, DeadEnd, Handler, Store, environment, error

PUT = ('put', 'a', 1)


class KeyedStore(Store):
    """Refuses the key ids in `expired`."""

    def __init__(self) -> None:
        super().__init__()
        self.expired: set = set()

    def reply(self, r: Handler) -> tuple:
        if key_id(r.headers) in self.expired:
            return error(400, 'ExpiredToken')
        return super().reply(r)

    def ids(self) -> list:
        """The key ids of the requests since the last call."""
        log, self.log = self.log, []
        return [key_id(entry[3]) for entry in log]


class Service(Store):
    """A source of keys, which `answer` implements."""

    def __init__(self, answer: Callable) -> None:
        super().__init__()
        self.reply = answer


def key_id(headers: dict) -> str:
    return headers['authorization'].split('Credential=')[1].split('/')[0]


def without_keys(store: Store, **more: Optional[str]) -> dict:
    return environment(store.url, AWS_ACCESS_KEY_ID=None, AWS_SECRET_ACCESS_KEY=None, **more)


def keys(name: str, seconds: int = 3600, token: str = 'Token') -> dict:
    return {'AccessKeyId': name, 'SecretAccessKey': SECRET, token: TOKEN,
            'Expiration': time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(time.time() + seconds))}


def write(path: str, text: str) -> None:
    os.makedirs('.aws', exist_ok=True)
    pathlib.Path(path).write_text(text)


def write_keys(name: str) -> None:
    write('.aws/credentials',
          f'[default]\naws_access_key_id={name}\naws_secret_access_key={SECRET}')


def files() -> None:
    store, general = KeyedStore(), Store()

    def rotate(request: Handler) -> tuple:
        write_keys('new')
        return store.reply(request)

    store.expired, store.objects['p/a'] = {'old'}, b'1'
    for command in PUT, ('head', 'a'):
        write_keys('old')
        store.faults = [rotate]
        assert all(result.endswith('OK') for result in run(without_keys(store), command, PUT))
        assert store.ids() == ['old', 'new', 'new']
    write_keys('old')
    has(run(without_keys(store), PUT)[0], 'DENIED', 'ExpiredToken')
    assert store.ids() == ['old']

    write_keys('new')
    write('.aws/config', f'[default]\nsso_session = a\ncredential_process = false\nservices = own\n'
          f'endpoint_url = {general.url}\n[services own]\nsts =\n  endpoint_url = {general.url}\n'
          f's3 =\n  endpoint_url = {store.url}\n[profile typo]\nservices = won\n'
          '[profile sso]\nsso_session = a\n')
    assert run(without_keys(store, AWS_ENDPOINT_URL=None), PUT) == ['OK']
    assert store.ids() == ['new'] and not general.log
    has(run(without_keys(store, AWS_PROFILE='typo'), PUT)[0], 'INVALID', '[services won]')
    has(run(without_keys(store, AWS_PROFILE='sso'), PUT)[0], 'INVALID', 'SSO')


def process() -> None:
    store = KeyedStore()
    env = without_keys(store)

    def printing(*replies: dict) -> None:
        """The command prints the next reply each time, and fails after the last."""
        write('replies', ''.join(json.dumps({'Version': 1, **reply}) + '\n' for reply in replies))
        write('.aws/config', '[default]\ncredential_process = grep -m1 . "replies" && '
                             'sed -i 1d replies\n')

    printing(keys('a', token='SessionToken'), keys('b'))
    assert run(env, ('put-in-threads', 'a', 8), PUT) == ['OK'] * 2
    assert store.log[0][3]['x-amz-security-token'] == TOKEN and store.ids() == ['a'] * 9
    printing(keys('a', 1), keys('b'))
    assert run(env, PUT, ('sleep-ms', 1100), PUT) == ['OK'] * 3
    assert store.ids() == ['a', 'b']
    printing(keys('a', 1))
    has(run(env, PUT, ('sleep-ms', 1100), PUT)[2], 'credential_process failed', 'exit status was 1')
    for reply, expected in [({'Version': 2}, 'Version'), ({'AccessKeyId': None}, 'lacks'),
                            ({'AccessKeyId': 'a\r\nb: c'}, 'printable'),
                            ({'Expiration': 'soon'}, 'Expiration'), ({'': 'x' * 70000}, '65536')]:
        printing({**keys('a'), **reply})
        has(run(env, PUT)[0], 'credential_process failed', expected)
    write('.aws/config', '[default]\ncredential_process = exec sleep 600\n')
    has(run(env, ('cancel-after-ms', 60), PUT)[1], 'CANCELLED')


def web_identity() -> None:
    long_token = TOKEN * 300

    def assume(request: Handler) -> tuple:
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        assert (form['Action'], form['RoleArn']) == ('AssumeRoleWithWebIdentity', 'arn:a&b')
        write('token', 'second\n')
        fields = {**keys(form['WebIdentityToken']), 'SessionToken': long_token}
        text = ''.join(f'<{name}>{value}</{name}>' for name, value in fields.items())
        return 200, f'<Response><Result><Credentials>{text}</Credentials></Result></Response>', {}

    store, sts = KeyedStore(), Service(assume)
    env = without_keys(store, AWS_ENDPOINT_URL_STS=sts.url, AWS_ROLE_ARN='arn:a&b',
                       AWS_WEB_IDENTITY_TOKEN_FILE='token')
    has(run(env, PUT)[0], 'INVALID', 'cannot use token')
    write('token', 'first+')
    store.expired, sts.faults = {'first+'}, [always(error(400, 'IDPCommunicationError'))]
    assert run(env, PUT, PUT) == ['OK'] * 2
    assert store.log[0][3]['x-amz-security-token'] == long_token
    assert store.ids() == ['first+', 'second', 'second']
    sts.faults = [always(error(400, 'InvalidIdentityToken', TOKEN))]
    has(run(env, PUT)[0], 'DENIED', 'web identity', 'HTTP 400 InvalidIdentityToken')
    write('.aws/config', '[default]\nrole_arn = arn:a&b\nweb_identity_token_file = token\n')
    assert run(without_keys(store, AWS_ENDPOINT_URL_STS=sts.url), PUT) == ['OK']
    assert store.ids() == ['second']


def container() -> None:
    def answer(request: Handler) -> tuple:
        assert request.path == '/v1/keys/?id=1'
        return 200, json.dumps(keys(request.headers['authorization'])), {}

    store, agent = KeyedStore(), Service(answer)
    env = without_keys(store, AWS_CONTAINER_CREDENTIALS_FULL_URI=agent.url + '/v1/keys/?id=1',
                       AWS_CONTAINER_AUTHORIZATION_TOKEN='variable')
    write('token', 'file\n')
    agent.faults = [always((500, '', {}))]
    assert run(env, PUT) == run({**env, 'AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE': 'token'}, PUT)
    assert store.ids() == ['variable', 'file']
    has(run({**env, 'AWS_CONTAINER_AUTHORIZATION_TOKEN': 'a\r\nb: c'}, PUT)[0], 'printable')
    # This is the mock's own address, in a form that is not recognized as loopback.
    disguised = agent.url.replace('127.0.0.1', '2130706433')
    has(run({**env, 'AWS_CONTAINER_CREDENTIALS_FULL_URI': disguised}, PUT)[0], 'must use https')
    assert len(agent.log) == 3

    # Keys that are still valid outlast a failed renewal. The store's clock shows them to be old.
    store.clock_offset, store.faults = 3400, [always(error(403, 'RequestTimeTooSkewed'))]
    agent.faults = [answer, always((500, '', {}))]
    assert run(env, PUT, PUT) == ['OK'] * 2 and len(agent.log) == 5


def instance() -> None:
    roles = '/latest/meta-data/iam/security-credentials/'

    def answer(request: Handler) -> tuple:
        if (request.command, request.path) == ('PUT', '/latest/api/token'):
            assert int(request.headers['x-aws-ec2-metadata-token-ttl-seconds']) > 0
            return 200, 'session', {}
        assert request.headers['x-aws-ec2-metadata-token'] == 'session'
        return 200, {roles: 'role\n', roles + 'role': json.dumps(keys('ec2'))}[request.path], {}

    def using(url: str, disabled: str = 'false') -> dict:
        return without_keys(store, AWS_EC2_METADATA_SERVICE_ENDPOINT=url,
                            AWS_EC2_METADATA_DISABLED=disabled, AWS_METADATA_SERVICE_TIMEOUT='50')

    store, metadata, closed = KeyedStore(), Service(answer), DeadEnd(False)
    for disabled in 'true', 'TRUE', '1':
        has(run(using(metadata.url, disabled), PUT)[0], 'INVALID', 'no credentials')
    assert not metadata.log
    assert run(using(metadata.url + '/'), PUT, PUT) == ['OK'] * 2
    assert store.ids() == ['ec2'] * 2 and len(metadata.log) == 3
    metadata.faults = [always((403, '', {}))]
    has(run({**using(metadata.url), 'AWS_EC2_METADATA_V1_DISABLED': 'true'}, PUT)[0],
        'DENIED', 'instance metadata', 'HTTP 403')
    assert len(metadata.log) == 4, 'IMDSv1 is not tried'
    metadata.faults = [answer, always((200, '../../user-data', {}))]
    has(run(using(metadata.url), PUT)[0], 'not the name of a role')
    has(run(using(closed.url), PUT)[0], 'INVALID', 'no credentials', 'unreachable')


def setups() -> None:
    """Each setup signs as the given identity, or fails with the given text."""
    store, agent = Store(), Service(lambda r: (200, json.dumps(keys('container')), {}))
    base = without_keys(store, AWS_CONTAINER_CREDENTIALS_FULL_URI=agent.url + '/keys',
                        BOTO_CONFIG='boto')

    def pair(name: str) -> str:
        return f'aws_access_key_id={name}\naws_secret_access_key={SECRET}\n'

    def signer(env: dict) -> str:
        store.log.clear()
        result = run(env, PUT)[0]
        if not store.log:
            return result
        return f"<{key_id(store.log[0][3])} {store.log[0][3]['x-amz-security-token']}>"

    usual = '[default]\n' + pair('usual')
    for setup, expected in (
        (dict(shared=usual + '[b]\n' + pair('b'), AWS_DEFAULT_PROFILE='b'), '<b None>'),
        (dict(config='[profile "default"]\n' + pair('quoted')), '<quoted None>'),
        (dict(shared='[DEFAULT]\n' + pair('all') + '[default]\n'), '<all None>'),
        (dict(shared=usual + 'aws_security_token=t'), '<usual t>'),
        (dict(AWS_ACCESS_KEY_ID='a', AWS_SECRET_ACCESS_KEY=SECRET, AWS_SECURITY_TOKEN='t'),
         '<a t>'),
        (dict(shared=usual, config='[default]\naws_session_token=t'), '<usual None>'),
        (dict(config='[default]\nlogin_session=x'), 'login_session'),
        (dict(AWS_CREDENTIAL_FILE='ec2'), 'AWS_CREDENTIAL_FILE'),
        (dict(boto='[Credentials]\n' + pair('boto')), 'not supported'),
        (dict(shared=pair('stray')), 'before its first section'),
        (dict(shared='[default]\naws_access_key_id='), 'is missing'),
        (dict(shared=usual, AWS_CONFIG_FILE='$HOME/none'), '$NAME'),
        (dict(shared=usual, AWS_USE_FIPS_ENDPOINT='yes'), 'true or false'),
        (dict(shared=usual, SDB_S3_CREDENTIAL_ORDER='sdb'), '<usual None>'),
        (dict(shared=usual, SDB_S3_CREDENTIAL_ORDER='botocore'), 'changelog'),
    ):
        for path, name in ('.aws/credentials', 'shared'), ('.aws/config', 'config'), ('boto',) * 2:
            write(path, setup.get(name, ''))
        env = {**base, **{name: value for name, value in setup.items() if name.isupper()}}
        has(signer(env), expected)
    has(signer({**base, 'SDB_S3_COMPATIBILITY': '0.4'}), '<usual None>')
    has(signer({**base, 'SDB_S3_COMPATIBILITY': '0.3'}), 'INVALID', 'SDB_S3_COMPATIBILITY',
        'changelog')


if __name__ == '__main__':
    globals()[sys.argv[2]]()
