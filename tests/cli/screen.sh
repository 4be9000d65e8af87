#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# screen.sh: what the shell shows in a terminal emulator (screen_checks.py).
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

run "$sdb" c.sdb -c 'CREATE TABLE t AS SELECT 1 AS a, 2 AS b' -c 'SELECT * FROM t' -json
is "$status:$out" '0:[{"a":1,"b":2}]' "-c runs after the other options"
is "$(echo 'SELECT 2;' | "$sdb" -c 'SELECT 1')" 1 "and reads no input"
run "$sdb" -c 'SELECT wrong' -c 'SELECT 1'
is "$status:$out" 1: "and stops at an error"
run "$sdb" -c 'SELECT 1' c.sdb 'SELECT 2'
is "$status:$out" 2: "and does not ignore a command without -c"
run "$sdb" :memory: '.m list' '.pa set :a 1' '.p text' "SELECT :a, x'41'" .e
is "$status:$out" "0:text
1|A" "abbreviations and piped blobs keep their meaning"

"$sdb" v.sdb "CREATE TABLE t(e VECTOR(2)) STRICT; INSERT INTO t VALUES('[0.5,2]')"
"$sdb" export v.sdb t.jsonl --table t >/dev/null && "$sdb" import v.sdb t.jsonl --table t >/dev/null
is "$("$sdb" -markdown v.sdb 'SELECT e FROM t' | grep -cF '[0.5,2]')" 2 \
    "a vector whose bytes are UTF-8 loads again from JSON, and is readable in Markdown"
is "$("$sdb" -echo -c '.print a')" ".print a
a" "-echo shows only the commands of -c"

like "$("$sdb" stat c.sdb)" "statistic*space amplification*plan cache misses*" "stat has labels"
like "$("$sdb" stat c.sdb --json)" '*"plan_misses":*' "and keys in JSON"
like "$("$sdb" -csv c.sdb .stat)" "what,value*plans made anew,*" "and in CSV"

need_terminal
if ! "$sdb" version --json | grep -q '"line_editing":true' ||
    ! /usr/bin/python3 -c 'import pyte' 2>/dev/null; then
    skip "it needs libedit and python3-pyte"
    done_testing
fi
checks=tests/cli/screen_checks.py
python_check "several lines are edited as one" $checks editing
python_check "also with the key maps of editrc" $checks key_maps
python_check "a paste is text, and waits for Enter" $checks pasting
python_check "Tab completes SQL, and errors suggest names" $checks names
python_check "results fit the screen" $checks fitting
python_check "Ctrl-C stops a long table" $checks interrupting
python_check "an editor and a pager take over" $checks programs
if "$sdb" help serve >/dev/null 2>&1; then
    python_check "a server's names and dialect are used" $checks remote
fi
done_testing
