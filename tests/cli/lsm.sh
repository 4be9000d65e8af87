#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# lsm.sh: keyspaces as log-structured merge trees, from the command line and the shell.
. "${srcdir:-.}/tests/lib/tap.sh"

run "$sdb" t.sdb create s --engine lsm
is "$status:$err" "0:" "a keyspace is made as an LSM tree"
seq 1 20000 | awk '{ print "k" $1 "\tvalue " $1 }' >s.tsv
run "$sdb" import t.sdb s s.tsv
run "$sdb" compact t.sdb s
like "$status:$out" "0:compacted: *" "compact says how long it took"
run "$sdb" stat t.sdb s
like "$out" "*level 0*0 bytes*level 1*1 run in *" "stat draws its levels"
like "$out" "*compactions*[1-9]*write amplification*[1-9].[0-9]*write stall*" \
    "and what merges came to in the process before"
run "$sdb" t.sdb .stat s
like "$status:$out" "0:*engine*lsm*level 1*1 run in *" "as does the shell"
run "$sdb" stat t.sdb s --json
like "$out" '{"keyspace":"s","engine":"lsm",*"levels":\[{"level":0,*},{"level":1,"runs":1,*' \
    "and as JSON"

# ---- one read -----------------------------------------------------------------------------------
run "$sdb" kv explain t.sdb s k17
like "$status:$out" "0:part*gathered*looked into in vain*run *has the value*" \
    "explain goes with a read"
run "$sdb" kv explain t.sdb s nobody --json
like "$out" '{"part":"gathered",*"part":"run *"answer":"not there, by the filter",*' "and as JSON"
run "$sdb" t.sdb explain s k17
like "$out" "gathered	0	0	*run *has the value*" "the shell has it too"

# ---- another way of merging ---------------------------------------------------------------------
run "$sdb" t.sdb alter s --engine lsm-tiered
is "$status:$err" "0:" "a keyspace merges in another way"
run "$sdb" stat t.sdb s
like "$out" "*lsm-tiered*" "and keeps to it"
run "$sdb" t.sdb alter s --engine btree
like "$status:$err" "1:*is an LSM tree and cannot be converted*" "but does not become a B+tree"
run "$sdb" t.sdb alter s
like "$status:$err" "2:*alter requires --ttl or --engine*" "alter wants to know what"

# ---- filters that know what keys begin with -----------------------------------------------------
run "$sdb" t.sdb create p --engine lsm:3
is "$status:$err" "0:" "filters may know how keys begin"
for engine in btree:3 lsm:0 lsm:256 lsm:x lsm: ls; do
    run "$sdb" t.sdb create q --engine $engine
    like "$status:$err" "2:*unknown engine '$engine'; use btree, lsm,*" "$engine is refused"
done

# ---- loads --------------------------------------------------------------------------------------
run "$sdb" export t.sdb s s.jsonl
run "$sdb" import t.sdb loaded s.jsonl --bulk
like "$status:$out" "0:imported 19,999 rows into loaded*" "sorted rows are loaded past the log"
run "$sdb" export t.sdb loaded l.jsonl
ok "and are what they were" cmp s.jsonl l.jsonl
run "$sdb" import t.sdb other s.tsv --bulk
like "$status:$err" "1:*entry 9 of the bulk load is out of order*nothing was imported*" \
    "others are refused"
run "$sdb" kv count t.sdb other
like "$err" "*no such keyspace: other*" "and leave nothing"
run "$sdb" import t.sdb loaded s.jsonl --bulk --batch 10
like "$status:$err" "2:*cannot be used together*" "a load has no batches"
run "$sdb" check t.sdb
is "$status" 0 "the file is sound"
done_testing
