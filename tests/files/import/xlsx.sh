#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# xlsx.sh: workbooks written by XlsxWriter, in each form of import.
. "${srcdir:-.}/tests/lib/tap.sh"

if [ "$(grep -cE 'define HAVE_(ZIP|EXPAT) 1' "$build/config.h")" != 2 ] ||
    ! /usr/bin/python3 -c 'import xlsxwriter' 2>/dev/null; then
    skip "needs python3-xlsxwriter, and a build with libzip and expat"
    done_testing
fi
ok "the workbooks are written" /usr/bin/python3 "$top/tests/files/import/workbooks.py"

for name in report mac inline alternate dots backslash unused; do
    run "$sdb" import t.sdb $name.xlsx --table $name --skip-footer 1
    like "$status:$err" '0:*only sheet "Sales & more" of "lookup", *skipped 1 title row*' \
        "$name: the first visible sheet, below its title"
    run "$sdb" t.sdb "SELECT group_concat(type) FROM pragma_table_info('$name')" \
        "SELECT day, seen, took, amount, zip, paid, json_quote(note) FROM $name"
    is "$out" 'DATE,TIMESTAMP,TEXT,REAL,TEXT,BOOLEAN,TEXT
2024-02-29|2024-01-05 23:59:59|36:00:00|1.234|123|1|"a \"b\"\n_x0041_\u0001"
1999-12-31|2024-01-06 00:00:00||3.0|7|0|"'"'"'=1"' "$name: types and values"
done
run "$sdb" :memory: "SELECT * FROM read_xlsx('report.xlsx', sheet='LOOKUP')" \
    "SELECT count(code) FROM read_xlsx('[mr]*.xlsx', sheet=1)" \
    "SELECT group_concat(rowid) FROM read_xlsx('report.xlsx', skip_footer=0, all_varchar=1)" \
    "SELECT max(rowid) FROM read_xlsx('report.xlsx', skip=2, skip_footer=0, all_varchar=1)"
is "$(echo "$out" | tr '\n' ' ')" "x 2 4,5,7 7 " "sheets by name and number; patterns; row numbers"
run "$sdb" :memory: "FROM 'report.xlsx'"
like "$status:$err" "1:*line 7, looks like a total*skip_footer=1*" "a total needs an option"
gzip <report.xlsx | "$sdb" import t.sdb - --table piped --sheet lookup >.out 2>&1
run "$sdb" t.sdb '.import --sheet 1 report.xlsx shell' 'SELECT * FROM piped, shell'
is "$out" "x|x" "a pipe, and .import"
run "$sdb" :memory: "SELECT ab, c FROM 'formulas.xlsx'"
like "$status:$err" "1:*row 3 has a formula without a saved result*" "a formula needs its result"
run "$sdb" :memory: "SELECT ab, c FROM read_xlsx('formulas.xlsx', keep_going=true)"
is "$out" "1.1|
|9007199254740993" "formulas give their saved results"
like "$err" "*no saved result*row 3*" "keep_going reports the others"

run "$sdb" :memory: "SELECT group_concat(ab) FROM 'iso.xlsx'" "FROM 'negative.xlsx', 'stray.xlsx'"
is "$out" "2024-03-01 00:00:00,12:30:00,36:00:01.500,-24:02:00,P1M
-06:00:00|1902-11-26 18:00:00|1" "ISO times, negative times, and a stray space in column XFD"
run "$sdb" :memory: "FROM read_xlsx('report.xlsx', range='e3:F4')" \
    "SELECT sum(amount) FROM read_xlsx('report.xlsx', range='E:E')" \
    "SELECT typeof(amount) FROM read_xlsx('report.xlsx', range='3:4', all_varchar=true)"
is "$(echo "$out" | xargs)" "1.234|123 4.234 text" "range and all_varchar"
run "$sdb" import t.sdb report.xlsx --table part --range B3:C5
like "$out" "imported 2 rows*" "--range"
run "$sdb" :memory: "CREATE TABLE z(zip); COPY z FROM 'report.xlsx' (RANGE 'F4:F5', HEADER false);
    COPY z FROM 'report.xlsx' (RANGE 'F:F', SKIP 4, HEADER false)" '.mode quote' 'FROM z'
is "$(echo "$out" | xargs)" "123 7 7" "rows above a range, and skipped rows, are not NULLs"
run "$sdb" :memory: "SELECT sum(length(note)) FROM 'repeated.xlsx'"
is "$out$err" 70400000 "a shared text may expand a small workbook past 64 MiB"
for range in C3:B4 A0 A1:XFE2 'A1;B2' Y1:Z9; do
    run "$sdb" import t.sdb report.xlsx --table t --range "$range"
    like "$status:$err" "1:*the range*" "refused: the range $range"
done

run "$sdb" import t.sdb report.xlsx --table t --sheet 3
like "$status:$err" '1:*no such sheet; the workbook has "lookup", "Sales & more"' "a missing sheet"
head -c 2000 report.xlsx >cut.xlsx
for case in cut:truncated 'string:text is missing' 'order:out of order' \
    'doctype:document type' 'long:more than 2 MiB' 'wide:cell XFD2' 'unstyled:its styles'; do
    run "$sdb" import t.sdb "${case%%:*}.xlsx" --table t
    like "$status:$err" "1:*nothing was imported*${case#*:}*" "refused: ${case#*:}"
done
done_testing
