/* SPDX-License-Identifier: Apache-2.0 */
/* test_links.c: the URL parser and the tables of short links, without a server. */
#include <stdio.h>
#include <string.h>

#include "services/web/links/link_store.h"
#include "tests/lib/suite.h"

#define MUST(call) ck_assert_msg((call) == SDB_OK, "%s", sdb_errmsg())

static sdb_db *db;
static sdb_sql *sql;

static void execute(const char *text) { MUST(sdb_sql_exec(sql, text, NULL, NULL)); }

static int64_t query(const char *text)
{
    int64_t number = -1;

    MUST(sdb__link_sql(sql, text, NULL, sdb__link_read_int, &number));
    return number;
}

static void set_up(void)
{
    MUST(sdb_open(":memory:", NULL, &db));
    MUST(sdb_sql_open(db, NULL, &sql));
    execute("BEGIN");
    MUST(sdb__link_schema_ensure(sql));
    execute("INSERT INTO short_links(code, url) VALUES ('a', 'http://a.test/')");
}

static void tear_down(void)
{
    sdb_sql_close(sql);
    MUST(sdb_close(db));
}

/* One click on link 1, from a referrer that is named after the batch. */
static void add_batch(int sender, int sequence)
{
    char batch[128];

    (void)snprintf(batch, sizeof batch, "{\"sender\":%d,\"sequence\":%d,\"rows\":[[1,%lld,"
                   "\"r%d\",1]]}", sender, sequence, (long long)query("SELECT unixepoch()"),
                   sequence);
    MUST(sdb__link_add_clicks(sql, batch));
}

START_TEST(urls_resolve_as_in_a_browser)
{
    static const char page[] = "https://site.test/docs/page?v=1#top";
    static const char *const cases[][2] = {
        {"", "https://site.test/docs/page?v=1"},
        {"?it's", "https://site.test/docs/page?it%27s"},
        {" ../../a b/%2E/c\r\n#d", "https://site.test/a%20b/c#d"},
        {"https:next", "https://site.test/docs/next"},
        {"HTTP:Next.test:80", "http://next.test/"},
        {"\\\\one.test\\@two.test", "https://one.test/@two.test"},
        {"//0x7f.1:0444", "https://127.0.0.1:444/"},
        {"//[0:0::0:1]", "https://[::1]/"},
        {"java\tscript:x", NULL},
        {"//site.test:65536", NULL},
        {"//1.2.3.256", NULL},
        {"//a%0db", NULL}};
    struct web_url base, url;

    MUST(sdb__web_url_parse(page, strlen(page), NULL, &base));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const sdb_status status = sdb__web_url_parse(cases[i][0], strlen(cases[i][0]), &base, &url);

        ck_assert_pstr_eq(status == SDB_OK ? url.text : NULL, cases[i][1]);
    }
}
END_TEST

START_TEST(repeated_or_late_batch_counts_once)
{
    add_batch(1, 1);
    add_batch(1, 1);
    add_batch(1, 2);
    add_batch(1, 1);
    add_batch(2, 1);
    ck_assert_int_eq(query("SELECT clicks FROM short_links"), 3);
    ck_assert_int_eq(query("SELECT sum(clicks) FROM short_link_clicks"), 3);
}
END_TEST

START_TEST(referrers_are_bounded_and_idle_ones_make_room)
{
    for (int i = 1; i <= LINK_REFERRERS_MAX + 5; i++) add_batch(1, i);
    add_batch(2, 7);
    execute("UPDATE short_link_referrers SET seen = seen - 31 * 86400 WHERE referrer = 'r1'");
    add_batch(1, 200);
    ck_assert_int_eq(query("SELECT count(*) FROM short_link_referrers"), LINK_REFERRERS_MAX);
    ck_assert_int_eq(query("SELECT sum(clicks) FROM short_link_clicks WHERE referrer = '(other)'"),
                     5);
}
END_TEST

START_TEST(reused_code_inherits_no_clicks)
{
    add_batch(1, 1);
    MUST(sdb__link_delete(sql, 1));
    execute("INSERT INTO short_links(code, url) VALUES ('a', 'http://b.test/')");
    add_batch(1, 2);
    ck_assert_int_eq(query("SELECT clicks + (SELECT count(*) FROM short_link_clicks) + "
                           "(SELECT count(*) FROM short_link_referrers) FROM short_links"), 0);
}
END_TEST

START_TEST(later_version_is_refused)
{
    ck_assert_int_eq(query("SELECT version FROM short_link_state"), 1);
    execute("UPDATE short_link_state SET version = 2");
    ck_assert_int_eq(sdb__link_schema_ensure(sql), SDB_INVALID);
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "version 2"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("links");
    TCase *cases = tcase_create("links");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, urls_resolve_as_in_a_browser);
    tcase_add_test(cases, repeated_or_late_batch_counts_once);
    tcase_add_test(cases, referrers_are_bounded_and_idle_ones_make_room);
    tcase_add_test(cases, reused_code_inherits_no_clicks);
    tcase_add_test(cases, later_version_is_refused);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
