#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# programs.sh: programs in Perl, PHP and Ruby, written for SQLite, on libsdb-sqlite3.
. "${srcdir:-.}/tests/lib/tap.sh"
. "$top/tests/sql/sqlite3/shim.sh"

if perl -MDBD::SQLite -e 1 2>/dev/null; then
    run perl "$top/tests/sql/sqlite3/program.pl" perl.db
    is "$status:$err" "0:" "a program in Perl runs to its end"
    is "$out" "told: 18 word 1 18 word 2 18 word 3 commit
rows: Apple fig pear
own order: Apple fig pear
function: raep
column: text NOCASE 1
error: NOT NULL constraint failed: word.text" "and gets what it would from SQLite"
else
    skip "there is no Perl with DBD::SQLite"
fi
if php -r 'exit(extension_loaded("sqlite3") && extension_loaded("pdo_sqlite") ? 0 : 1);' \
    2>/dev/null; then
    run php "$top/tests/sql/sqlite3/program.php" php.db
    is "$status:$err" "0:" "a program in PHP runs to its end"
    is "$out" "row: sunsun 4
row: moonmoon 5
row: étoileétoile 8
column: n of picture
names: sun moon étoile
error: SQLSTATE[HY000]: General error: 1 no such table: nowhere" \
        "and gets what it would from SQLite"
else
    skip "there is no PHP with SQLite"
fi
if ruby -e 'exit !Gem.find_files("sqlite3").empty?' 2>/dev/null; then
    run ruby "$top/tests/sql/sqlite3/program.rb" ruby.db
    is "$status:$err" "0:" "a program in Ruby runs to its end"
    is "$out" "last: 3 blob
function: lefpÄ
aggregate: 24
own order: fig pear Äpfel
copy: 3
error: UNIQUE constraint failed: word.text" "and gets what it would from SQLite"
else
    skip "there is no Ruby with SQLite"
fi
done_testing
