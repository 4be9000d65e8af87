#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# build.sh OUTPUT [PACKAGE]: builds the manual and the C reference as a static site, and checks its
# links. PACKAGE is the folder that `make wasm` fills. The "Try sdb" page is left out without it.
# $SDB is the program that generates the lists of commands, settings, routes and metrics.
#
# It needs no configured build. OUTPUT must be new, empty or an earlier site, which is replaced.
set -eu
[ $# -eq 1 ] || [ $# -eq 2 ] || { echo "usage: $0 OUTPUT [PACKAGE]" >&2; exit 2; }
output=$1
here=$(cd "$(dirname "$0")" && pwd)
src=$(cd "$here/../.." && pwd)

for tool in python3 mkdocs doxygen mandoc; do
    command -v $tool >/dev/null ||
        { echo "site: $tool is missing; ./bootstrap deps site installs it" >&2; exit 1; }
done
mkdir -p "$output"
output=$(cd "$output" && pwd)
if [ -n "$(ls -A "$output")" ] && ! [ -f "$output/.sdb-site" ]; then
    echo "site: $output is not empty, and is not an earlier site" >&2
    exit 1
fi
temp=$(mktemp -d "${TMPDIR:-/tmp}/sdb-site.XXXXXX")
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM

python3 -B "$here/stage.py" "$src" "$temp/pages"
if [ $# -eq 2 ]; then
    python3 -B "$here/try_page.py" "$src" "$temp/pages" "$2"
else
    echo "site: the Try sdb page is left out, because no WebAssembly package was given"
fi
if [ -n "${SDB:-}" ]; then
    python3 -B "$here/generated_pages.py" "$temp/pages" "$SDB"
else
    echo "site: SDB is not set, so the commands, settings, routes and metrics are not listed"
fi
# It also covers the scripts and icons that the theme bundles.
theme_notice=/usr/share/doc/mkdocs-material/copyright
if [ -f $theme_notice ]; then
    cp $theme_notice "$temp/pages/licences.txt"
else
    echo "site: the theme's licences are left out, because $theme_notice is missing"
fi
cp "$here/site.css" "$temp/pages"
cp "$here/mkdocs.yml" "$temp"
python3 -B "$here/navigation.py" "$temp/pages" >>"$temp/mkdocs.yml"
(cd "$src" && SITE_PAGES=$temp/pages doxygen "$here/Doxyfile")
touch "$output/.sdb-site"
mkdocs build --strict --config-file "$temp/mkdocs.yml" --site-dir "$output"
python3 -B "$here/trim_search.py" "$output/search/search_index.json"
python3 -B "$here/check_links.py" "$output"
echo "site: to read it, run: python3 -m http.server --bind 127.0.0.1 --directory $output"
