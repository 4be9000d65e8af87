#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# files.sh: the files that each release wrote open with their full contents, pass the deep check,
# accept writes and reopen. See README.md.
# shellcheck disable=SC1091,SC2154
. "${srcdir:-.}/tests/lib/tap.sh"
compat=$top/tests/compat
tool=$build/tests/compat/compat_tool
. "$compat/files_lib.sh"

# prints FILE COMMAND...: the command succeeds and prints exactly the contents of FILE.
# shellcheck disable=SC2317
prints()
{
    expected=$1
    shift
    "$@" >actual || return
    diff "$expected" actual >difference && return
    tap_show difference "$(head -n 30 difference)"
    return 1
}

# prints_reals EXPECTED COMMAND...: the same, for a recording that may have reals with 15 digits, as
# releases up to 0.6.0 printed them. A longer real that it does not contain is rounded to those.
# shellcheck disable=SC2016,SC2317
prints_reals()
{
    recording=$1
    shift
    "$@" >unrounded && prints "$recording" awk '
        NR == FNR { recorded = recorded "\n" $0; next }
        {
            line = ""
            while (match($0, /[0-9]+\.[0-9]+/)) {
                real = substr($0, RSTART, RLENGTH)
                if (RLENGTH > 16 && !index(recorded, real)) real = sprintf("%.15g", real)
                line = line substr($0, 1, RSTART - 1) real
                $0 = substr($0, RSTART + RLENGTH)
            }
            print line $0
        }' "$recording" unrounded
}

# unpack ARCHIVE: continues in a new folder with its files, and sets $release.
unpack()
{
    release=$(basename "$(dirname "$1")")
    folder=$work/$release-$(basename "$1" .tar.xz)
    mkdir "$folder" && cd "$folder" && tar -xJf "$1" || exit 1
}

# deep_check NAME WHEN
deep_check()
{
    case $1 in
    *encrypted*) run "$sdb" check --key-file encrypted.key "$1.sdb" ;;
    *) run "$sdb" check "$1.sdb" ;;
    esac
    case $err in *"were not checked: "*"merge operator 64"*) err= ;; esac # only the log needs it
    is "$status:$err" 0: "$release: $1.sdb passes the deep check $2"
}

# Prints the optional libraries that the model databases need and this build lacks.
missing_libraries()
{
    for library in GEOS OPENSSL SODIUM UTF8PROC; do
        grep -q "^#define HAVE_$library 1" "$build/config.h" || printf ' %s' "$library"
    done
}

for archive in "$compat"/releases/*/files.tar.xz; do
    unpack "$archive"
    ok "$release: the backup is restored and the dump is imported" derive_databases
    names=$databases
    if [ -f models.sdb ] && [ -n "$(missing_libraries)" ]; then
        skip "$release: $model_databases: this build lacks$(missing_libraries)"
    elif [ -f models.sdb ]; then
        names="$names $model_databases"
    fi
    for name in $names; do
        deep_check "$name" "before it is opened"
        case $name in crashed*)
            run "$tool" recover "$name.sdb"
            like "$status:$out" '0:[1-9]*' "$release: $name.sdb is recovered from its log"
            ;;
        esac
        ok "$release: $name.sdb has its full contents" prints "$name.txt" list "$name"
        ok "$release: $name.sdb accepts writes and reopens" \
            prints "$name.changed.txt" change_and_list "$name"
        deep_check "$name" "after the writes"
    done

    "$sdb" kv delrange clean.sdb lz4 --from "" >/dev/null &&
        "$sdb" import clean.sdb lz4.dump >/dev/null && list clean >reimported
    grep '^main entry lz4 ' clean.txt >lz4.txt
    ok "$release: a dump of one keyspace is imported" \
        prints lz4.txt grep '^main entry lz4 ' reimported

    [ ! -f histories.txt ] || while read -r history color; do
        run "$sdb" restore histories.sdb "$color.sdb" --archive histories --history "$history"
        is "$status:$("$sdb" kv get "$color.sdb" house color)" "0:$color" \
            "$release: the history that ends with $color is restored"
    done <histories.txt

    for name in *.filter; do
        ok "$release: $name gives the same answers" prints "$name.txt" "$tool" filter "$name"
    done
done

for archive in "$compat"/releases/*/tables.tar.xz; do
    unpack "$archive"
    for file in *.sdb; do
        name=${file%.sdb}
        deep_check "$name" "before it is opened"
        ok "$release: $file has its rows before and after writes" \
            prints_reals "$name.txt" list_tables "$name"
        deep_check "$name" "after the writes"
    done
done

for archive in "$compat"/releases/*/jobs.tar.xz; do
    unpack "$archive"
    if ! grep -q '^FEATURES =.* jobs\b' "$build/Makefile"; then
        skip "$release: this build has no scheduler"
        continue
    fi
    ok "$release: the jobs are listed" prints jobs.txt list_jobs
    ok "$release: the jobs run" prints_reals jobs.changed.txt run_and_list_jobs
    deep_check jobs "after the jobs have run"
    [ "$release" != 0.6.0 ] ||
        like "$("$sdb" jobs.sdb "SELECT message FROM job_history('compatibility')")" \
            "*compatibility has been removed*" "$release: the job with that setting gives a warning"
done

mkdir "$work/staged" && cd "$work/staged" && tar -xJf "$compat/staged_log.tar.xz" || exit 1
is "$("$sdb" kv count staged.sdb big) $("$sdb" kv get staged.sdb small after)" "16384 2" \
    "0.3.0: a commit that continues after the early end of two log segments is recovered"

mkdir "$work/next" && cd "$work/next" && cp "$compat"/*.sql . || exit 1
ok "the generator works with this version" "$tool" generate crashed
ok "and its database is recovered with the full contents" prints crashed.txt list crashed
done_testing
