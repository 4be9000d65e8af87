#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# archive_bench.sh SOURCE_TREE: runs archive_bench against a MinIO of its own, in the build folder.
set -u
export AWS_EC2_METADATA_DISABLED=true
servers=$1/build-aux/test-servers.sh
work=$(mktemp -d "${builddir:?}/archive-bench.XXXXXX") || exit 1
trap 'sh "$servers" stop s3 "$work"; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

settings=$(sh "$servers" start s3 "$work")
case $? in
0) eval "$settings" ;;
77) echo "S3 archive: skipped, MinIO is not installed" && exit 0 ;;
*) exit 1 ;;
esac
cd "$work" && "$builddir/bench/services/replication/archive/archive_bench" \
    "s3://$SDB_TEST_S3_BUCKET"
