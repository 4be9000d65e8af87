#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# client.sh: the tool of the latest release imports a file into a server of this build.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

case ${SDB_PREVIOUS_VERSION:?the version of SDB_PREVIOUS} in
0.[1-5].*) skip "only the latest release runs beside this build" ;;
*) python_check "sdb import URL stores the rows" tests/compat/upgrade/client.py import ;;
esac
done_testing
