# SPDX-License-Identifier: Apache-2.0
"""stage.py SOURCE PAGES: copies the Markdown of the tree, and what it links to, for MkDocs.

Pages keep their paths. A linked folder, source file or man page becomes a page of its own, and a
link to a public header leads to the C reference.
"""
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

FOLDERS = 'docs bindings engine wal index sql-lite-frontend services tools bench tests'.split()
HEADERS = Path('include/sdb')
IMAGES = ('.png', '.svg')
MAN_PAGES = ('.1', '.3')
LISTED = ('.md', '.c', '.h', '.py', '.js', '.sh', '.sql')
# Code is matched first, so that nothing in it is taken for a link.
CODE_OR_LINK = re.compile(r'^ *```.*?^ *```$|(`+).+?\1|\]\((?!\w+:)(?P<path>[^)\s#]+)', re.M | re.S)


def site_path(source: Path) -> Path:
    if source == HEADERS:
        return Path('c/index.html')
    if source.parent == HEADERS:
        return Path('c', source.stem.replace('_', '__') + '_8h.html')
    if source.is_dir():
        return site_path(source / 'README.md')
    # MkDocs leaves out names that start with a dot.
    path = Path(*(part.lstrip('.') for part in source.parts))
    return path if source.suffix in ('.md', *IMAGES) else Path(f'{path}.md')


def folder_page(folder: Path) -> str:
    names = sorted(file.relative_to(folder) for file in folder.rglob('*') if file.suffix in LISTED)
    return f'# {folder}\n\n' + ''.join(f'- [`{name}`]({name})\n' for name in names)


def man_page(source: Path) -> str:
    html = subprocess.check_output(['mandoc', '-Thtml', '-Ofragment', source], encoding='utf-8')
    html = re.sub(r'(</?h)([12])', lambda tag: f'{tag[1]}{int(tag[2]) + 1}', html)
    return f'# {source.stem}({source.suffix[1:]})\n\n<div>\n{html}</div>\n'


def source_page(source: Path) -> str:
    text = source.read_text(encoding='utf-8')
    return f'# {source}\n\n`````{source.suffix[1:]}\n{text}\n`````\n'


def from_github(text: str) -> str:
    """Rewrites what Python-Markdown reads differently: "sh run", and "\\|" in a table's code."""
    def unescape_bars(row: re.Match[str]) -> str:
        return re.sub(r'`[^`]*`', lambda code: code[0].replace('\\|', '|'), row[0])

    text = re.sub(r'^( *```\w+) .*$', r'\1', text, flags=re.M)
    return re.sub(r'^\|.*', unescape_bars, text, flags=re.M)


def relink(text: str, folder: Path, pending: list[Path]) -> str:
    """Points the links of a page in `folder` into the site, and adds their targets to `pending`."""
    def replace(match: re.Match[str]) -> str:
        if not match['path']:
            return match[0]
        target = Path(os.path.normpath(folder / match['path']))
        if not target.exists() or target.is_absolute() or '..' in target.parts:
            sys.exit(f'site: a page in {folder} links to {target}, which is not in the tree')
        pending.append(target)
        return '](' + os.path.relpath(site_path(target), folder)

    return CODE_OR_LINK.sub(replace, text)


def page_text(source: Path, pending: list[Path]) -> str:
    if (source / 'README.md').exists():
        source /= 'README.md'
    if source.is_dir():
        return relink(folder_page(source), source, pending)
    if source.suffix == '.md':
        return relink(from_github(source.read_text(encoding='utf-8')), source.parent, pending)
    return man_page(source) if source.suffix in MAN_PAGES else source_page(source)


def stage(pages: Path) -> None:
    pending = [page for folder in FOLDERS for page in Path(folder).rglob('*.md')
               if 'node_modules' not in page.parts]
    pending += Path().glob('*.md')
    while pending:
        source = pending.pop()
        target = pages / site_path(source)
        if target.exists() or HEADERS in (source, source.parent):
            continue
        target.parent.mkdir(parents=True, exist_ok=True)
        if source.suffix in IMAGES:
            shutil.copyfile(source, target)
        else:
            target.write_text(page_text(source, pending), encoding='utf-8')


if __name__ == '__main__':
    output = Path(sys.argv[2]).resolve()
    os.chdir(sys.argv[1])
    stage(output)
