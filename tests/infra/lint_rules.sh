#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# lint_rules.sh: deliberate findings in a small source tree make lint fail.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

mkdir -p build-aux build wal || exit 1
cp "$top/.clang-tidy" . && cp "$top/build-aux/lint-strict.sh" "$top/build-aux/lint-source.pl" \
    "$top/build-aux/unity.pl" build-aux || exit 1
: >build/config.h
: >build-aux/lint-allow
echo wal >LAYERS

# write_c FILE LINE
write_c()
{
    printf '/* SPDX-License-Identifier: Apache-2.0 */\n%s\n' "$2" >"$1"
}

for i in $(seq 41); do
    write_c "wal/part$i.c" "int part$i;"
    echo "SOURCES += %D%/part$i.c" >>wal/local.am
done
run perl build-aux/lint-source.pl . wal
like "$status:$out" '1:wal:1: folder: 41 .c files, at most 40' "41 files in a folder are too many"
rm wal/part41.c
run perl build-aux/lint-source.pl . wal
is "$status" 0 "40 are allowed"
mkdir wal/more && write_c wal/more/more.h 'int more;'
run perl build-aux/lint-source.pl . wal
like "$status:$out" '1:*wal/more has sources and is not on the list' "LAYERS must list every folder"
echo 'wal wal/more' >LAYERS
run perl build-aux/lint-source.pl . wal
like "$status:$out" '1:*wal/more may not share a line' "only core stages may form a cycle"
echo 'sql-lite-frontend/dml sql-lite-frontend/legacy/api' >LAYERS
run perl build-aux/lint-source.pl . wal
like "$status:$out" '1:*legacy/api may not share a line' "a legacy folder belongs to its own layer"
rm -r wal/more && echo wal >LAYERS
echo 'test_LDFLAGS = -Wl,--wrap=read' >>wal/local.am
run perl build-aux/lint-source.pl . wal
like "$status:$out" '1:*test uses --wrap*' "a test with --wrap must link statically"
rm wal/*

# A prototype in the lower file hides each reference from the check of includes.
sql='sql-lite-frontend'
mkdir -p $sql/low $sql/high build/$sql/low/.libs build/$sql/high/.libs || exit 1
printf '%s\n' $sql/low $sql/high >LAYERS
# check_calls LOW HIGH TABLES: compiles a file in each folder, and lints the objects.
check_calls()
{
    write_c $sql/low/low.c "$1" && write_c $sql/high/high.c "$2" || exit 1
    echo "$3" >build-aux/callback-tables
    for name in low high; do
        ${CC:-cc} -c -o "build/$sql/$name/.libs/$name.o" "$sql/$name/$name.c" || exit 1
    done
    run perl "$top/build-aux/lint-calls.pl" . build
}
callee='int callee(void) { return 1; }'
caller='int callee(void); int caller(void) { return callee(); }'
check_calls "$callee" "$caller" none
is "$status:$out" 0: "a call to a lower folder is allowed"
check_calls "$caller" "$callee" callee
like "$status:$out" '1:*low.c:1: calls: callee *high.c' "an upward one is not, even if listed"
mv build/$sql/low/.libs/low.o build/$sql/low/.libs/unity-low-1.o || exit 1
run perl "$top/build-aux/lint-calls.pl" . build
like "$status:$out" '1:*low:1: calls: callee *high.c' "it is also found in a unity build"
rm build/$sql/low/.libs/unity-low-1.o
reader='extern int table_a; int reader(void) { return table_a; }'
check_calls "$reader" 'int table_a = 1;' table
like "$status:$out" '1:*calls: table_a *' "nor is data of a higher folder"
check_calls "$reader" 'int table_a = 1;' 'table_*'
is "$status:$out" 0: "unless it is a listed table"
rm -r $sql && echo wal >LAYERS

if ! command -v clang-tidy >/dev/null || ! command -v shellcheck >/dev/null; then
    skip "clang-tidy or shellcheck is not installed"
    done_testing
fi

# rejected FILE FINDING: lint reports FINDING in FILE, which is then removed.
rejected()
{
    run sh build-aux/lint-strict.sh
    like "$status:$out" "1:*$1:*$2*" "$2 in a new file fails lint: $1"
    rm "$1"
}

null_dereference='int load(void) { int *p = 0; return *p; }'
write_c wal/old.c "$null_dereference"
printf '%s\n' wal/old.c build-aux/lint-strict.sh >build-aux/lint-exempt
write_c wal/clean.c 'int twice(int n) { return 2 * n; }'
run sh build-aux/lint-strict.sh
like "$status:$out" '0:lint: 1 files pass*' "a clean new file passes, and an exempt one is skipped"
rm wal/clean.c

mkdir tests
write_c tests/test_new.c "$null_dereference"
rejected tests/test_new.c clang-analyzer-core.NullDereference
write_c wal/new.h '#define TWICE(n) 2 * n'
rejected wal/new.h bugprone-macro-parentheses
write_c wal/new.c 'int _Reserved;'
rejected wal/new.c reserved-identifier
write_c wal/a_clean.c 'int twice(int n) { return 2 * n; }'
write_c wal/second.c "$null_dereference"
rejected wal/second.c clang-analyzer-core.NullDereference
write_c wal/second.c '#include <stdarg.h>
int first(int n, ...) { va_list rest; va_start(rest, n); return n; }'
rejected wal/second.c clang-analyzer-valist.Unterminated
write_c wal/second.c 'double half(int n) { return 1.5 * (n / 2); }'
rejected wal/second.c bugprone-integer-division
write_c wal/second.h '#define TWICE(n) 2 * n'
rejected wal/second.h bugprone-macro-parentheses
rm wal/a_clean.c
write_c wal/new.c 'unsigned char low(unsigned n) { return n; }'
rejected wal/new.c conversion
write_c wal/new.h 'static inline int twice(void) { return 2 * undeclared(); }'
rejected wal/new.h implicit-function-declaration
printf '#!/bin/sh\ncd somewhere\n' >wal/new.sh
rejected wal/new.sh SC2164

rm wal/old.c
run sh build-aux/lint-strict.sh
like "$status:$out" '1:*wal/old.c*does not exist*' "an exemption ends with its file"
done_testing
