#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# graph_cli.sh: importing, exporting, dumping and checking graphs with the sdb program.
. "${srcdir:-.}/tests/lib/tap.sh"

# rows FILE SQL: the result on one line
rows()
{
    "$sdb" "$1" "$2" 2>&1 | tr '\n' ' '
}

printf 'name,id,age,member\nAda,7,36,true\n"Bo, Jr.",x9,,false\n' >people.csv
printf 'since,to,from\n2020,x9,7\n' >knows.csv
run "$sdb" import a.sdb --nodes Person=people.csv --edges KNOWS=knows.csv
like "$status:$out" "0:imported 2 nodes and 1 edge in *" "imports plain CSV files"
is "$("$sdb" a.sdb 'SELECT * FROM graph')" \
'node|7|["Person"]||||{"id":"7","name":"Ada","age":36,"member":true}
node|8|["Person"]||||{"id":"x9","name":"Bo, Jr.","member":false}
edge|1||KNOWS|7|8|{"since":2020}
index||||||{"on":"node","label":"Person","key":"id","unique":true}' \
    "finds columns by name, infers types, and indexes the key"
printf 'x9,7\n7,8\n' >more.csv
run "$sdb" import a.sdb --edges 'LIKES(source,target)=more.csv'
like "$status:$err" '1:*more.csv: line 2: target 8 is not the key of a node*' "names a bad edge"
is "$(rows a.sdb 'SELECT count(*) FROM graph_edges')" "1 " "and imports nothing"
run "$sdb" import a.sdb --edges 'LIKES(source,target)=more.csv' --keep-going --json
like "$out" '{"nodes":0,"edges":1,"skipped":1,*' "adds edges to the nodes of an earlier import"
run "$sdb" import a.sdb --nodes Person=people.csv
like "$status:$err" '1:*line 2: node 7 exists already*' "refuses a duplicate key"

printf '# Directed graph\n# FromNodeId\tToNodeId\n0\t5\t0.5\n5\t0\t2\n\n5\t5\t1\n' |
    "$sdb" import s.sdb --graph web --edges - >/dev/null
is "$(rows s.sdb "SELECT source, target, properties FROM graph_edges('web')")" \
    '0|5|{"weight":0.5} 5|0|{"weight":2} 5|5|{"weight":1} ' "reads an edge list from a pipe"

printf '1,2\r\n,\r\n2, 3\r\n' >pairs.csv
"$sdb" import i.sdb --edges pairs.csv >/dev/null 2>&1
is "$(rows i.sdb 'SELECT source, target FROM graph_edges')" "1|2 2|3 " "takes no pair as a header"
printf 'source,target\r\na,b\r\n,\r\nb,c\r\n' >named.csv
"$sdb" import named.sdb --edges named.csv >/dev/null 2>&1
is "$(rows named.sdb 'SELECT source, target FROM graph_edges')" "1|2 2|3 " "skips an empty row"

printf 'pid:ID(P),zip,n:int,tags:float[],skip:IGNORE,:LABEL\n1,007,,1;2.5,x,A;B\n' >p.csv
printf ':ID(Q)\n1\n' >q.csv
printf ':START_ID(P),:END_ID(Q),:TYPE,ok:boolean\n1,1,T,TRUE\n' >pq.csv
"$sdb" import n.sdb --nodes p.csv --nodes q.csv --edges pq.csv >/dev/null 2>&1
is "$("$sdb" n.sdb 'SELECT * FROM graph')" \
'node|1|["A","B"]||||{"pid":1,"zip":"007","tags":[1.0,2.5]}
node|2|[]||||{"id":1}
edge|1||T|1|2|{"ok":true}' \
    "reads Neo4j headers"
printf ':ID,n:int\n1,1.5\n' >bad.csv
run "$sdb" import b.sdb --nodes bad.csv
like "$err" '*line 2: column n must be a 64-bit integer, got "1.5"*' "enforces a declared type"

printf 'id|name\n1|Ada\n2|Bo\n' >person.csv
printf 'id|name\n1|Rome\n2|Oslo\n' >place.csv
printf 'Person.id|Place.id\n1|2\n2|2\n' >in.csv
printf 'a,b\n1,2.0\n2,1.0\n' >ambiguous.csv
"$sdb" import l.sdb --nodes Person=person.csv --nodes Place=place.csv --edges IN=in.csv \
    --edges Place:NEAR:Place=ambiguous.csv >/dev/null 2>&1
is "$(rows l.sdb 'SELECT type, source, target FROM graph_edges')" \
    "IN|1|4 IN|2|4 NEAR|3|4 NEAR|4|3 " "keeps the keys of different labels apart"
run "$sdb" import l.sdb --edges ambiguous.csv
like "$err" "*key 1 belongs to nodes of several labels*" "does not guess between them"

"$sdb" a.sdb "INSERT INTO graph(id, properties)
              VALUES (9, '{\"image\":\"<\\\"\\\\\\u0001\",\"age\":0.1,\"l\":[1]}')"
run "$sdb" export a.sdb a.graphml
like "$status:$(echo a.graphml*):$err" "1:a.graphml[*]:*control character*node 9*--keep-going*" \
    "refuses what GraphML cannot hold"
run "$sdb" export a.sdb a.graphml --keep-going
is "$out" "exported 3 nodes and 2 edges" "exports GraphML"
like "$err" "*replaced 1 control characters*" "and reports what XML cannot hold"
like "$(cat a.graphml)" '*<key id="k0" for="node" attr.name="age" attr.type="double"/>
*attr.name="member" attr.type="boolean"*
    <node id="n7"><data key="labels">:Person</data>*
    <node id="n9"><data key="k0">0.1</data>*>&lt;&quot;\\*
    <edge id="e1" source="n7" target="n8"><data key="type">KNOWS</data>*
</graphml>' \
    "with typed keys and escaped text"
run "$sdb" export a.sdb - --format dot
like "$out" 'digraph {*
  n9 ?label="9\\nage: 0.1\\nimage: <\\"\\\\*"?;*
  n7 -> n8 ?label="KNOWS\\nsince: 2020"?;*}' \
    "exports DOT, with properties inside the label"
run "$sdb" export a.sdb x.dot --graph nothing
like "$status:$err" "1:*no such graph: nothing*" "names a missing graph"

"$sdb" a.sdb .dump | "$sdb" copy.sdb
is "$(rows copy.sdb 'SELECT * FROM graph')" "$(rows a.sdb 'SELECT * FROM graph')" \
    "a dump reproduces the graph"
"$sdb" a.sdb "VACUUM INTO 'vacuumed.sdb'"
is "$(rows vacuumed.sdb 'SELECT * FROM graph')" "$(rows a.sdb 'SELECT * FROM graph')" \
    "so does VACUUM INTO"
ok "the copy passes the check" "$sdb" check copy.sdb
"$sdb" kv del copy.sdb sql/graph/1 1000000000000008 --hex --force
run "$sdb" check copy.sdb
like "$status:$out$err" "1:*is corrupt*" "sdb check finds a missing node"
done_testing
