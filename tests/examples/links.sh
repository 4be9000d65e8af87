#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# links.sh: the relative links and repository paths of every Markdown file resolve.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

checker=$top/tests/examples/links.pl

# Build trees are recognised by their config.status.
(cd "$top" && find . -type d ! -name . \
    \( -name '.*' -o -name 'sdb-[0-9]*' -o -path ./build -o -path './debian/*' \
    -o -exec test -e '{}/config.status' ';' \) -prune -o -name '*.md' -print) >pages
ok "the pages were found" test "$(wc -l <pages)" -gt 30
run xargs -a pages perl "$checker" "$top"
is "$status:$err" 0: "the pages can be read"

is "$out" "" "all links and paths resolve"

unlisted=$(sed -En '\,^[.]/docs/(design/|format/|README),d; s,^[.]/docs/,,p' pages |
    while read -r page; do grep -qF "]($page)" "$top/docs/README.md" || echo "$page"; done)
is "$unlisted" "" "the index lists every page of the manual"

mkdir docs
cat >docs/page.md <<'END'
# A `heading`
[good](page.md#a-heading), [remote](https://example.org/), `docs/page.md`
[file](gone.md), [heading](#gone), `docs/gone.md`, `docs/*.c`
END
is "$(perl "$checker" . docs/page.md)" "docs/page.md: broken link gone.md
docs/page.md: broken link #gone
docs/page.md: missing path docs/gone.md
docs/page.md: missing path docs/*.c" "a missing file, heading or path is reported"
# On PyPI and npm, the bare name is another project.
fetches='(pip3?|pipx|uv|poetry|npm|pnpm|yarn|bun) (pip )?(install|add|i)( -[-a-zA-Z]+)*|npx|uvx'
is "$(cd "${top:?}" && grep -rnE --include='*.md' --include='*.html' --exclude-dir=node_modules \
    "($fetches) sdb(-wasm)?([ \`=[]|@[0-9l]|\$)" README.md docs bindings examples)" '' \
    "no page installs a package by the name sdb"
done_testing
