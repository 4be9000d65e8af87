#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# console.sh: the console's files are served, and with SDB_TEST_FULL=1 it works in Chromium.
. "${srcdir:-.}/tests/lib/tap.sh"

embed() { echo "$1" >asset && sh "${top:?}/services/console/embed.sh" files asset; }
ok "a changed asset changes the generated source" test "$(embed a)" != "$(embed b)"
if ! grep -q '^JAVASCRIPT_DIR = .' "${build:?}/Makefile" || [ ! -x /usr/bin/python3 ]; then
    skip "needs a build with the console, and python3"
    done_testing
fi
python_check "the page's files are embedded, SQL reads streams, and read_only refuses writes" \
    tests/services/console/console.py files
if [ "${SDB_TEST_FULL:-}" != 1 ]; then
    skip "the browser test needs SDB_TEST_FULL=1"
elif ! /usr/bin/python3 -c 'import selenium' 2>/dev/null || ! command -v chromedriver >/dev/null
then
    skip "needs python3-selenium and chromium-driver"
else
    python_check "each panel works in Chromium" tests/services/console/console.py browser
fi
done_testing
