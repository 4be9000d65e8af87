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
    mkdir "$name" && cd "$name" && cp "$top/examples/01-hello.c" . || exit 1
    run_page "$chapter"
    cd "$work" || exit 1
done
ok "there were blocks to run" test "$claims" -gt 100
done_testing
