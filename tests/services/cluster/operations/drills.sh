#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# drills.sh: a cluster is backed up or archived under load, destroyed, and restored.
. "${srcdir:-.}/tests/lib/tap.sh"

# shellcheck disable=SC2317
minio()
{
    builddir=$build sh "$top/build-aux/test-servers.sh" "$1" s3 "$work/minio"
}

run "$sdb" cluster restore missing.backup new.sdb
like "$status:$err" "1:*cannot read missing.backup*" "a missing backup is named"
"$sdb" plain.sdb "CREATE TABLE t(a)"
run "$sdb" cluster restore plain.sdb new.sdb
like "$status:$err" "1:*not a backup of a cluster*sdb restore*" "a database is not such a backup"
run "$sdb" cluster recover new.sdb plain.sdb
like "$status:$err" "1:*not a member*" "nor is it a survivor"
run "$sdb" cluster restore s3://bucket/a new.sdb --until commit:7
like "$status:$err" "2:*must be a time*" "a cluster has no commit numbers"
is "$(echo new.sdb*)" "new.sdb*" "a failure leaves no file"

if ! [ -x /usr/bin/python3 ]; then
    skip "needs python3"
    done_testing
fi

script=tests/services/cluster/operations/backup_scenarios.py
python_check "a backup during transfers restores onto fewer nodes" $script drill
python_check "an abandoned backup leaves no copy behind" $script abandoned
python_check "a backup has the objects on drives" $script drives
python_check "a backup has the keys of every leaderless member" $script leaderless
python_check "the files of several survivors make one cluster" $script survivors

if ! grep -q "define HAVE_CURL 1" "$build/config.h" ||
    ! grep -q "define HAVE_EXPAT 1" "$build/config.h"; then
    skip "needs libcurl and expat"
    done_testing
fi
run minio start
if [ "$status" -eq 77 ]; then
    skip "$err"
    done_testing
fi
is "$status$err" 0 "MinIO starts" || done_testing
trap 'minio stop; tap_end' EXIT
eval "$out"
export AWS_EC2_METADATA_DISABLED=true

python_check "an archive survives its leader, and restores to a time" $script archive
python_check "an archive starts again after a gap, and expires" $script archive_upkeep
python_check "a restore misses the increments before a later full backup" $script archive_end
done_testing
