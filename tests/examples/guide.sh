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
    name=$(printf %s "${chapter#"$top"/docs/}" | tr / -)
    mkdir "$name" && cd "$name" || exit 1
    run_page "$chapter"
    cd "$work" || exit 1
done

# A reader runs all chapters of the guide in one folder.
mkdir in-order && cd in-order || exit 1
for chapter in "$top"/docs/guide/*.md; do
    run_page "$chapter"
done
ok "there were blocks to run" test "$claims" -gt 100
done_testing
