# SPDX-License-Identifier: Apache-2.0
"""botocore_checks.py SDB CHECK S3_TOOL: compares the choice of keys and hosts with botocore's."""
import functools
import itertools
import json
import os
import sys
import threading
import urllib.parse
from typing import Optional
from unittest import mock

import botocore.exceptions
import botocore.loaders
import botocore.session

from client_checks import has, run
from credential_checks import PUT, Service, key_id, keys, without_keys, write
from mock_s3 import SECRET, Handler, Store

LOADER = botocore.loaders.Loader()
ROLES = '/latest/meta-data/iam/security-credentials/'


def answer(request: Handler) -> tuple:
    """STS, a container's agent and the instance metadata service."""
    if request.command == 'POST':
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        fields = keys(form['RoleArn'] + form.get('WebIdentityToken', ''), token='SessionToken')
        text = ''.join(f'<{name}>{value}</{name}>' for name, value in fields.items())
        result = form['Action'] + 'Result'
        return 200, f'<R><{result}><Credentials>{text}</Credentials></{result}></R>', {}
    return 200, {'/latest/api/token': 'session', ROLES: 'role',
                 ROLES + 'role': json.dumps(keys('instance')),
                 '/container': json.dumps(keys('container'))}[request.path], {}


STORE, SERVICE = Store(), Service(answer)
BASE = without_keys(STORE, AWS_ENDPOINT_URL_STS=SERVICE.url, AWS_EC2_METADATA_DISABLED='false',
                    AWS_EC2_METADATA_SERVICE_ENDPOINT=SERVICE.url + '/', BOTO_CONFIG='boto',
                    AWS_METADATA_SERVICE_TIMEOUT='50', AWS_DEFAULT_REGION='us-west-2')


def new_session() -> botocore.session.Session:
    session = botocore.session.Session()
    session.register_component('data_loader', LOADER)
    return session


def their_identity(env: dict) -> Optional[tuple]:
    with mock.patch.dict(os.environ, env, clear=True):
        session = new_session()
        # Older versions of botocore do not read AWS_ENDPOINT_URL_STS.
        session.create_client = functools.partial(session.create_client, endpoint_url=SERVICE.url)
        try:
            found = session.get_credentials()
            return (found.access_key, found.token) if found and found.access_key else None
        except botocore.exceptions.BotoCoreError:
            return None


def our_identity(env: dict) -> object:
    """The key ID and the token that signed a request, or the error."""
    STORE.log.clear()
    result = run(env, PUT)[0]
    if not STORE.log:
        return result
    return key_id(STORE.log[0][3]), STORE.log[0][3]['x-amz-security-token']


def pair(name: str) -> str:
    return f'aws_access_key_id = {name}\naws_secret_access_key = {SECRET}\n'


# Names in upper case are variables. The others are files, or the profile's lines in a file.
SOURCES = {
    'variables': dict(AWS_ACCESS_KEY_ID='variable', AWS_SECRET_ACCESS_KEY=SECRET,
                      AWS_SECURITY_TOKEN='older'),
    'role': dict(config='role_arn = arn:aws:iam::1:assumed\nsource_profile = first\n'),
    'web variables': dict(AWS_WEB_IDENTITY_TOKEN_FILE='token1',
                          AWS_ROLE_ARN='arn:aws:iam::1:variable'),
    'web profile': dict(shared='web_identity_token_file = token2\n'
                               'role_arn = arn:aws:iam::1:profile\n'),
    'sso': dict(config='sso_account_id = 1\nsso_role_name = r\n'),
    'shared keys': dict(shared=pair('shared')),
    'login': dict(config='login_session = arn\n'),
    'process': dict(config='credential_process = cat process\n'),
    'config keys': dict(config=pair('config') + 'aws_security_token = configured\n'),
    'ec2 tools': dict(AWS_CREDENTIAL_FILE='ec2'),
    'boto': dict(boto='[Credentials]\n' + pair('boto')),
    'container': dict(AWS_CONTAINER_CREDENTIALS_FULL_URI=SERVICE.url + '/container'),
    'profile': dict(AWS_PROFILE='first'),
    'default profile': dict(AWS_DEFAULT_PROFILE='my team'),
}
UNSUPPORTED = {'role', 'sso', 'login', 'ec2 tools', 'boto'}
# Unlike in botocore, the first of each pair wins.
EXCEPTIONS = [('profile', 'default profile'), ('shared keys', 'sso'), ('process', 'sso'),
              ('process', 'login'), *((name, 'web variables') for name in (
                  'web profile', 'shared keys', 'config keys', 'profile', 'default profile'))]


def configure(*sources: dict) -> dict:
    def lines(file: str) -> str:
        return ''.join(source.get(file, '') for source in sources)

    write('.aws/config', f'[profile "my team"]\n{pair("team")}[default]\n{lines("config")}')
    write('.aws/credentials', f'[first]\n{pair("first")}[default]\n{lines("shared")}')
    write('boto', lines('boto'))
    return {**BASE, **{k: v for source in sources for k, v in source.items() if k.isupper()}}


def compare(names: tuple) -> None:
    env = configure(*(SOURCES[name] for name in names))
    ours, theirs = our_identity(env), their_identity(env)
    for winner, loser in EXCEPTIONS:
        if {winner, loser} == set(names):
            assert ours == their_identity(configure(SOURCES[winner])), (names, ours)
            return
    if ours != theirs:
        assert names[0] in UNSUPPORTED and 'not supported' in ours, (names, ours, theirs)


def identities() -> None:
    write('token1', 'first')
    write('token2', 'second')
    write('process', json.dumps({'Version': 1, **keys('process', token='SessionToken')}))
    write('ec2', f'AWSAccessKeyId=ec2\nAWSSecretKey={SECRET}\n')
    pairs = list(itertools.combinations(SOURCES, 2))
    if os.environ.get('SDB_TEST_FULL') != '1':
        pairs = [*pairs[::9], ('shared keys', 'config keys'), ('login', 'container')]
    for names in (), *zip(SOURCES), *pairs:
        compare(names)
    for source in (dict(shared='[DEFAULT]\n' + pair('inherited')),
                   dict(config=pair('config'), shared='aws_session_token = stray\n'),
                   dict(config="[profile a\\ 'b c']\n" + pair('quoted'), AWS_PROFILE='a b c')):
        env = configure(source)
        assert our_identity(env) == their_identity(env), source
    for source, message in ((SOURCES['login'], 'login_session'),
                            (dict(shared=pair('')), 'AWS_ACCESS_KEY_ID is missing'),
                            (dict(AWS_CONFIG_FILE='$HOME/.aws/config'), '$NAME'),
                            (dict(SDB_S3_CREDENTIAL_ORDER='botocore'), 'changelog')):
        has(our_identity(configure(source)), 'INVALID', message)
    write('.aws/credentials', pair('stray'))
    has(our_identity(BASE), 'INVALID', 'before its first section')


def metadata_versions() -> None:
    env = configure()
    for status in 400, 403, 404, 405:
        SERVICE.reply = lambda r: (status, '', {}) if r.command == 'PUT' else answer(r)
        ours, theirs = our_identity(env), their_identity(env)
        assert ours == theirs if status != 400 else not theirs and 'HTTP 400' in ours, status
    SERVICE.reply = lambda r: threading.Event().wait() if r.command == 'PUT' else answer(r)
    assert our_identity({**env, 'AWS_METADATA_SERVICE_TIMEOUT': '2'}) == theirs


def hosts() -> None:
    """Neither client sends a request here."""
    def our_hosts(env: dict) -> str:
        return run({**env, **SOURCES['web variables']}, ('hosts',))[0]

    def their_host(service: str, method: str) -> str:
        client = new_session().create_client(service, aws_access_key_id='a',
                                             aws_secret_access_key='b')
        # A result from this event takes the place of the request.
        client.meta.events.register(
            'before-call', lambda params, **_: (mock.Mock(status_code=200), {'url': params['url']}))
        return urllib.parse.urlsplit(getattr(client, method)()['url']).hostname

    flags = 'false', 'True'
    for region, fips, dual in itertools.product(('us-west-2', 'us-gov-east-1', 'cn-north-1'),
                                                flags, flags):
        env = configure(dict(config=f'use_dualstack_endpoint = {dual}\n'
                                    's3 =\n  addressing_style = virtual\n',
                             AWS_DEFAULT_REGION=region, AWS_USE_FIPS_ENDPOINT=fips,
                             AWS_IGNORE_CONFIGURED_ENDPOINT_URLS='true',
                             AWS_STS_REGIONAL_ENDPOINTS='regional', https_proxy=SERVICE.url))
        with mock.patch.dict(os.environ, env, clear=True):
            try:
                expected = (their_host('s3', 'list_buckets') + ' ' +
                            their_host('sts', 'get_caller_identity') + '|OK')
            except botocore.exceptions.BotoCoreError:
                expected = 'no FIPS endpoint'
        has(our_hosts(env), expected)
    has(our_hosts({**env, 'AWS_USE_FIPS_ENDPOINT': 'yes'}), 'true or false')


globals()[sys.argv[2]]()
