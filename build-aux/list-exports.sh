#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# list-exports.sh VERSION 'ARCHIVES' 'USERS': prints the linker's version script for libsdb.
#
# The public functions have no symbol version. The internal ones (sdb__*) that USERS call, which are
# libsdb-server and the sdb program, are not part of the ABI. Their symbol version names the
# release, so that the loader refuses a library from another one. The functions of the debug level,
# of the platform, of warning lists, and for options, settings, priority, waits, readers and mapped
# reads are exported in the same way, for the tests and the SQLite drop-in.
set -eu
echo "SDB_PRIVATE_$1 {"
# shellcheck disable=SC2086 # the arguments and $NM are lists
{
    ${NM:-nm} -u $3
    ${NM:-nm} -g --defined-only $2
} | awk '
    $1 == "U" { wanted[$2] = 1 }
    $2 == "T" && $3 ~ /^sdb__(invariant|os)_/ { wanted[$3] = 1 }
    $2 == "T" && $3 ~ /^sdb__warnings_(collect|clear)$/ { wanted[$3] = 1 }
    $2 == "T" && $3 ~ /^sdb__(removed_setting_check|real_as_sqlite)$/ { wanted[$3] = 1 }
    $2 == "T" && $3 ~ /^sdb__(contention_request|priority_await_before_lock)$/ { wanted[$3] = 1 }
    $2 == "T" && $3 ~ /^sdb__(sql_(version|is_in_begin|run_begin)|stmt_(values|is_on_only_row))$/ {
        wanted[$3] = 1
    }
    $2 == "T" && $3 ~ /^sdb__(share_lock_at_once|txn_has_priority|db_options)$/ { wanted[$3] = 1 }
    $2 == "T" && $3 == "sdb__sql_set_write_turn" { wanted[$3] = 1 }
    $2 == "T" && $3 ~ /^sdb__stmt_(returns_messages|check_may_drop_rows|withhold_rows)$/ {
        wanted[$3] = 1
    }
    $2 == "T" && $3 == "sdb__log_archive_ignore" { wanted[$3] = 1 }
    $2 == "T" && $3 ~ /^sdb__(wait_(observe|check)$|reader_profile_|name_guard_)/ { wanted[$3] = 1 }
    $2 == "T" && $3 ~ /^sdb__(sql_has_(readers|stale_read)$|file_access_)/ { wanted[$3] = 1 }
    $2 == "T" && $3 ~ /^sdb__mapped_reads_(suspend|resume)$/ { wanted[$3] = 1 }
    NF == 3 { found = 1 }
    NF == 3 && $3 ~ /^sdb__/ && $3 in wanted { print (count++ ? "" : "global:\n") "    " $3 ";" }
    END { exit !found }'
printf 'local:\n    sdb__*;\n};\n'
