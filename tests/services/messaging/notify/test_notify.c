/* SPDX-License-Identifier: Apache-2.0 */
/* test_notify.c: templates and the rules of delivery, with a clock that the test moves. */
#include <sdb/sql.h>
#include <stdio.h>

#include "services/messaging/notify/store/notify_attempt.h"
#include "services/messaging/notify/store/notify_template.h"
#include "tests/index/kv/kv_fixture.h"

#define MAIL "{'type':'smtp','endpoint':'smtp://127.0.0.1:1','from':'shop@app.example'"
#define USER "{'addresses':[{'provider':'mail','to':'u@app.example'}]"
#define PUT(kind, name, text) sdb_notify_put(db, NULL, SDB_NOTIFY_##kind, (name), json(text))
#define FORMAT(...) sdb__notify_format(&pool, __VA_ARGS__)
#define HOUR_MS UINT64_C(3600000)

static struct kv_ledger ledger;
static sdb_allocator allocator;
static struct notify_pool pool;
static struct notify_attempt attempt;
static sdb_db *db;
static sdb_sql *sql;

/* Turns single quotes into double ones. */
static const char *json(const char *text)
{
    struct notify_text out = {.pool = &pool};

    for (; text && *text; text++) sdb__notify_append(&out, *text == '\'' ? "\"" : text, 1);
    return notify_length(&out) ? notify_string(&out) : NULL;
}

static void set_up(void)
{
    sdb_options options = kv_options(4096);

    ledger = (struct kv_ledger){.left = -1};
    allocator = kv_ledger_allocator(&ledger);
    options.allocator = &allocator;
    pool = attempt.pool = (struct notify_pool){.arena.allocator = &sdb__mem_default};
    kv_clock_ms = 20000 * NOTIFY_DAY_MS;
    OK(sdb_open(":memory:", &options, &db));
    sdb__db_set_clock(db, kv_tell_time);
    OK(sdb_sql_open(db, NULL, &sql));
    OK(PUT(PROVIDER, "mail", MAIL "}"));
    OK(PUT(TEMPLATE, "note", "{'text':'{{v}}','category':'news'}"));
    OK(PUT(TEMPLATE, "batch", "{'text':'{{count}}:{{#items}}{{v}}{{/items}}','digest_ms':1000}"));
    OK(PUT(USER, "u", USER "}"));
}

static void tear_down(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    ck_assert_int_eq(ledger.out, 0);
    sdb__arena_done(&pool.arena);
    sdb__arena_done(&attempt.pool.arena);
}

static int keep_text(void *out, sdb_stmt *row)
{
    sdb__notify_append(out, sdb_stmt_text(row, 0).data, sdb_stmt_text(row, 0).size);
    return 0;
}

static const char *query(const char *text)
{
    struct notify_text out = {.pool = &pool};

    OK(sdb_sql_exec(sql, text, keep_text, &out));
    return notify_string(&out);
}

#define STATE_IS(id, state)                                                                        \
    ck_assert_str_eq(query(FORMAT("SELECT state FROM notify_messages() WHERE id = '%s'", id)),     \
                     state)
#define COUNT_IS(filter, count)                                                                    \
    ck_assert_str_eq(query("SELECT count(*) FROM notify_messages(" filter ")"), #count)

/* Returns the id of the first message. */
static const char *post(const char *template, const char *options)
{
    char id[SDB_NOTIFY_ID_SIZE];

    MUST(sdb_notify_send(db, NULL, "u", template, "{\"v\":7}", json(options), id));
    return FORMAT("%s-1", id);
}

/* Does what the server does with a due message, and returns the id. */
static const char *dispatch(const char *id, enum notify_result result)
{
    OK(sdb__notify_prepare(db, id, &attempt));
    if (!attempt.state) sdb__notify_conclude(&attempt, result);
    OK(sdb__notify_record(db, NULL, &attempt));
    return id;
}

static const struct {
    const char *source, *expected; /* after '!', a part of the error */
} pages[] = {
    {"{{ o.n }}{{nil}}{{! note }} a < {{v}}", "1.50 a < &lt;&quot;&#39;&amp; {{v}}"},
    {"{{#list}}{{.}}/{{o.n}} {{/list}}{{^list}}none{{/list}}", "1/1.50 b/1.50 "},
    {"{{#o}}{{n}}{{/o}}{{#no}}{{no}}{{/no}}{{^zero}}z{{/zero}}{{^none}}e{{/none}}", "1.50ze"},
    {"{{#reals}}{{#.}}{{.}} {{/.}}{{/reals}}", "0.01 -1 "},
    {"<A\nHREF = '{{url}}/{{js}}'>", "<A\nHREF = 'https://a.example?b&amp;c/javascript%3Ax'>"},
    {"<style>a>b{}</style><!-- ' -->{{js|url}}", "<style>a>b{}</style><!-- ' -->javascript%3Ax"},
    {"<img id=a alt=\">{{zero}}\">", "<img id=a alt=\">0\">"},
    {"<a href='{{js}}'>", "!must start with"},
    {"<a href='javascript:{{zero}}'>", "!must start with"},
    {"<script src='{{url}}'>", "!must be in text"},
    {"<script>a>{{v}}", "!must be in text"},
    {"<!-- > {{v}} -->", "!must be in text"},
    {"<{{v}}>", "!must be in text"},
    {"<a title={{v}}>", "!must be in text"},
    {"<a title=''onclick='{{v}}'>", "!must be in text"},
    {"<a {{#no}}>{{/no}}{{v}}", "!must be in text"},
    {"{{{v}}}", "!unsupported tag"},
    {"{{&v}}", "!unsupported tag"},
    {"{{v", "!no matching"},
    {"{{#no}}", "!is missing"},
    {"{{#o}}{{/v}}", "!unexpected"},
    {"{{o.typo}}", "!no value for {{o.typo}}"},
    {"{{list}}", "!use a section"},
    {"{{nul}}", "!NUL"},
    {"{{#o}}{{#o}}{{#o}}{{#o}}{{#o}}{{#o}}{{#o}}{{#o}}{{#o}}", "!8 deep"},
    {"{{#t}}{{#t}}{{#t}}{{#t}}{{#t}}{{#t}}{{/t}}{{/t}}{{/t}}{{/t}}{{/t}}{{/t}}", "!may examine"}};

START_TEST(values_stay_text_in_html)
{
    const struct json data = sdb__notify_parse(notify_slice(json(
        "{'t':[0,1,2,3,4,5,6,7,8,9],'v':'<\\'\\u0027& {{v}}','o':{'n':1.50},'nil':null,'zero':0,"
        "'list':[1,'b'],'none':[],'url':'https://a.example?b&c','js':'javascript:x',"
        "'reals':[0.0,-0,0e5,0.01,-1],'nul':'a\\u0000'}")));

    for (size_t i = 0; i < sizeof pages / sizeof *pages; i++) {
        const char *text, *expected = pages[i].expected;

        if (!sdb__notify_render(&pool, TEMPLATE_HTML, pages[i].source, data, &(size_t){0}, &text))
            ck_assert_str_eq(text, expected);
        else
            ck_assert_msg(strstr(sdb_errmsg(), expected + 1), "%zu: %s", i, sdb_errmsg());
    }
}
END_TEST

START_TEST(trigger_sends_with_its_rows)
{
    query("CREATE TABLE t(v); CREATE TRIGGER n AFTER INSERT ON t BEGIN "
          "SELECT notify_send('u', 'note', json_object('v', new.v)); END;"
          "BEGIN; INSERT INTO t VALUES (1); ROLLBACK");
    COUNT_IS("", 0);
    query("INSERT INTO t SELECT value FROM generate_series(1, 128)");
    COUNT_IS("'queued', 'u'", 128);
    ck_assert_str_eq(query("SELECT sum(notify_cancel(id)) FROM notify_messages('queued')"), "128");
    COUNT_IS("'cancelled'", 128);
    kv_clock_ms += 31 * NOTIFY_DAY_MS;
    COUNT_IS("", 0);
    COUNT_IS("NULL, 'u'", 0);
}
END_TEST

START_TEST(dedupe_key_lasts_for_its_window)
{
    const char *options = json("{'dedupe_key':'k'}"), *first = post("note", options);
    char id[SDB_NOTIFY_ID_SIZE];

    IS(sdb_notify_send(db, NULL, "u", "note", NULL, options, id), SDB_EXISTS);
    ck_assert_str_eq(FORMAT("%s-1", id), first);
    kv_clock_ms += NOTIFY_DAY_MS;
    ck_assert_str_ne(post("note", options), first);
}
END_TEST

START_TEST(opt_out_stops_queued_messages_but_not_mandatory_ones)
{
    const char *earlier = post("note", NULL);

    OK(sdb_notify_opt_out(db, NULL, "u", "news", NULL, 1));
    IS(PUT(USER, "u", USER ",'opt_outs':[]}"), SDB_CONSTRAINT);
    OK(PUT(USER, "u", USER ",'opt_outs':['news/*']}"));
    OK(PUT(USER, "u", USER "}"));
    STATE_IS(dispatch(earlier, NOTIFY_ACCEPTED), "suppressed");
    STATE_IS(post("note", "{'priority':'urgent'}"), "suppressed");
    STATE_IS(post("batch", NULL), "queued");
    query("SELECT notify_opt_out('u'); SELECT notify_opt_in('u', 'news')");
    STATE_IS(post("batch", NULL), "suppressed");
    OK(PUT(TEMPLATE, "code", "{'text':'','mandatory':true}"));
    STATE_IS(dispatch(post("code", NULL), NOTIFY_ACCEPTED), "sent");
}
END_TEST

START_TEST(user_limit_counts_notifications_and_spares_urgent_ones)
{
    OK(PUT(PROVIDER, "mail", MAIL ",'user_limit':2}"));
    OK(PUT(USER, "u", "{'addresses':[{'provider':'mail','to':'a@app.example'},"
                      "{'provider':'mail','to':'b@app.example'}]}"));
    for (int i = 0; i < 3; i++) post("note", NULL);
    COUNT_IS("'queued'", 4);
    COUNT_IS("'suppressed'", 2);
    STATE_IS(post("note", "{'priority':'urgent'}"), "queued");
    kv_clock_ms += HOUR_MS;
    STATE_IS(post("note", NULL), "queued");
}
END_TEST

START_TEST(quiet_hours_follow_the_local_clock)
{
    /* Berlin changed its offset at 01:00 UTC on these days: 2024-03-31 and 2024-10-27. */
    enum { SPRING = 19813 * 24, AUTUMN = 20023 * 24 };
    static const struct {
        const char *hours;
        uint64_t now_h, wait_h;
    } nights[] = {{"22:00-07:00", SPRING - 4, 0},  {"22:00-07:00", SPRING - 3, 8},
                  {"22:00-07:00", SPRING + 5, 0},  {"22:00-02:30", SPRING - 3, 4},
                  {"22:00-07:00", AUTUMN - 4, 10}, {"12:00-14:00", AUTUMN + 12, 1}};

    OK(PUT(USER, "u", USER ",'quiet_hours':'23:00-02:00'}"));
    STATE_IS(dispatch(post("note", "{'priority':'urgent'}"), NOTIFY_ACCEPTED), "sent");
    STATE_IS(dispatch(post("note", "{'priority':'high'}"), NOTIFY_ACCEPTED), "queued");
    ck_assert_uint_eq(attempt.delay_ms, 2 * HOUR_MS);
    for (size_t i = 0; i < sizeof nights / sizeof *nights; i++) {
        OK(PUT(USER, "u", FORMAT(USER ",'time_zone':'Europe/Berlin','quiet_hours':'%s'}",
                                 nights[i].hours)));
        kv_clock_ms = nights[i].now_h * HOUR_MS;
        dispatch(post("note", NULL), NOTIFY_ACCEPTED);
        ck_assert_uint_eq(attempt.delay_ms, nights[i].wait_h * HOUR_MS);
    }
}
END_TEST

START_TEST(digest_takes_no_item_once_closed_or_full)
{
    const char *digest = post("batch", NULL);
    sdb_txn *late;

    STATE_IS(post("batch", NULL), "digested");
    STATE_IS(dispatch(post("batch", "{'priority':'urgent'}"), NOTIFY_ACCEPTED), "sent");
    late = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_notify_send(db, late, "u", "batch", "{\"v\":8}", NULL, NULL));
    STATE_IS(dispatch(digest, NOTIFY_ACCEPTED), "queued");
    IS(sdb_txn_commit(late), SDB_CONFLICT);
    for (int i = 0; i < 101; i++) post("batch", NULL);
    STATE_IS(dispatch(digest, NOTIFY_ACCEPTED), "sent");
    ck_assert_str_eq(notify_field(&pool, attempt.content, "text"), "2:77");
    ck_assert_str_eq(query("SELECT items || ' ' FROM notify_messages('queued') ORDER BY items"),
                     "1 100 ");
}
END_TEST

START_TEST(item_that_joins_an_expiring_digest_is_sent)
{
    const char *digest = post("batch", "{'ttl_ms':2000}");

    kv_clock_ms += 3000;
    OK(sdb__notify_prepare(db, digest, &attempt));
    STATE_IS(post("batch", NULL), "digested");
    OK(sdb__notify_record(db, NULL, &attempt));
    STATE_IS(dispatch(digest, NOTIFY_ACCEPTED), "sent");
}
END_TEST

START_TEST(item_is_not_suppressed_with_a_digest_of_another_category)
{
    const char *old = post("batch", NULL), *id;

    OK(sdb_notify_opt_out(db, NULL, "u", "batch", NULL, 1));
    OK(PUT(TEMPLATE, "batch", "{'subject':'s','text':'t','digest_ms':1000,'mandatory':true}"));
    id = post("batch", NULL);
    STATE_IS(dispatch(old, NOTIFY_ACCEPTED), "queued");
    STATE_IS(dispatch(old, NOTIFY_ACCEPTED), "suppressed");
    STATE_IS(dispatch(id, NOTIFY_ACCEPTED), "queued");
    STATE_IS(dispatch(id, NOTIFY_ACCEPTED), "sent");
}
END_TEST

START_TEST(retries_end_in_a_dead_letter_and_states_only_advance)
{
    const char *id = post("note", NULL), *brief = post("note", "{'ttl_ms':5}");

    OK(PUT(PROVIDER, "mail", MAIL ",'max_attempts':4,'retry_ms':1000}"));
    for (uint64_t max_ms = 1000; max_ms <= 4000; max_ms *= 2) {
        STATE_IS(dispatch(id, NOTIFY_TRANSIENT), "queued");
        ck_assert(attempt.delay_ms >= max_ms / 2 && attempt.delay_ms <= max_ms);
    }
    STATE_IS(dispatch(id, NOTIFY_TRANSIENT), "dead");
    OK(sdb_notify_retry(db, NULL, id));
    kv_clock_ms += 31 * NOTIFY_DAY_MS;
    STATE_IS(dispatch(brief, NOTIFY_ACCEPTED), "expired");
    STATE_IS(dispatch(id, NOTIFY_ACCEPTED), "sent");
    IS(sdb_notify_report(db, NULL, "other", id, "read", NULL), SDB_NOTFOUND);
    OK(sdb_notify_report(db, NULL, "mail", id, "delivered", NULL));
    OK(sdb_notify_report(db, NULL, "mail", id, "sent", NULL));
    STATE_IS(id, "delivered");
    id = post("note", NULL);
    OK(sdb_notify_remove(db, NULL, SDB_NOTIFY_PROVIDER, "mail"));
    STATE_IS(dispatch(id, NOTIFY_ACCEPTED), "dead");
}
END_TEST

START_TEST(bad_input_changes_nothing)
{
    const char *options = json("{'dedupe_key':'k'}");
    sdb_txn *txn;

    SAYS(PUT(PROVIDER, "mail", MAIL ",'pasword':''}"), SDB_INVALID, "unknown member");
    SAYS(PUT(PROVIDER, "mail", MAIL ",'from_name':'a\\nb'}"), SDB_INVALID, "control");
    SAYS(PUT(TEMPLATE, "t", "{'text':'','html':'<p {{v}}>'}"), SDB_INVALID, "must be in text");
    SAYS(PUT(TEMPLATE, "t", "{'text':'','providers':['x']}"), SDB_NOTFOUND, "provider");
    SAYS(PUT(USER, "u", "{'addresses':[{'provider':'mail','to':'a@b>\\r\\nDATA'}]}"), SDB_INVALID,
         "mail address");
    SAYS(PUT(USER, "u", USER ",'quiet_hours':'22:00-25:00'}"), SDB_INVALID, "quiet_hours");
    IS(PUT(USER, "u", USER ",'time_zone':'Moon/Base'}"), SDB_INVALID);
    OK(PUT(PROVIDER, "sms", "{'type':'twilio','endpoint':'http://127.0.0.1:1','from':'+15',"
                            "'account_sid':'AC','auth_token':'t'}"));
    OK(PUT(USER, "u", "{'addresses':[{'provider':'mail','to':'a@app.example'},"
                      "{'provider':'sms','to':'+15555550100'}]}"));
    txn = kv_begin(db, SDB_TXN_WRITE);
    SAYS(sdb_notify_send(db, txn, "u", "note", FORMAT("{\"v\":\"%1601d\"}", 1), options, NULL),
         SDB_LIMIT, "1600");
    SAYS(sdb_notify_send(db, txn, "u", "note", FORMAT("{%65536s}", ""), NULL, NULL), SDB_LIMIT,
         "65536");
    SAYS(sdb_notify_send(db, txn, "u", "note", NULL, NULL, NULL), SDB_INVALID, "{{v}}");
    OK(sdb_txn_commit(txn));
    COUNT_IS("", 0);
    STATE_IS(post("note", options), "queued");
}
END_TEST

START_TEST(reads_version_1_and_reports_other_records)
{
    sdb_keyspace *keyspace = kv_keyspace(db, "sdb/notifications");

    kv_put_text(keyspace, "mA-1", json("\1{'id':'A-1','user':'u','provider':'mail','state':"
                                       "'queued','priority':'low','retention_ms':9}"));
    kv_put_text(keyspace, "cA-1", json("\1{'to':'u@app.example','text':'t'}"));
    STATE_IS(dispatch("A-1", NOTIFY_ACCEPTED), "sent");
    kv_expect(keyspace, "cA-1", NULL);
    kv_expect(keyspace, "ssent\nA-1", "\0010");
    kv_put_text(keyspace, "mA-1", "\2{}");
    SAYS(sdb_notify_cancel(db, NULL, "A-1"), SDB_INVALID, "needs a newer sdb");
}
END_TEST

START_TEST(failed_allocation_leaves_no_message)
{
    sdb_status status = SDB_NOMEM;

    post("batch", NULL);
    ledger.once = true;
    for (long allowed = 0; status != SDB_OK; allowed++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

        IS(status, SDB_NOMEM);
        ledger.left = allowed;
        status = sdb_notify_send(db, txn, "u", "batch", FORMAT("{\"v\":\"%900d\"}", 1), NULL, NULL);
        ledger.left = -1;
        OK(sdb_txn_commit(txn));
    }
    ck_assert_str_eq(query("SELECT count(*) || sum(items) FROM notify_messages()"), "22");
}
END_TEST

START_TEST(concurrent_providers_keep_the_limit)
{
    for (int i = 1; i < 31; i++) OK(PUT(PROVIDER, FORMAT("p%d", i), MAIL "}"));
    sdb_txn *rival = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_notify_put(db, rival, SDB_NOTIFY_PROVIDER, "rival", json(MAIL "}")));
    OK(PUT(PROVIDER, "last", MAIL "}"));
    IS(sdb_txn_commit(rival), SDB_CONFLICT);
    SAYS(PUT(PROVIDER, "rival", MAIL "}"), SDB_LIMIT, "at most 32");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("notify");
    TCase *rules = tcase_create("rules");

    tcase_set_timeout(rules, 120);
    tcase_add_checked_fixture(rules, set_up, tear_down);
    tcase_add_test(rules, values_stay_text_in_html);
    tcase_add_test(rules, trigger_sends_with_its_rows);
    tcase_add_test(rules, dedupe_key_lasts_for_its_window);
    tcase_add_test(rules, opt_out_stops_queued_messages_but_not_mandatory_ones);
    tcase_add_test(rules, user_limit_counts_notifications_and_spares_urgent_ones);
    tcase_add_test(rules, quiet_hours_follow_the_local_clock);
    tcase_add_test(rules, digest_takes_no_item_once_closed_or_full);
    tcase_add_test(rules, item_that_joins_an_expiring_digest_is_sent);
    tcase_add_test(rules, item_is_not_suppressed_with_a_digest_of_another_category);
    tcase_add_test(rules, retries_end_in_a_dead_letter_and_states_only_advance);
    tcase_add_test(rules, bad_input_changes_nothing);
    tcase_add_test(rules, concurrent_providers_keep_the_limit);
    tcase_add_test(rules, reads_version_1_and_reports_other_records);
    tcase_add_test(rules, failed_allocation_leaves_no_message);
    suite_add_tcase(suite, rules);
    return suite_run(suite);
}
