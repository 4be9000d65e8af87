# SPDX-License-Identifier: Apache-2.0
# program.tcl: uses the methods of SQLite's Tcl binding, and prints what they return.
package require sqlite3

proc show {script} {
    set failed [catch {uplevel #0 $script} result]
    puts "$script => $failed $result"
}
proc note {args} { puts "  $args"; return 0 }
proc before_change {op args} {
    note $op {*}$args [db preupdate count] [db preupdate depth] \
        [db preupdate [expr {$op eq "INSERT" ? "new" : "old"}] 1]
}
proc deny_delete {op args} { expr {$op eq "SQLITE_DELETE" ? "SQLITE_DENY" : "SQLITE_OK"} }

sqlite3 db tcl.db
set name Äpfel
set bytes [binary format H* 00ff41]
foreach script {
    {db eval {CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT UNIQUE, data BLOB)}}
    {db eval {INSERT INTO t VALUES(1, $name, @bytes), (2, 'fig', zeroblob(8))}}
    {list [db changes] [db total_changes] [db last_insert_rowid]}
    {db eval {SELECT name, hex(data) AS h FROM t} row { note $row(*) $row(name) $row(h) }}
    {db nullvalue NIL; db eval {SELECT NULL, 1.5, $unset}}
    {list [db exists {SELECT 1 FROM t}] [db onecolumn {SELECT max(id) FROM t}] [db complete {a;}]}
    {db eval {INSERT INTO t(name) VALUES('fig')}}
    {db errorcode}
    {db eval {SELECT nowhere FROM t}}
    {db erroroffset}
    {db transaction { db eval {DELETE FROM t}; db transaction { error undone } }}
    {db function rev -deterministic {string reverse}; db eval {SELECT rev(name) FROM t ORDER BY 1}}
    {db collate tcl {string compare}; db eval {SELECT id FROM t ORDER BY name COLLATE tcl}}
    {db update_hook note; db commit_hook {note commit}; db rollback_hook {note rollback}}
    {db preupdate hook before_change; db eval {REPLACE INTO t VALUES(3, 'fig', zeroblob(4))}}
    {db eval {BEGIN; UPDATE t SET id = 4 WHERE id = 3; ROLLBACK}}
    {set f [db incrblob t data 3]; puts -nonewline $f ab; close $f}
    {db preupdate hook {}; db update_hook {}; db commit_hook {}; db rollback_hook {}}
    {db trace note; db eval {SELECT hex(data), $name FROM t}}
    {db trace {}; db authorizer deny_delete; db eval {DELETE FROM t}}
    {db authorizer {}; db backup copy.db; db eval {DELETE FROM t}; db restore copy.db}
    {db eval {ATTACH 'aux.db' AS aux}; db restore aux copy.db; db eval {SELECT sum(id) FROM aux.t}}
    {sqlite3 image :memory:; image deserialize [db serialize]; image eval {SELECT sum(id) FROM t}}
    {set f [open rows.txt w]; puts $f "7\tplum\tx"; close $f; db copy abort t rows.txt}
    {sqlite3 other tcl.db; db eval {BEGIN IMMEDIATE}; other timeout 10; other eval {DELETE FROM t}}
    {db eval COMMIT; other close; sqlite3 other tcl.db -readonly 1; other eval {DELETE FROM t}}
    {db progress 100 {expr 1}
     db eval {WITH r(n) AS (SELECT 1 UNION SELECT n + 1 FROM r) SELECT max(n) FROM r}}
    {db progress 0 {}; db config enable_fkey 1; db eval {PRAGMA foreign_keys}}
    {sqlite3 missing nowhere.db -create 0}
    {sqlite3 missing tcl.db -vfs nowhere}
    {other close; image close; db close}
} { show $script }
