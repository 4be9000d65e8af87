#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# encrypted_stores.sh: the search for a marker in real MinIO and Ceph. It needs SDB_TEST_FULL=1.
. "${srcdir:-.}/tests/lib/tap.sh"

check()
{
    python_check "$1" tests/engine/crypto/encrypted_clusters.py "$2"
}

# shellcheck disable=SC2317
server()
{
    builddir=$build sh "$top/build-aux/test-servers.sh" "$1" "$2" "$work/servers"
}

# start SERVER MACRO...: false, after a skip, if the machine lacks the server or the build a macro.
start()
{
    name=$1
    shift
    for macro in WITH_SERVER "$@"; do
        grep -q "define $macro 1" "$build/config.h" || { skip "needs $macro"; return 1; }
    done
    run server start "$name"
    [ "$status" -ne 77 ] || { skip "$err"; return 1; }
    is "$status$err" 0 "the $name server starts"
    [ "$status" -eq 0 ] && eval "$out"
}

if [ "${SDB_TEST_FULL:-}" != 1 ] || ! [ -x /usr/bin/python3 ]; then
    skip "needs SDB_TEST_FULL=1 and python3"
    done_testing
fi
trap 'server stop s3; server stop ceph; tap_end' EXIT
if start s3 HAVE_CURL HAVE_EXPAT; then
    check "no object of an archive has the marker, and it restores" s3_archive
    check "nor has a cluster's archive, across leaders and a new passphrase" s3_cluster
fi
if start ceph HAVE_RADOS; then
    check "no object in Ceph has the marker" ceph
fi
done_testing
