#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# readme.sh: the commands and the C program in the README work as written.
. "${srcdir:-.}/tests/lib/tap.sh"
. "$top/tests/examples/blocks.sh"

ln -s "$build" build
awk '/^```/ { inside = $0 == "```c"; next } inside' "$top/README.md" >hello.c
run_page "$top/README.md"

cat "$blocks"/*.sh >commands
ok "the README has commands" test "$(wc -l <commands)" -ge 5
ok "they read no file that a fresh machine may lack" test -z "$(grep ' /[a-z]' commands)"
is "$warned" "" "they print no warning"
like "$printed" '*alice|31*blue*imported 3 rows*zebra*zebu*sound*backed up*' \
    "they print what was stored"
if has cc; then
    is "$("$sdb" kv get my.sdb users alice)" 31 "the C program stores its value"
fi
done_testing
