#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# jobs_server.sh: the scheduler in real servers, with a mock endpoint on loopback.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/messaging/scheduler/jobs_server.py
python_check "routes, roles, restricted SQL, HTTP jobs and sdb jobs" $script api
python_check "backups, maintenance, and SQL that does not parse" $script tasks
python_check "jobs with the same SQL see new values and schemas" $script repeated_sql
python_check "each occurrence runs once while leaders are killed and paused" $script failover
if has_ipv6_loopback; then
    python_check "jobs, sagas and probes try the next allowed address, and send a request once" \
        tests/services/messaging/scheduler/address_fallback.py fallback
else
    skip "this machine has no IPv6 loopback address"
fi
done_testing
