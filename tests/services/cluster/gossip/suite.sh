#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: memberlist's values for the timers of SWIM and Lifeguard. Prints TAP.
exec "$1/tests/services/cluster/gossip/check_lifeguard" <"$2/distributed/membership/lifeguard.tsv"
