# SPDX-License-Identifier: Apache-2.0
"""compliance.py SDB < cts.json: runs each case through jsonpath_query() and jsonpath_paths()."""
import json
import subprocess
import sys


def literal(text):
    return "CAST(x'%s' AS TEXT)" % text.encode(errors='surrogatepass').hex()


def exact(value):
    """Python holds True equal to 1, and JSON does not."""
    if isinstance(value, dict):
        return {name: exact(item) for name, item in value.items()}
    if isinstance(value, list):
        return [exact(item) for item in value]
    return (isinstance(value, bool), value)


def passes(case):
    arguments = literal(json.dumps(case.get('document'))) + ', ' + literal(case['selector'])
    done = subprocess.run([sys.argv[1], ':memory:', 'SELECT jsonpath_query(%s); SELECT '
                           'jsonpath_paths(%s)' % (arguments, arguments)],
                          capture_output=True, check=False)
    if case.get('invalid_selector') or done.returncode:
        return case.get('invalid_selector') and b'invalid JSONPath' in done.stderr
    values, paths = map(json.loads, done.stdout.split(b'\n')[:2])
    allowed = (zip(case['results'], case['results_paths']) if 'results' in case
               else [(case['result'], case['result_paths'])])
    return any(exact(values) == exact(v) and paths == p for v, p in allowed)


cases = json.load(sys.stdin.buffer)['tests']
failures = 0
for number, each in enumerate(cases, 1):
    is_ok = passes(each)
    failures += not is_ok
    print('%s %d - %s' % ('ok' if is_ok else 'not ok', number, ascii(each['name'])[1:-1]))
print('1..%d' % len(cases))
sys.exit(1 if failures else 0)
