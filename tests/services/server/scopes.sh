#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# scopes.sh: scoped tokens. SDB_EARLIER may name the sdb program of a release without them.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/server/scopes_walk.py
python_check "every route, command and function refuses another scope" $script alone
python_check "the same through a follower" $script follower
script=tests/services/server/scopes.py
python_check "creating, listing and revoking" $script lifecycle
python_check "views, triggers, foreign keys and virtual tables" $script sql
python_check "the maintenance of a view quotes nothing outside the scope" $script withheld_log
python_check "a definition of a table reads nothing outside the scope" $script definitions
python_check "the stored rows of a view need the grants of their origin" $script stored_rows
python_check "key prefixes over HTTP, SQL, Redis and the change feed" $script keys
python_check "object prefixes over HTTP, SQL and S3" $script objects
python_check "collections, queues, webhooks and topics" $script messaging
python_check "a queue keeps the webhook that a token cannot see" $script hidden_webhook
python_check "a read grant is enough for a source" $script sources
if [ -n "${SDB_EARLIER:-}" ]; then
    python_check "an earlier release refuses a scoped token" $script earlier
else
    skip "SDB_EARLIER is not set"
fi
done_testing
