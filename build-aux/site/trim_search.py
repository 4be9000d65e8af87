# SPDX-License-Identifier: Apache-2.0
"""trim_search.py INDEX: removes source files from the search index of MkDocs."""
import json
import re
import sys
from pathlib import Path

SOURCE_PAGE = re.compile(r'\.[a-z]+\.html')


def trim(path: Path) -> None:
    index = json.loads(path.read_text(encoding='utf-8'))
    index['docs'] = [doc for doc in index['docs'] if not SOURCE_PAGE.search(doc['location'])]
    path.write_text(json.dumps(index), encoding='utf-8')


if __name__ == '__main__':
    trim(Path(sys.argv[1]))
