/* SPDX-License-Identifier: Apache-2.0 */
/* vector_storage.c: the stored form of a vector index: its format, damage, and scarce memory. */
#include "index/ann/ann_store.h"
#include "sql-lite-frontend/schema/connection.h"
#include "tests/models/vector/vector_fixture.h"

static sdb_keyspace *index_keyspace(sdb_sql *sql, const char *name)
{
    GIVES("SELECT count(*) > 0 FROM sqlite_schema", "1");
    OK(sdb__schema_parse(sql->schema, NULL));
    return sdb__schema_index(sql->schema, DATABASE_MAIN, name)->keyspace;
}

static sdb_slice from_hex(const char *hex, uint8_t *room)
{
    size_t size = 0;

    for (; *hex; hex += 2)
        room[size++] = (uint8_t)strtoul((const char[]){hex[0], hex[1], 0}, NULL, 16);
    return (sdb_slice){room, size};
}

static void replace_index_records(sdb_sql *sql, const char *const records[][2], size_t count)
{
    sdb_keyspace *keyspace = index_keyspace(sql, "near");
    uint8_t key[ANN_PENDING_KEY_SIZE], value[200];

    OK(sdb_del_range(NULL, keyspace, NULL));
    for (size_t i = 0; i < count; i++)
        OK(sdb_put(NULL, keyspace, from_hex(records[i][0], key), from_hex(records[i][1], value)));
}

/*
 * An index of format 1. The check encodes the rows again, and so verifies the rotation too. With
 * `_i`, a new index of the column would have format 2.
 */
START_TEST(format_1_stays_readable)
{
    static const char *const records[][2] = {
        {"6300000000",
         "0ca6704036e95c3c2b553366334d335d2b121244444d337f1233444444095d6644442377237f5523"
         "2b4d2b3c2b3c6e3c333c3c4d3c334d55334d2b3c443c23442b4466553c554d44441a4d442b444d4d"
         "5d554d66332b3323664d5d7f44443c3c2b233c33444455012b2b333c2b1a55446e5d444d553c4401"
         "334d5d5d445d443c4d4d123c1a335544"},
        {"6400000000", "010000000100000000000000"},
        {"65000000008000000000000002",
         "51776f40dff4e73d5601bd3e559a567c5679d67b65727298786996af6296587888714b8c5888c4ae"
         "74af9a84585369785538a989dbba899ca67586046c99bbbf88b88777959427763868aa80"},
        {"6c8000000000000002", "00000000"},
        {"6d", "01014600010000000100000000000000010000000000000001000000000000000000000000000000"},
        {"6e8000000000000001", ""},
        {"7080000000000000030000000000000000",
         "65e6cc4013fd3f3e08bf233f868656797d49a6a637593bb6c449c8b679a3b95c474976a66e7c7a83"
         "7149c4b61986598979495fa667586496444931a67cb35c5c49592ab6977caa73fd499aa6"},
    };
    sdb_sql *sql;
    sdb_db *db;

    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO(_i ? "CREATE TABLE t(v INT8VEC(70)) STRICT" : "CREATE TABLE t(v VECTOR(70)) STRICT");
    DO("INSERT INTO t VALUES (NULL),"
       "(vector_concat('[1,2,3]', zeroblob(268))), (vector_concat(zeroblob(272), '[-4,5]'))");
    DO(_i ? "CREATE INDEX near ON t USING vector(v)" : CREATE_INDEX);
    replace_index_records(sql, records, sizeof records / sizeof *records);
    GIVES("PRAGMA integrity_check; SELECT id FROM vector_top_k('near', zeroblob(280), 9)",
          "ok;2;3");
    GIVES("DELETE FROM t WHERE rowid = 2; PRAGMA integrity_check; VACUUM; PRAGMA integrity_check;"
          "REINDEX; SELECT id FROM vector_top_k('near', zeroblob(280), 9)", "ok;ok;3");
    sdb_sql_close(sql);
    OK(sdb_close(db));
}
END_TEST

/* Rows 2, 5 and 300 are in partition 1, and the deletion of row 5 is pending. */
START_TEST(format_2_stays_readable)
{
    static const char *const records[][2] = {
        {"6300000001", "0000803f0000803f"
                       "4140404040404040404040404040404040404040404040404040404040404040"
                       "4040404040404040404040404040404040404040404040404040404040404040"},
        {"6400000001", "030000000100000000000000"},
        {"65000000018000000000000005", "0203"},
        {"6500000001ffffffffffffffff", "ac02"},
        {"6c800000000000012c", "02010301a70201"},
        {"6d", "02030300020000000100000000000000010000000000000003000000000000000000000000000000"},
        {"7080000000000000050000000000000000", "070000000000000000"},
    };
    sdb_sql *sql;
    sdb_db *db;

    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE t(v BIT(3)) STRICT; INSERT INTO t(rowid, v) VALUES (2, '100'), (300, '110');"
       "CREATE INDEX near ON t USING vector(v)");
    replace_index_records(sql, records, sizeof records / sizeof *records);
    GIVES("PRAGMA integrity_check; SELECT id FROM vector_top_k('near', '111', 9)", "ok;300;2");
    sdb_sql_close(sql);
    OK(sdb_close(db));
}
END_TEST

/* Removes the first record with a tag, shortens it, or changes its last 16 bytes. */
static void damage_record(sdb_db *db, sdb_keyspace *keyspace, char tag, int how)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    uint8_t own_key[ANN_PENDING_KEY_SIZE], bytes[300] = {0};
    sdb_slice key, value;
    sdb_cursor *cursor;

    OK(sdb_cursor_open(txn, keyspace, &(sdb_range){.prefix = {&tag, 1}}, &cursor));
    OK(sdb_cursor_last(cursor, &key, &value));
    key.data = memcpy(own_key, key.data, key.size);
    if (value.size) memcpy(bytes, value.data, value.size);
    sdb_cursor_close(cursor);
    for (size_t i = value.size > 16 ? value.size - 16 : 0; how == 2 && i < value.size; i++)
        bytes[i] ^= 0x99;
    if (!how) OK(sdb_del(txn, keyspace, key));
    else
        OK(sdb_put(txn, keyspace, key,
                   (sdb_slice){bytes, !value.size ? 1 : value.size - (how == 1)}));
    OK(sdb_txn_commit(txn));
}

START_TEST(damage_is_reported_and_reindex_repairs_it)
{
    static struct vector_model model;
    sdb_sql *sql;
    sdb_db *db;

    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO(CREATE_TABLE "INSERT INTO t VALUES (5000, 0, NULL);");
    model_fill(sql, &model, 0, 100, 1);
    DO(_i ? CREATE_DERIVED_INDEX : CREATE_INDEX);
    for (const char *tag = "cdelmnp"; *tag; tag++)
        for (int how = 0; how < 3; how++) {
            OK(model_write(sql, &model, 200, 1000 + (uint32_t)(*tag * 3 + how)));
            damage_record(db, index_keyspace(sql, "near"), *tag, how);
            ck_assert_msg(strstr(sql_rows(sql, "PRAGMA integrity_check"), "REINDEX rebuilds it"),
                          "record %c, damage %d", *tag, how);
            GIVES("REINDEX near; PRAGMA integrity_check", "ok");
        }
    DO("DELETE FROM t WHERE id = 5000");
    model_verify(sql, &model, 1);
    sdb_sql_close(sql);
    OK(sdb_close(db));
}
END_TEST

/* The codes take 2.5 MB, and the cache has 1 MiB. */
START_TEST(an_index_larger_than_the_cache_works_within_it)
{
    struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    sdb_cache_stats stats = {.size = sizeof stats};
    struct model *model;
    sdb_cache *cache;
    sdb_sql *sql;
    sdb_db *db;

    options.allocator = &allocator;
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    DO(CREATE_TABLE);
    model_fill(sql, NULL, 0, 2500, 1);
    DO("CREATE INDEX wide ON t USING vector(vector_concat(v, zeroblob(7904))) "
       "WITH (dimensions = 2000)");
    atomic_store(&ledger.largest, 0);
    GIVES(
        "SELECT sum(n.id = t.id) FROM t, vector_top_k('wide', vector_concat(v, zeroblob(7904)), 1) "
        "AS n WHERE t.id < 40",
        "40");
    ck_assert_uint_lt(atomic_load(&ledger.largest), MIB);
    OK(sdb__model_open(index_keyspace(sql, "wide"), &sdb__ann_model_type, &model));
    OK(sdb__model_segment_cache(model, &cache));
    sdb_cache_stat(cache, &stats);
    ck_assert_uint_gt(stats.evicted, 0);
    ck_assert_uint_le(stats.bytes, MIB);
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
    ck_assert_int_eq(atomic_load(&ledger.out), 0);
}
END_TEST

START_TEST(a_failed_allocation_changes_nothing)
{
    static const char *const statements[] = {
        "INSERT OR IGNORE INTO t SELECT id + 100, tag, v FROM t WHERE id < 70",
        ("SELECT id FROM t INDEXED BY near WHERE tag = 5 ORDER BY l2_distance(v, zeroblob(96)) "
         "LIMIT 2"),
        "SELECT * FROM vector_top_k('near', vector_extract(zeroblob(96)), 3)"};
    struct kv_ledger ledger = {.left = -1, .once = true};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = kv_options(4096);
    sdb_sql *sql;
    sdb_db *db;

    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO(CREATE_TABLE);
    model_fill(sql, NULL, 0, 70, 1);
    DO(_i ? CREATE_DERIVED_INDEX : CREATE_INDEX);
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++) {
        sdb_status status = SDB_NOMEM;

        DO("BEGIN"); /* a commit that runs out of memory closes the database */
        for (long allowed = 0; status != SDB_OK; allowed++) {
            IS(status, SDB_NOMEM);
            atomic_store(&ledger.left, allowed);
            status = sdb_sql_exec(sql, statements[i], NULL, NULL);
            atomic_store(&ledger.left, -1);
        }
        GIVES("COMMIT; PRAGMA integrity_check", "ok");
    }
    GIVES("VACUUM; SELECT entries FROM vector_index_stat('near')", "140");
    sdb_sql_close(sql);
    OK(sdb_close(db));
    ck_assert_int_eq(atomic_load(&ledger.out), 0);
}
END_TEST

TCase *vector_storage_cases(void)
{
    TCase *cases = tcase_create("storage");

    tcase_set_timeout(cases, 300);
    tcase_add_loop_test(cases, format_1_stays_readable, 0, 2);
    tcase_add_test(cases, format_2_stays_readable);
    tcase_add_loop_test(cases, damage_is_reported_and_reindex_repairs_it, 0, 2);
    tcase_add_test(cases, an_index_larger_than_the_cache_works_within_it);
    tcase_add_loop_test(cases, a_failed_allocation_changes_nothing, 0, 2);
    return cases;
}
