#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# archive_s3.sh: sdb serve --archive s3://..., replicas and sdb restore, against MinIO.
. "${srcdir:-.}/tests/lib/tap.sh"

check()
{
    python_check "$1" tests/services/replication/archive/archive_checks.py "$2"
}

# shellcheck disable=SC2317
minio()
{
    builddir=$build sh "$top/build-aux/test-servers.sh" "$1" s3 "$work/minio"
}

for feature in HAVE_CURL HAVE_EXPAT WITH_SERVER; do
    grep -q "define $feature 1" "$build/config.h" && test -x /usr/bin/python3 && continue
    skip "needs python3, and a build with libcurl, expat and the server"
    done_testing
done

run "$sdb" serve t.sdb --follow
like "$status $err" "2 *require --archive s3://*" "--follow needs an archive"
run "$sdb" restore s3://bucket/db t.sdb --force
like "$status $err" "2 *creates a new file*" "a restore from S3 replaces no file"
run "$sdb" archive list s3://bucket/db --commits
like "$status $err" "2 *only for an archive folder*" "an S3 archive does not list its commits"
check "a folder and its follower are as private as the database" permissions

run minio start
if [ "$status" -eq 77 ]; then
    skip "$err"
    done_testing
fi
is "$status$err" 0 "MinIO starts" || done_testing
trap 'minio stop; tap_end' EXIT
eval "$out"

check "a writer ships, a replica follows and takes over, and the archive restores" life_cycle
check "errors name the store and no secret" errors
if [ "${SDB_TEST_FULL:-}" = 1 ]; then
    check "after each of 50 kills during uploads, a restore has a whole prefix" kills
    check "with a frozen store, commits go on up to the backlog" frozen_store
    check "of two writers that race, exactly one wins" races
    check "every data model reaches a replica and a restore" models
    if /usr/bin/python3 -c 'import selenium' 2>/dev/null && command -v chromedriver >/dev/null; then
        check "the console shows the archive" console
    else
        skip "needs selenium and chromedriver"
    fi
fi
done_testing
