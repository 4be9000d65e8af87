# SPDX-License-Identifier: Apache-2.0
"""header_filter.py HEADER: prints it with its plain comments turned into Doxygen's.

Every line keeps its number, so that Doxygen's links into the header stay right.
"""
import re
import sys
from pathlib import Path

FILE_COMMENT = re.compile(r'\A(\s*)sdb/\w+\.h: ')
LIST_ITEM = re.compile(r' *(-|\d+\.) ')
FUNCTIONS = re.compile(r'(?<=\*/\n)(?:SDB_API [^;]*;\n){2,}')


def escape(text: str) -> str:
    return re.sub(r'[\\@&<>#%"]|::|---?', r'\\\g<0>', text)


def format_paragraph(text: str) -> str:
    """Indented lines outside a list are code or a table, and keep their layout."""
    lines: list[str] = []
    in_list = in_code = False
    for line in text.split('\n'):
        indented = line.startswith('  ')
        in_list = bool(LIST_ITEM.match(line)) or (in_list and indented)
        is_code = indented and not in_list
        if in_code and not is_code:
            lines[-1] += '</pre>'
        lines.append(('<pre>' if is_code and not in_code else '') + line)
        in_code = is_code
    return '\n'.join(lines) + ('</pre>' if in_code else '')


def convert(comment: re.Match[str], name: str) -> str:
    before = comment.string[:comment.start()].rpartition('\n')[2]
    text = comment[1]
    if text.startswith((' SPDX', ' ----')) or before.startswith(('#endif', '#else')):
        return comment[0]
    text = escape(re.sub(r'\n *(\* ?)?', '\n', text))
    text = re.sub(r'`([^`]+)`', r'<tt>\1</tt>', text)
    text = '\n\n'.join(map(format_paragraph, text.split('\n\n')))
    text = text.replace('</pre>\n\n<pre>', '\n\n')
    if FILE_COMMENT.match(text):
        text = FILE_COMMENT.sub(rf' \\file sdb/{name} \1', text)
    elif not before and comment.string.startswith('\n\n', comment.end()):
        # It introduces a section, not the next declaration.
        text = rf' \file sdb/{name} \details ' + text
    opening = '/**<' if before.strip() else '/**'
    return opening + text.replace('\n', '\n * ') + ' */'


def share_comment(functions: re.Match[str]) -> str:
    """The comment above a run of functions describes each of them."""
    comment = functions.string[:functions.start()].rpartition('/*')[2]
    if not comment.startswith(('* ', '*\n')):
        return functions[0]
    first = re.findall(r'(\w+)\(', functions[0])[0]
    return functions[0].replace('\nSDB_API', f'\n/** \\copydoc {first}() */ SDB_API')


if __name__ == '__main__':
    header = Path(sys.argv[1])
    converted = re.sub(r'/\*(.*?)\*/', lambda comment: convert(comment, header.name),
                       header.read_text(encoding='utf-8'), flags=re.S)
    sys.stdout.buffer.write(FUNCTIONS.sub(share_comment, converted).encode())
