#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# step_runner.sh: AREA selects the right tests, and run-steps.sh counts every kind of failure.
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
for area in nowhere docs; do
    run sh "$top/build-aux/area.sh" $area tests/wal/a
    is "$status:$out" 2: "AREA=$area is an error"
done

mkdir -p fake/tests
cat >fake/Makefile <<'END'
lint: ; @true
check-clang: ; @false
mutants: ; @echo 'ok - a'; echo 'not ok - b'; echo 'ok 3 # SKIP c'; false
fuzz-smoke: ; @echo 'ok - a'; false
check-area: ; @true
check-tsan: ; @test -z '$(TSAN_GOAL)' || sleep 0.2; echo '$(or $(TSAN_GOAL),run)' >>order
check-asan: ; @echo '[$(LONG_TESTS)]' >>selections
list-tests: ; @echo tests/stale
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
steps idle:tsan-build lint tsan >/dev/null
is "$(paste -s -d ' ' fake/order)" "thread-tests run" "a step waits for its build in the background"
LONG_TESTS=skip steps asan-long asan >/dev/null
is "$(paste -s -d ' ' fake/selections)" "[only] [skip]" "only a long step selects the long tests"
is "$(steps mutants)" "1:1 passed, 1 failed" "TAP lines are counted, except skipped ones"
is "$(steps fuzz)" "1:1 passed, 1 failed" "a bad exit status counts without a failing TAP line"
is "$(steps tests)" "1:0 passed, 1 failed" "the log of an earlier run is not a pass"
is "$(steps misspelled)" "1:0 passed, 1 failed" "an unknown step fails"
done_testing
