#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# help.sh: the overview fits a screen, its groups reach every command, and `version` lists features.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

"$sdb" help >overview
ok "the overview leaves a line for the prompt" test "$(wc -l <overview)" -lt 24
"$sdb" help all >all.txt
"$sdb" version >version.txt
is "$(awk 'length > 80' overview ./*.txt)" "" "no line is wider than 80 columns"

sed -n 's/^  \([a-z]\)/\1/p' overview | tr -d , >groups
while read -r group commands; do
    listed=$("$sdb" help "$group" | awk '/^  [a-z]/ { print $1 }' | uniq | xargs)
    is "$listed" "$commands" "help $group lists the commands that the overview names"
    is "$(grep -c "^  $group\\b" all.txt)" 0 "no command is called $group"
    ok "the completion has $group" grep -q "groups='.*\\b$group\\b" "$top/tools/sdb.bash-completion"
    ok "the page has $group" grep -q "^.Cm .*\\b$group\\b" "$top/docs/man/sdb.1"
done <groups
is "$(cut -d ' ' -f 2- groups | xargs)" "$(awk '/^  [a-z]/ { print $1 }' all.txt | uniq | xargs)" \
    "each command is in one group"
like "$("$sdb" help recovery)" "*backup FILE TARGET*Write a consistent copy*" "with its summary"
run "$sdb" help recovery backup
is "$status" 2 "a group is not part of a command's name"

like "$(sed -n 2p version.txt)" "features: sql*" "version lists the features"
is "$("$sdb" :memory: "SELECT value FROM json_each('$("$sdb" version --json)', '\$.features')" |
    xargs)" "$(sed '1d; s/features://' version.txt | xargs)" "and the same ones as JSON"
is "$("$sdb" --version)" "$(head -n 1 version.txt)" "--version prints only the first line"
done_testing
