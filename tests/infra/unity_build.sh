#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# unity_build.sh: build-aux/unity.pl combines only sources that cannot affect each other.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

mkdir -p src/wal src/include/sdb || exit 1
first=wal/unity-wal-1.lo second=wal/unity-wal-2.lo

# plan TEXT_OF_A TEXT_OF_B [EXCLUDED [OPTION]]: prints the objects that replace a.lo and b.lo.
plan()
{
    printf '%b\n' "$1" >src/wal/a.c
    printf '%b\n' "$2" >src/wal/b.c
    echo "UNITY_EXCLUDED= ${3:-} LIST= wal/a.lo wal/b.lo" |
        perl "$top/build-aux/unity.pl" src "${4:-}" | sed 's/^LIST= //'
}

is "$(plan '#define SIZE 1\nstatic int a;' 'static int b; /* static int a; */')" $first \
    "sources with different names share a unit"
is "$(cat wal/unity-wal-1.c)" '#include "wal/a.c"
#undef SIZE
#include "wal/b.c"' "a macro ends with its source"
touch -d 2001-01-01 wal/unity-wal-1.c
plan '#define SIZE 2' 'static int c;' >/dev/null
is "$(date -r wal/unity-wal-1.c +%Y)" 2001 "an unchanged unit is not rewritten"

# A compiler would accept some of these, and make one variable of two.
for other in 'static int x;' 'static int w, x, y;' 'static int w = 1, x[2] = {1, 2};' \
    'static _Atomic(int) x;' 'static int x __attribute__((aligned(64)));' 'static int (*x)(int);' \
    'static struct {\n    int y;\n} x;' 'static int x(void)\n{\n    return 0;\n}' \
    'enum { w = 1, x };' 'typedef int x;' '#define x 1'; do
    is "$(plan 'static int x;' "$other")" "$first $second" "a clash is found: ${other%%\\*}"
done

echo 'struct x { int y; };' >src/include/sdb/x.h
echo '#include <sdb/x.h>' >src/wal/x.h
is "$(plan '#include "wal/x.h"' '#include <sdb/x.h>')" $first "a shared header is no clash"
is "$(plan '#include "wal/x.h"' 'struct x { char z; };')" "$first $second" "its names can be"
for other in '#define ZLIB_CONST\n#include <zlib.h>' '#pragma pack(1)' '#include "generated.h"'; do
    is "$(plan '' "$other")" "$first wal/b.lo" "compiled alone: ${other%%\\*}"
done
is "$(plan '' '' wal/a.c)" "$first wal/a.lo" "an excluded source is compiled alone"

# by_callers BODY_OF_SDB_A SIGNATURE_IN_B BODY_IN_B
by_callers()
{
    plan "void sdb_a(void)\n{\n    $1\n}" "void $2\n{\n    $3\n}" '' --by-callers
}

is "$(by_callers 'sdb__b();' 'sdb__b(void)' '')" $first "a helper shares the unit of its caller"
is "$(by_callers 'sdb_b();' 'sdb_b(void)' 'sdb_a();')" $first "so do sources that call each other"
is "$(by_callers 'sdb_b();' 'sdb_b(void)' '')" "$first $second" \
    "a public function is kept apart from a caller that it does not need"
is "$(by_callers '/* sdb__b(); */' 'sdb__b(void)' '')" "$first $second" "a comment is no call"
done_testing
