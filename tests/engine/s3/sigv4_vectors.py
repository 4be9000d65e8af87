# SPDX-License-Identifier: Apache-2.0
"""sigv4_vectors.py S3_TOOL FOLDER: signs each request of the suite, in headers and in the query.

S3 does not normalize paths, and so neither does the signer. Where a case asks for it, this script
does that first.
"""
import hashlib
import json
import pathlib
import posixpath
import re
import subprocess
import sys
import urllib.parse


def sign(case, form):
    context = json.loads((case / 'context.json').read_text())
    keys = context['credentials']
    head, _, body = (case / 'request.txt').read_text().partition('\n\n')
    start, *lines = re.split(r'\n(?! )', head.strip())
    method, target = start.removesuffix(' HTTP/1.1').split(' ', 1)
    path, _, query = target.partition('?')
    if context['normalize']:
        path = posixpath.normpath(path).rstrip('/') + ('/' if path.endswith('/') else '')
    timestamp = re.sub('[-:]', '', context['timestamp'])
    payload = hashlib.sha256(body.encode()).hexdigest()
    pairs = [('h', *line.split(':', 1)) for line in lines]
    names = ';'.join(sorted({name.lower() for _, name, _ in pairs}))
    pairs += [('q', *pair) for pair in urllib.parse.parse_qsl(query, keep_blank_values=True)]
    added = {'X-Amz-Date': timestamp, 'X-Amz-Security-Token': keys.get('token')}
    if form == 'query':
        scope = f'{timestamp[:8]}/{context["region"]}/{context["service"]}/aws4_request'
        added.update({'X-Amz-Algorithm': 'AWS4-HMAC-SHA256', 'X-Amz-SignedHeaders': names,
                      'X-Amz-Credential': f'{keys["access_key_id"]}/{scope}',
                      'X-Amz-Expires': str(context['expiration_in_seconds'])})
    elif context['sign_body']:
        added['X-Amz-Content-Sha256'] = payload
    pairs += [(form[0], name, value) for name, value in added.items() if value]
    return subprocess.run(
        [sys.argv[1], 'sign', keys['secret_access_key'], method, path, payload, timestamp,
         context['region'], context['service'], *(word for pair in pairs for word in pair)],
        check=True, text=True, stdout=subprocess.PIPE).stdout


count = failed = 0
for case in sorted(pathlib.Path(sys.argv[2]).glob('*/')):
    for form in 'header', 'query':
        expected = '\n--\n'.join((case / f'{form}-{part}.txt').read_text()
                                 for part in ('canonical-request', 'string-to-sign', 'signature'))
        is_equal = sign(case, form) == expected
        count += 1
        failed += not is_equal
        print(f'{"ok" if is_equal else "not ok"} {count} - {case.name}, signed in the {form}')
print(f'1..{count}')
sys.exit(failed > 0 or not count)
