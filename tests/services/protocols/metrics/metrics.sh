#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# metrics.sh: the routes of InfluxDB and Prometheus; with SDB_TEST_FULL=1, also their own programs.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/protocols/metrics/metrics_protocol.py
python_check "InfluxQL gives the answers of InfluxDB" $script answers
python_check "what InfluxQL has and sdb lacks is refused by name" $script refusals
python_check "databases, precisions and parameters" $script databases
python_check "passwords, roles and scopes" $script access
python_check "remote read returns the samples of remote write" $script samples
python_check "remote write names what it leaves out" $script bad_samples
python_check "repeated and expired points are stored or reported" $script repeats
python_check "labels may come in any order, and with exemplars" $script lenient_writes
python_check "a read of more than max_result is streamed from one snapshot" $script long_reads
[ "${SDB_TEST_FULL:-}" = 1 ] || done_testing

# with_peer NAME CHECK PATH: runs the check if the build has PATH.
with_peer()
{
    for place in "$build/$3" "$top/build/$3"; do
        [ -e "$place" ] || continue
        python_check "$1" tests/services/protocols/metrics/metrics_peers.py "$2" "$place"
        return
    done
    skip "needs build/$3, which ./bootstrap deps all installs"
}

with_peer "InfluxDB's JavaScript clients write and query" clients influx-clients/node_modules
with_peer "Prometheus writes, and another one reads" prometheus metrics-peers/usr/bin/prometheus
with_peer "InfluxDB gives the recorded answers" influxd metrics-peers/usr/bin/influxd
done_testing
