#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# untested.sh: every command in a code block of the README or a walk-through is run by a test.
#
# readme.sh and guide.sh run the "sh run" blocks, and transcript.sh runs the one "console" block of
# docs/sql.md. The checks of the two packages run the Python and JavaScript of the README and the
# guide. Apart from C and expected output, any other line of code must be listed below.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

# A command, a tab, and the file that runs it.
cat >exceptions <<'END'
./bootstrap check	build-aux/run-steps.sh
./bootstrap run	tests/examples/bootstrap.sh
END

programs=docs/guide/09-programs.md

# A language of the blocks in that page and the README, and the check that runs all of them.
cat >languages <<'END'
python bindings/python/tests/check.sh
js bindings/node/check.sh
END

# untested FILE...: prints each line of code that no test runs. In a page that has a
# walk-through, the later sections are its reference, whose blocks show syntax.
untested()
{
    needs='aws|cc|ceph|graphql|grpc|libcurl|minio|python|redis|server|sqlite|websockets'
    awk -v needs="$needs|amalgamation|cargo|cmake|go|ldb|lmdb|sqlite3" \
        -v programs="$top/$programs" \
        -v readme="$top/README.md" -v languages="$(cut -d' ' -f1 languages | paste -sd'|')" '
        NR == FNR { split($0, cells, "\t"); excepted[cells[1]] = 1; next }
        FNR == 1 { inside = indented = consoles = walked = reference = 0; last = previous = "" }
        !inside && /^## / { reference = walked; if ($0 == "## Walk-through") walked = 1 }
        reference { next }
        inside && /^ *(```|~~~)/ { inside = 0; last = ""; next }
        /^ *(```|~~~)/ {
            inside = 1
            covered = $0 ~ ("^```(c|sh run( (" needs "))?)$") ||
                ((FILENAME == readme || FILENAME == programs) && $0 ~ ("^```(" languages ")$")) ||
                (/^```output$/ && previous ~ /^```sh run/) ||
                (/^```console$/ && FILENAME ~ /sql[.]md$/ && ++consoles == 1)
            previous = $0
            next
        }
        !inside { indented = /^(    |\t)/ && (indented || last == ""); last = $0 }
        inside ? !covered : indented {
            command = $0
            sub(/ +#.*/, "", command)
            if (!(command in excepted)) print FILENAME ":" FNR ": " $0
        }' exceptions "$@"
}

set -- "$top/README.md"
for page in "$top"/docs/*.md "$top"/docs/*/*.md; do
    if grep -Eq '^(## Walk-through|```sh run)' "$page"; then set -- "$@" "$page"; fi
done
ok "the walk-throughs were found" test $# -gt 30
is "$(untested "$@")" "" "every command is tested"

while IFS=$(printf '\t') read -r command runner; do
    ok "the README still has $command" grep -qF "$command " "$top/README.md"
    ok "$runner runs it" grep -q "^[^#]*/bootstrap\"* ${command#* }" "$top/$runner"
done <exceptions

while read -r language runner; do
    ok "$runner extracts the README's $language" \
        grep -q "^[^#]*\"\`\`\`$language\".*\"\$top/README.md\" >hello" "$top/$runner"
    ok "$runner compares its output" grep -q '^ *is "[$](.* hello[.]' "$top/$runner"
    ok "$runner extracts the guide's $language" \
        grep -q "^[^#]*\"\$top/$programs\" >guide" "$top/$runner"
    ok "$runner compares that output too" grep -q '^ *is "[$](.* guide[.]' "$top/$runner"
done <languages

for fence in '' sh bash console text output 'sh run unknown' python js; do
    printf '%s\n' "\`\`\`$fence" 'sdb help' '```' >page.md
    is "$(untested page.md)" "page.md:2: sdb help" "a block marked '$fence' is reported"
done
printf 'Run:\n\n    sdb help\n' >page.md
is "$(untested page.md)" "page.md:3:     sdb help" "an indented block is reported"
printf '## Walk-through\n\n    one\n\n## Syntax\n\n    two\n' >page.md
is "$(untested page.md)" "page.md:3:     one" "only the reference may have untested blocks"
done_testing
