#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# overview_plot.sh: the plot on the performance page shows the page's first table.
. "${srcdir:-.}/tests/lib/tap.sh"

run awk -f "$top/bench/overview.awk" "$top/docs/performance.md"
is "$status:$out" "0:$(cat "$top/docs/performance-overview.svg")" "the plot is up to date"

printf '| Work | Peer | Ratio |\n|---|---|---|\n| scan | other | 11 |\n' >page.md
run awk -f "$top/bench/overview.awk" page.md
like "$status:$out" '0:*width="220"*>11<*' "a bar stops at the end of the axis"
echo '| get | other | fast |' >>page.md
run awk -f "$top/bench/overview.awk" page.md
like "$status:$err" "1:*line 4*got fast" "a ratio must be a number"

printf '| Work | Peer | Ratio |\n|---|---|---|\n| get | | |\n| scan | other | 2 |\n' >page.md
run awk -f "$top/bench/overview.awk" page.md
is "$status:$(echo "$out" | grep -c 'height="13"')" 0:1 "a row that is not measured has no bar"

run awk -f "$top/bench/overview.awk" /dev/null
like "$status:$err" "1:*no table" "a page without a table is refused"
done_testing
