#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# extension.sh: an extension that was compiled for SQLite loads into the drop-in library.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if ! cc -shared -fPIC -o libTwice2.so "$top/tests/sql/sqlite3/extension_fixture.c" 2>/dev/null; then
    skip "there is no compiler or no sqlite3ext.h"
    done_testing
fi
run "$sdb" shell.sdb '.load ./libTwice2' 'CREATE TABLE t AS SELECT twice(4) AS a' 'SELECT a FROM t'
case $err in
*".load needs"*) skip "$err" ;;
*)
    is "$status:$out" "0:8 main" "the shell loads it"
    run "$sdb" shell.sdb '.load ./libTwice2 failing_init'
    like "$status:$err" "1:*not today" "and reports a failure"
    run "$sdb" shell.sdb '.load ./libTwice2' '.open other.sdb' 'SELECT twice(1)'
    like "$status:$err" "1:*no such function*" ".open unloads it"
    ;;
esac
# shellcheck source=tests/sql/sqlite3/shim.sh
. "$top/tests/sql/sqlite3/shim.sh"
if ! python3 -c 'import sqlite3; sqlite3.Connection.load_extension' 2>/dev/null; then
    skip "there is no Python that can load extensions"
    done_testing
fi
cat >program.py <<'END'
import sqlite3
def attempt(call):
    try: print(call())
    except sqlite3.OperationalError as error: print(error)
def connect():
    global c
    c = sqlite3.connect(":memory:")
def sql(text): attempt(lambda: c.execute(text).fetchone()[0])
connect()
attempt(lambda: c.load_extension("./libTwice2"))
c.enable_load_extension(True)
attempt(lambda: c.load_extension("./absent"))
c.load_extension("./libTwice2")
sql("SELECT twice(21)")
connect()
c.enable_load_extension(True)
sql("SELECT load_extension('./libTwice2.so', 'failing_init')")
c.execute("CREATE VIEW v AS SELECT load_extension('./libTwice2.so')")
sql("SELECT * FROM v")
sql("SELECT load_extension('./libTwice2.so')")
c.enable_load_extension(False)
sql("SELECT load_extension('./libTwice2.so')")
sql("SELECT twice(1)")
END
run python3 program.py
like "$status:$out" "0:not authorized
*absent.so*
42 main
*" "the C call loads it, once that is enabled"
like "$out" "*
error during initialization: not today
unsafe use of load_extension()
None
not authorized
2 main" "and so does the SQL function, but not from a view"
done_testing
