/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crash_documents.c: the power fails while documents and their indexes change.
 *
 * Step i of the script is one commit, which also raises a counter document to i + 1. After a crash,
 * the counter must be that of the last acknowledged step or the next one. The documents must then
 * be those of an undisturbed run at that step, by every index, and the script must be able to
 * continue. DOCUMENT_STEPS sets at how many steps of the disk the power fails, and SEED at which.
 */
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "tests/crash/outage.h"
#include "tests/models/document/doc_fixture.h"

enum { STEPS = 24, FATES = 3 };

static const char *const indexes[] = {"{'tags':1}", "{'key':{'u':1},'unique':true,'sparse':true}",
                                      "{'key':{'t':'text'},'default_language':'none'}"};

static sdb_status change(sdb_collection *own, unsigned step)
{
    char text[200];
    sdb_status status = SDB_OK;

    for (unsigned n = step * 10; n < step * 10 + 10 && status == SDB_OK; n++) {
        (void)snprintf(text, sizeof text, "{'_id':%u,'u':%u,'tags':[%u,%u],'t':'w%u x%0100u'}", n,
                       n * 7, n % 5, n % 11, n % 3, n);
        status = insert(own, text);
    }
    if (status != SDB_OK) return status;
    (void)snprintf(text, sizeof text, "{'tags':%u}", step % 11);
    if (step % 8 == 1) return sdb_doc_create_index(own, json(indexes[step / 8]));
    if (step == 20) return sdb_doc_drop_index(own, "u_1");
    return update(own, text, step % 5 ? "{'$push':{'tags':99},'$set':{'t':'new'}}" : NULL,
                  SDB_DOC_MANY);
}

static bool run_step(unsigned step)
{
    sdb_collection *own = NULL;
    const bool is_done = sdb_sql_exec(sql, "BEGIN", NULL, NULL) == SDB_OK &&
                         sdb_collection_open(sql, "c", SDB_DOC_CREATE, &own) == SDB_OK &&
                         change(own, step) == SDB_OK &&
                         update(own, "{'_id':'steps'}", "{'$inc':{'n':1}}",
                                SDB_DOC_UPSERT) == SDB_OK;

    sdb_collection_close(own);
    return is_done && sdb_sql_exec(sql, "COMMIT", NULL, NULL) == SDB_OK;
}

/* The integrity check compares every index with the documents. */
static uint64_t checked_digest(void)
{
    const char *rows;

    EXPECT(sql_rows(sql, "PRAGMA integrity_check"), "ok");
    rows = sql_rows(sql, "SELECT doc, version FROM c; SELECT name FROM doc_indexes('c')");
    return sdb__digest(rows, strlen(rows), 0);
}

/* Returns the number of acknowledged steps. `digests` may be NULL. */
static unsigned run_script(struct io *io, const sdb_options *options, uint64_t *digests)
{
    unsigned done = 0;

    db = NULL;
    sql = NULL;
    if (sdb__db_open(io, KV_PATH, options, &db) == SDB_OK && sdb_sql_open(db, NULL, &sql) == SDB_OK)
        for (; done < STEPS && run_step(done); done++)
            if (digests) digests[done + 1] = checked_digest();
    ck_assert_msg(done == STEPS || sdb__sim_is_off(io), "step %u: %s", done, sdb_errmsg());
    sdb_sql_close(sql);
    (void)!sdb_close(db);
    return done;
}

static void recover(struct io *io, const sdb_options *options, unsigned acknowledged,
                    const uint64_t *digests)
{
    unsigned done;

    db = kv_open(io, options);
    SUCCEEDS(sdb_sql_open(db, NULL, &sql));
    done = (unsigned)strtoul(sql_rows(sql, "SELECT doc ->> 'n' FROM c WHERE id = 'steps'"),
                             NULL, 10);
    ck_assert_msg(done == acknowledged || done == acknowledged + 1, "%u steps, not %u", done,
                  acknowledged);
    if (done) ck_assert(checked_digest() == digests[done]);
    if (done < STEPS) ck_assert(run_step(done) && checked_digest() == digests[done + 1]);
    sdb_sql_close(sql);
    SUCCEEDS(sdb_close(db));
    kv_check_file_sound(io);
}

/* With `_i`, transactions spill. */
START_TEST(documents_and_indexes_agree_after_a_crash)
{
    uint64_t random = suite_seed("crash_documents", 1) * 2 + (uint64_t)_i;
    uint64_t digests[STEPS + 1] = {0};
    sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    uint64_t total, stride;

    options.checkpoint_bytes = UINT64_C(32) * KIB;
    if (_i) options.txn_memory_bytes = UINT64_C(16) * KIB;
    (void)run_script(io, &options, digests);
    total = sdb__sim_steps(io);
    stride = total / kv_number("DOCUMENT_STEPS", suite_counts(15, 60, 300)) + 1;
    for (uint64_t first = 1; first <= total; first += stride) {
        unsigned acknowledged;

        sdb__io_free(io);
        io = kv_disk(1);
        sdb__sim_power_off_at(io, first + random_below(&random, stride));
        acknowledged = run_script(io, &options, NULL);
        for (int fate = 0; fate < FATES; fate++) {
            struct io *copy = outage_fate(io, fate, &random, &(const char *){NULL});

            recover(copy, &options, acknowledged, digests);
            sdb__io_free(copy);
        }
    }
    sdb__io_free(io);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("crash_documents");
    TCase *power = tcase_create("power");

    tcase_add_loop_test(power, documents_and_indexes_agree_after_a_crash, 0, 2);
    tcase_set_timeout(power, 600);
    suite_add_tcase(suite, power);
    outage_keep_memory();
    return kv_main(suite);
}
