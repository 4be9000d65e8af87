#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# readme_ratios.sh: each ratio in the README is in the section of the performance page it links to.
. "${srcdir:-.}/tests/lib/tap.sh"

# Prints the text from the heading with this anchor to the next heading.
section()
{
    awk -v wanted="$1" '/^#+ / {
        anchor = tolower(substr($0, length($1) + 2))
        gsub(/[^a-z0-9 -]/, "", anchor)
        gsub(/ /, "-", anchor)
    } anchor == wanted' "$top/docs/performance.md"
}

sed -n '/^## Speed/,/^## /{/^|/p;}' "$top/README.md" | tail -n +3 >rows
ok "the README has a table of ratios" test -s rows
while IFS='|' read -r _ link _ mean worst cpu_mean cpu_worst _; do
    anchor=${link#*performance.md#}
    anchor=${anchor%%)*}
    section "$anchor" >text
    by_cpu="By CPU time they are${cpu_mean}and${cpu_worst% }."
    ok "the ratios of$link are in the section $anchor" \
        grep -qF "is${mean% }, and the worst${worst% }. $by_cpu" text
done <rows
done_testing
