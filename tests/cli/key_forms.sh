#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# key_forms.sh: the shell and `sdb kv` read and print tuples, hex and counters.
. "${srcdir:-.}/tests/lib/tap.sh"

# shell LINE...: runs a script, and prints its output with | for tabs.
shell()
{
    printf '%s\n' "$@" | "$sdb" t.sdb 2>&1 | tr '\t' '|'
}

# ---- tuples -------------------------------------------------------------------------------------
sed -n 's/^\([0-9a-f][0-9a-f]*\) .*/\1/p' "$top/tests/golden/tuples.txt" | sort >golden
{ echo begin; sed 's/.*/put --hex golden & 00/' golden; echo commit; } | "$sdb" t.sdb
"$sdb" kv scan --tuple --keys t.sdb golden >printed
is "$(grep -c '^0x' printed)" "$(grep -c ' invalid$' "$top/tests/golden/tuples.txt")" \
    "a key that is not a tuple is printed in hex"
{ echo begin; sed "s/.*/put --tuple copy '&' v/" printed; echo commit; } | "$sdb" t.sdb
is "$("$sdb" kv scan --hex --keys t.sdb copy)" "$(cat golden)" "each printed key can be typed back"

is "$(shell 'create s' 'use s' 'put --tuple ("a",9) x' "put --tuple '(\"a\", 10)' y" \
    'put --tuple ("ab",1) z' 'put --tuple ("a\u0000") z' 'scan --tuple --prefix ("a")')" \
    '("a", 9)|x
("a", 10)|y' "a prefix selects whole fields"
is "$(shell 'use s' 'get --tuple ("a",9.0)' 'count --tuple --from ("a",10) --to ("ab")' \
    'del --tuple ("a",9)' 'ttl --tuple ("a",10)' 'get --tuple ("a",9)')" \
    "x
2
for ever
sdb: t.sdb: line 6: no such key: (\"a\", 9) in keyspace 's'" "get, count, del and ttl take tuples"
is "$(shell 'use s' 'delrange --tuple --prefix ("a")' 'scan --tuple --hex')" '("a\u0000")|7a
("ab", 1)|7a' "so does delrange, and --hex then applies to values"
run "$sdb" kv get --tuple --json t.sdb s '( "ab" ASC, 1, )'
is "$out" '{"key":"(\"ab\", 1)","value":"z"}' "a tuple in JSON is a string"
while IFS='|' read -r text message; do
    run "$sdb" t.sdb put --tuple new "$text" v
    like "$status:$err" "2:*invalid tuple*$message*" "$text is refused"
done <<'END'
a|expected '('
(a)|text in double quotes
('a')|text in double quotes
(1 2)|expected ',' or ')'
(1|expected ',' or ')'
(1) 2|unexpected text
("a|unterminated string
("\x00")|JSON's escapes
("\ud800")|not valid UTF-8
(0x123)|two hex digits
(9223372036854775808)|fit in 64 bits
END
unlike "$(shell .keyspaces)" "*new*" "a refused key creates no keyspace"

# ---- hex and counters ---------------------------------------------------------------------------
is "$(shell 'put h 0x41 0x42' 'put --hex h 0x41 0X43' 'scan h' 'get --hex h 41')" '0x41|0x42
A|C
43' "0x is text, unless --hex is given"
run "$sdb" kv scan --hex t.sdb h --prefix 0x41
is "$out" "$(printf '41\t43')" "sdb kv accepts 0x, and does not print it"
like "$(shell 'get --hex h 0x4')" "*'0x4' is not valid hex*" "half a byte is refused"
is "$(shell 'merge c n add -5' 'put c t text' 'scan c --counter' 'get c n --counter' 'get c n')" \
    'n|-5
t|0x74657874
-5
"\xfb\xff\xff\xff\xff\xff\xff\xff"' "--counter prints numbers, and hex for other sizes"
is "$("$sdb" kv get --counter t.sdb c n)" -5 "also in sdb kv"

# ---- the default keyspace -----------------------------------------------------------------------
like "$(shell 'use h' 'put name Ann Lee')" "*no such keyspace: name*quote the value*" \
    "put does not take a key for a new keyspace"
like "$(shell 'use h' 'merge m n add 1')" "*no such keyspace: m*'create m'*" "nor does merge"
like "$(shell 'scan name'; shell 'scan m')" "*name*keyspace*m*" "and neither is created"
like "$(shell 'use h' 'put c {"a": 1}')" '*the key {"a": looks like*quote*' \
    "the start of a JSON value is not taken for a key"
is "$(shell "put c '[' 1" "get c '['" 'use c' 'put [ 2' 'get [')" "1
2" "unless it is quoted, or cannot be a value"
is "$(shell 'put first k v' 'use h' 'put first k v' 'put k v')" "" "other puts print nothing"

# ---- a terminal ---------------------------------------------------------------------------------
need_terminal
on_terminal()
{
    printf '%s\n' "$@" >commands
    script -qec "'$sdb' t.sdb '.read commands'" /dev/null </dev/null | tr -d '\r' | tr -s ' -'
}
shell 'create b' 'use b' "merge x'002a' add 5" "put \"user:\\0\" x'0000000000000100'" \
    "put \"x'\" \"a\\nb\""
is "$(on_terminal 'scan b' "get b x'002a'")" "key value
- -
x'002a' x'0500000000000000' (5)
\"user:\\x00\" x'0000000000000100'
x'7827' \"a\\nb\"
(3 entries)
x'0500000000000000' (5)" "a terminal shows binary data in hex, and counters as numbers"
like "$(on_terminal '.mode list' 'scan b')" '"\\x00\*"*' "other modes are unchanged"
on_terminal '.once saved' 'scan b'
like "$(cat saved)" '*"\\x00\*"*' "and so is redirected output"
done_testing
