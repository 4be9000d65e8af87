#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# text_dump_tools.sh: import and export against the real mdb_dump, mdb_load and ldb.
. "${srcdir:-.}/tests/lib/tap.sh"

# repeat COUNT HEX
repeat()
{
    printf "%0$1d" 0 | sed "s/0/$2/g"
}

# load_into ENVIRONMENT NAME 'FLAG...' ITEM...
load_into()
{
    environment=$1 name=$2 flags=$3
    shift 3
    mkdir -p "$environment"
    {
        printf '%s\n' VERSION=3 HEADER=END DATA=END VERSION=3 "database=$name"
        for flag in $flags; do echo "$flag=1"; done
        echo HEADER=END
        [ $# -eq 0 ] || printf ' %s\n' "$@"
        echo DATA=END
    } | mdb_load "$environment"
}

dump_of()
{
    mdb_dump "$@" | grep -v '^mapsize='
}

# reloaded NAME 'MDB_LOAD OPTIONS' EXPORT_ARGUMENT...: loads an export into a new environment, back.
reloaded()
{
    name=$1 options=$2
    shift 2
    rm -rf back exported && mkdir back && "$sdb" export "$@" >exported
    # shellcheck disable=SC2086
    run mdb_load -f exported $options back
    is "$status:$err" 0: "$name loads"
}

all_bytes=$(seq 0 255 | xargs printf %02x)

test_lmdb()
{
    load_into env bytes '' 00 '' 5c 005c5c30 "$(repeat 511 ff)" "$all_bytes"
    load_into env empty ''
    load_into env a-tags dupsort 61 00 61 0000 61 01 6100 '' 62 "$(repeat 511 00)"
    load_into env fixed 'dupsort dupfixed' 61 0102 61 0201
    load_into env ids integerkey 0001000000000000 61 0200000000000000 62
    load_into env lists 'dupsort dupfixed integerdup integerkey' 01000000 00010000 01000000 02000000
    load_into env suffixes 'reversekey dupsort reversedup' 6162 6162 6162 6261 6261 61 61 61
    mdb_dump -a env | "$sdb" import all.sdb - --key-order convert >/dev/null 2>notes
    flags=$(grep -o -e '--mdb-flags .*' notes)
    is "$(echo "$flags" | wc -l)" 5 "the import tells the flags of each database"
    "$sdb" export all.sdb all.dump >/dev/null
    for format in mdb mdb-print; do
        # shellcheck disable=SC2086
        reloaded "$format" '' all.sdb - --format "$format" $flags
        is "$(dump_of -a back)" "$(dump_of -a env)" "and has the same databases"
        "$sdb" import "$format.sdb" exported --format "$format" --key-order convert >/dev/null 2>&1
        "$sdb" export "$format.sdb" "$format.dump" >/dev/null
        ok "sdb reads it too" cmp "$format.dump" all.dump
    done
    reloaded "one keyspace" '-s bytes' all.sdb bytes - --format mdb
    is "$(dump_of -s bytes back)" "$(dump_of -s bytes env)" "under the name that -s gives"
    reloaded "--mdb-named" '' all.sdb a-tags - --format mdb --mdb-named --mdb-flags dupsort
    is "$(dump_of -a back)" "$(dump_of -s a-tags env)" "under its own name"
    reloaded "an unnamed dupsort database" '' all.sdb a-tags - --format mdb --mdb-flags dupsort
    is "$(dump_of back)" "$(dump_of -s a-tags env | grep -v ^database=)" "with all its values"

    mdb_dump env >main
    run "$sdb" import main.sdb k main
    like "$status:$err" "1:*points to a named database*mdb_dump -a*" "a forgotten -a is noticed"
    printf '%s\n' own entry | mdb_load -T env
    mdb_dump -p -s fixed env | "$sdb" import print.sdb - --format mdb-print >/dev/null 2>&1
    is "$("$sdb" kv scan print.sdb fixed)" "$("$sdb" kv scan all.sdb fixed)" "mdb_dump -p is read"
    run sh -c 'mdb_dump env | "$0" import main.sdb k - --keep-going' "$sdb"
    like "$out" "imported 1 row *7 bad rows skipped" "--keep-going takes the other entries"
    mkdir paths && printf '%s\n' path 'C:\5cdata' | mdb_load -T paths
    mdb_dump -p paths >printed
    run "$sdb" import paths.sdb k printed
    like "$status:$err" "1:*ambiguous backslash*" "a backslash is never guessed at"

    # These sizes waste the most space: one entry for each page, or just over a page.
    for size in 1 1360 2030 4090; do
        awk -v n=$(($(test_count 1 60) * 1000)) -v value="$(repeat "$size" 61)" \
            -v pad="$(repeat $((size > 1 ? 507 : 1)) 00)" \
            'BEGIN { for (i = 0; i < n; i++) printf "%s%08x\t%s\n", pad, i, value }' |
            "$sdb" import sizes.sdb "k$size" - --format hex >/dev/null
        reloaded "with values of $size bytes, the map size suffices: it" '' sizes.sdb "k$size" - \
            --format mdb
    done
}

# refuses_plain PATTERN KEY VALUE: ldb's plain dump of this entry cannot be imported.
refuses_plain()
{
    rm -rf odd
    ldb --db=odd --create_if_missing --hex put "0x$2" "0x$3" >/dev/null
    ldb --db=odd dump >odd.out
    run "$sdb" import odd.sdb k odd.out --format ldb --force
    like "$status:$err" "1:*$1*--hex*" "refused: $1"
}

test_rocksdb()
{
    printf '0x%s ==> 0x%s\n' '' '' 00 "$all_bytes" "$all_bytes" 0a |
        ldb --db=binary --create_if_missing load --hex
    printf 'a ==> 1\nb c ==> \nd ==> x\r\n' | ldb --db=text --create_if_missing load
    for pair in binary:--hex text: text:--key_hex text:--value_hex; do
        db=${pair%:*} option=${pair#*:}
        ours=$(echo "$option" | tr _ -)
        rm -rf r.sdb* back
        # shellcheck disable=SC2086 # the option may be empty
        {
            ldb --db="$db" dump $option >dumped
            run "$sdb" import r.sdb k dumped --format ldb $ours --force
            "$sdb" export r.sdb k - --format ldb $ours >exported
            run sh -c 'ldb --db=back --create_if_missing load $0 <exported' "$option"
        }
        ok "$pair: the export equals ldb's dump" cmp dumped exported
        is "$status:$out:$(ldb --db=back dump --hex)" "0::$(ldb --db="$db" dump --hex)" "and loads"
    done
    ldb --db=binary scan --hex | "$sdb" import scan.sdb k - --format ldb-scan --hex >/dev/null
    is "$("$sdb" export scan.sdb k - --format ldb --hex)" "$(ldb --db=binary dump --hex)" \
        "ldb scan --hex is read"
    ldb --db=text scan --to=c | "$sdb" import scan.sdb t - --format ldb-scan --force >/dev/null
    is "$("$sdb" kv scan --raw scan.sdb t | tr '\t\n' '=,')" 'a=1,b c=,' "so is a plain scan"

    refuses_plain 'contains newlines' 61 310a32
    refuses_plain 'newline or NUL' 610062 31
    refuses_plain 'occurs twice' 61 31203d3d3e2032
    refuses_plain 'trailer does not match' 61 310a62203d3d3e2032
}

if command -v mdb_load >/dev/null; then test_lmdb; else skip "lmdb-utils is missing"; fi
if command -v ldb >/dev/null; then test_rocksdb; else skip "rocksdb-tools is missing"; fi
done_testing
