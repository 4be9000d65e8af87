#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# check.sh [PART...]: tests the files of `make windows` under Wine. README.md lists the parts.
# shellcheck disable=SC2317 # the parts are called by name
make_flags=${MAKEFLAGS:-}
. "${srcdir:-.}/tests/infra/package/common.sh"
. "${top:?}/tests/engine/platform/interchange.sh"
here=$top/tests/engine/platform/windows variant=${build:?}/windows.dir
jobs=$(getconf _NPROCESSORS_ONLN)
suites=${SDB_SUITES:-$top/../shared/suites}
export WINEPREFIX="${work:?}/wine" WINEDEBUG=-all WINEDLLOVERRIDES='mscoree=;mshtml='
export srcdir="$top" builddir=. CK_FORK=no LC_ALL=C.UTF-8 AWS_EC2_METADATA_DISABLED=true
test_path="Z:$variant/bin;Z:$(dirname "$(x86_64-w64-mingw32-gcc-win32 \
    -print-file-name=libwinpthread-1.dll)")"

# A server that a program starts ends as soon as it is idle, and can then drop the next program.
keep_server()
{
    wineserver -p600 </dev/null >/dev/null 2>&1
    return 0
}

make_in_variant()
{
    MAKEFLAGS=$make_flags "${MAKE:-make}" -s --no-print-directory -C "$variant" -j"$jobs" "$@" &&
        keep_server
}

# wrap NAME PROGRAM: writes a script that runs it.
wrap()
{
    mkdir -p "$(dirname "$1")"
    printf '#!/bin/sh\nWINEPATH="%s" exec wine "%s" "$@"\n' "$test_path" "$2" >"$1"
    chmod +x "$1"
}

# judge FILE: makes one claim for each program in the output of run_test.sh.
judge()
{
    tr -d '\r' <"$1" | tee -a "$work/results" >"$work/judged"
    programs=$(cut -d' ' -f1 "$work/judged" | awk '!seen[$0]++')
    for program in $programs; do
        passed=$(awk -v p="$program" '$1 == p && $2 == "pass" { n += $3 } END { print n + 0 }' \
            "$work/judged")
        is "$(grep "^$program fail " "$work/judged")" '' "$program: $passed cases"
        grep "^$program skip " "$work/judged" | sort -u | sed 's/^[^ ]* skip/#   skipped/'
    done
}

part_programs()
{
    tests=$(make_in_variant list-tests | tr ' ' '\n' | sed 's/\.exe$//' | grep -v '\.')
    # shellcheck disable=SC2046 # a list
    must "the C tests build" make_in_variant \
        $(echo "$tests" | grep -vxFf "$here/skipped.txt" | sed 's/$/.exe/')
    echo "$tests" | WINEPATH=$test_path env -C "$variant" xargs -P "$jobs" -n 1 \
        sh "$here/run_test.sh" >results.part 2>&1
    judge results.part
}

part_kills()
{
    must "the killer builds" make_in_variant tests/engine/platform/windows/kills.exe
    wrap kills "$variant/tests/engine/platform/windows/kills.exe"
    run ./kills killed.sdb "${KILLS:-200}"
    is "${status:?}:${err?}" 0: "${out?}"
    ok "Linux finds that file sound" "$build/sdb" check killed.sdb
}

part_files()
{
    must "compat_tool builds" make_in_variant tests/compat/compat_tool.exe
    wrap other/sdb "$variant/bin/sdb.exe"
    wrap other/tests/compat/compat_tool "$variant/tests/compat/compat_tool.exe"
    ok "Windows uses the files of Linux" exchange "$build" "$work/other"
    ok "Linux uses the files of Windows" exchange "$work/other" "$build"
}

part_corpus()
{
    must "the runners build" make_in_variant tests/compat/sql_runner.exe tests/sql/check_slt.exe
    wrap sql_runner "$variant/tests/compat/sql_runner.exe"
    wrap sdb "$variant/bin/sdb.exe"
    wrap check_slt "$variant/tests/sql/check_slt.exe"
    # PRAGMA mmap_size still has no effect here.
    /usr/bin/python3 -B "$top/tests/compat/corpus/corpus.py" sql "$work/sql_runner" \
        --sdb "$work/sdb" --unchanged setting/mmap_size/values >log 2>&1
    is $? 0 "the corpus gets the recorded answers"
    sed 's/^/# /' log
    [ -f "$suites/sql/slt-dev.tar.zst" ] || { skip "sqllogictest is not in $suites" && return; }
    STRIDE=16 sh "$top/tests/sql/suite.sh" ./check_slt "$suites/sql/slt-dev.tar.zst" >log 2>&1
    is $? 0 "the sample of sqllogictest passes"
    grep -v '^ok ' log | tail -n 20 | sed 's/^#* */# /'
}

# It uses only the zip file, and nothing on the PATH.
part_archive()
{
    python3 -m zipfile -e "$variant"/dist/*.zip unpacked
    cd unpacked/sdb-* || exit 1
    sdb='wine bin/sdb.exe'
    is "$($sdb 'Données 𠮷.sdb' "CREATE TABLE t AS SELECT 'é𠮷' AS a; SELECT a FROM t")" é𠮷 \
        "arguments, names and output are Unicode"
    is "$("$build/sdb" 'Données 𠮷.sdb' 'SELECT hex(a) FROM t')" C3A9F0A0AEB7 "the text is UTF-8"
    is "$(printf "SELECT hex('\032\r\n'), char(10, 13)" | $sdb :memory: | od -An -tx1 | xargs)" \
        "$(printf "SELECT hex('\032\r\n'), char(10, 13)" | "$build/sdb" :memory: | od -An -tx1 |
            xargs)" "pipes carry bytes unchanged"
    query="SELECT time_bucket('1 day', '2026-07-01 12:00', 'Asia/Kathmandu'), 'é' REGEXP '^\\w\$'"
    is "$($sdb :memory: "$query")" "$("$build/sdb" :memory: "$query")" "time zones and REGEXP work"
    for format in xlsx parquet jsonl; do
        is "$($sdb 'Données 𠮷.sdb' "COPY t TO '.\\é.$format'; SELECT a FROM 'É.$format'" \
            2>&1 | tail -n 1)" é𠮷 "a table goes to $format and back"
    done
    mkdir -p 'd/year=2024' && printf 'a\r\n1\r\n' >d/year=2024/sales.csv
    : >d/notes.txt
    is "$($sdb :memory: "SELECT sales.a, year FROM 'd\\*\\sales.csv'" 2>&1)" '1|2024' \
        "a pattern with backslashes gives a table's name and its partition"
    $sdb :memory: '.shell mkdir "made here"' </dev/null
    ok ".shell passes a quoted word to cmd.exe" test -d 'made here'
    $sdb export 'Données 𠮷.sdb' t.sqlite >/dev/null 2>&1 && $sdb import back.sdb t.sqlite >/dev/null
    is "$($sdb back.sdb 'SELECT a FROM t' 2>&1)" é𠮷 "a table goes to SQLite and back"
    for pair in 'sdb:examples/01-hello.c:hello, alice' \
        'sqlite3:tests/infra/package/cmake/uses_sqlite3.c:42'; do
        library=${pair%%:*} source=${pair#*:}
        x86_64-w64-mingw32-gcc-win32 -Iinclude -I"$variant/libraries/include" \
            -o "bin/uses_$library.exe" "$top/${source%%:*}" "lib/$library.lib"
        is "$(wine "bin/uses_$library.exe" | tr -d '\r')" "${pair##*:}" "$library.dll can be linked"
    done
    for header in include/sdb/*.h; do echo "#include <${header#include/}>"; done >all.c
    for language in c c++; do
        ok "the headers suit MSVC's $language" clang --driver-mode=cl --target=x86_64-windows-msvc \
            /Zs /W4 /WX /Iinclude /clang:-ffreestanding -Xclang -x -Xclang "$language" all.c
    done
    cd "$work" || exit 1
}

part_amalgamation()
{
    must "the single C file is generated" "${MAKE:-make}" -s -C "$build" amalgamation
    must "it compiles" x86_64-w64-mingw32-gcc-win32 -D_UCRT -mno-ms-bitfields \
        -Wa,-muse-unaligned-vector-move -I"$build/amalgamation.dir" -I"$variant/libraries/include" \
        -o single.exe "$top/examples/15-sql.c" "$build/amalgamation.dir/sdb.c" \
        -L"$variant/libraries/lib" -lzstd -llz4 -lxxhash -lntdll -lbcrypt
    like "$(wine single.exe)" 'ann has 70*' "its program runs"
}

part_python()
{
    python3 -m zipfile -e "$variant"/dist/*.whl site
    for file in "$top"/bindings/python/tests/test_*.py; do
        PYTHONPATH="Z:$work/site" PYTHONUTF8=1 WINEPATH="Z:$variant/conda/Library/bin" \
            timeout -k 5 300 wine "$variant/conda/python.exe" -B "$here/run_unittest.py" "Z:$file" \
            </dev/null 2>&1 | tee python.log | grep "^${file##*/} " ||
            echo "${file##*/} fail all: $(tail -n 1 python.log)"
    done >results.part
    judge results.part
}

part_node()
{
    mkdir -p node/node_modules && cd node || exit 1
    tar -xzf "$variant"/dist/*.tgz && mv package node_modules/sdb
    cp -R "$top/bindings/node/test" "$top/bindings/node/examples" . && chmod -R u+w test
    cp "$top/bindings/wasm/test/skip.js" test
    sed -n 's/^node //p' "$here/skipped.txt" >test/skipped.txt
    for group in tools drizzle; do
        must "npm installs the $group" sh "$top/bindings/node/install-tools.sh" "$build" "$group"
    done
    ln -s "$build/node-drizzle/node_modules/drizzle-orm" node_modules
    for file in test/*.test.js; do
        name=${file##*/}
        # Node.js cannot use the pipes and files of a Linux shell.
        WINEPATH="Z:$variant/conda" NODE_PATH="Z:$build/node-tools/node_modules" timeout -k 5 300 \
            wine cmd /c "node --expose-gc -r ./test/skip.js $file <NUL >$name.log 2>&1" \
            </dev/null || echo "$name fail exit status $?"
        awk -v file="$name" '{ sub(/\r/, "") }
            FILENAME ~ /skipped.txt$/ { if (/^# /) why = substr($0, 3); else whys[$0] = why; next }
            /^(not )?ok / { name = $0; sub(/^[^-]*- /, "", name); sub(/ # SKIP.*/, "", name) }
            /^not ok / { print file " fail " name }
            /^ok .*# SKIP/ { sub(/.*# SKIP ?/, "")
                print file, "skip", name ": " $0 whys["node " name]; next }
            /^ok / { print file " pass 1" }' "$here/skipped.txt" "$name.log"
    done >../results.part
    cd "$work" || exit 1
    judge results.part
}

mkdir "$WINEPREFIX" && keep_server
must "Wine starts" sh -c 'wine winecfg -v win10 >/dev/null 2>&1'
: >results
[ $# -gt 0 ] || set -- archive programs kills files corpus amalgamation python node
for part; do "part_$part"; done
wineserver -k
awk '$2 == "pass" { passed += $3 } $2 == "fail" { failed++ }
    $2 == "skip" && !seen[$0]++ { skipped++ }
    END { printf "# under Wine, cases of the C tests and the packages: "
          printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped }' results
done_testing
