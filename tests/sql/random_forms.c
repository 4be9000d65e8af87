/* SPDX-License-Identifier: Apache-2.0 */
/*
 * random_forms.c: random queries on name resolution, collations and row values (random_forms.sh).
 *
 * Joins: tables with overlapping column names, joined in every way and in parentheses. Names are
 *   chosen blindly, so many are missing or ambiguous, and must fail on both sides.
 * Compounds: arms with different collations, as a query, subquery, view, CTE or the list of IN.
 * Row values: each comparison, with subqueries on either side.
 *
 * Not generated, because SQLite's answer is faulty, depends on its plan, or changed in 3.54:
 *   - NATURAL between two joins in parentheses, which it also joins by their rowids;
 *   - one table twice in parentheses, whose rowids it finds ambiguous even if none is read;
 *   - table.* in a query with a RIGHT or FULL JOIN, where 3.53 returns the merged column;
 *   - a merged column of mixed affinities that is read through a subquery or parentheses, which it
 *     converts only if it stores the rows. Only the column m has mixed affinities;
 *   - ORDER BY on a UNION ALL over other operators, whose rows it changes by its collation;
 *   - ORDER BY x on a compound subquery, which it takes to be sorted in any collation;
 *   - an empty subquery as the row before IN, which it sometimes finds in the list;
 *   - a search of an index for the list of IN in another collation, which repeats rows;
 *   - columns and COLLATE in a list of several rows after IN, where one row decides for all.
 */
#include "tests/sql/random_forms.h"

#include <string.h>

#include "tests/sql/random_text.h"

#define ANY_OF(...) any_of((const char *const[]){__VA_ARGS__}, \
                           sizeof((const char *const[]){__VA_ARGS__}) / sizeof(char *))

enum { TABLE_COUNT = 5, SOURCES_MAX = 5, VIEW_COUNT = 3 };

static const char *any_of(const char *const *words, size_t count)
{
    return words[dice((unsigned)count)];
}

static const char *any_collation(void)
{
    return ANY_OF(" COLLATE NOCASE", " COLLATE NOCASE", " COLLATE RTRIM", " COLLATE BINARY");
}

static const char *any_word(void)
{
    return ANY_OF("'a'", "'A'", "'a '", "'b'", "'B'", "'c'", "NULL");
}

static const char *any_number(void)
{
    return ANY_OF("0", "1", "1", "2", "'1'", "'2'", "2.0", "2.5", "NULL");
}

/* ---- joins -------------------------------------------------------------------------------- */

/* The FROM clause that is being written. */
static struct {
    char names[2 * SOURCES_MAX][8]; /* qualifiers, in order */
    unsigned tables[2 * SOURCES_MAX];
    unsigned count, next_table;
    bool has_right, may_merge_m, may_repeat;
} from;

static void note_qualifier(char letter, unsigned table)
{
    (void)snprintf(from.names[from.count], sizeof *from.names, "%c%u", letter, table);
    from.tables[from.count++] = table;
}

/* A name of one of the sources from number `first` on. */
static void add_name(unsigned first)
{
    const unsigned source = first + dice(from.count - first), choice = dice(12);

    if (choice < 3 ? dice(2) : dice(5))
        add("%s%s.", dice(30) ? "" : "main.", from.names[source]);
    if (choice < 3) add("u%u", from.tables[source]);
    else if (choice < 10) add("%s", ANY_OF("k", "k", "k", "n", "n", "m", "K"));
    else add("%s", ANY_OF("rowid", "rowid", "oid", "_rowid_"));
}

static void add_table(void)
{
    const unsigned table =
        (from.may_repeat && !dice(8) ? from.next_table : from.next_table++) % TABLE_COUNT;
    const unsigned form = dice(16);

    if (form == 0) add("(SELECT * FROM t%u) AS a%u", table, table);
    else if (form == 1) add("(t%u) AS a%u", table, table);
    else if (form == 2) add("t%u AS a%u", table, table);
    else add(form == 3 ? "(t%u)" : "t%u", table);
    note_qualifier(form < 3 ? 'a' : 't', table);
}

static void add_join_list(unsigned tables, bool is_nested);

static void add_operand(unsigned tables)
{
    const unsigned first = from.count;

    if (tables == 1) {
        add_table();
        return;
    }
    add("(");
    add_join_list(tables, true);
    add(")");
    if (dice(4)) return;
    note_qualifier('j', from.tables[first + dice(from.count - first)]);
    add(" AS %s", from.names[from.count - 1]);
}

static void add_constraint(unsigned first, unsigned right, bool is_nested)
{
    if (dice(3)) {
        add(" USING (%s)", from.may_merge_m && !is_nested && dice(2)
                               ? "m" : ANY_OF("k", "k", "k", "k", "n", "n, k"));
        return;
    }
    add(" ON %s.k %s ", from.names[first + dice(right - first)], ANY_OF("=", "=", "IS", "<"));
    if (dice(4)) add("%s.k", from.names[right]);
    else add_name(first);
}

static void add_join_list(unsigned tables, bool is_nested)
{
    const unsigned first = from.count;
    unsigned width = tables > 2 && !dice(3) ? 2 + dice(tables - 2) : 1;
    bool has_group = width > 1;

    add_operand(width);
    for (tables -= width; tables; tables -= width) {
        const char *kind = ANY_OF("", "", " LEFT", " LEFT", " RIGHT", " FULL", " FULL");
        const unsigned right = from.count;
        bool is_natural;

        width = 1 + dice(tables);
        is_natural = !dice(8) && !(has_group && width > 1) && from.may_merge_m && !is_nested;
        is_natural = is_natural || (!dice(6) && !(has_group && width > 1) && width == 1 &&
                                    from.count == first + 1 && from.tables[first] >= 3);
        has_group = has_group || width > 1;
        if (!dice(14)) {
            add("%s", ANY_OF(", ", " CROSS JOIN "));
            add_operand(width);
            continue;
        }
        from.has_right = from.has_right || strchr(kind, 'R') || strchr(kind, 'U');
        add("%s%s JOIN ", is_natural ? " NATURAL" : "", kind);
        add_operand(width);
        if (!is_natural) add_constraint(first, right, is_nested);
    }
}

static void add_join_results(void)
{
    for (unsigned i = 0, count = 1 + dice(2); i < count; i++) {
        const unsigned form = dice(10);

        add("%s", i ? ", " : "");
        if (form < 2) {
            add("*");
        } else if (form == 2 && !from.has_right) {
            add("%s.*", from.names[dice(from.count)]);
        } else if (form == 3) {
            add("%s", ANY_OF("k = 'A'", "'a ' = k", "n = '1'", "m = '1'", "m = 1", "k < 'a'",
                             "k IN ('A', 'b')", "m IN ('1', 2)"));
        } else {
            add_name(0);
        }
    }
}

static void add_join_query(void)
{
    static char clause[TEXT_MOST];
    const unsigned wrapper = dice(10), tables = 2 + dice(SOURCES_MAX - 1);

    memset(&from, 0, sizeof from);
    from.next_table = dice(TABLE_COUNT);
    from.may_merge_m = wrapper > 1;
    from.may_repeat = tables == 2;
    add_join_list(tables, false);
    memcpy(clause, text, size + 1);
    size = 0;
    add("%sSELECT ", wrapper == 0 ? "SELECT * FROM (" : wrapper == 1 ? "WITH w AS (" : "");
    add_join_results();
    add(" FROM %s", clause);
    if (!dice(4)) {
        add(" WHERE ");
        add_name(0);
        add("%s", ANY_OF(" = 'A'", " = 'a'", " = '1'", " > 1", " IS NULL", " IS NOT NULL"));
    }
    add("%s", wrapper == 0 ? ")" : wrapper == 1 ? ") SELECT * FROM w" : "");
}

/* ---- compounds ---------------------------------------------------------------------------- */

static void add_arm(bool is_first)
{
    const unsigned form = dice(10);

    if (form == 0 && !is_first) {
        add("VALUES (%s)", any_word());
        return;
    }
    add("SELECT %s%s%s", form == 1 ? any_word() : ANY_OF("k", "k", "k", "k || ''", "+k",
                                                         "CAST(k AS TEXT)", "coalesce(k, 'b')"),
        dice(5) ? "" : any_collation(), is_first ? " AS x" : "");
    if (form != 1) add(" FROM t%u NOT INDEXED", dice(TABLE_COUNT)); /* so ties have one order */
}

/* The last arm is a SELECT, so that ORDER BY can follow. */
static void add_compound(bool keeps_duplicates, bool is_ordered)
{
    add_arm(true);
    for (unsigned left = 1 + dice(2); left; left--) {
        const bool is_all = keeps_duplicates || (!dice(5) && (left > 1 || !is_ordered));
        size_t start;

        add(" %s ", is_all ? "UNION ALL" : ANY_OF("UNION", "UNION", "INTERSECT", "EXCEPT"));
        start = size;
        do {
            size = start;
            add_arm(false);
        } while (left == 1 && text[start] == 'V');
    }
}

static void add_compound_source(void)
{
    if (!dice(3)) {
        add("v%u", dice(VIEW_COUNT));
        return;
    }
    add("(");
    add_compound(dice(2), false);
    add(")");
}

/* Returns whether the answer is exact. */
static bool add_compound_query(void)
{
    const unsigned form = dice(9);
    const bool keeps_duplicates = dice(2);

    if (form < 2) {
        add_compound(keeps_duplicates, form == 1);
        if (form == 0) return true;
        add(" ORDER BY %s%s%s LIMIT %u", ANY_OF("1", "x"), dice(2) ? "" : any_collation(),
            ANY_OF("", " DESC"), 1 + dice(6));
    } else if (form < 4) {
        add("SELECT k FROM t%u%s WHERE %s %sIN (", dice(TABLE_COUNT),
            form == 2 ? " NOT INDEXED" : "",
            ANY_OF("k", "k", "k || ''", "'A'", "'a '", "k COLLATE NOCASE"), ANY_OF("", "", "NOT "));
        add("%s", form == 2 ? "" : "SELECT x FROM ");
        if (form == 2) add_compound(keeps_duplicates, false);
        else add_compound_source();
        add(")");
    } else if (form == 4) {
        add("WITH w AS %s(", ANY_OF("", "MATERIALIZED ", "NOT MATERIALIZED "));
        add_compound(keeps_duplicates, false);
        add(") SELECT x FROM w %s", ANY_OF("WHERE x = 'A'", "WHERE x > 'a'", "GROUP BY x",
                                          "UNION SELECT 'A'", "WHERE x IS 'a '"));
    } else if (form == 5) {
        add("SELECT %s FROM ", ANY_OF("count(DISTINCT x)", "max(x)", "min(x)", "DISTINCT x"));
        add_compound_source();
    } else if (form == 6) {
        add("SELECT x, k FROM t%u %sJOIN ", dice(TABLE_COUNT), ANY_OF("", "LEFT "));
        add_compound_source();
        add(" ON %s", ANY_OF("x = k", "k = x", "k || '' = x"));
    } else {
        add("SELECT x FROM ");
        add_compound_source();
        add(" %s", ANY_OF("WHERE x = 'A'", "WHERE 'a ' = x", "WHERE x IN ('A', 'b')", "GROUP BY 1",
                          "ORDER BY +x LIMIT 3", "EXCEPT SELECT 'A'", "WHERE x < 'a'"));
    }
    return form == 2 || form == 3 || form == 6;
}

/* ---- row values --------------------------------------------------------------------------- */

/* Even positions mostly hold numbers, and odd ones words. */
static void add_elements(unsigned width, const char *table, bool may_collate)
{
    for (unsigned i = 0; i < width; i++) {
        add("%s", i ? ", " : "");
        if (dice(3) && table) add("%s%s.%s", dice(9) ? "" : "+", table, i % 2 ? "k" : "m");
        else if (i % 2) add("%s", any_word());
        else add("%s", dice(4) ? any_number() : ANY_OF("TRUE", "FALSE"));
        if (i % 2 && may_collate && !dice(6)) add("%s", any_collation());
    }
}

static void add_row(unsigned width, bool may_be_empty)
{
    const bool is_query = !dice(5), has_star = is_query && !dice(3);

    add("(%s%s", has_star ? "SELECT * FROM (" : "", is_query ? "SELECT " : "");
    add_elements(width + !dice(100), is_query && dice(2) ? "i" : "o", true);
    if (is_query) add(" FROM t%u AS i WHERE i.n >= o.n", dice(3));
    if (is_query && may_be_empty && dice(4)) {
        add(" ORDER BY i.rowid");
    } else if (is_query) {
        add(" AND 0 UNION ALL SELECT ");
        add_elements(width, "o", true);
    }
    add("%s)", has_star ? ")" : "");
}

static void add_row_list(unsigned width)
{
    const unsigned form = dice(4);

    add(" %sIN (%s", ANY_OF("", "NOT "), form == 0 ? "VALUES " : "");
    for (unsigned i = 0, count = 1 + dice(3); form < 2 && i < count; i++) {
        add("%s(", i ? ", " : "");
        add_elements(width, count == 1 ? "o" : NULL, count == 1);
        add(")");
    }
    for (unsigned i = 2; i <= form; i++) {
        add("%sSELECT ", i > 2 ? " UNION ALL " : "");
        add_elements(width, "i", true);
        add(" FROM t%u AS i", dice(3));
    }
    add(")");
}

static void add_row_query(void)
{
    const unsigned width = 2 + !dice(4), form = dice(8), table = dice(3);
    const bool is_filter = dice(2);

    if (is_filter) add("SELECT u%u FROM t%u AS o WHERE ", table, table);
    else add("SELECT u%u, ", table);
    add("%s", form == 0 ? "CASE " : "");
    add_row(width, form < 2 || form >= 5);
    if (form == 0) {
        add(" WHEN ");
        add_row(width, true);
        add(" THEN 1 ELSE 0 END");
    } else if (form == 1) {
        add(" %sBETWEEN ", ANY_OF("", "NOT "));
        add_row(width, true);
        add(" AND ");
        add_row(width, true);
    } else if (form < 5) {
        add_row_list(width);
    } else {
        add(" %s ", ANY_OF("=", "=", "<>", "<", "<=", ">", ">=", "IS", "IS", "IS NOT"));
        add_row(width, true);
    }
    if (!is_filter) add(" AS r FROM t%u AS o", table);
}

/* ---- tables and queries ------------------------------------------------------------------- */

/* All have k, n and a column of their own. The first 3 also have m and a rowid. */
static void add_table_script(unsigned table, bool has_keys, bool is_columnar)
{
    const bool has_m = table < 3, lacks_rowid = !dice(3) && has_keys && !has_m;
    const bool is_keyed = !dice(3) && has_keys, is_indexed = dice(2) && has_keys && !lacks_rowid;
    const char *key = ANY_OF("k", "n", "n, k", "m, k");

    add("DROP TABLE IF EXISTS t%u; CREATE TABLE t%u(u%u INTEGER%s, k TEXT%s", table, table, table,
        lacks_rowid || is_keyed ? " PRIMARY KEY" : "", dice(2) ? "" : any_collation());
    if (has_m) add(", m %s", ANY_OF("INT", "TEXT", "REAL", "", "NUMERIC"));
    add(", n INT)%s;\n", lacks_rowid ? " WITHOUT ROWID" : is_columnar ? " ENGINE = COLUMN" : "");
    for (unsigned row = 0, count = dice(12) ? 2 + dice(4) : 0; row < count; row++) {
        add("INSERT INTO t%u VALUES (%u, %s", table, 10 * table + 10 + row, any_word());
        if (has_m) add(", %s", any_number());
        add(", %s);\n", ANY_OF("1", "1", "2", "3", "NULL"));
    }
    if (is_indexed) add("CREATE INDEX i%u ON t%u(%s);\n", table, table, has_m ? key : "k");
}

const char *random_forms_tables(uint64_t seed, uint64_t number, bool has_keys, bool is_columnar)
{
    shake(~seed, number);
    size = 0;
    for (unsigned i = 0; i < TABLE_COUNT; i++) add_table_script(i, has_keys, is_columnar);
    for (unsigned i = 0; i < VIEW_COUNT; i++) {
        add("DROP VIEW IF EXISTS v%u; CREATE VIEW v%u AS ", i, i);
        add_compound(i == 0, false);
        add(";\n");
    }
    add("VACUUM");
    return text;
}

const char *random_forms_query(uint64_t seed, uint64_t number, bool *out_is_exact)
{
    const unsigned kind = (unsigned)(number % 4);

    shake(seed, number);
    size = 0;
    *out_is_exact = true;
    if (kind == 0) *out_is_exact = add_compound_query();
    else if (kind == 1) add_row_query();
    else add_join_query();
    return text;
}
