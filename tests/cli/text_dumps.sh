#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# text_dumps.sh: the formats mdb, ldb and hex: detection, refusals and options. It needs neither
# LMDB nor RocksDB; text_dump_tools.sh uses their programs.
. "${srcdir:-.}/tests/lib/tap.sh"

# section FORMAT 'HEADER LINES' ITEM...
section()
{
    # shellcheck disable=SC2086 # one header line for each word
    printf '%s\n' VERSION=3 "format=$1" $2 type=btree mapsize=1048576 HEADER=END
    shift 2
    [ $# -eq 0 ] || printf ' %s\n' "$@"
    echo DATA=END
}

# imports 'KEY=VALUE ...' NAME ARGUMENT...: imports into the keyspace k of a new database.
imports()
{
    want=$1 name=$2
    shift 2
    rm -rf new.sdb*
    run "$sdb" import new.sdb k "$@"
    is "$status:$("$sdb" kv scan --hex --raw new.sdb k | tr '\t\n' '= ')" "0:$want " "$name"
}

# refused PATTERN ARGUMENT...: the import fails, and creates no database.
refused()
{
    pattern=$1
    shift
    run "$sdb" import none.sdb "$@"
    like "$status:$(echo none.sdb*):$err" "1:none.sdb[*]:*$pattern*" "refused: $pattern"
    rm -rf none.sdb*
}

# ---- detection ----------------------------------------------------------------------------------
section bytevalue '' 61 31 62 '' >plain
for name in data data.txt data.dump data.mdb; do
    cp plain "$name"
    imports '61=31 62=' "$name is recognized" "$name"
done
gzip <plain >data.txt.gz
imports '61=31 62=' "so is a compressed dump" data.txt.gz
sed 's/$/\r/' plain >crlf
imports '61=31 62=' "and one with CR LF" crlf
gzip <plain | "$sdb" import piped.sdb k - >/dev/null
is "$("$sdb" kv get piped.sdb k a)" 1 "and one in a pipe"
echo a,b | "$sdb" import none.sdb k - 2>stderr
like "$?:$(cat stderr)" "2:*cannot infer the format*" "another pipe still needs --format"
run "$sdb" import lines.sdb k data.txt --format lines
is "$err:$("$sdb" kv get lines.sdb k VERSION=3)" :1 "--format lines stores the lines"
sed 's/$/ /' plain >padded.txt
refused 'looks like the output of mdb_dump' k padded.txt
echo 'a ==> 1' >arrow.txt
refused 'looks like the output of ldb; use --format ldb' k arrow.txt
imports '61203d3d3e2031=31' "text that resembles ldb's can be lines" arrow.txt --format lines
printf 'a\rb\r' >cr.txt
refused 'contains a CR; use --line-end cr' k cr.txt
imports '61=31 62=32' "CR can end lines" cr.txt --line-end cr
record=0000000000000100$(printf '%016d01%030d02%014d02%014d' 0 0 0 0)
for name in 7573657273 757365727300; do # as LMDB 0.9 and 1.0 have it
    section bytevalue '' $name "$record" >unnamed
    refused 'only points to a named database' k unnamed
done

# ---- mdb ----------------------------------------------------------------------------------------
{ section bytevalue database=one 61 31; section print database=two b 2; } >both
section bytevalue database=empty >>both
run "$sdb" import all.sdb both
is "$("$sdb" all.sdb '.keyspaces --count' | tr '\t\n' '= ')" 'empty=0 one=1 two=1 ' \
    "named databases become keyspaces"
refused 'several databases' k both
refused 'give a KEYSPACE' plain
run "$sdb" import bulk.sdb both --bulk
like "$status:$err:$("$sdb" bulk.sdb .keyspaces)" "1:*--bulk loads only one*:" "--bulk takes one"
for name in sql/schema sdb/queues "$(printf 'a\377')" "$(printf '%0256d' 0)"; do
    section bytevalue "database=$name" 61 31 >named
    refused "cannot use the database's name" named
done
imports '61=31' "KEYSPACE replaces such a name" named

size=$(wc -c <plain) accepted=''
for cut in $(seq 0 $((size - 2))); do
    head -c "$cut" plain >part
    ! "$sdb" import none.sdb k part --format mdb 2>/dev/null || accepted="$accepted $cut"
done
is "$accepted" "" "every truncated dump is refused"
head -n -1 both >part
run "$sdb" import kept.sdb part --keep-going
like "$status:$err:$("$sdb" kept.sdb .keyspaces)" "1:*truncated*:" "also with --keep-going"
section bytevalue '' 61 >bad
refused 'line 7: expected a space and a value' k bad
section bytevalue '' 61 3 >bad
refused 'hexadecimal digits' k bad
section bytevalue type=hash >bad
refused 'unsupported header line: type=hash' k bad
section bytevalue duplicates=1 >bad
refused 'unsorted duplicates' k bad
section bytevalue '' 62 31 61 32 >unsorted
refused 'custom comparator' k unsorted
imports '61=32 62=31' "--key-order bytewise accepts that" unsorted --key-order bytewise

section print '' 'a\00' '\\\5c' >escapes
refused 'ambiguous backslash' k escapes
imports '6100=5c5c' "mdb-print decodes escapes" escapes --format mdb-print
for text in 'C:\temp' 'a\41' "a\\"; do
    section print '' a "$text" >bad
    refused 'unescaped backslash' k bad --format mdb-print
done

section bytevalue integerkey=1 02000000 61 00010000 62 >integers
refused 'is integerkey, but' k integers
imports '00000002=61 00000100=62' "integers become big-endian" integers --key-order convert
like "$err" "*--mdb-flags integerkey" "and the import tells how to undo that"
imports '00010000=62 02000000=61' "or stay as they are" integers --key-order bytewise
"$sdb" kv put flags.sdb k a b
run "$sdb" export flags.sdb k - --format mdb --mdb-flags dupfixed
like "$status:$out:$err" "2::*need dupsort too*" "flags of duplicates are refused without dupsort"
section bytevalue 'dupsort=1 reversedup=1' 61 0201 61 0102 >bad
refused 'is dupsort,reversedup, but' k bad

# ---- ldb ----------------------------------------------------------------------------------------
printf ' ==> \na ==> x : y\r\nKeys in range: 2\n' >dump
refused 'cuts each value at its first NUL*--force' k dump --format ldb
imports '= 61=78203a20790d' "a plain dump keeps CR" dump --format ldb --force
sed 's/$/\r/' dump >bad
refused 'CR could be data' k bad --format ldb --force
printf '0x61 ==> 0x\n' >scan
refused 'lacks the trailer' k scan --format ldb --hex
imports '61=' "ldb-scan needs no trailer" scan --format ldb-scan --hex
refused 'add --hex to decode' k scan --format ldb-scan
refused 'add --hex to decode' k scan --format ldb-scan --key-hex
imports '30783631=3078' "--force stores the text" scan --format ldb-scan --force
printf '0x61 : 0x3132' >bad
refused 'last line has no newline' k bad --format ldb --hex
printf 'a : b ==> c\n' >bad
refused 'could be the separator' k bad --format ldb-scan
printf 'a ==> ==> b\nKeys in range: 1\n' >bad
refused 'occurs twice' k bad --format ldb --force
printf 'a ==> ==> 0x62\nKeys in range: 1\n' >dump
imports '61203d3d3e=62' "a value in hex settles the split" dump --format ldb --value-hex
cat dump dump >bad
refused 'text after the trailer' k bad --format ldb --value-hex
printf '\357\273\277a ==> 1\nKeys in range: 1\n' >bad
refused 'byte order mark' k bad --format ldb
: >bad
refused 'lacks the trailer' k bad --format ldb

# ---- kv scan --hex ------------------------------------------------------------------------------
"$sdb" kv put --hex t.sdb k '' 0a
"$sdb" kv put --hex t.sdb k 00ff ''
"$sdb" kv scan --hex t.sdb k >listing
imports '=0a 00ff=' "the output of kv scan --hex" listing --format hex
"$sdb" kv scan --hex --raw --reverse t.sdb k >listing
echo >>listing
imports '=0a 00ff=' "also raw, in reverse, and with a blank line" listing --format hex
"$sdb" kv scan --hex --keys t.sdb k >bad
refused 'a key, a tab and a value' k bad --format hex

# ---- export -------------------------------------------------------------------------------------
# unexportable PATTERN KEY VALUE OPTION...: with a valid entry before this one, nothing is written.
unexportable()
{
    rm -rf e.sdb*
    printf '00000000\t\n%s\t%s\n' "$2" "$3" | "$sdb" import e.sdb k - --format hex >/dev/null
    pattern=$1
    shift 3
    run "$sdb" export e.sdb k - "$@"
    like "$status:$out:$err" "1::*$pattern*" "not exported: $pattern"
}
unexportable '1 to 511 bytes' '' 61 --format mdb
unexportable '1 to 511 bytes' "$(printf '%01024d' 0)" 61 --format mdb
unexportable 'integerkey requires' 0000000000000001 61 --format mdb --mdb-flags integerkey
unexportable 'dupsort requires' 61 '' --format mdb --mdb-flags dupsort
unexportable 'value contains a newline' 61 0a --format ldb --key-hex
unexportable 'key contains a newline' 0a 61 --format ldb --value-hex
unexportable "ldb's separator" 61203d3d3e 61 --format ldb

# unexportable_duplicates PATTERN FLAGS VALUE VALUE
unexportable_duplicates()
{
    rm -rf e.sdb*
    section bytevalue dupsort=1 61 "$3" 61 "$4" | "$sdb" import e.sdb k - >/dev/null 2>&1
    run "$sdb" export e.sdb k - --format mdb --mdb-flags "$2"
    like "$status:$out:$err" "1::*$1*" "not exported: $1"
}
unexportable_duplicates 'at most 511 bytes' dupsort 00 "$(printf '%01024d' 0)"
unexportable_duplicates 'empty value together' dupsort '' 61
unexportable_duplicates 'equal size' dupsort,dupfixed 61 6162
unexportable_duplicates '4 or 8 bytes' dupsort,integerdup 61 62
run "$sdb" export e.sdb k - --format mdb
like "$status:$err" "1:*add --mdb-flags k=dupsort*k=none*" "a forgotten dupsort is refused"
run "$sdb" export e.sdb k - --format mdb --mdb-flags k=none
is "$status:$err:$(echo "$out" | grep -c dupsort)" 0::0 "but tuples can stay keys"

"$sdb" all.sdb 'CREATE TABLE t(a)'
"$sdb" kv put --ttl 1d all.sdb one b 2
run "$sdb" export all.sdb - --format mdb
like "$status:$out:$err" "1::*cannot hold the database's tables*--partial*" "tables are not lost"
run "$sdb" export all.sdb - --format mdb --partial
is "$(echo "$out" | grep database= | tr '\n' ' ')" 'database=empty database=one database=two ' \
    "an export has the program's keyspaces"
like "$err" "*expiry times*does not include the tables*" "and names what it lacks"
run "$sdb" export all.sdb two - --format mdb --mdb-named
like "$out" "*database=two*" "--mdb-named names a single keyspace"
run "$sdb" export all.sdb - --format mdb --partial --mdb-flags tow=dupsort
like "$status:$err" "1:*no such keyspace: tow*" "--mdb-flags checks its keyspace"
run "$sdb" all.sdb 'export two shell.out --format ldb --key-hex' \
    'import copy shell.out --format ldb --key-hex --force'
is "$status:$("$sdb" kv get all.sdb copy b)" 0:2 "the shell has the same options"

for words in 'export all.sdb two - --format mdb --mdb-flags sorted' \
    'export all.sdb two - --format csv --hex' 'export all.sdb - --format ldb' \
    'export all.sdb - --format csv --table t --mdb-named' 'export all.sdb two - --format hex' \
    'import none.sdb k arrow.txt --key-hex' 'import none.sdb arrow.txt --table t --hex' \
    'import none.sdb k dump --format ldb --key-order convert'; do
    # shellcheck disable=SC2086
    run "$sdb" $words
    is "$status" 2 "misuse: $words"
done
done_testing
