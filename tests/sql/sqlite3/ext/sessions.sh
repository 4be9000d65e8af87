#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# sessions.sh: the exported symbols, the pre-update hook and changesets, beside the system's SQLite.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"
system_path=${LD_LIBRARY_PATH:-}
# shellcheck source=tests/sql/sqlite3/shim.sh
. "$top/tests/sql/sqlite3/shim.sh"
LD_LIBRARY_PATH=$build/.libs${system_path:+:$system_path}

system=$(python3 -c 'import ctypes
library = ctypes.CDLL("libsqlite3.so.0")
assert library.sqlite3session_create and library.sqlite3_libversion_number() // 1000 == 3040
print(next(line for line in open("/proc/self/maps") if "libsqlite3" in line).split()[-1])' \
    2>/dev/null) || {
    skip "there is no Python, or no SQLite 3.40 with the session extension"
    done_testing
}

# Names such as sqlite3VdbeExec are SQLite's internals, which no header declares.
public_symbols()
{
    nm -D --defined-only "$1" | grep -Eo 'sqlite3[a-z]*_[a-z0-9_]*$' | sort
}

{ public_symbols "$system"; printf 'sqlite3_%s\n' key key_v2 rekey rekey_v2; } | sort -u >theirs
is "$(public_symbols "$library" | comm -13 - theirs)" "" "it exports SQLite's and SQLCipher's calls"
run python3 -B "$top/tests/sql/sqlite3/ext/sessions.py" "$library" "$(test_count 8 500)"
echo "$out" | sed -n '$s/^/# last /p'
is "$status:$err" 0: "changesets are SQLite's, and are exchanged with it"
done_testing
