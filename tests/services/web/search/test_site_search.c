/* SPDX-License-Identifier: Apache-2.0 */
/* test_site_search.c: robots.txt, page formats, transactions and the stored format. */
#include <pthread.h>

#include "engine/net/http.h"
#include "services/web/search/crawler.h"
#include "services/web/search/sitemap.h"
#include "tests/lib/suite.h"

#define OK(call) ck_assert_msg((call) == SDB_OK, "%s", sdb_errmsg())
#define BYTES(literal) ((sdb_slice){literal, sizeof(literal) - 1})

static sdb_db *db;
static sdb_search *site;

static void open_site(void)
{
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_search_open(db, "site", 0, &site));
}

static void close_site(void)
{
    sdb_search_close(site);
    OK(sdb_close(db));
}

START_TEST(robots_rules_follow_rfc_9309)
{
    static const struct { const char *text, *allowed, *denied; } cases[] = {
        {"\xef\xbb\xbfuser-AGENT : * # all\rDisallow: /a # b", "/b/a", "/ab"},
        {"User-agent: *\nDisallow: /\nAllow: /a\nDisallow: /a\nDisallow: /ab", "/a", "/abc"},
        {"User-agent: *\nDisallow: /*.gif$", "/a.gif?x", "/a.gif.gif"},
        {"User-agent: *\nDisallow: /a$\nDisallow:", "/a/a", "/a"},
        {"User-agent: *\nDisallow: /%7e\xc3\xa9%2f", "/~%C3%A9/", "/~%C3%A9%2F"},
        {"User-agent: *\nDisallow: /a\nUser-agent: SdbBot/1\nUser-agent: x\nDisallow: /b\n"
         "User-agent: *\nDisallow: /a", "/a", "/b"},
        {"Disallow: /a\nUser-agent: *\nDisallow: /b\nUser-agent: x\nDisallow: /a", "/a", "/b"},
        {"User-agent: sdbbot\nCrawl-delay: 1\nUser-agent: x\nDisallow: /b", "/a", "/b"},
        {"User-agent: *\nDisallow: /a\nUser-agent: sdbbot (search)\nDisallow: /b", "/a", "/b"},
        {"User-agent: sdbbot-news\nDisallow: /a\nUser-agent: *\nDisallow: /b", "/a", "/b"},
        {"User-agent: *\nDisallow: /a-%2A.html", "/a-b.html", "/a-*.html"},
        {"User-agent: *\nDisallow: /a$b\nDisallow: /c%24", "/a", "/c$"},
        {"User-agent: *\nDisallow: /?to=https://a", "/?to=https%253A", "/?to=https%3A%2F%2Fa"},
        {"User-agent: *\nDisallow: /*?to=a%3a%2fb$", "/go?to=a:/bc", "/go?to=a:/b"},
        {"User-agent: *\nDisallow: /*%2F", "/a/b", "/go?to=%2F"},
        {"User-agent: *\nDisallow: /?a=%2A", "/?a=b", "/?a=*"},
        {"User-agent: *\nDisallow: /?a=%2F\nAllow: /?a=/b", "/?a=%2Fb", "/?a=/c"},
        {"User-agent: *\nDisallow: /a$b", "/ab", "/a$b"},
        {"User-agent: *\nDisallow: /", "/robots.txt", "/robots.txt2"}};
    struct robots robots = {.rules.allocator = &sdb__mem_default};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        OK(sdb__robots_parse(text_slice(cases[i].text), &robots));
        ck_assert_msg(sdb__robots_allow(&robots, cases[i].allowed) &&
                      !sdb__robots_allow(&robots, cases[i].denied), "%s", cases[i].text);
    }
    OK(sdb__robots_parse(BYTES("User-agent: *\nCrawl-delay: 2\nUser-agent: x\nCrawl-delay: 9\n"
                               "SiteMap: http://a.test/s.xml"), &robots));
    ck_assert_uint_eq(robots.delay_ms, 2000);
    ck_assert_str_eq(written(&robots.sitemaps).data, "http://a.test/s.xml");
    sdb__robots_done(&robots);
}
END_TEST

/* A NULL `body` expects a refusal. */
static void expect_body(sdb_slice page, enum page_format format, const char *type, const char *body)
{
    struct page_content content;
    const sdb_status status =
        sdb__content_read(&sdb__mem_default, page, format, type, NULL, &content);

    ck_assert(body ? status == SDB_OK : status == SDB_INVALID || status == SDB_LIMIT);
    sdb__write_bytes(&content.parts[PART_BODY], "", 1);
    if (body) ck_assert_str_eq(written(&content.parts[PART_BODY]).data, body);
    sdb__content_done(&content);
}

START_TEST(charsets_are_honoured)
{
    expect_body(BYTES("caf\xe9 noir\r\n"), PAGE_TEXT, NULL, NULL);
    expect_body(BYTES("caf\xe9 noir\r\n"), PAGE_TEXT, "text/plain; charset=cp1252", "café noir");
    expect_body(BYTES("\xff\xfez\0\xe9\0"), PAGE_TEXT, "text/plain; charset=koi8-r", "zé");
    expect_body(BYTES("\x80"), PAGE_TEXT, "text/plain;charset=\"ISO-8859-1\"", "€");
    expect_body(BYTES("\x92\x83"), PAGE_TEXT, "text/plain; charset=Shift_JIS", "茶");
    expect_body(BYTES("é\xff"), PAGE_TEXT, "text/plain; charset=utf-8", "é\xef\xbf\xbd");
    expect_body(BYTES("\xef\xf0\xe8\xe2\xe5\xf2 \xec\xe8\xf0"), PAGE_TEXT, NULL, NULL);
    expect_body(BYTES("\033[1;32mok\033[0m\0go"), PAGE_TEXT, NULL, "ok go");
    expect_body(BYTES("a"), PAGE_TEXT, "text/plain; charset=unheard-of", "a");
    expect_body(BYTES("\xef\xbb\xbf\xc3\xa9"), PAGE_TEXT, "text/plain; charset=koi8-r", "é");
    expect_body(BYTES("\x9c"), PAGE_TEXT, "text/plain; charset=ISO_8859-1:1987", "œ");
    expect_body(BYTES("\x9d\xef"), PAGE_TEXT, "text/plain; charset=big5", "嘅");
    /* A character that iconv lacks does not affect those after it. */
    expect_body(BYTES("\xfc\xe2\xb6\xb6\xad\xa1\xb6\xb6\xb6" "a"), PAGE_TEXT,
                "text/plain; charset=euc-jp", "\ufffd橋\ufffd橋\ufffda");
    expect_body(BYTES("\x80\xb1\xb1"), PAGE_TEXT, "text/plain; charset=x-gbk", "\ufffd北");
    expect_body(BYTES("\x81\xe9"), PAGE_TEXT, "text/plain; charset=cp1252", "\ufffdé");
    expect_body(BYTES("\x82"), PAGE_TEXT, "text/plain; charset=cp437", "é");
}
END_TEST

#ifdef HAVE_GUMBO
START_TEST(html_gives_its_visible_text)
{
    static const char *const cases[][2] = {
        {"<title>t</title><nav>n</nav><p>a<b>b</b><p>c&nbsp;&lt;d&shy;e<script>s</script>",
         "ab c <de"},
        {"<!-- <meta charset=koi8-r> --><meta charset='windows-1251'>\xf7\xe0\xe9", "чай"},
        {"a<svg><title/><path/></svg>b<svg/>c<template>t</template><math><mi>d", "a b c d"},
        {"<table><math><select><mi><select><td>a", "a"},
        {"<meta charset=none><meta charset=x-cp1251>\xf7\xe0\xe9", "чай"},
        {"<meta charset=unicode>чай", "чай"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_body(text_slice(cases[i][0]), PAGE_HTML, NULL, cases[i][1]);
}
END_TEST

START_TEST(long_raw_text_and_legacy_queries_are_kept)
{
    struct text_writer html = {.allocator = &sdb__mem_default};
    struct page_content content;

    write_text(&html, "<meta charset=latin1><a href='\xe9?q=\xe9&#x8336;#\xe9'></a><textarea>");
    for (int i = 0; i < 5000; i++) write_text(&html, "word ");
    OK(sdb__content_read(html.allocator, written(&html), PAGE_HTML, NULL, NULL, &content));
    ck_assert_uint_eq(content.parts[PART_BODY].buffer.size, 5000 * 5 - 1);
    ck_assert_str_eq(written(&content.parts[PART_LINKS]).data, "é?q=%E9%26%2333590%3B#é");
    sdb__content_done(&content);
    writer_done(&html);
}
END_TEST

START_TEST(deep_nesting_has_a_bounded_cost)
{
    struct text_writer html = {.allocator = &sdb__mem_default};

    for (int i = 0; i < 500; i++) write_text(&html, "<div>");
    write_text(&html, "deep");
    expect_body(written(&html), PAGE_HTML, NULL, "deep");
    if (suite_count(0, 1)) { /* each end tag scans all open elements */
        for (int i = 0; i < 200000; i++) write_text(&html, i < 3500 ? "<div>" : "</p>");
        expect_body(written(&html), PAGE_HTML, NULL, NULL);
    }
    writer_done(&html);
    write_text(&html, "<b>");
    for (int i = 0; i < 4200; i++) write_text(&html, "<span>x");
    write_text(&html, "<div></b>");
    expect_body(written(&html), PAGE_HTML, NULL, NULL);
    writer_done(&html);
    for (int i = 0; i < 2000; i++) sdb__write_format(&html, "<p><b id=%d>x", i); /* and memory */
    expect_body(written(&html), PAGE_HTML, NULL, NULL);
    writer_done(&html);
}
END_TEST
#endif

static sdb_status list_url(void *out, sdb_slice url, bool is_sitemap)
{
    sdb__write_format(out, "%s%.*s ", is_sitemap ? "+" : "", (int)url.size, (const char *)url.data);
    return SDB_OK;
}

START_TEST(sitemaps_give_their_urls)
{
    static const char *const cases[][2] = {
        {"\xef\xbb\xbfhttp://a/1\r\n\r\nhttp://a/2 ", "http://a/1 http://a/2 "},
#ifdef HAVE_EXPAT
        {"\n<?xml version='1.0'?><urlset><url><loc> a?b&amp;c </loc><i:image><i:loc>x</i:loc>"
         "</i:image></url><url><loc><![CDATA[d]]></loc></url></urlset>", "a?b&c d "},
        {"<s:sitemapindex><s:sitemap><s:loc>a</s:loc></s:sitemap></s:sitemapindex>", "+a "},
        {"<html></html>", ""}, {"<!doctype html>", ""},
#endif
        {"<!DOCTYPE urlset [<!ENTITY a 'b'>]><urlset/>", NULL}, {"<urlset><url>", NULL},
        {"Not found", ""}, {"\x1f\x8b damaged", NULL}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct text_writer urls = {.allocator = &sdb__mem_default};
        const sdb_status status =
            sdb__sitemap_read(urls.allocator, text_slice(cases[i][0]), list_url, &urls);

        ck_assert_int_eq(status, !cases[i][1] ? SDB_INVALID : *cases[i][1] ? SDB_OK : SDB_NOTFOUND);
        ck_assert(!cases[i][1] || slices_equal(written(&urls), text_slice(cases[i][1])));
        writer_done(&urls);
    }
}
END_TEST

#ifdef HAVE_CURL
START_TEST(resolved_address_must_be_allowed)
{
    const sdb_search_access earlier = {.allow = "loopback"}, access = {.allow = "none"};
    struct http_server_options listening = {0};
    struct http_server *listener;
    struct crawler *crawler;
    struct net_loop *loop;
    char options[100];
    sdb_slice reply;
    sdb_txn *txn;

    OK(sdb__loop_new(&sdb__mem_default, 0, &loop));
    OK(sdb__address_parse("127.0.0.1:0", &listening.address));
    OK(sdb__http_server_open(loop, &listening, &listener));
    (void)snprintf(options, sizeof options, "{\"url\":\"http://localhost:%u\",\"delay_ms\":0,"
                   "\"retry_ms\":0,\"timeout_ms\":2000}", sdb__http_server_address(listener)->port);
    OK(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    OK(sdb__crawl_start(txn, site, text_slice(options), &earlier));
    OK(sdb_txn_commit(txn));
    OK(sdb__crawler_new(&sdb__mem_default, &access, &crawler));
    for (uint64_t wait_ms = 0; wait_ms != CRAWL_IDLE;) OK(sdb__crawl_step(crawler, site, &wait_ms));
    OK(sdb_search_problems(site, &reply));
    ck_assert_ptr_nonnull(strstr(reply.data, "outbound.allow"));
    sdb__crawler_free(crawler);
    sdb__http_server_close(listener);
    sdb__loop_free(loop);
}
END_TEST
#endif

START_TEST(failed_batch_leaves_the_transaction_usable)
{
    sdb_slice reply;
    sdb_txn *txn;

    OK(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    OK(sdb_search_add(txn, site, BYTES("{\"id\":1,\"a\":\"tea\"}"), NULL));
    ck_assert_int_eq(sdb_search_add(txn, site, BYTES("{\"id\":2,\"a\":\"tea\"} 7"), NULL),
                     SDB_INVALID);
    ck_assert_int_eq(sdb_search_get(site, BYTES("1"), &reply), SDB_NOTFOUND);
    OK(sdb_txn_commit(txn));
    OK(sdb_search_query(site, "tea", "limit=0", &reply));
    ck_assert_str_eq(reply.data, "{\"total\":1,\"hits\":[]}");
}
END_TEST

START_TEST(a_phrase_lies_within_one_value)
{
    static const struct { const char *query; int total; } cases[] = {
        {"green tea", 6},         {"\"green tea\"", 3},          {"green-tea", 3},
        {"\"green te*\"", 3},     {"title:\"green tea\"", 0},    {"tea -\"green tea\"", 3},
        {"hot \"green tea\"", 0}, {"hot OR \"green tea\"", 4},   {"\"hot green\"", 1},
        {"\"tea pot\"", 1},       {"\"hot green tea\"", 0},      {"東京都", 1}};
    char expected[40];
    sdb_slice reply;

    OK(sdb_search_add(NULL, site, BYTES(
        "{\"id\":1,\"tags\":[\"the hot green\",\"\",\"tea pot\"]}"
        "{\"id\":2,\"a\":\"green\",\"b\":{\"c\":\"tea\"}}"
        "{\"id\":3,\"title\":[\"green\",\"tea\"]}"
        "{\"id\":4,\"tags\":[\"green\",\"tea\",\"caf\\u00e9 green teas\",\"pot\"]}"
        "{\"id\":5,\"tags\":[\"green\",\"tea\"],\"body\":\"green tea\"}"
        "{\"id\":6,\"tags\":[7,\"green; tea\"]}"
        "{\"id\":7,\"tags\":[\"東京\",\"京都\"]}"
        "{\"id\":8,\"tags\":[\"大学\",\"東京都庁\"]}"), NULL));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        OK(sdb_search_query(site, cases[i].query, "limit=0&typos=false", &reply));
        (void)snprintf(expected, sizeof expected, "{\"total\":%d,\"hits\":[]}", cases[i].total);
        ck_assert_msg(strcmp(reply.data, expected) == 0, "%s: %s", cases[i].query,
                      (const char *)reply.data);
    }
    OK(sdb_search_suggest(site, "\"green tea\" ho", NULL, &reply));
    ck_assert_ptr_null(strstr(reply.data, "hot"));
    OK(sdb_search_suggest(site, "-\"green tea\" ho", NULL, &reply));
    ck_assert_ptr_nonnull(strstr(reply.data, "hot"));
}
END_TEST

START_TEST(stored_format_is_stable)
{
    char value[100];
    sdb_search *newer;
    size_t size;

    OK(sdb_search_add(NULL, site, BYTES("{\"id\":\"a\",\"date\":2}"), NULL));
    OK(sdb_get_copy(site->records, BYTES("a\x0e\x6c\x63\x2b\x61\xe9\x64\xe1"), value, 100, &size));
    ck_assert(slices_equal((sdb_slice){value, size},
                           BYTES("\2\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1\xff\4\0\0\0\0"
                                 "\2id\1a\4date\0012")));
    OK(sdb_get_copy(site->records, BYTES("d\x0e\x6c\x63\x2b\x61\xe9\x64\xe1"), value, 100, &size));
    ck_assert(slices_equal((sdb_slice){value, size}, BYTES("a\0{\"id\":\"a\",\"date\":2}")));
    OK(sdb_put(NULL, site->records, BYTES("o\0\0\0\0\0\0\0\0"), BYTES("\2{}")));
    ck_assert_int_eq(sdb_search_open(db, "site", 0, &newer), SDB_INVALID);
}
END_TEST

/* Earlier releases stored only short values of the top level, without their types. */
START_TEST(attributes_of_earlier_releases_give_full_answers)
{
    const sdb_slice key = BYTES("a\x0e\x6c\x63\x2b\x61\xe9\x64\xe1");
    const sdb_slice old = BYTES("\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\2id\1a\1n\0017");
    const sdb_slice document = BYTES("{\"id\":\"a\",\"n\":\"7\",\"x\":{\"y\":1.0}}");
    char value[100];
    sdb_slice reply;
    size_t size;

    OK(sdb_search_add(NULL, site, document, NULL));
    OK(sdb_put(NULL, site->records, key, old));
    OK(sdb_search_query(site, "\"7 1\"", "limit=0&typos=false", &reply));
    ck_assert_str_eq(reply.data, "{\"total\":0,\"hits\":[]}");
    OK(sdb_search_query(site, "", "limit=0&filter=x.y:1&filter=n!=7.0", &reply));
    ck_assert_str_eq(reply.data, "{\"total\":1,\"hits\":[]}");
    OK(sdb_search_add(NULL, site, document, NULL));
    OK(sdb_get_copy(site->records, key, value, sizeof value, &size));
    ck_assert_ptr_nonnull(memmem(value, size, "\3x.y\0031.0", 8));
}
END_TEST

static void *drop_contested_index(void *unused)
{
    OK(sdb_search_drop(db, "contested"));
    return unused;
}

/* The creation starts when the drop has removed the options, so it must be what remains. */
START_TEST(an_index_that_is_created_during_a_drop_is_whole)
{
    OK(sdb_search_create(db, "contested", BYTES("")));
    for (unsigned round = 0; round < 50; round++) {
        sdb_keyspace *records;
        sdb_search *index;
        pthread_t thread;

        ck_assert_int_eq(pthread_create(&thread, NULL, drop_contested_index, NULL), 0);
        while (sdb_keyspace_open(db, "sdb/search/contested", SDB_KEYSPACE_MUST_EXIST, &records) ==
               SDB_OK)
            (void)sched_yield();
        OK(sdb_search_create(db, "contested", BYTES("")));
        ck_assert_int_eq(pthread_join(thread, NULL), 0);
        OK(sdb_search_open(db, "contested", SDB_KEYSPACE_MUST_EXIST, &index));
        sdb_search_close(index);
    }
    OK(sdb_search_drop(db, "contested"));
    ck_assert_int_eq(sdb_keyspace_open(db, "sdb/search-words/contested", SDB_KEYSPACE_MUST_EXIST,
                                       &(sdb_keyspace *){NULL}), SDB_NOTFOUND);
}
END_TEST

static void *create_contested_index(void *unused)
{
    OK(sdb_search_create(db, "contested", BYTES("")));
    return unused;
}

START_TEST(concurrent_creations_both_succeed)
{
    for (unsigned round = 0; round < 50; round++) {
        pthread_t thread;

        ck_assert_int_eq(pthread_create(&thread, NULL, create_contested_index, NULL), 0);
        (void)create_contested_index(NULL);
        ck_assert_int_eq(pthread_join(thread, NULL), 0);
        OK(sdb_search_drop(db, "contested"));
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("site_search");
    TCase *cases = tcase_create("search");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_site, close_site);
    tcase_add_test(cases, robots_rules_follow_rfc_9309);
    tcase_add_test(cases, charsets_are_honoured);
#ifdef HAVE_GUMBO
    tcase_add_test(cases, html_gives_its_visible_text);
    tcase_add_test(cases, long_raw_text_and_legacy_queries_are_kept);
    tcase_add_test(cases, deep_nesting_has_a_bounded_cost);
#endif
    tcase_add_test(cases, sitemaps_give_their_urls);
#ifdef HAVE_CURL
    tcase_add_test(cases, resolved_address_must_be_allowed);
#endif
    tcase_add_test(cases, failed_batch_leaves_the_transaction_usable);
    tcase_add_test(cases, a_phrase_lies_within_one_value);
    tcase_add_test(cases, an_index_that_is_created_during_a_drop_is_whole);
    tcase_add_test(cases, concurrent_creations_both_succeed);
    tcase_add_test(cases, stored_format_is_stable);
    tcase_add_test(cases, attributes_of_earlier_releases_give_full_answers);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
