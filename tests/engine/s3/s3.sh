#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# s3.sh: the S3 client and its users, against a mock store and, if it is installed, MinIO.
. "${srcdir:-.}/tests/lib/tap.sh"

has_feature()
{
    grep -q "define $1 1" "$build/config.h"
}

client()
{
    python_check "$1" tests/engine/s3/client_checks.py "$2" "$build/tests/engine/s3/s3_tool"
}

credentials()
{
    python_check "$1" tests/engine/s3/credential_checks.py "$2" "$build/tests/engine/s3/s3_tool"
}

provider()
{
    python_check "$1" tests/engine/s3/provider_checks.py "$2" "$build/tests/engine/s3/s3_tool"
}

query()
{
    python_check "$1" tests/engine/s3/query_checks.py "$2"
}

# shellcheck disable=SC2317 # called through run and trap
servers()
{
    builddir=$build sh "$top/build-aux/test-servers.sh" "$1" s3 "$work/servers"
}

if ! has_feature HAVE_CURL || ! has_feature HAVE_EXPAT; then
    run "$sdb" :memory: "SELECT * FROM 's3://bucket/t.parquet'"
    like "$err" "*this build of sdb was made without it*" "says that the build has no S3"
    done_testing
fi
if ! test -x /usr/bin/python3; then
    skip "needs python3"
    done_testing
fi

client "transient failures are retried, and a retry recognizes its own write" retries
client "outages end in a timeout, an open breaker or a cancellation" outages
client "a bad reply is an error that names the object and no secret" bad_replies
client "settings come from the environment and the profile files" settings
if command -v openssl >/dev/null; then
    client "the store's certificate is verified" tls
else
    skip "needs openssl"
fi
credentials "the profile files are read again when their keys are rejected" files
credentials "credential_process is run, and run again before its keys expire" process
credentials "a web identity token is exchanged at STS" web_identity
credentials "a container's agent gives keys" container
credentials "an instance gives keys through IMDSv2, unless that is disabled" instance
credentials "each setup has its identity, and SDB_S3_COMPATIBILITY is refused" setups
if /usr/bin/python3 -c 'import botocore' 2>/dev/null; then
    for check in identities metadata_versions hosts; do
        python_check "the client agrees with botocore: $check" \
            tests/engine/s3/botocore_checks.py $check "$build/tests/engine/s3/s3_tool"
    done
else
    skip "needs python3-botocore"
fi
provider "the region, the clock and a need for Content-MD5 are learned from refusals" corrections
provider "throttling is outlasted" throttling
provider "encryption, the storage class and requester pays are sent where they belong" headers
provider "R2 gets equal parts" r2
provider "GCS gets its own preconditions, also for an upload in parts" gcs
query "read_parquet fetches only the row groups and columns that it needs" pruning
query "patterns match keys as they match files" patterns
query "a missing, damaged or replaced object fails the query" failures
query "a failed export leaves no object and no parts" failed_exports
if has_feature WITH_SERVER; then
    query "SQL from the network does not reach S3" network_sql
fi

run servers start
if [ "$status" -eq 77 ]; then
    skip "$err"
    query "exports are imported and queried again" round_trips
elif is "$status$err" 0 "MinIO starts"; then
    trap 'servers stop; tap_end' EXIT
    eval "$out"
    client "every operation works on MinIO" real_store
    query "exports to MinIO are imported and queried again" real_round_trips
fi
done_testing
