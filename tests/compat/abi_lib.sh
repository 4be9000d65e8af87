# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh disable=SC2154,SC2086
# abi_lib.sh: describes and compares the ABI, for record.sh and abi.sh. The functions work in the
# current folder. The caller sets $compat (this folder) and $cc (the compiler).
#
# Types are read from a probe: a small shared object, compiled from the public headers alone, that
# has one pointer variable for each exported symbol and each public struct. The result therefore
# does not depend on the library's compiler flags, and opaque types stay opaque.
#
# LIBRARY is libsdb or libsdb-sqlite3. SOURCE is a source tree, or a copy of its public headers.

# includes LIBRARY SOURCE: prints the #include lines for the library's public headers.
includes()
{
    if [ "$1" = libsdb-sqlite3 ]; then
        printf '#include "%s"\n' "$2"/sql-lite-frontend/sqlite3/abi*.h \
            "$2"/sql-lite-frontend/sqlite3/ext/abi*.h
    else
        printf '#include "%s"\n' "$2"/include/sdb/*.h
    fi
}

# preprocess LIBRARY SOURCE [FLAG...]
preprocess()
{
    includes "$1" "$2" >headers.c
    include_path=$2/include
    shift 2
    $cc -E -P -I"$include_path" -iquote "$include_path/.." "$@" headers.c
}

# exported_symbols FILE
exported_symbols()
{
    nm -D --defined-only "$1" | awk '$3 ~ /^(sdb|sqlite3)_/ { print $3 }' | sort
}

# describe_types LIBRARY SOURCE SYMBOLS: prints abidw's description of the probe.
describe_types()
{
    preprocess "$1" "$2" >headers.i || return
    tr -cs 'A-Za-z0-9_' '\n' <headers.i | sort -u >identifiers
    {
        includes "$1" "$2"
        comm -12 identifiers "$3" | sed 's/.*/__typeof__(&) *symbol_& = 0;/'
        grep -oE 'struct (sdb_|sqlite3|Arrow)[A-Za-z0-9_]* *\{' headers.i |
            sed 's/struct \([A-Za-z0-9_]*\).*/struct \1 *struct_\1 = 0;/'
    } >probe.c
    $cc -g -shared -fPIC -nostdlib -I"$2/include" -iquote "$2" -o probe.so probe.c &&
        abidw --no-corpus-path --no-comp-dir-path --no-show-locs --no-elf-needed probe.so
}

# compare_types LIBRARY SOURCE SYMBOLS BASELINE: fails, with a report, on an incompatible change.
compare_types()
{
    describe_types "$1" "$2" "$3" >current.abi &&
        awk -f "$compat/abi_trim.awk" "$4" current.abi >trimmed.abi &&
        abidiff --no-default-suppression --no-added-syms "$4" trimmed.abi
}

# describe_constants SOURCE: prints "NAME VALUE" for libsdb's enumerators and integer macros.
describe_constants()
{
    {
        includes libsdb "$1"
        printf '#include <stdio.h>\nint main(void) {\n'
        {
            preprocess libsdb "$1" | grep -oE '\bSDB_[A-Z0-9_]+'
            preprocess libsdb "$1" -dM |
                awk '$2 ~ /^SDB_[A-Z0-9_]+$/ && NF > 2 && !/[".]|attribute|SDB_DIRECT/ { print $2 }'
        } | sort -u | sed 's/.*/printf("%s %lld\\n", "&", (long long)(&));/'
        echo '}'
    } >constants.c
    $cc -I"$1/include" -o constants constants.c && ./constants | sort
}

# none_missing OLD NEW: fails, and prints them, if lines of the sorted file OLD are not in NEW.
none_missing()
{
    comm -23 "$1" "$2" >missing || return
    sed 's/^/removed or changed: /' missing
    [ ! -s missing ]
}

# The baselines describe x86-64 with glibc. Elsewhere, types such as va_list differ.
is_baseline_target()
{
    printf '%s\n' '#include <stdint.h>' \
        '#if !defined __x86_64__ || !defined __LP64__ || !defined __GLIBC__' '#error' '#endif' |
        $cc -E -x c - >/dev/null 2>&1
}
