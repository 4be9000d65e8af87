#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# check.sh TARBALL: installs the WebAssembly package in an empty project, and tests it in Node.js,
# Chromium and Firefox. `make check-node` lints its JavaScript.
package=$1
. "${srcdir:-.}/tests/infra/package/common.sh"
tests=${top:?}/bindings/wasm/test
suites=${SDB_SUITES:-$top/../shared/suites}
export SDB="${build:?}/sdb" KILLED_TABS="${KILLED_TABS:-100}"
export NODE_PATH="$build/node-browser/node_modules:$build/node-tools/node_modules"

# run_tests FILE...
run_tests()
{
    for file; do
        ${runner:-} timeout -k 10 1800 node --expose-gc --require ./test/skip.js "$file" >log 2>&1
        status=$? skipped=$(grep -c '# SKIP' log)
        name=$file${SDB_BROWSER:+ in $SDB_BROWSER}
        is $status 0 "$name: $(($(grep -c '^ok ' log) - skipped)) cases, $skipped skipped"
        [ $status -eq 0 ] || sed 's/^/# /' log
        grep '^# .* tabs killed' log
    done
}

# offline COMMAND...: runs it in a network namespace that has only loopback.
offline()
{
    unshare --map-root-user --net sh -c 'ip link set lo up && exec "$@"' sh "$@"
}

# wrap PROGRAM: writes a script of the same name that runs it.
wrap()
{
    printf '#!/bin/sh\nexec node "%s" "%s" "$@"\n' "$tests/run_program.js" \
        "$build/wasm.dir/$1.wasm" >"${1##*/}"
    chmod +x "${1##*/}"
}

for group in tools browser; do
    must "the $group group is installed" sh "$top/bindings/node/install-tools.sh" "$build" $group
done
echo '{}' >package.json
must "npm installs the package under the name sdb" \
    npm install --no-audit --no-fund --offline --cache "${work:?}/cache" "sdb@file:$package"
for name in emscripten musl compiler-rt libcxx libcxxabi; do
    ok "it has the notice of $name" grep -qi copyright node_modules/sdb/licenses/$name
done
cp -R "$top/bindings/node/test" "$top/bindings/node/examples" . && chmod -R u+w test examples
rm test/drizzle*.test.js # this package has no sdb/drizzle
export srcdir="$top" # the tests read tests/golden
cp "$tests"/*.js "$tests/skipped.txt" "$top/bindings/wasm/README.md" test
for name in browser vite; do mv test/$name.test.js test/$name.suite.js; done
run_tests test/*.test.js

wrap tests/compat/sql_runner
wrap tests/sql/check_slt
# PRAGMA mmap_size has no effect here.
for replay in "sql $work/sql_runner --unchanged setting/mmap_size/values" "node node_modules"; do
    # shellcheck disable=SC2086 # several words
    /usr/bin/python3 -B "$top/tests/compat/corpus/corpus.py" --sdb "$SDB" $replay >log 2>&1
    is $? 0 "the ${replay%% *} corpus gets the recorded answers"
    sed 's/^/# /' log
done
if [ -f "$suites/sql/slt-dev.tar.zst" ]; then
    STRIDE=16 sh "$top/tests/sql/suite.sh" ./check_slt "$suites/sql/slt-dev.tar.zst" >log 2>&1
    is $? 0 "the sample of sqllogictest passes"
    grep -v '^ok ' log | tail -n 20 | sed 's/^#* */# /'
else
    skip "sqllogictest is not in $suites"
fi

if ! command -v firefox-esr >/dev/null && ! command -v firefox >/dev/null; then
    skip "Firefox is missing; ./bootstrap deps all installs it"
elif ! offline true 2>/dev/null; then
    skip "Firefox needs a network namespace, which unshare and ip cannot make here"
else
    export SDB_BROWSER=firefox
    runner=offline
    run_tests test/*.suite.js
    unset runner
    has_firefox=yes
fi

require chromium
export SDB_BROWSER=chromium
run_tests test/*.suite.js
require mkdocs doxygen mandoc
must "the site is built" sh "$top/build-aux/site/build.sh" site "$work/node_modules/sdb"
node "$tests/try_page.js" site "$SDB" >log 2>&1
status=$?
is $status 0 "the page Try sdb: $(grep -c '^ok ' log) cases"
[ $status -eq 0 ] || sed 's/^/# /' log
if [ -n "${has_firefox:-}" ]; then
    export SDB_BROWSER=firefox SITE="$work/site"
    runner=offline
    run_tests test/try_firefox.js
fi
done_testing
