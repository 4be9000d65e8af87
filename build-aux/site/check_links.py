# SPDX-License-Identifier: Apache-2.0
"""check_links.py SITE: fails if a link or anchor is broken, or a page loads from another host."""
import html
import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote, urlsplit

REFERENCE = re.compile(r'<(\w+)[^<>]*? (?:href|src)="([^"]*)"')
ANCHOR = re.compile(r' (?:id|name)="([^"]*)"')


def problems(site: Path) -> Iterator[str]:
    files = {str(file) for file in site.rglob('*')} | {str(site)}
    pages = {str(page): page.read_text(encoding='utf-8') for page in site.rglob('*.html')}
    anchors = {page: set(ANCHOR.findall(text)) for page, text in pages.items()}
    for page, text in sorted(pages.items()):
        for tag, link in sorted(set(REFERENCE.findall(text))):
            url = urlsplit(html.unescape(link))
            if url.scheme or url.netloc:
                if url.netloc and tag != 'a':
                    yield f'{page}: loads {link}'
                continue
            base = site if url.path.startswith('/') else os.path.dirname(page)
            target = os.path.normpath(f'{base}/{unquote(url.path)}') if url.path else page
            if target not in files:
                yield f'{page}: broken link {link}'
            elif url.fragment and unquote(url.fragment) not in anchors.get(target, ()):
                yield f'{page}: missing anchor {link}'


if __name__ == '__main__':
    sys.exit('\n'.join(problems(Path(sys.argv[1]).resolve())) or 0)
