#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# demo.sh: `sdb demo` runs the tour with and without the data packages, and cleans up.
. "${srcdir:-.}/tests/lib/tap.sh"
: "${sdb:?}" "${work:?}"

mkdir 'temp dir' data
TMPDIR="$work/temp dir" SDB_DEMO_DATA=data
export TMPDIR SDB_DEMO_DATA

run "$sdb" demo
is "${status:?}:${err?}" 0: "the tour succeeds without data packages"
like "${out:?}" "*generated data*unicode-data*generated data*tzdata*generated data*wamerican*" \
    "it names them"
like "$out" "*checking*70*savings*30*" "only the committed transaction has an effect"
like "$out" "*reported [1-9]* rows as committed. Missing after recovery: 0.*" "it recovers"
is "$(ls -A "$TMPDIR")" "" "it removes its temporary directory"

"$sdb" demo 2>errors | head -n 1 >/dev/null
is "$(ls -A "$TMPDIR" && cat errors)" "" "it cleans up quietly when its output is closed"

mkdir data/unicode data/dict data/zoneinfo
printf '#\nFR\t+4852+00220\tEurope/Paris\nIE\t+5320-00615\tEurope/Dublin\n' \
    >data/zoneinfo/zone1970.tab
printf 'GB\t+513030-0000731\tEurope/London\tcomment\n' >>data/zoneinfo/zone1970.tab
printf '0024;DOLLAR SIGN;Sc;0\n20AC;EURO SIGN;Sc;0\n' >data/unicode/UnicodeData.txt
printf 'sugar\nsummer\nzebra\n' >data/dict/words
run "$sdb" demo 'kept; dir'
like "$status:$out" "0:*DOLLAR SIGN*summer*" "it uses installed data"
like "$out" "*USING fulltext*LIMIT 4;*EURO SIGN*spatial index*" "it searches the text"
like "$out" "*London*8.0*Paris*335.0*Dublin*471.0*" "it finds the nearest cities"
is "$("$sdb" 'kept; dir/tour.sdb' 'SELECT count(*) FROM characters')" 2 "DIR keeps the database"
run "$sdb" demo 'kept; dir'
like "$status:$err" "1:*already exists*" "an existing directory is refused"
run env TMPDIR="$work/absent" "$sdb" demo
like "$status:$err" "1:*set TMPDIR*" "an unusable TMPDIR is reported"

run "$sdb" demo --help
like "$status:$out" "0:*sdb demo*DIR*" "it has --help"
"$sdb" ./demo 'CREATE TABLE t(a); INSERT INTO t VALUES (7)'
is "$("$sdb" ./demo 'SELECT a FROM t')" 7 "a database named demo opens by its path"
run "$sdb" demo --help
like "$status:$out" "0:*sdb demo*DIR*" "and does not hide the command"
done_testing
