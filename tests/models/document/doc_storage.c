/* SPDX-License-Identifier: Apache-2.0 */
/* doc_storage.c: the kinds of index, concurrent writers, the stored format and damage to it. */
#include "tests/models/document/doc_fixture.h"

static const char *scan_of(const char *filter, const char *sort)
{
    static char scan[100];
    const char *plan = find_with(c, filter, (sdb_doc_options){.flags = SDB_DOC_EXPLAIN,
                                                              .sort = sort, .limit = 5});

    return sscanf(plan, "{'scan':'%99[^']", scan) == 1 ? scan : plan;
}

static const char *ids(const char *filter)
{
    return find_with(c, filter, (sdb_doc_options){.projection = "{'_id':1}", .sort = "{'_id':1}"});
}

static void create_index(const char *definition)
{
    SUCCEEDS(sdb_doc_create_index(c, json(definition)));
}

START_TEST(the_planner_chooses_the_narrowest_index)
{
    create_index("{'half':1,'n':-1}");
    create_index("{'n':1}");
    create_index("{'s':'hashed'}");
    create_index("{'key':{'p':1},'partialFilterExpression':{'p':{'$gt':10}}}");
    EXPECT(sql_rows(sql, "WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE "
                    "i < 2000) INSERT INTO c(doc) SELECT json_object('_id', i, 'half', i % 2, "
                    "'n', i, 's', 's' || i, 'p', i) FROM n"), "");
    EXPECT(scan_of("{'_id':5,'n':5}", NULL), "index _id_");
    EXPECT(scan_of("{'half':{'$gte':0},'n':{'$lt':9}}", NULL), "index n_1");
    EXPECT(scan_of("{'half':1}", "{'n':1}"), "index half_1_n_-1, sorted");
    EXPECT(scan_of("{}", "{'n':-1}"), "index n_1, sorted");
    EXPECT(scan_of("{'n':{'$gt':5}}", NULL), "full scan");
    EXPECT(scan_of("{'n':{'$gt':5,'$lt':3}}", NULL), "no possible match");
    EXPECT(scan_of("{'s':{'$in':['s1','s2']}}", NULL), "index s_hashed, 2 ranges");
    EXPECT(scan_of("{'s':{'$gt':'s999'}}", NULL), "full scan");
    EXPECT(scan_of("{'$or':[{'n':1},{'s':'s2'}]}", NULL), "index n_1 or s_hashed, 2 ranges");
    EXPECT(scan_of("{'p':11}", NULL), "index p_1");
    EXPECT(scan_of("{'p':10}", NULL), "full scan");
    EXPECT(scan_of("{'$expr':{'$eq':['$n',3]}}", NULL), "index n_1");
    RETURNS(insert(c, "{'s':[1]}"), SDB_INVALID);
    SUCCEEDS(update(c, "{'n':{'$gt':1995,'$lt':2100}}", "{'$inc':{'n':1}}", SDB_DOC_MANY));
    EXPECT(ids("{'n':{'$gte':2001}}"), "{'_id':2000}");
    SUCCEEDS(insert(c, "{'_id':0,'n':[-9,9999]}"));
    EXPECT(ids("{'n':{'$gt':4.2,'$lt':4.8}}"), "{'_id':0}");
    EXPECT(scan_of("{}", "{'n':-1}"), "full scan");
    SUCCEEDS(sdb_doc_drop_index(c, "n_1"));
    EXPECT(scan_of("{'n':1}", NULL), "full scan");
    EXPECT(sql_rows(sql, "PRAGMA integrity_check"), "ok");
}
END_TEST

START_TEST(a_ttl_index_hides_expired_documents_from_every_index)
{
    SUCCEEDS(insert(c, "[{'_id':1,'u':1,'at':{'$date':'2001-01-01'}},{'_id':2,'u':2,'at':'text'},"
                    "{'_id':3,'u':3,'at':[{'$date':'2900-01-01'},{'$date':'2001-01-01'}]},"
                    "{'_id':4,'u':4,'at':{'$date':'2900-01-01'}},"
                    "{'_id':5,'u':5,'at':{'$date':'2900-01-01'}}]"));
    create_index("{'key':{'u':1},'unique':true}");
    create_index("{'key':{'at':1},'expireAfterSeconds':60}");
    EXPECT(ids("{'u':{'$gt':0}}"), "{'_id':2} {'_id':4} {'_id':5}");
    SUCCEEDS(update(c, "{'_id':4}", "{'$set':{'at':{'$date':0}}}", 0));
    SUCCEEDS(update(c, "{'_id':2}", "{'$currentDate':{'at':true}}", 0));
    SUCCEEDS(insert(c, "{'_id':1,'u':4}"));
    EXPECT(ids(NULL), "{'_id':1} {'_id':2} {'_id':5}");
    EXPECT(sql_rows(sql, "PRAGMA integrity_check"), "ok");
    RETURNS(sdb_doc_create_index(c, json("{'t':'text'}")), SDB_INVALID);
    SUCCEEDS(sdb_doc_drop_index(c, "at_1"));
    EXPECT(sql_rows(sql, "SELECT count(*) FROM c; PRAGMA integrity_check"), "3;ok");
}
END_TEST

START_TEST(a_text_index_follows_changes)
{
    const sdb_doc_options by_score = {.projection = "{'_id':1}",
                                      .sort = "{'s':{'$meta':'textScore'}}"};

    SUCCEEDS(insert(c, "[{'_id':1,'t':'red fox','b':['quick']},"
                    "{'_id':2,'t':'dog','b':'red fox'}]"));
    EXPECT(ids("{'$text':{'$search':'fox'}}"), "error: needs a text index");
    create_index("{'key':{'t':'text','b':'text'},'weights':{'b':9},'default_language':'none'}");
    EXPECT(sql_rows(sql, "BEGIN"), "");
    SUCCEEDS(insert(c, "[{'_id':3,'t':'fox, red'},{'_id':4}]"));
    RETURNS(insert(c, "[{'_id':5,'t':'fox'},{'_id':4}]"), SDB_CONSTRAINT);
    EXPECT(find_with(c, "{'$text':{'$search':'FOX'},'_id':{'$ne':1}}", by_score),
           "{'_id':2} {'_id':3}");
    EXPECT(ids("{'$text':{'$search':'\\'red fox\\' quick'}}"), "{'_id':1} {'_id':2}");
    EXPECT(ids("{'$text':{'$search':'red NEAR( -dog \\''}}"), "{'_id':1} {'_id':3}");
    SUCCEEDS(update(c, "{'$text':{'$search':'quick'}}", "{'$set':{'t':'cat'}}", SDB_DOC_MANY));
    SUCCEEDS(update(c, "{'_id':2}", NULL, 0));
    EXPECT(sql_rows(sql, "COMMIT; PRAGMA integrity_check"), "ok");
    EXPECT(ids("{'$text':{'$search':'fox cat'}}"), "{'_id':1} {'_id':3}");
    SUCCEEDS(sdb_doc_drop_index(c, "t_text_b_text"));
    create_index("{'key':{'$**':'text'},'default_language':'none'}");
    EXPECT(ids("{'$text':{'$search':'quick'}}"), "{'_id':1}");
    EXPECT(sql_rows(sql, "PRAGMA integrity_check"), "ok");
}
END_TEST

/* Two overlapping transactions insert. Returns the result of the second commit. */
static sdb_status race(const char *first, const char *second)
{
    sdb_collection *theirs;
    sdb_sql *other;
    sdb_status status;

    SUCCEEDS(sdb_sql_open(db, NULL, &other));
    theirs = open_collection(other, "c");
    EXPECT(sql_rows(other, "BEGIN"), "");
    SUCCEEDS(insert(theirs, second));
    if (first) SUCCEEDS(insert(c, first));
    else create_index("{'late':1}");
    status = sdb_sql_exec(other, "COMMIT", NULL, NULL);
    sdb_collection_close(theirs);
    sdb_sql_close(other);
    return status;
}

START_TEST(writers_conflict_only_on_a_document_or_a_unique_key)
{
    create_index("{'key':{'u':1},'unique':true,'sparse':true}");
    create_index("{'tags':1}");
    create_index("{'key':{'t':'text'},'default_language':'none'}");
    SUCCEEDS(race("{'tags':[1,2],'t':'same'}", "{'tags':[1,2],'t':'same'}"));
    RETURNS(race("{'_id':1}", "{'_id':1}"), SDB_CONFLICT);
    RETURNS(race("{'u':1}", "{'u':[1.0]}"), SDB_CONFLICT);
    RETURNS(race(NULL, "{'late':1}"), SDB_CONFLICT);
    EXPECT(sql_rows(sql, "BEGIN; SAVEPOINT s"), "");
    create_index("{'gone':1}");
    SUCCEEDS(insert(c, "{'late':[1]}"));
    EXPECT(sql_rows(sql, "ROLLBACK TO s"), "");
    SUCCEEDS(insert(c, "{'gone':1,'late':[1]}"));
    EXPECT(sql_rows(sql, "COMMIT; SELECT count(*) FROM c('{\"$text\":{\"$search\":\"same\"}}');"
                    "PRAGMA integrity_check"), "2;ok");
}
END_TEST

/* ---- the stored format -------------------------------------------------------------------- */

static sdb_keyspace *fill_example(void)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];

    create_index("{'key':{'u':-1},'name':'u','unique':true}");
    create_index("{'key':{'a':1,'h':'hashed'},'name':'a'}");
    EXPECT(sql_rows(sql, json("INSERT INTO c(doc, version, created, updated) VALUES (\"{'_id':1,"
                              "'u':'x','a':300,'h':[],'d':{'$date':1}}\", 2, 1000, 1005)")),
           "error: cannot hold an array");
    EXPECT(sql_rows(sql, json("INSERT INTO c(doc, version, created, updated) VALUES (\"{'_id':1,"
                              "'u':'x','a':300,'h':0.5,'d':[{'$date':1}]}\", 2, 1000, 1005)")), "");
    SUCCEEDS(sdb_keyspace_next(db, "sql/c", name));
    return kv_keyspace(db, name);
}

START_TEST(the_format_is_that_of_version_2)
{
    static const char expected[] =
        "10=02e43880e219046e616d650175036b6579e2040175c6ff06756e69717565c2"
        "81e219046e616d650161036b6579e20c016181016806686173686564;"
        "1104210202=e226035f696481017501780161c72c010168cb000000000000e03f"
        "0164e409cc010000000000000002e8070500;"
        "1200fa87ff=04210202;"
        "12010422025802043ee00e994146058c04210202=04;";
    sdb_keyspace *keyspace = fill_example();
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    char text[1000], *at = text;
    sdb_cursor *cursor;
    sdb_slice parts[2];

    SUCCEEDS(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    while (sdb_cursor_next(cursor, &parts[0], &parts[1]) == SDB_OK)
        for (int i = 0; i < 2; i++) {
            for (size_t k = 0; k < parts[i].size; k++)
                at += snprintf(at, 3, "%02x", ((const uint8_t *)parts[i].data)[k]);
            at = stpcpy(at, i ? ";" : "=");
        }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    EXPECT(text, expected);
}
END_TEST

START_TEST(a_catalog_of_version_1_is_read)
{
    sdb_keyspace *keyspace = fill_example();
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    uint8_t catalog[100];
    sdb_slice stored;

    SUCCEEDS(sdb_get(txn, keyspace, TEXT("\x10"), &stored));
    ck_assert_uint_le(stored.size, sizeof catalog);
    memcpy(catalog, stored.data, stored.size);
    catalog[0] = 1;
    SUCCEEDS(sdb_put(txn, keyspace, TEXT("\x10"), (sdb_slice){catalog, stored.size}));
    SUCCEEDS(sdb_txn_commit(txn));
    EXPECT(sql_rows(sql, "SELECT count(*) FROM doc_indexes('c') WHERE name IN ('u', 'a');"
                         "PRAGMA integrity_check"), "2;ok");
}
END_TEST

START_TEST(damage_is_reported)
{
    sdb_keyspace *keyspace = fill_example();

    SUCCEEDS(sdb_put(NULL, keyspace, TEXT("\x12\x00stray"), TEXT("\x04")));
    EXPECT(sql_rows(sql, "PRAGMA integrity_check"), "error: have 3 entries");
    EXPECT(find_with(c, NULL, (sdb_doc_options){.hint = "u"}), "error: without a document");
    SUCCEEDS(sdb_del_range(NULL, keyspace, &(sdb_range){.prefix = TEXT("\x12\x00")}));
    EXPECT(sql_rows(sql, "PRAGMA integrity_check"), "error: _id 1 is missing from index u");
    SUCCEEDS(sdb_put(NULL, keyspace, TEXT("\x11\x01"), TEXT("\xe2\x02\x03_\x01\x00\x00\x00")));
    EXPECT(find(c, NULL), "error: damaged document");
    SUCCEEDS(sdb_put(NULL, keyspace, TEXT("\x10"), TEXT("\x01\xe4\x01\x80")));
    EXPECT(find(c, NULL), "error: cannot read the index list");
    SUCCEEDS(sdb_put(NULL, keyspace, TEXT("\x10"), TEXT("\x03")));
    EXPECT(find(c, NULL), "error: needs a newer sdb");
    EXPECT(sql_rows(sql, "DROP TABLE c; PRAGMA integrity_check"), "ok");
}
END_TEST

void add_storage_tests(TCase *cases)
{
    tcase_add_test(cases, the_planner_chooses_the_narrowest_index);
    tcase_add_test(cases, a_ttl_index_hides_expired_documents_from_every_index);
    tcase_add_test(cases, a_text_index_follows_changes);
    tcase_add_test(cases, writers_conflict_only_on_a_document_or_a_unique_key);
    tcase_add_test(cases, the_format_is_that_of_version_2);
    tcase_add_test(cases, a_catalog_of_version_1_is_read);
    tcase_add_test(cases, damage_is_reported);
}
