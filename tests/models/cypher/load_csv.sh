#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# load_csv.sh: LOAD CSV.
# shellcheck disable=SC2016 # $name is a parameter of Cypher
. "${srcdir:-.}/tests/lib/tap.sh"

# rows CLAUSE: the rows of LOAD CSV CLAUSE, which names them r.
rows()
{
    run "$sdb" cypher g.sdb --json "LOAD CSV $1 RETURN collect(r) AS r"
}

"$sdb" g.sdb 'CREATE VIRTUAL TABLE graph USING graph'
printf '\357\273\277id,name,born\r\n007,"Lee, ""Al""\nJr",1990-02-03\r\n8,"",\r\n9, NULL \r\n' \
    >"my file.csv"
rows "WITH HEADERS FROM 'file:///my%20file.csv' AS r"
is "$out$err" '{"r":[{"born":"1990-02-03","id":"007","name":"Lee, \"Al\"\nJr"},'\
'{"born":null,"id":"8","name":""},{"born":null,"id":"9","name":" NULL "}]}' \
    "cells are strings, and only an empty one without quotes is null"
printf 'a;b,c\n\nd;e;f\n' | gzip >semi.csv.gz
rows "FROM 'semi.csv.gz' AS r FIELDTERMINATOR ';'"
is "$out$err" '{"r":[["a","b,c"],["d","e","f"]]}' "without a header, a row is a list"
printf 'Report\na,b\n1,2\n' >titled.csv
rows "WITH HEADERS FROM 'titled.csv' AS r"
like "$status:$err" "1:*line 2 has more cells than the header*" "no cell is dropped"
printf 'a,,,\nx,y,z,w\n1,2,3,4\n' >sparse.csv
rows "WITH HEADERS FROM 'sparse.csv' AS r"
is "$out$err" '{"r":[{"a":"x"},{"a":"1"}]}' "a header that looks like a title is the header"
printf 'a;b\n1;2\n' >semi.csv
rows "WITH HEADERS FROM 'semi.csv' AS r"
is "$out" '{"r":[{"a":"1","b":"2"}]}' "another separator is detected"
: >empty.csv
rows "WITH HEADERS FROM 'empty.csv' AS r"
is "$out$err" '{"r":[]}' "an empty file has no rows"

load='LOAD CSV WITH HEADERS FROM $file AS r MERGE (p:P {id: toInteger(r.id)})
    SET p.born = date(r.born)'
run "$sdb" cypher g.sdb "$load" --param 'file="my file.csv"'
like "$status:$err" "0:3 nodes created*" "rows become nodes"
printf 'id,born\n1,2000-01-01\n2,"open\n' >bad.csv
run "$sdb" cypher g.sdb "$load" --param 'file="bad.csv"'
like "$status:$err" "1:*LOAD CSV*line 3*" "a damaged file is an error"
is "$("$sdb" g.sdb 'SELECT count(*) FROM graph_nodes')" 3 "and changes nothing"
rows "FROM 'nowhere.csv' AS r"
like "$status:$err" "1:*nowhere.csv*" "a missing file is named"
rows "FROM 'http://127.0.0.1:1/a.csv' AS r"
like "$status:$err" "1:*remote URL is not supported*" "nothing is downloaded"
run "$sdb" g.sdb "CREATE VIEW v AS SELECT * FROM cypher('LOAD CSV FROM \"bad.csv\" AS r RETURN r');
    SELECT * FROM v"
like "$status:$err" "1:*LOAD CSV*" "a view cannot read a file"
done_testing
