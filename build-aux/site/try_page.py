# SPDX-License-Identifier: Apache-2.0
"""try_page.py SOURCE PAGES PACKAGE: adds the "Try sdb" page to the pages that stage.py wrote.

One folder gets the page's sources, the console's modules that they import, CodeMirror, the
WebAssembly package and the guide's examples. JAVASCRIPT_DIR says where CodeMirror is.
"""
import json
import os
import re
import shutil
import sys
from pathlib import Path

from guide_examples import read_guide

CODEMIRROR = ('lib/codemirror.js', 'lib/codemirror.css', 'mode/sql/sql.js',
              'addon/hint/show-hint.js', 'addon/hint/show-hint.css', 'addon/hint/sql-hint.js')
DEBIAN_LICENCE = Path('/usr/share/doc/libjs-codemirror/copyright')
IMPORT = re.compile(r'^import [^;]*"\./([^"]+)";$', re.M)
BUTTON = ('<a class="md-button md-button--primary" href="try/index.html">'
          'Try sdb in your browser</a>')


def copy_page(source: Path, folder: Path) -> None:
    console = source / 'services/console/assets'
    own = [file for file in (source / 'build-aux/site/try').iterdir()
           if file.suffix in ('.html', '.css', '.js')]
    pending = own + [console / 'console.css', console / 'icon.svg']
    known = {file.name for file in pending} | {'sdb.js'}
    while pending:
        file = pending.pop()
        shutil.copyfile(file, folder / file.name)
        names = set(IMPORT.findall(file.read_text(encoding='utf-8'))) - known
        if 'api.js' in names:
            sys.exit(f'site: the Try sdb page uses {file.name}, which needs a server')
        known |= names
        pending += [console / name for name in names]


def existing(file: Path) -> Path:
    if not file.exists():
        sys.exit(f'site: {file} is missing; the Try sdb page needs make wasm and libjs-codemirror')
    return file


def copy_libraries(package: Path, codemirror: Path, folder: Path) -> None:
    for file in [codemirror / name for name in CODEMIRROR] + [package / 'sdb.wasm']:
        shutil.copyfile(existing(file), folder / file.name)
    # Some hosts do not serve .mjs as JavaScript, and a browser then refuses the module.
    shutil.copyfile(existing(package / 'sdb.mjs'), folder / 'sdb.js')


def write_licences(package: Path, codemirror: Path, folder: Path) -> None:
    own = codemirror / 'LICENSE'
    files = {'sdb': package / 'LICENSE', 'CodeMirror': own if own.exists() else DEBIAN_LICENCE}
    files.update({str(file.relative_to(package / 'licenses')): file
                  for file in sorted((package / 'licenses').rglob('*')) if file.is_file()})
    (folder / 'licences.txt').write_bytes(b'\n\n'.join(
        f'==== {name} ====\n\n'.encode() + existing(file).read_bytes()
        for name, file in files.items()))


def link_from_first_page(page: Path) -> None:
    title, summary, rest = page.read_text(encoding='utf-8').split('\n\n', 2)
    page.write_text('\n\n'.join((title, summary, BUTTON, rest)), encoding='utf-8')


def add_page(source: Path, pages: Path, package: Path) -> None:
    folder = pages / 'try'
    codemirror = Path(os.environ.get('JAVASCRIPT_DIR') or '/usr/share/javascript', 'codemirror')
    folder.mkdir()
    copy_page(source, folder)
    copy_libraries(package, codemirror, folder)
    write_licences(package, codemirror, folder)
    (folder / 'examples.json').write_text(json.dumps(read_guide(source / 'docs/guide')))
    link_from_first_page(pages / 'README.md')


if __name__ == '__main__':
    add_page(*map(Path, sys.argv[1:]))
