#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# step_runner.sh: AREA selects the right tests, and run-steps.sh counts and keeps each failure.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

selected()
{
    sh "$top/build-aux/area.sh" "$1" tests/wal/a tests/index/kv/b tests/index/kv/lsm/c \
        tests/index/btree/d \
        tests/fuzz/fuzz_log suite/tpch tests/unlisted/e | sed 's|.*/||' | paste -s -d ' ' -
}

is "$(selected '')" "a b c d fuzz_log tpch e" "no area selects everything"
is "$(selected wal/)" "a fuzz_log e" "a source folder selects its lines and what no line names"
is "$(selected index)" "b c d fuzz_log e" "a folder includes the folders inside it"
is "$(selected sql-lite-frontend/plan)" "tpch e" "a sub-folder uses the lines of its parent"
is "$(selected tests/index/kv)" "b c" "a test folder selects its own tests"
for area in nowhere .git; do
    run sh "$top/build-aux/area.sh" $area tests/wal/a
    is "$status:$out" 2: "AREA=$area is an error"
done

quickly_selected()
{
    sh "$top/build-aux/area.sh" --quick 'tests/wal/long tests/index/kv/lsm/long' "$1" tests/wal/a \
        tests/wal/long tests/index/kv/lsm/long tests/index/kv/lsm/b tests/index/kv/test_c \
        tests/sql/plan/d tests/sql/func/e check-node | sed 's|tests/||' | paste -s -d ' ' -
}

is "$(quickly_selected wal/)" "wal/a wal/long" "QUICK selects a folder's own tests, long ones too"
is "$(quickly_selected sql-lite-frontend/plan/select)" sql/plan/d "or those of its nearest parent"
is "$(quickly_selected index)" "index/kv/lsm/b index/kv/test_c" "inner folders add short tests"
is "$(quickly_selected tests/index/kv)" "index/kv/lsm/b index/kv/test_c" "so do inner test folders"
is "$(quickly_selected bindings/node/src)" check-node "an item can be a make target"
for area in '' nowhere; do
    run sh "$top/build-aux/area.sh" --quick '' "$area" tests/wal/a
    is "$status:$out" 2: "QUICK with AREA='$area' is an error"
done
is "$(sed '/^#/d' "$top/LAYERS" | xargs -n 1 sh "$top/build-aux/area.sh" 2>&1)" "" \
    "each source folder has a quick selection"
is "$(sh "$top/build-aux/area.sh" docs tests/examples/a tests/wal/b)" tests/examples/a \
    "the wide selection includes the quick one"

# unknown_tests: prints the prefixes on the standard input that begin the name of no file of tests.
unknown_tests()
{
    tr ' ' '\n' | grep / | while read -r prefix; do
        set -- "$top/tests/$prefix"*
        [ -e "$1" ] || echo "$prefix"
    done
}

is "$(sed -n 's/^[^#].*|//p' "$top/tests/quick-areas" | unknown_tests)" "" \
    "tests/quick-areas names only tests that exist"
is "$(sed -n '/^LONG_/,/)$/{s/.*tests\/,//;s/)$//;p;}' "$top/tests/selection.am" | unknown_tests)" \
    "" "so does tests/selection.am"

mkdir -p fake/tests
cat >fake/Makefile <<'END'
lint: ; @true
check-clang: ; @false
mutants: ; @echo 'ok - a'; echo 'not ok - b'; echo 'ok 3 # SKIP c'; false
fuzz-smoke: ; @echo 'ok - a'; false
area-tests: ; @true
check-tsan: ; @test '$(SANITIZER_GOAL)' = sample-tests || sleep 0.2; echo $(SANITIZER_GOAL) >>order
check-package: ; @sh distcheck.sh
site: ; @rm -rf package
list-tests: ; @echo tests/stale
END
# The pause lets the logs be newer than the step, whatever the resolution of file times.
cat >fake/distcheck.sh <<'END'
sleep 0.1
mkdir -p package && cd package || exit
echo cause >bad.log && echo ':global-test-result: FAIL' >bad.trs
echo fine >good.log && echo ':global-test-result: PASS' >good.trs
echo started >killed.log
test -e ../repaired
END
echo '100%: Checks: 5, Failures: 0, Errors: 0' >fake/tests/stale.log
echo ':global-test-result: PASS' >fake/tests/stale.trs

# steps STEP...: prints the exit status and the last line.
steps()
{
    run sh "$top/build-aux/run-steps.sh" fake logs "$@"
    echo "$status:$(printf '%s\n' "$out" | tail -n 1)"
}

is "$(steps lint)" "0:1 passed, 0 failed" "a step that succeeds counts once"
is "$(steps clang lint)" "1:1 passed, 1 failed" "the run continues after a failed step"
is "$(steps idle:clang lint)" "1:1 passed, 1 failed" "a step in the background is counted"
steps idle:tsan-build lint tsan-sample >/dev/null
is "$(paste -s -d ' ' fake/order)" "sample-programs sample-tests" "a step waits for its build"
is "$(steps mutants)" "1:1 passed, 1 failed" "TAP lines are counted, except skipped ones"
is "$(steps fuzz)" "1:1 passed, 1 failed" "a bad exit status counts without a failing TAP line"
is "$(steps tests)" "1:0 passed, 1 failed" "the log of an earlier run is not a pass"
is "$(steps misspelled)" "1:0 passed, 1 failed" "an unknown step fails"

steps distcheck site >/dev/null
steps site >/dev/null
ok "a later step removes the folder of a failed one" test ! -e fake/package
is "$(find logs/distcheck.failed -type f | sort | xargs cat | paste -s -d ' ' -)" "cause started" \
    "the logs of its failed and unfinished tests are kept"
: >fake/repaired
is "$(steps distcheck)" "0:1 passed, 0 failed" "the step passes the next time"
ok "and its old logs are removed" test ! -e logs/distcheck.failed
done_testing
