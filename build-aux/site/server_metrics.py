# SPDX-License-Identifier: Apache-2.0
"""Collects the server's metrics from /metrics, and checks them against the C sources.

Many metrics appear only with a service, a role or some data, so each set-up gets a server on
loopback. `unlisted` finds a metric that the sources write and that none of those servers showed.
"""
import re
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory

from loopback_server import ANY_PORT, TIMEOUT_S, request, serve

WRITES_METRICS = re.compile(r'sdb__metric_(?:write|register)\(|"# TYPE ')
NAME_IN_STRING = re.compile(r'(?:"|# TYPE )(sdb_(?:\w|%s)+)[" {]')


@dataclass
class Metric:
    setup: str
    type: str
    meaning: str
    labels: list[str] = field(default_factory=list)


def add_metrics(metrics: dict[str, Metric], setup: str, text: str) -> None:
    """Adds what is new in `text`, a reply of /metrics, in its order."""
    for name, meaning, kind in re.findall(r'^# HELP (\w+) (.*)\n# TYPE \1 (\w+)$', text, re.M):
        metric = metrics.setdefault(name, Metric(setup, kind, meaning))
        for labels in re.findall(rf'^{name}(?:_bucket)?\{{(.*)\}} ', text, re.M):
            metric.labels += [label for label in re.findall(r'(\w+)="[^"]*"', labels)
                              if label not in metric.labels]


def free_address() -> str:
    with socket.create_server(('127.0.0.1', 0)) as listener:
        return f'127.0.0.1:{listener.getsockname()[1]}'


def create_certificate(folder: str) -> list[str]:
    """Returns settings that load a certificate, and leave the HTTP address without TLS."""
    subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=sdb',
                    '-keyout', f'{folder}/key.pem', '-out', f'{folder}/certificate.pem'],
                   check=True, capture_output=True)
    return ['--set', f'balancer.certificate={folder}/certificate.pem',
            '--set', f'balancer.key={folder}/key.pem']


def wait_for(address: str, name: str) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while f'\n{name}' not in request(address, 'GET', '/metrics'):
        if time.monotonic() > deadline:
            raise TimeoutError(f'{name} did not appear within {TIMEOUT_S} s')
        time.sleep(0.05)


def setups(sdb: str, folder: str, servers: ExitStack) -> Iterator[tuple[str, str]]:
    """Yields the title of each set-up, and the HTTP address of a server that has it."""
    def start(*options: str, s3: str = '') -> str:
        return servers.enter_context(serve(sdb, *options, s3=s3))['http']

    plain = start()
    request(plain, 'GET', '/health')  # Labels appear with the first finished request.
    yield 'Every server', plain
    request(plain, 'PUT', '/v1/queues/q', {})
    request(plain, 'PUT', '/v1/topics/t', {})
    request(plain, 'POST', '/v1/topics/t/groups/g/seek', {'offset': 0})
    yield 'With queues and topics', plain
    yield 'With a TLS certificate', start(*create_certificate(folder))
    yield 'With the Redis protocol', start('--resp', ANY_PORT)
    store = servers.enter_context(serve(sdb, '--s3', ANY_PORT))
    request(store['http'], 'PUT', '/v1/objects/bucket', {})
    yield 'With the S3 API', store['http']
    yield 'With DNS', start('--dns', ANY_PORT)

    member = start('--cluster', ANY_PORT, '--bootstrap')
    wait_for(member, 'sdb_cluster_member_lag')
    yield 'In a cluster', member
    yield 'In a cluster with an archive', start('--cluster', ANY_PORT, '--bootstrap',
                                                '--archive', 's3://bucket/cluster', s3=store['s3'])
    yield 'With an archive', start('--archive', 's3://bucket/single', s3=store['s3'])
    replica = start('--replica-of', f'http://{plain}')
    wait_for(replica, 'sdb_replica_streaming 1')
    yield 'With read replicas', plain
    yield 'On a read replica', replica
    peer = free_address()
    yield 'With leaderless keyspaces', start('--set', f'leaderless.members={peer}',
                                             '--set', f'leaderless.self={peer}',
                                             '--set', 'leaderless.keyspaces=k')

    yield 'With the load balancer', start('--balance', f'{ANY_PORT}={plain}')
    yield 'With short links', start('--links', ANY_PORT)
    yield 'With chat', start('--chat')
    gateway = servers.enter_context(serve(sdb, '--gateway', ANY_PORT))
    request(gateway['http'], 'PUT', '/v1/gateway/routes/r',
            {'path': '/health', 'pool': {'backends': [plain]}, 'breaker': {}})
    request(gateway['gateway'], 'GET', '/health')
    wait_for(gateway['http'], 'sdb_gateway_requests_total')
    yield 'With the gateway', gateway['http']


def collect(sdb: str) -> dict[str, Metric]:
    metrics: dict[str, Metric] = {}
    with TemporaryDirectory() as folder, ExitStack() as servers:
        for setup, address in setups(sdb, folder, servers):
            add_metrics(metrics, setup, request(address, 'GET', '/metrics'))
    return metrics


def unlisted(source: Path, metrics: dict[str, Metric]) -> list[str]:
    """Returns "FILE: NAME" for each metric under `source` that is not in `metrics`.

    In a file that writes metrics, a string that starts with "sdb_" names a metric or a public
    function. A name with "%s" is built at run time, and must match one that no file spells out.
    """
    headers = ''.join(file.read_text(encoding='utf-8') for file in source.glob('include/sdb/*.h'))
    functions = set(re.findall(r'(sdb_\w+)\(', headers))
    written: dict[str, Path] = {}
    for file in sorted(source.glob('services/**/*.[ch]')):
        text = file.read_text(encoding='utf-8')
        if WRITES_METRICS.search(text):
            written |= {name: file.relative_to(source) for name in NAME_IN_STRING.findall(text)}
    built = metrics.keys() - written.keys()
    return [f'{file}: {name}' for name, file in written.items()
            if name not in metrics and name not in functions
            and not any(re.fullmatch(name.replace('%s', r'\w*'), each) for each in built)]
