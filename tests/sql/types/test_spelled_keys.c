/* SPDX-License-Identifier: Apache-2.0 */
/* test_spelled_keys.c: the index of a plain column finds every spelling of a typed value. */
#include <stdio.h>
#include <time.h>

#include "engine/base/ascii.h"
#include "engine/base/clock.h"
#include "sql-lite-frontend/api/session.h"
#include "tests/sql/sql_memory.h"

#define COUNT_OF(list) (sizeof(list) / sizeof *(list))
#define PICK(list) ((list)[random_below(&seed, COUNT_OF(list))])

enum { PART_MAX = 40, TEXT_MAX = 160, QUERY_MAX = 400 };

static uint64_t seed;

/* ---- spellings ---------------------------------------------------------------------------- */

static void spell_time(char *to, bool is_stored)
{
    static const time_t times[] = {1704067200, 1704067199, 1704067205, 1709251200, 1709164800,
                                   1717236000, 1717236007, 1717236045, 1717322400, 946684800};
    static const int offsets[] = {0, 0, 0, 120, -330, 1439, -1439, 1};
    static const char *const fractions[] = {"", "", ".000", ".5", ".50"};
    static const char *const clocks[] = {"%c%02d:%02d:%02d%s", "%c%02d:%02d:%02d%s", "%c%d:%d:%d%s",
                                         "%c%02d:%02d", "%c%d", ""};
    static const char *const dates[] = {"%d-%02d-%02d", "%d-%02d-%02d", "%d/%d/%d", " %d-%d/%02d"};
    static const char *const zones[] = {"", "", "Z", " UTC", "z", " ", "\t"};
    static const char separators[] = {' ', ' ', 'T', 't'};
    const int offset = is_stored ? 0 : PICK(offsets);
    const time_t local = PICK(times) + (time_t)offset * 60;
    struct tm t;

    ck_assert(gmtime_r(&local, &t));
    to += snprintf(to, PART_MAX, is_stored ? *dates : PICK(dates), t.tm_year + 1900, t.tm_mon + 1,
                   t.tm_mday);
    to += snprintf(to, PART_MAX, is_stored ? *clocks : PICK(clocks),
                   is_stored ? ' ' : PICK(separators), t.tm_hour, t.tm_min, t.tm_sec,
                   PICK(fractions));
    if (offset)
        (void)snprintf(to, PART_MAX, "%c%02d:%02d", offset < 0 ? '-' : '+', abs(offset) / 60,
                       abs(offset) % 60);
    else if (!is_stored)
        (void)snprintf(to, PART_MAX, "%s", PICK(zones));
}

static void spell_uuid(char *to, bool is_stored)
{
    static const char *const ids[] = {
        "00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-00000000000a",
        "0a1b2c3d-0000-4000-8000-0000000000ff", "0a1b2c3e-ffff-4000-8000-000000000000",
        "abcdefab-cdef-4abc-8def-abcdefabcdef", "ffffffff-ffff-ffff-ffff-ffffffffffff"};
    const unsigned style = is_stored ? 0 : (unsigned)random_below(&seed, 8);

    if (style && !random_below(&seed, 4)) *to++ = " \t\n"[random_below(&seed, 3)];
    if (style == 1) *to++ = '{';
    for (const char *c = PICK(ids); *c; c++) {
        if (style == 2 && *c == '-') continue;
        if (style == 3 && !random_below(&seed, 6)) *to++ = '-';
        *to++ = (char)(style == 4 || (style == 5 && random_below(&seed, 2)) ? ascii_to_upper(*c)
                                                                            : *c);
    }
    if (style == 1) *to++ = '}';
    *to = 0;
}

static void spell_number(char *to, bool is_stored)
{
    static const char *const stored[] = {"5", "0", "-5", "57", "0.5", "1000000", "12345678901234"};
    static const char *const others[] = {
        "5.0", "\"5\"", "50e-1", "0.5e1", " 5", "4.99999999999999999999", "1e-999", "-0", "null",
        "1e6", "999999.99999999999999", "true", "FALSE", "1", "1.0", "[5]", "1234567890123.4e1"};

    (void)snprintf(to, PART_MAX, "%s",
                   is_stored || random_below(&seed, 2) ? PICK(stored) : PICK(others));
}

static void spell_boolean(char *to, bool is_stored)
{
    if (is_stored) (void)snprintf(to, PART_MAX, "%d", (int)random_below(&seed, 2));
    else spell_number(to, false);
}

static void spell_time_of_day(char *to, bool is_stored)
{
    static const int hours[] = {0, 1, 9, 10, 23, 24}, parts[] = {0, 0, 0, 1, 5, 10, 59};
    static const char *const clocks[] = {"%02d:%02d:%02d", "%d:%d:%d",      " %02d:%d",
                                         "%d:%02d\t",     "%d:%02d:%d.00", "%02d:%d:%02d.5",
                                         "2024-05-01 %02d:%02d:%02d"};
    const int hour = PICK(hours), minute = PICK(parts), second = PICK(parts);

    (void)snprintf(to, PART_MAX, is_stored ? *clocks : PICK(clocks), hour, hour < 24 ? minute : 0,
                   hour < 24 ? second : 0);
}

static void spell_interval(char *to, bool is_stored)
{
    static const char *const stored[] = {"1 day", "1 month", "00:30:00", "-2 days", "00:00:00"};
    static const char *const others[] = {"24 HOURS", " 30 d ", "0.5h", "2 days ago", "0 s", "0:30",
                                         "1 mon -29 days", "48:00 ago", "1 week", "1 day 1 us"};

    (void)snprintf(to, PART_MAX, "%s",
                   is_stored || !random_below(&seed, 3) ? PICK(stored) : PICK(others));
}

/* Changes, drops or appends a character. */
static void damage(char *text)
{
    static const char characters[] = "0123456789-/:. +TZaF{x";
    const size_t size = strlen(text), at = random_below(&seed, size + 1);

    if (at == size) text[at + 1] = 0;
    text[at] = PICK(characters);
}

static const struct kind {
    const char *type, *cast, *column; /* of the value; after its literal; of the indexed column */
    void (*spell)(char *to, bool is_stored);
} kinds[] = {{"TIMESTAMP", "", "", spell_time},     {"TIMESTAMPTZ", "", "TEXT", spell_time},
             {"DATE", "::DATE", "DATE", spell_time}, {"UUID", "", "", spell_uuid},
             {"BOOLEAN", "", "", spell_boolean},     {"BOOLEAN", "", "INT", spell_boolean},
             {"DECIMAL", "", "REAL", spell_number},  {"REAL", "", "JSON", spell_number}};

static const char *const indexes[] = {"s", "s DESC", "g, s", "s COLLATE NOCASE", "s, g"};

static void fill(const struct kind *kind, const char *index, bool is_damaged)
{
    const bool is_json = strcmp(kind->type, "REAL") == 0;
    char text[TEXT_MAX], query[QUERY_MAX];

    (void)snprintf(query, sizeof query, "CREATE TABLE k(v %s) STRICT; CREATE TABLE t(s %s, g INT) "
                   "%s; CREATE INDEX i ON t(%s); INSERT INTO k VALUES (NULL); INSERT INTO t VALUES "
                   "(NULL, 0), ('', 0)", kind->type, kind->column,
                   is_json ? "STRICT" : "", index);
    DO(query);
    for (int i = 0; i < 250; i++) {
        kind->spell(text, i % 4 == 0);
        if (is_damaged && i % 3 == 0) damage(text);
        (void)snprintf(query, sizeof query, "INSERT INTO t VALUES ('%s', %d)", text, i % 2);
        DO(query);
        if (i >= 12) continue;
        kind->spell(text, true);
        (void)snprintf(query, sizeof query, "INSERT INTO k VALUES ('%s'%s)", text, kind->cast);
        DO(query);
    }
    if (kind->spell == spell_uuid)
        DO("INSERT INTO t VALUES (x'0000000000004000800000000000000a', 0), (0, 0), "
           "(x'abcdefabcdef4abc8defabcdefabcdef', 0), (printf('%.100c', '-') || "
           "'ffffffffffffffffffffffffffffffff', 0)");
    if (kind->spell == spell_boolean) DO("INSERT INTO t VALUES (0, 0), (1, 0), (1.0, 0), (2, 0)");
}

static void check_query(const char *condition, const char *order)
{
    static const char pattern[] = "SELECT (SELECT md5(group_concat(quote(s))) FROM (SELECT s FROM "
                                  "t %s WHERE g = 0 AND %s ORDER BY %s)) FROM k";
    char query[QUERY_MAX], *expected;

    (void)snprintf(query, sizeof query, pattern, "NOT INDEXED", condition, order);
    expected = strdup(sql_rows(sql, query));
    (void)snprintf(query, sizeof query, pattern, "INDEXED BY i", condition, order);
    if (strstr(expected, "SDB_")) BALKS(query, "cannot be compared");
    else ck_assert_msg(strcmp(sql_rows(sql, query), expected) == 0, "%s", query);
    free(expected);
}

START_TEST(an_index_finds_what_a_scan_finds)
{
    static const char *const conditions[] = {
        "s = v", "v IS s", "s IN (v, (SELECT max(v) FROM k))", "s IN (SELECT v FROM k)",
        "s = (SELECT o.v FROM k o WHERE o.rowid = k.rowid)",
        "s > v", "s <= v", "s >= v AND s < (SELECT max(v) FROM k)"};
    const struct kind *kind = &kinds[(unsigned)_i % COUNT_OF(kinds)];

    seed = suite_seed("spelled keys", 1) + (unsigned)_i;
    fill(kind, indexes[(unsigned)_i / COUNT_OF(kinds) % COUNT_OF(indexes)],
         (unsigned)_i / COUNT_OF(kinds) % 3 != 0);
    for (size_t i = 0; i < COUNT_OF(conditions); i++) {
        check_query(conditions[i], "s, typeof(s)");
        if (kind->spell != spell_boolean) check_query(conditions[i], "s DESC");
    }
}
END_TEST

START_TEST(an_index_finds_what_a_tried_cast_finds)
{
    static const struct kind tried[] = {{"TIME", "", "", spell_time_of_day},
                                        {"INTERVAL", "", "TEXT", spell_interval}};
    const struct kind *kind = &tried[(unsigned)_i % COUNT_OF(tried)];
    char condition[TEXT_MAX], query[QUERY_MAX];

    seed = suite_seed("spelled keys", 1) + (unsigned)_i;
    fill(kind, indexes[(unsigned)_i / COUNT_OF(tried) % COUNT_OF(indexes)], _i % 3 != 0);
    (void)snprintf(condition, sizeof condition, "TRY_CAST(s AS %s) = v", kind->type);
    check_query(condition, "s, typeof(s)");
    check_query(condition, "s DESC");
    (void)snprintf(query, sizeof query, "EXPLAIN QUERY PLAN SELECT (SELECT count(*) FROM t "
                   "INDEXED BY i WHERE g = 0 AND %s) FROM k", condition);
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, query), "s=?"));
}
END_TEST

/* ---- rows that are read ------------------------------------------------------------------- */

static uint64_t rows_read_by(const char *query, int64_t expected)
{
    sdb_stmt *stmt;
    uint64_t rows;

    OK(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &stmt, NULL));
    stmt->run.rows_read = 0;
    OK(sdb_stmt_step(stmt));
    ck_assert_msg(sdb_stmt_int(stmt, 0) == expected, "%s: %lld", query,
                  (long long)sdb_stmt_int(stmt, 0));
    rows = stmt->run.rows_read;
    sdb_stmt_free(stmt);
    return rows;
}

START_TEST(a_comparison_with_a_typed_value_reads_few_rows)
{
    static const struct {
        const char *query;
        int64_t result;
    } queries[] = {
        {"SELECT sum((SELECT n FROM e WHERE e.id = k.id)) FROM k", 3000},
        {"SELECT sum((SELECT max(n) FROM e WHERE e.at = k.at)) FROM k", 3000},
        {"SELECT count(*) FROM z WHERE at IN (SELECT at FROM k)", 2},
        {"SELECT sum(n) FROM k JOIN e ON e.id = k.id", 3000},
        {"SELECT sum(n) FROM k LEFT JOIN e ON k.at = e.at", 3000},
        {"SELECT sum(n) FROM k JOIN e ON e.day = k.day", 3000},
        {"SELECT sum(n) FROM e WHERE id IN (SELECT id FROM k)", 3000},
        {"SELECT n FROM e WHERE id = (SELECT min(id) FROM k)", 1000},
        {"SELECT sum(n) FROM e WHERE at = (SELECT max(at) FROM k) OR n = 1", 2001},
        {"SELECT count(*) FROM k JOIN e ON e.at BETWEEN k.at AND k.at + INTERVAL '2 days'", 6},
        {"SELECT n FROM e WHERE at < (SELECT max(at) FROM k) ORDER BY at DESC LIMIT 1", 1999},
        {"SELECT n FROM e WHERE id > (SELECT max(id) FROM k) ORDER BY id LIMIT 1", 2001},
        {"SELECT sum((SELECT count(*) FROM e WHERE r <= price)) FROM k", 3},
        {"SELECT count(*) FROM k LEFT JOIN z ON k.at = z.at", 2},
        {"SELECT count(*) FROM j WHERE doc = 1234", 1}};

    DO("CREATE TABLE e(n INTEGER PRIMARY KEY, id TEXT, at TEXT, day, r REAL);"
       "INSERT INTO e SELECT value, printf('00000000-0000-4000-8000-%012d', value), "
       "datetime(value * 86400, 'unixepoch'), date(value * 86400, 'unixepoch'), value "
       "FROM generate_series(1, 2100);"
       "CREATE INDEX e_id ON e(id); CREATE INDEX e_at ON e(at); CREATE INDEX e_day ON e(day);"
       "CREATE TABLE k(id UUID, at TIMESTAMP, day DATE, price DECIMAL) STRICT;"
       "CREATE TABLE z(at TIMESTAMPTZ) STRICT; INSERT INTO z SELECT at FROM e;"
       "CREATE INDEX z_at ON z(at); CREATE INDEX e_r ON e(r);"
       "INSERT INTO k SELECT id, at, day, n / 1000 FROM e WHERE n IN (1000, 2000);"
       "CREATE TABLE j(doc JSON) STRICT; CREATE INDEX j_doc ON j(doc);"
       "INSERT INTO j SELECT n FROM e");
    for (size_t i = 0; i < COUNT_OF(queries); i++) {
        const uint64_t rows = rows_read_by(queries[i].query, queries[i].result);

        ck_assert_msg(rows <= 20, "%s: %llu rows", queries[i].query, (unsigned long long)rows);
    }
    DO("UPDATE e SET id = upper('{' || id || '}'), at = '1972-09-27T01:30+01:30' WHERE n = 1000");
    GIVES("SELECT n FROM k JOIN e ON e.id = k.id AND e.at = k.at", "1000;2000");
    DO("DELETE FROM e WHERE at = (SELECT min(at) FROM k)");
    GIVES("SELECT changes()", "1");
}
END_TEST

START_TEST(a_range_still_refuses_what_is_not_a_time)
{
    DO("CREATE TABLE e(at); CREATE INDEX e_at ON e(at); CREATE TABLE k(at TIMESTAMP) STRICT;"
       "INSERT INTO k VALUES ('2024-06-01');"
       "INSERT INTO e VALUES ('1999-01-01'), ('20.01.2025'), ('2024-07-01')");
    BALKS("SELECT e.at FROM k, e INDEXED BY e_at WHERE e.at > k.at", "'20.01.2025'");
    DO("UPDATE e SET at = 1800000000 WHERE at = '20.01.2025'");
    BALKS("SELECT e.at FROM k, e INDEXED BY e_at WHERE e.at > k.at", "with a number");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("spelled keys");
    TCase *cases = tcase_create("keys");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, an_index_finds_what_a_scan_finds, 0,
                        (int)(COUNT_OF(kinds) * COUNT_OF(indexes) * suite_count(1, 12)));
    tcase_add_loop_test(cases, an_index_finds_what_a_tried_cast_finds, 0,
                        (int)(2 * COUNT_OF(indexes) * suite_count(2, 24)));
    tcase_add_test(cases, a_comparison_with_a_typed_value_reads_few_rows);
    tcase_add_test(cases, a_range_still_refuses_what_is_not_a_time);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
