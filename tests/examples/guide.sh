#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# guide.sh: the shell lines of docs/ do what the manual says.
#
# blocks.sh describes the markup. The blocks of one page share a folder.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers
. "$top/tests/examples/blocks.sh"

PATH=${sdb%/*}:$PATH
export PATH

for chapter in "$top"/docs/*.md "$top"/docs/*/*.md; do
    grep -q '^```sh run' "$chapter" || continue
    case $chapter in "$top"/docs/guide/*) continue ;; esac
    name=$(printf %s "${chapter#"$top"/docs/}" | tr / -)
    mkdir "$name" && cd "$name" || exit 1
    run_page "$chapter"
    cd "$work" || exit 1
done

# A reader runs the guide in one folder, and may skip any chapter after the third.
mkdir in-order && cd in-order || exit 1
for chapter in "$top"/docs/guide/0[1-3]-*.md; do
    run_page "$chapter"
done
cp -R "$work/in-order" "$work/after-3"
for chapter in "$top"/docs/guide/0[4-9]-*.md "$top"/docs/guide/1*.md; do
    cd "$work/in-order" || exit 1
    run_page "$chapter"
    cp -R "$work/after-3" "$work/alone-${chapter##*/}" && cd "$work/alone-${chapter##*/}" || exit 1
    run_page "$chapter"
done
ok "there were blocks to run" test "$claims" -gt 100
done_testing
