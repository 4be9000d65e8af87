# SPDX-License-Identifier: Apache-2.0
"""Runs `sdb serve` on loopback with an empty database, and sends it requests."""
import http.client
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from tempfile import TemporaryDirectory

ANY_PORT = '127.0.0.1:0'
TIMEOUT_S = 60


@contextmanager
def serve(sdb: str, *options: str, s3: str = '') -> Iterator[dict[str, str]]:
    """Yields the server's addresses by name. `s3` is that of a store which accepts any key."""
    environment = {name: value for name, value in os.environ.items()
                   if not name.startswith(('AWS_', 'SDB_S3_'))}
    environment |= {'AWS_CONFIG_FILE': os.devnull, 'AWS_SHARED_CREDENTIALS_FILE': os.devnull,
                    'AWS_EC2_METADATA_DISABLED': 'true'}
    if s3:
        environment |= {'AWS_ENDPOINT_URL': f'http://{s3}', 'AWS_ACCESS_KEY_ID': 'any',
                        'AWS_SECRET_ACCESS_KEY': 'any'}
    with TemporaryDirectory() as folder, subprocess.Popen(
            [sdb, 'serve', f'{folder}/empty.sdb', '--listen', ANY_PORT, '--no-auth', '--json',
             '--set', 'log.level=error', *options],
            env=environment, stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout
            addresses = server.stdout.readline()
            if not addresses:
                sys.exit(f'site: sdb serve {" ".join(options)} did not start')
            yield json.loads(addresses)
        finally:
            server.terminate()


def request(address: str, method: str, path: str, body: object = None) -> str:
    """Sends `body` as JSON, and returns the reply. Exits if its status is not 2xx."""
    with closing(http.client.HTTPConnection(address, timeout=TIMEOUT_S)) as connection:
        connection.request(method, path, None if body is None else json.dumps(body))
        reply = connection.getresponse()
        text = reply.read().decode()
    if reply.status // 100 != 2:
        sys.exit(f'site: {method} {path} returned {reply.status}: {text}')
    return text
