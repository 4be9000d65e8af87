#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# readme.sh: the commands and the C program in the README's "Five minutes" work as written.
. "${srcdir:-.}/tests/lib/tap.sh"

# block LANGUAGE NUMBER: the lines of that fenced block in the section
block()
{
    awk -v fence="\`\`\`$1" -v wanted="$2" '
        /^## / { in_section = $0 == "## Five minutes" }
        /^```$/ { printing = 0 }
        printing { print }
        in_section && $0 == fence && ++seen == wanted { printing = 1 }' "$top/README.md"
}

# ./build/sdb is the program under test. Only the size of the benchmark is reduced.
mkdir build
cat >build/sdb <<END
#!/bin/sh
[ "\$1" != bench ] || set -- "\$@" --num 200
exec "$sdb" "\$@"
END
chmod +x build/sdb

block sh 1 >commands
ok "the README has commands" test "$(wc -l <commands)" -ge 5
ok "they read no file that a fresh machine may lack" test -z "$(grep ' /[a-z]' commands)"
: >printed
while read -r command; do
    run sh -c "$command"
    is "$status:$err" 0: "$(printf '%s' "${command%%  #*}" | tr -d '\134')"
    echo "$out" >>printed
done <commands
like "$(cat printed)" '*{"age": 31}*imported 3 rows*zebra*zebu*1|x*sound*backed up*' \
    "they print what was stored"

mode=$(sed -n 's/^MODE_CFLAGS = *//p' "$build/Makefile")
if [ -n "$mode" ] || [ ! -e "$build/.libs/libsdb.so" ]; then
    skip "the C program needs a shared library without instrumentation"
    done_testing
fi
# This build's sdb.pc, pointed at the build tree. examples.sh tests the installed one.
sed -e "s|^libdir=.*|libdir=$build/.libs|" -e "s|^includedir=.*|includedir=$top/include|" \
    "$build/sdb.pc" >sdb.pc
block c 1 >hello.c
block sh 2 >compile.sh
rm my.sdb
run env PKG_CONFIG_PATH="$work:${PKG_CONFIG_PATH:-}" \
    LD_LIBRARY_PATH="$build/.libs${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}" sh -e compile.sh
is "$status:$err" 0: "the C program compiles without a warning, and runs"
is "$("$sdb" kv get my.sdb users alice)" 31 "it stores its value"
done_testing
