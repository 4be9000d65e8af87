/* SPDX-License-Identifier: Apache-2.0 */
/* test_documents.c: Extended JSON, the C API, SQL access and limits; also runs the other files. */
#include "tests/models/document/doc_fixture.h"

static const char *const round_trips[][2] = {
    {"[0,-1,63,64,-129,40000,2147483648,-9223372036854775808]", NULL},
    {"[1.0,0.1,-0.0,1e+300,5e-324,0.30000000000000004,9.223372036854776e+18]",
     "[1.0,0.1,-0.0,1e+300,5e-324,0.30000000000000004,9.223372036854776e+18]"},
    {"'a\\n\\u0000\\u001b\\u009b\\\\é😀'", NULL},
    {"'\\ud83d\\ude00\\/'", "'😀/'"},
    {"[{'$numberLong':'5'},{'$numberInt':'5'},{'$numberDouble':'-Infinity'}]",
     "[{'$numberLong':'5'},5,{'$numberDouble':'-Infinity'}]"},
    {"[{'$numberDecimal':'1.10'},{'$numberDecimal':'-1E+6000'},{'$numberDecimal':'0.000001'}]",
     NULL},
    {"{'$date':'2024-02-29T23:30:00.5-01:00'}", "{'$date':'2024-03-01T00:30:00.500Z'}"},
    {"{'$date':{'$numberLong':'-1'}}", NULL},
    {"{'$oid':'0123456789abcdef01234567'}", NULL},
    {"{'$binary':{'base64':'AQIDBA==','subType':'80'}}", NULL},
    {"{'$uuid':'00112233-4455-6677-8899-aabbccddeeff'}",
     "{'$binary':{'base64':'ABEiM0RVZneImaq7zN3u/w==','subType':'04'}}"},
    {"[{'$timestamp':{'t':4294967295,'i':1}},{'$minKey':1},{'$code':'f'},{'$symbol':'s'}]", NULL},
    {"{'$regularExpression':{'pattern':'^a','options':'im'}}", NULL},
    {"{'$date':'2023-02-29'}", "error: column 14: $date needs an ISO 8601 date"},
    {"{'$numberInt':'2147483648'}", "error: 32-bit integer"},
    {"[1,\n 2,]", "error: line 2, column 4: expected a value"},
    {"01", "error: expected"},
    {"1e999", "error: too large for a double"},
    {"'\\ud83d'", "error: unpaired surrogate"},
    {"'\xff'", "error: invalid UTF-8"},
    {"{'a':1,'$oid':2}", "error: cannot be named $oid"}};

START_TEST(extended_json_round_trips_or_is_refused)
{
    for (size_t i = 0; i < sizeof round_trips / sizeof *round_trips; i++) {
        const char *given = round_trips[i][0], *expected = round_trips[i][1];
        char text[200];

        (void)snprintf(text, sizeof text, "{'_id':1,'v':%s}", given);
        if (insert(c, text) != SDB_OK) {
            EXPECT(sdb_errmsg(), expected ? expected : "no error");
            continue;
        }
        (void)snprintf(text, sizeof text, "{'_id':1,'v':%s}", expected ? expected : given);
        EXPECT(find(c, NULL), text);
        SUCCEEDS(update(c, NULL, NULL, 0));
    }
}
END_TEST

START_TEST(versions_count_changes_and_can_be_required)
{
    sdb_doc_options options = {.size = sizeof options, .version = 1};
    sdb_doc_result result = {.size = sizeof result};
    const char *set = "{\"$set\":{\"a\":2}}";

    SUCCEEDS(insert(c, "{'a':1,'_id':7}"));
    SUCCEEDS(sdb_doc_update(c, NULL, set, &options, &result));
    ck_assert(result.matched == 1 && result.modified == 1 && !result.id);
    RETURNS(sdb_doc_update(c, NULL, set, &options, NULL), SDB_CONSTRAINT);
    RETURNS(sdb_doc_delete(c, NULL, &options, NULL), SDB_CONSTRAINT);
    RETURNS(sdb_doc_update(c, "{\"_id\":8}", set, &options, NULL), SDB_CONSTRAINT);
    SUCCEEDS(sdb_doc_update(c, NULL, set, NULL, &result));
    ck_assert(result.matched == 1 && result.modified == 0);
    EXPECT(find_with(c, NULL, (sdb_doc_options){.projection = "{'v':{'$meta':'version'}}"}),
           "{'_id':7,'a':2,'v':2}");
    EXPECT(sql_rows(sql, "SELECT updated >= created, unixepoch() - created / 1000 < 600 FROM c"),
           "1|1");
}
END_TEST

START_TEST(generated_ids_increase)
{
    sdb_doc_result result = {.size = sizeof result};
    char last[64] = "";

    for (int i = 0; i < 300; i++) {
        SUCCEEDS(sdb_doc_insert(c, "{}", 2, &result));
        ck_assert(result.inserted == 1 && strcmp(result.id, last) > 0);
        (void)snprintf(last, sizeof last, "%s", result.id);
    }
    EXPECT(sql_rows(sql, "SELECT count(*) FROM c JOIN c AS d ON d.id = c.id"), "300");
}
END_TEST

START_TEST(a_failed_call_changes_nothing)
{
    SUCCEEDS(sdb_doc_create_index(c, json("{'key':{'u':1},'unique':true}")));
    EXPECT(sql_rows(sql, "BEGIN"), "");
    SUCCEEDS(insert(c, "[{'_id':1,'u':1},{'_id':2,'u':[2,2,3]},{'_id':3,'u':'x'}]"));
    RETURNS(insert(c, "[{'_id':4,'u':4},{'_id':5,'u':3.0}]"), SDB_CONSTRAINT);
    RETURNS(insert(c, "{'_id':{'$numberDecimal':'1.00'},'u':9}"), SDB_CONSTRAINT);
    RETURNS(update(c, NULL, "{'$inc':{'u':10}}", SDB_DOC_MANY), SDB_INVALID);
    SUCCEEDS(update(c, NULL, "{'$set':{'same':1}}", SDB_DOC_MANY));
    RETURNS(sdb_doc_create_index(c, json("{'key':{'same':1},'unique':true}")), SDB_CONSTRAINT);
    SUCCEEDS(update(c, NULL, "{'$unset':{'same':1}}", SDB_DOC_MANY));
    EXPECT(find(c, NULL), "{'_id':1,'u':1} {'_id':2,'u':[2,2,3]} {'_id':3,'u':'x'}");
    EXPECT(sql_rows(sql, "COMMIT; SELECT name FROM doc_indexes('c'); PRAGMA integrity_check"),
           "u_1;ok");
}
END_TEST

START_TEST(sql_reads_and_writes_a_collection)
{
    EXPECT(sql_rows(sql, "INSERT INTO c(doc) VALUES ('{\"_id\":1,\"a\":5}'), "
                    "('{\"_id\":\"k\",\"a\":[6]}'), ('{\"_id\":{\"x\":1}}');"
                    "INSERT INTO c(command, doc) VALUES ('create_index', '{\"a\":1}');"
                    "INSERT OR IGNORE INTO c(doc) VALUES ('{\"_id\":1}');"
                    "INSERT OR REPLACE INTO c(doc) VALUES ('{\"_id\":1,\"a\":4}');"
                    "UPDATE c SET doc = doc_update(doc, '{\"$push\":{\"a\":7}}') WHERE id = 'k';"
                    "SELECT id, doc ->> 'a', version FROM c"),
           "1|4|2;k|[6,7]|2;{\"x\":1}|NULL|1");
    EXPECT(sql_rows(sql, "SELECT id FROM doc_find('c', '{\"a\":7}');"
                    "SELECT id FROM c('{\"a\":{\"$gt\":0}}') WHERE doc_match(doc, '{\"a\":4}');"
                    "SELECT count(*) FROM c WHERE NOT doc_match(doc, '{\"a\":4}');"
                    "SELECT version FROM c WHERE id = '{\"x\":1}';"
                    "SELECT f.id FROM (SELECT 4 AS n UNION SELECT 6), "
                    "  doc_find('c', json_object('a', n)) AS f;"
                    "SELECT * FROM doc_aggregate('c', '[{\"$count\":\"n\"}]')"),
           "k;1;2;1;1;k;{\"n\":3}");
    EXPECT(sql_rows(sql, "EXPLAIN QUERY PLAN SELECT id FROM c WHERE doc_match(doc, '{\"a\":4}')"),
           "error: index a_1");
    EXPECT(sql_rows(sql, "DELETE FROM c WHERE doc_match(doc, '{\"a\":{\"$exists\":true}}');"
                    "ALTER TABLE c RENAME TO d; SELECT count(*) FROM d; PRAGMA integrity_check"),
           "1;ok");
    EXPECT(sql_rows(sql, "UPDATE d SET version = 9"), "error: only the column doc");
    EXPECT(sql_rows(sql, "UPDATE d SET doc = '{\"_id\":2}'"), "error: cannot change _id");
    EXPECT(sql_rows(sql, "SELECT * FROM doc_find('c')"), "error: no such collection: c");
    EXPECT(sql_rows(sql, "SELECT sdb_doc_map(1, x'00', NULL)"), "error: for internal use");
    EXPECT(sql_rows(sql, "INSERT INTO d(command) VALUES (1)"), "error: a command needs");
    RETURNS(insert(c, "{}"), SDB_INVALID);
}
END_TEST

/* `head` and `tail` are repeated `count` times around `middle`. */
static const char *nest(const char *head, const char *middle, const char *tail, int count)
{
    static char text[200000];
    char *at = text;

    for (int i = 0; i < count; i++) at = stpcpy(at, head);
    at = stpcpy(at, middle);
    for (int i = 0; i < count; i++) at = stpcpy(at, tail);
    return text;
}

START_TEST(limits_are_named)
{
    NESTS_DEEPLY();
    char text[6000];

    SUCCEEDS(insert(c, nest("{'a':", "1", "}", 100)));
    RETURNS(insert(c, nest("{'a':", "1", "}", 101)), SDB_LIMIT);
    EXPECT(find(c, nest("[", "", "", 100000)), "error: more than 128 levels");
    (void)snprintf(text, sizeof text, "{'_id':'%s'}", nest("x", "", "", 5000));
    RETURNS(insert(c, text), SDB_LIMIT);
    (void)snprintf(text, sizeof text, "[%s]", nest("{'$sort':{'a':1}},", "{'$count':'n'}", "", 47));
    EXPECT(aggregate(c, text), "{'n':1}");
    (void)snprintf(text, sizeof text, "[%s]", nest("{'$sort':{'a':1}},", "{'$count':'n'}", "", 48));
    EXPECT(aggregate(c, text), "error: at most 48 stages");
    EXPECT(aggregate(c, "[{'$set':{'r':{'$reduce':{'input':{'$range':[0,1000]},'initialValue':0,"
                     "'in':['$$value']}}}}]"), "error: at most 128 levels");
    EXPECT(aggregate(c, "[{'$set':{'r':{'$reduce':{'input':{'$range':[0,99]},'initialValue':'x',"
                     "'in':{'$concat':['$$value','$$value']}}}}}]"), "error: 16777216 bytes");
#ifdef HAVE_PCRE2
    SUCCEEDS(insert(c, "{'s':'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!'}"));
    EXPECT(find(c, "{'s':{'$regex':'^(a+)+$'}}"), "");
    EXPECT(find(c, "{'s':{'$regex':'^(?=a)(a+)+$'}}"), "error: backtracking");
#endif
}
END_TEST

static int stop_after(void *calls_left) { return --*(int *)calls_left < 0; }

/* With 2 MiB, the sort and the grouping spill, and one large array does not fit. */
START_TEST(queries_obey_the_memory_budget_and_cancellation)
{
    const char *pipeline = "[{'$lookup':{'from':'c','localField':'k','foreignField':'j','as':'m'}},"
                           "{'$unwind':'$m'},{'$sort':{'pad':-1}},{'$group':{'_id':'$pad','first':"
                           "{'$first':'$m._id'}}},{'$group':{'_id':0,'s':{'$sum':'$first'}}}]";
    const sdb_sql_options small = {.size = sizeof small, .memory_bytes = UINT64_C(2) * MIB};
    sdb_collection *tight;
    sdb_sql *other;
    int calls_left = 3;

    EXPECT(sql_rows(sql, "WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE "
                    "i < 3000) INSERT INTO c(doc) SELECT json_object('_id', i, 'k', i, 'j', "
                    "3001 - i, 'pad', printf('%01000d', i)) FROM n"), "");
    EXPECT(aggregate(c, pipeline), "{'_id':0,'s':4501500}");
    SUCCEEDS(sdb_doc_create_index(c, "{\"j\":1}"));
    SUCCEEDS(sdb_sql_open(db, &small, &other));
    tight = open_collection(other, "c");
    EXPECT(aggregate(tight, pipeline), "{'_id':0,'s':4501500}");
    EXPECT(aggregate(tight, "[{'$group':{'_id':0,'all':{'$push':'$pad'}}}]"), "error: memory");
    sdb_sql_on_progress(other, stop_after, &calls_left);
    RETURNS(update(tight, "{'k':{'$lt':0}}", NULL, SDB_DOC_MANY), SDB_CANCELLED);
    sdb_collection_close(tight);
    sdb_sql_close(other);
}
END_TEST

static sdb_status use_everything(sdb_sql *connection)
{
    sdb_collection *own = NULL;
    sdb_status status = sdb_collection_open(connection, "m", SDB_DOC_CREATE, &own);

    if (status == SDB_OK) status = sdb_doc_create_index(own, "{\"t\":1}");
    if (status == SDB_OK) status = insert(own, "[{'t':[1,2],'s':'a b'},{'t':3}]");
    if (status == SDB_OK)
        status = update(own, "{'t':{'$gt':1}}", "{'$set':{'u.v':1}}", SDB_DOC_MANY);
    if (status == SDB_OK &&
        strcmp(aggregate(own, "[{'$unwind':'$t'},{'$lookup':{'from':'m','localField':'u.v',"
                         "'foreignField':'u.v','as':'j'}},{'$sort':{'t':1}},{'$group':{'_id':0,"
                         "'t':{'$addToSet':'$t'}}}]"), "{'_id':0,'t':[1,2,3]}") != 0)
        status = SDB_NOMEM;
    sdb_collection_close(own);
    return status;
}

START_TEST(out_of_memory_is_an_error_without_leaks)
{
    struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = kv_options(4096);
    sdb_status status = SDB_NOMEM;

    options.allocator = &allocator;
    for (long allowed = 0; status != SDB_OK; allowed += suite_count(7, 1)) {
        struct io *io = kv_disk(1);
        sdb_db *own = kv_open(io, &options);
        sdb_sql *connection;

        SUCCEEDS(sdb_sql_open(own, NULL, &connection));
        ledger.left = allowed;
        status = use_everything(connection);
        ledger.left = -1;
        ck_assert_int_lt(allowed, 9999);
        if (status != SDB_IO) { /* a commit that runs out halfway disables the handle */
            if (status != SDB_OK) RETURNS(status, SDB_NOMEM);
            EXPECT(sql_rows(connection, "PRAGMA integrity_check"), "ok");
        }
        sdb_sql_close(connection);
        ck_assert(sdb_close(own) == SDB_OK || status == SDB_IO);
        sdb__io_free(io);
        ck_assert_int_eq(ledger.out, 0);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("documents");
    TCase *cases = tcase_create("documents");

    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, doc_setup, doc_teardown);
    tcase_add_test(cases, extended_json_round_trips_or_is_refused);
    tcase_add_test(cases, versions_count_changes_and_can_be_required);
    tcase_add_test(cases, generated_ids_increase);
    tcase_add_test(cases, a_failed_call_changes_nothing);
    tcase_add_test(cases, sql_reads_and_writes_a_collection);
    tcase_add_test(cases, limits_are_named);
    tcase_add_test(cases, queries_obey_the_memory_budget_and_cancellation);
    tcase_add_test(cases, out_of_memory_is_an_error_without_leaks);
    add_semantics_tests(cases);
    add_random_tests(cases);
    add_storage_tests(cases);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
