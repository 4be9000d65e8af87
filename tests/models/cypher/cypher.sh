#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# cypher.sh: the scenarios of language.feature, `sdb cypher`, and Cypher in the shell.
# shellcheck disable=SC2016 # $name is a parameter of Cypher
. "${srcdir:-.}/tests/lib/tap.sh"

run "$build/tests/models/cypher/check_tck" "$top/tests/models/cypher/language.feature"
like "$status:$out" "0:* passed, 0 failed, 0 out of scope" "the scenarios pass"
run "$build/tests/models/cypher/check_tck" "$top/tests/models/cypher/neo4j.feature"
like "$status:$out" "0:* passed, 0 failed, 0 out of scope" "those of neo4j.feature too"
sed 's/| 303 /| 304 /; s/+labels     | 1/+labels     | 2/; s/| UnknownFunction/| Other/' \
    "$top/tests/models/cypher/language.feature" >wrong.feature
run "$build/tests/models/cypher/check_tck" wrong.feature
like "$status:$out" "1:*, 3 failed, *" "the runner notices a wrong row, side effect and error"

run "$sdb" cypher g.sdb 'CREATE (:A); MATCH (n)
  RETURN m'
like "$status:$err" '1:*line 2, column 10: variable `m`*' "positions count from the first line"
run "$sdb" cypher g.sdb 'MATCH (n) RETURN n'
ok "neither a mistake nor a query creates the file" test ! -e g.sdb
run "$sdb" cypher g.sdb 'CREATE (:P {name: $name})-[:R]->(:P $map)' --param 'name="=1,a"' \
    --param 'map={"tags": ["x"], "ok": true}'
is "$status:$err" "0:2 nodes created, 1 relationship created, 3 properties set, 2 labels added" \
    "a write reports its changes"

query='MATCH (a)-->(b) RETURN a.name AS name, b.tags AS tags, b.ok AS ok, b.no AS no'
run "$sdb" cypher g.sdb "$query"
like "$out" "name  tags   ok    no*=1,a  ?'x'?  true  null" "rows are a table"
run "$sdb" cypher g.sdb --json "$query"
is "$out" '{"name":"=1,a","tags":["x"],"ok":true,"no":null}' "or JSON"
run "$sdb" cypher g.sdb --csv "$query"
is "$out" 'name,tags,ok,no
"'"'"'=1,a","[""x""]",true,' "or CSV, with formulas guarded"
printf '\357\273\277RETURN 1;\r\n// two\r\nRETURN 2' >script
is "$("$sdb" cypher g.sdb - --csv --no-header <script)" "1
2" "statements come from standard input"
run "$sdb" cypher g.sdb 'RETURN $x' --param x=text
like "$status:$err" "2:*needs double quotes*" "a parameter must be JSON"
run "$sdb" cypher g.sdb 'RETURN $x'
like "$status:$err" "2:*add --param x=JSON*" "and must be given"
run "$sdb" cypher g.sdb --time-limit 20ms 'UNWIND range(1, 99999999999) AS i RETURN count(*)'
like "$status:$err" "1:*time limit*" "a query has a time limit"

"$sdb" cypher h.sdb --graph roads 'CREATE CONSTRAINT c FOR (n:A) REQUIRE n.k IS UNIQUE' 2>/dev/null
run "$sdb" cypher h.sdb 'MATCH (n) RETURN n'
like "$status:$err" "1:*name a graph, such as roads" "a forgotten --graph is noticed"
run "$sdb" cypher h.sdb --graph roads --csv 'SHOW CONSTRAINTS; DROP INDEX c'
like "$status:$out:$err" "1:*c,unique,node,A,k,*:*use DROP CONSTRAINT" "constraints have names"
run "$sdb" cypher h.sdb --graph roads --csv 'SHOW CONSTRAINTS; SHOW INDEXES'
columns=name,type,entity,label,property,id,entityType,labelsOrTypes,properties
like "$out" "$columns,ownedIndex,propertyType*k,1,NODE,*A*k*,c,*$columns,owningConstraint,state,\
populationPercent,indexProvider,lastRead,readCount*,c,ONLINE,100.0,,,*" "SHOW has Neo4j's columns"

"$sdb" cypher t.sdb 'CREATE CONSTRAINT pair FOR (n:A) REQUIRE (n.a, n.b) IS UNIQUE;
    CREATE (:A {a: 1, b: date("2024-02-29")}), (:A {a: 1, b: [duration("P1D")]}), (:A {a: 1}),
           (:A {a: 1}), (:A {a: 1, b: "2024-02-29"})' 2>/dev/null
"$sdb" t.sdb .dump | "$sdb" dumped.sdb
run "$sdb" cypher dumped.sdb 'CREATE (:A {a: 1.0, b: date("2024-060")})'
like "$status:$err" "1:*UNIQUE constraint failed*" "a dump keeps dates and composite constraints"
run "$sdb" cypher t.sdb --csv 'EXPLAIN MATCH (n:A {b: 2, a: 1}) RETURN n; CALL db.awaitIndexes()'
is "$out" '"SEEK INDEX (n:A) ON a, b"' "which serve as indexes"

while IFS='|' read -r named query; do
    run "$sdb" cypher t.sdb "$query"
    like "$status:$err" "1:*$named*not supported*" "$named is refused by name"
done <<'END'
IN TRANSACTIONS|UNWIND [1] AS i CALL (i) { CREATE () } IN TRANSACTIONS
label expression|MATCH (n:!A) RETURN n
type predicate|RETURN 1 IS :: INTEGER
NODE KEY|CREATE CONSTRAINT FOR (n:A) REQUIRE n.a IS NODE KEY
FULLTEXT|CREATE FULLTEXT INDEX f FOR (n:A) ON EACH [n.a]
USE|USE other MATCH (n) RETURN n
USING|MATCH (n:A) USING INDEX n:A(a) RETURN n
SHOW PROCEDURES|SHOW PROCEDURES
point|RETURN point({x: 1, y: 2})
apoc.coll.sum|RETURN apoc.coll.sum([1])
db.schema.visualization|CALL db.schema.visualization()
END

"$sdb" g.sdb >out 2>&1 <<'END'
MATCH (a)-->(b) // it's a comment; not the end
RETURN 'a\';', b.tags; SELECT 1;
begin
create (:Q);
CYPHER graph=other CREATE (n:Other) RETURN n;
rollback
.parameter set $n 2
.mode json
MATCH (n) RETURN [count(n) = $n] AS l;
END
is "$(cat out)" "a';|['x']
1
(:Other)
[{\"l\":[true]}]" "the shell mixes Cypher, SQL and its own commands"
run "$sdb" cypher --readonly ro.sdb "CREATE (n)"
is "$status$(find . -name 'ro.sdb*')" 1 "--readonly creates and changes nothing"
run "$sdb" :memory: 'CYPHER 25 UNWIND [1, 2, 3] AS x FILTER x > 1 FILTER WHERE x < 3 RETURN x'
is "$status:$out" 0:2 "a version and FILTER are accepted"

done_testing
