# SPDX-License-Identifier: Apache-2.0
"""generated_pages.py PAGES SDB: adds the lists of all commands, settings, HTTP routes and metrics.

Each comes from the program SDB: from its help, its --show-config, and the OpenAPI description and
/metrics of servers that run on loopback meanwhile. The metrics are appended to their page. Each
other list is a new page, to which the staged index gets a link.
"""
import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import server_metrics
from loopback_server import request, serve

FOLDER = 'generated'
NEXT_PART = '## Internals'
METRICS_PAGE = 'server/monitoring.md'
SOURCE = Path(__file__).resolve().parents[2]


def escaped(text: str) -> str:
    """Returns plain text as Markdown that is also valid in a table."""
    text = text.replace('&', '&amp;').replace('<', '&lt;').replace('|', '&#124;')
    return re.sub(r'([\\`*_[\]])', r'\\\1', text)


def code(text: str) -> str:
    return f'<code>{escaped(text)}</code>'


def table(heads: list[str], rows: list[list[str]]) -> str:
    return ''.join(f'| {" | ".join(row)} |\n' for row in [heads, ['---'] * len(heads), *rows])


def output_of(*command: str) -> str:
    return subprocess.check_output(command, encoding='utf-8')


def commands_page(sdb: str) -> str:
    def section(name: str) -> str:
        return f'### sdb {name}\n\n```text\n{output_of(sdb, "help", *name.split())}```\n\n'

    page = '# All commands\n\nEach section is the output of `sdb help COMMAND`.\n\n'
    page += '## The shell\n\n' + section('shell')
    for line in output_of(sdb, 'help', 'all').splitlines():
        if command := re.match(r'  ([a-z][\w-]*(?: [a-z][\w-]*)*)(?: |$)', line):
            page += section(command[1])
        elif group := re.fullmatch(r'(\S.*):', line):
            page += f'## {escaped(group[1])}\n\n'
    return page


def settings_page(sdb: str) -> str:
    settings = re.findall(r'^# (.*)\n(\S+) = (.*)$', output_of(sdb, 'serve', '--show-config'), re.M)
    rows = [[code(name), code(value), escaped(meaning)] for meaning, name, value in settings]
    return ('# All server settings\n\n[The server](../server/server.md#settings) explains how to '
            'set them.\n\n' + table(['setting', 'default', 'meaning'], rows))


def api_description(sdb: str) -> Any:
    with serve(sdb, '--chat') as addresses:
        return json.loads(request(addresses['http'], 'GET', '/v1/openapi.json'))


def route_row(method: str, path: str, operation: Any) -> list[str]:
    content = operation.get('requestBody', {}).get('content', {})
    members = content.get('application/json', {}).get('schema', {}).get('properties', {})
    query = ['?' + each['name'] for each in operation['parameters'] if each.get('in') == 'query']
    has_login = {'account': []} in operation['security']
    return [code(f'{method.upper()} {path}'), 'chat login' if has_login else operation['x-role'],
            escaped(operation['summary']), ', '.join(map(code, [*query, *members]))]


def routes_page(sdb: str) -> str:
    services: dict[str, list[list[str]]] = {}
    for path, operations in api_description(sdb)['paths'].items():
        for method, operation in operations.items():
            services.setdefault(operation['tags'][0], []).append(route_row(method, path, operation))
    page = ('# All HTTP routes\n\nThe role is that of the [token](../server/server.md#tokens). An '
            'input with `?` is a query parameter, and any other a member of the JSON body. '
            '`GET /v1/openapi.json` describes each.\n\n')
    for service, rows in sorted(services.items()):
        page += f'## {service}\n\n{table(["route", "role", "purpose", "input"], rows)}\n'
    return page


def metrics_sections(sdb: str) -> str:
    metrics = server_metrics.collect(sdb)
    if missing := server_metrics.unlisted(SOURCE, metrics):
        sys.exit('\n'.join(['site: no set-up in server_metrics.py shows these metrics:', *missing]))
    setups: dict[str, list[list[str]]] = {}
    for name, metric in metrics.items():
        setups.setdefault(metric.setup, []).append(
            [code(name), metric.type, ', '.join(map(code, metric.labels)), escaped(metric.meaning)])
    return ''.join(f'\n### {setup}\n\n{table(["metric", "type", "labels", "meaning"], rows)}'
                   for setup, rows in setups.items())


def main(docs: Path, sdb: str) -> None:
    pages = {'commands.md': commands_page(sdb)}
    if '### sdb serve\n' in pages['commands.md']:
        pages |= {'settings.md': settings_page(sdb), 'routes.md': routes_page(sdb)}
        with (docs / METRICS_PAGE).open('a', encoding='utf-8') as page:
            page.write(metrics_sections(sdb))
    else:
        print('site: the settings, routes and metrics are left out, as this sdb has no server')
    (docs / FOLDER).mkdir()
    links = '## Complete lists\n\n'
    for name, text in pages.items():
        (docs / FOLDER / name).write_text(text, encoding='utf-8')
        links += f'- [{text.splitlines()[0][2:]}]({FOLDER}/{name})\n'
    index = (docs / 'README.md').read_text(encoding='utf-8')
    assert index.count(NEXT_PART) == 1
    (docs / 'README.md').write_text(index.replace(NEXT_PART, f'{links}\n{NEXT_PART}'),
                                    encoding='utf-8')


if __name__ == '__main__':
    main(Path(sys.argv[1], 'docs'), sys.argv[2])
