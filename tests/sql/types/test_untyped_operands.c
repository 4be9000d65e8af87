/* SPDX-License-Identifier: Apache-2.0 */
/* test_untyped_operands.c: typed values beside untyped ones, in SQLite's dialect. */
#include <stdio.h>

#include "tests/sql/sql_memory.h"

#define EVENTS                                                                                     \
    "CREATE TABLE e(at TIMESTAMP, day DATE, id UUID, price DECIMAL(9, 2)) STRICT;"                 \
    "INSERT INTO e VALUES ('2024-01-31 10:00', '2024-01-31', "                                     \
    "'00000000-0000-4000-8000-000000000001', 5); CREATE TABLE b(v); INSERT INTO b VALUES (0)"

static void set_bound(const char *value)
{
    char text[100];

    (void)snprintf(text, sizeof text, "UPDATE b SET v = %s", value);
    DO(text);
}

START_TEST(an_open_bound_sorts_before_or_after_all_times)
{
    static const char *const lowest[] = {"0", "-1", "0.0", "'0'", "'-'", "'-infinity'", "-9e999"};
    static const char *const highest[] = {"9999", "99991231", "9999999999", "'infinity'", "9e999",
                                          "9223372036854775807"};

    DO(EVENTS);
    GIVES("SELECT count(*) FROM e WHERE at > (SELECT coalesce(max(at), 0) FROM e WHERE 0) AND "
          "id > (SELECT coalesce(max(id), 0) FROM e WHERE 0)", "1");
    DO("CREATE TABLE c(at TIMESTAMP) ENGINE = COLUMN; INSERT INTO c VALUES ('2020-01-01'), (5)");
    GIVES("SELECT count(*) FROM c WHERE at > (SELECT count(*) FROM e WHERE 0) AND 1 - 2 < at", "2");
    GIVES("SELECT max(day, 0), max(id, -1) = id FROM e", "2024-01-31|1");
    for (size_t i = 0; i < sizeof lowest / sizeof *lowest; i++) {
        set_bound(lowest[i]);
        GIVES("SELECT at > v, day <= v, max(day, v) FROM e, b", "1|0|2024-01-31");
    }
    for (size_t i = 0; i < sizeof highest / sizeof *highest; i++) {
        set_bound(highest[i]);
        GIVES("SELECT at > v, day <= v, min(day, v) FROM e, b", "0|1|2024-01-31");
    }
}
END_TEST

START_TEST(unix_seconds_are_refused_beside_a_time)
{
    DO(EVENTS);
    DO("CREATE TABLE c(at TIMESTAMP) ENGINE = COLUMN; INSERT INTO c VALUES ('2020-01-01 10:00')");
    set_bound("1800000000");
    BALKS("SELECT at > v FROM e, b", "cannot be compared");
    BALKS("SELECT at > unixepoch() FROM e", "cannot be compared");
    BALKS("SELECT at > unixepoch() FROM c", "cannot be compared");
}
END_TEST

START_TEST(a_value_that_does_not_convert_is_not_ordered)
{
    DO(EVENTS);
    set_bound("'in 2 weeks'");
    BALKS("SELECT at < v, price > v FROM e, b", "'in 2 weeks'");
}
END_TEST

START_TEST(a_cast_to_decimal_keeps_the_fraction_of_a_quotient)
{
    DO("CREATE TABLE t(a INTEGER, day DATE) STRICT; INSERT INTO t VALUES (3, NULL);"
       "CREATE VIEW v AS SELECT CAST(a AS DECIMAL(9, 2)) / 4 AS q FROM t");
    GIVES("SELECT CAST(a AS DECIMAL(9, 2)) / 4 FROM t", "0.75");
    GIVES("SELECT q FROM v", "0.75");
    DO("CREATE MATERIALIZED VIEW m AS SELECT sum(CAST(a AS DECIMAL(9, 2)) / 4) AS q FROM t;"
       "INSERT INTO t VALUES (1, NULL)");
    GIVES("SELECT q FROM m", "1.0");
}
END_TEST

START_TEST(a_copied_table_takes_values_that_do_not_convert)
{
    DO(EVENTS);
    GIVES("CREATE TABLE copy AS SELECT day FROM e; INSERT INTO copy VALUES ('total');"
          "SELECT day FROM copy ORDER BY rowid", "2024-01-31;total");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("untyped operands");
    TCase *cases = tcase_create("sql");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, an_open_bound_sorts_before_or_after_all_times);
    tcase_add_test(cases, unix_seconds_are_refused_beside_a_time);
    tcase_add_test(cases, a_value_that_does_not_convert_is_not_ordered);
    tcase_add_test(cases, a_cast_to_decimal_keeps_the_fraction_of_a_quotient);
    tcase_add_test(cases, a_copied_table_takes_values_that_do_not_convert);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
