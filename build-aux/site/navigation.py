# SPDX-License-Identifier: Apache-2.0
"""navigation.py PAGES: prints the `nav` setting of MkDocs for the pages that stage.py wrote.

In docs/README.md, a "##" heading is a part, a "###" heading a group, and the first link to a page
its entry. The pages that the index does not name follow in the last part.
"""
import json
import os
import re
import sys
from pathlib import Path
from typing import Union

Entries = list[Union[str, dict[str, Union[str, 'Entries']]]]
INDEX = 'docs/README.md'
TRY_PAGE = 'try/index.html'
TITLED_FOLDERS = {'docs/design': 'Design notes', 'docs/format': 'Formats'}


def add_section(parent: Entries, title: str) -> Entries:
    section: Entries = []
    parent.append({title: section})
    return section


def add_unlisted(part: Entries, pages: list[Path]) -> None:
    titled = {folder: add_section(part, title) for folder, title in TITLED_FOLDERS.items()}
    source = add_section(part, 'Source tree')
    sections: dict[str, Entries] = {}
    for page in sorted(pages, key=lambda page: (page.parent, page.name != 'README.md', page)):
        if str(page.parent) in titled:
            titled[str(page.parent)].append(str(page))
            continue
        top = page.parts[0] if page.parent.parts else 'Top level'
        if top not in sections:
            sections[top] = add_section(source, top)
        title = page.parent if page.name == 'README.md' else page.with_suffix('')
        sections[top].append({str(title): str(page)})


def navigation() -> Entries:
    parts: Entries = []
    part = group = add_section(parts, 'Home')
    group += [{'Overview': 'README.md'}, {'Contents': INDEX}]
    if Path(TRY_PAGE).exists():
        parts.append({'Try sdb': TRY_PAGE})
    listed = {'README.md', INDEX}
    for line in Path(INDEX).read_text(encoding='utf-8').splitlines():
        if line.startswith('## '):
            part = group = add_section(parts, line[3:])
        elif line.startswith('### '):
            group = add_section(part, line[4:])
        for title, link in re.findall(r'\[([^]]+)\]\(([^)#:]+)\)', line):
            page = os.path.normpath(f'docs/{link}')
            if page not in listed:
                listed.add(page)
                group.append({title: page})
    add_unlisted(part, [page for page in Path().rglob('*.md') if str(page) not in listed])
    return parts


if __name__ == '__main__':
    os.chdir(sys.argv[1])
    print('nav:', json.dumps(navigation()))
