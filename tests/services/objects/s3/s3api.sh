#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# s3api.sh: the S3 API of real servers. SDB_TEST_FULL=1 adds the clients that are installed.
. "${srcdir:-.}/tests/lib/tap.sh"

# real_client NAME COMMAND...: the command succeeds if the client is installed.
real_client()
{
    client=$1
    shift
    if "$@" >/dev/null 2>&1; then
        python_check "$client round-trips a folder and a large file" \
            tests/services/objects/s3/s3_real_clients.py "$client"
        python_check "$client does so over TLS" tests/services/objects/s3/s3_real_clients.py \
            "$client-tls"
    else
        skip "the client $client is not installed"
    fi
}

if ! grep -q "define HAVE_EXPAT 1" "$build/config.h"; then
    skip "built without expat"
    done_testing
fi
script=tests/services/objects/s3/s3_protocol.py
python_check "operations, signatures, checksums, ACLs, bad input and a restart" $script alone
python_check "a follower passes writes to the leader, and every node reads them" $script cluster
python_check "keys outlast two replacements of the cluster secret" $script rotation
python_check "the old secret brings back the keys of a database" $script lost_secret
python_check "a copy onto itself must change something" $script self_copy
policies=tests/services/objects/s3/s3_policies.py forms=tests/services/objects/s3/s3_forms.py
python_check "bucket policies allow and deny, and survive a backup and a dump" $policies policies
python_check "every node applies a policy to the client's own address" $policies policy_cluster
python_check "a form is stored only as its signed policy allows" $forms forms
if /usr/bin/python3 -c 'import boto3' 2>/dev/null; then
    python_check "the default presigned URLs and forms of boto3 work" $forms boto3_defaults
else
    skip "boto3 is not installed"
fi
if grep -q "define HAVE_CURL 1" "$build/config.h"; then
    python_check "sdb archives a database to its own S3 API, and restores it" $script archive
fi
if [ "${SDB_TEST_FULL:-}" = 1 ]; then
    python_check "a copy to another class is written outside its transaction" $script copies
    python_check "a drive that restarts during a write is not part of its quorum" $script power
    python_check "keys and drives work on a replica, and after its promotion" $script replica
    if grep -q "define HAVE_ISAL 1" "$build/config.h"; then
        python_check "storage classes select erasure coding, which survives 3 losses" $script drives
    fi
    # The memory of a sanitized server says nothing, so a smaller file will do.
    if grep -q '^MODE_CFLAGS = .*-fsanitize=' "$build/Makefile"; then export SDB_TEST_S3_MIB=32; fi
    export NODE_PATH="$build/clients/node_modules:$top/build/clients/node_modules"
    real_client awscli command -v aws
    real_client rclone command -v rclone
    real_client boto3 /usr/bin/python3 -c 'import boto3'
    real_client javascript node -e 'require.resolve("@aws-sdk/client-s3")'
    [ ! -f "$work/memory" ] || cat "$work/memory"
fi
done_testing
