# SPDX-License-Identifier: Apache-2.0
# shim.sh: after tests/lib/tap.sh: has programs find libsdb-sqlite3 where they look for SQLite. A
# build without shared libraries has nothing to test.

library=$build/.libs/libsdb-sqlite3.so
if ! [ -f "$library" ]; then
    skip "there is no shared library in this build"
    done_testing
    exit
fi
mkdir lib
ln -s "$library" lib/libsqlite3.so.0
LD_LIBRARY_PATH=$work/lib:$build/.libs${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}
export LD_LIBRARY_PATH
