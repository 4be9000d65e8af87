/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_text_search.c: the input is a query, whose pruned ranking must equal its exhaustive one. An
 * input that starts with the byte 1 is instead the stored options of an index.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/text.h>

enum { DOCUMENTS = 400, LIMIT = 3, INPUT_MAX = 512 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static sdb_db *db;
static sdb_text *text;

static void require(int condition)
{
    if (condition) return;
    (void)fprintf(stderr, "fuzz_text_search: failed; the last error was: %s\n", sdb_errmsg());
    abort();
}

static void build_index(void)
{
    static const char *const names[] = {"x", "y"};
    sdb_text_options index = {sizeof index, names, 2, "ascii", SDB_TEXT_POSITIONS};
    sdb_options options = SDB_OPTIONS_INIT;
    uint32_t random = 1;

    options.flags = SDB_OPEN_NO_THREADS;
    require(sdb_open(":memory:", &options, &db) == SDB_OK);
    require(sdb_text_create(db, "t", &index, &text) == SDB_OK);
    for (int step = 1; step < 10; step += 4) {
        sdb_txn *txn;

        require(sdb_txn_begin(db, SDB_TXN_WRITE, &txn) == SDB_OK);
        for (int id = 0; id < DOCUMENTS; id += step) {
            char bytes[40];
            sdb_slice columns[] = {{bytes, 10}, {bytes + 10, (size_t)id % 30}};

            for (size_t i = 0; i < sizeof bytes; i++) {
                random = random * 1103515245u + 12345u;
                bytes[i] = "   aabcd"[random >> 29];
            }
            require(sdb_text_replace(txn, text, id, columns, 2) == SDB_OK);
        }
        require(sdb_txn_commit(txn) == SDB_OK);
    }
}

static void open_stored_options(sdb_slice value)
{
    sdb_keyspace *keyspace;
    sdb_text *opened;

    require(sdb_keyspace_open(db, "damaged", 0, &keyspace) == SDB_OK);
    require(sdb_put(NULL, keyspace, (sdb_slice){"\x10options", 8}, value) == SDB_OK);
    if (sdb_text_open(db, "damaged", &opened) != SDB_OK) return;
    require(sdb_text_get_options(opened)->column_count > 0);
    sdb_text_close(opened);
}

static void compare_rankings(sdb_txn *txn, const char *query, sdb_text_ranking ranking)
{
    sdb_text_search_options options = {.size = sizeof options, .ranking = ranking};
    sdb_text_results *all, *best;

    if (sdb_text_search(txn, text, query, &options, &all) != SDB_OK) return;
    options.limit = LIMIT;
    require(sdb_text_search(txn, text, query, &options, &best) == SDB_OK);
    for (int i = 0; i < LIMIT; i++) {
        int64_t ids[2];
        double scores[2];
        sdb_slice marked;
        sdb_status status = sdb_text_next(all, &ids[0], &scores[0]);

        require(sdb_text_next(best, &ids[1], &scores[1]) == status);
        if (status != SDB_OK) break;
        require(ids[0] == ids[1] && scores[0] == scores[1]);
        require(sdb_text_snippet(best, 1, (sdb_slice){"a b aa c", 8}, NULL, &marked) == SDB_OK);
    }
    sdb_text_results_close(all);
    sdb_text_results_close(best);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char query[INPUT_MAX + 1] = "";
    sdb_txn *txn;

    if (!size || size > INPUT_MAX) return 0;
    if (!db) build_index();
    if (data[0] == 1) {
        open_stored_options((sdb_slice){data, size});
        return 0;
    }
    memcpy(query, data, size);
    require(sdb_txn_begin(db, SDB_TXN_READ, &txn) == SDB_OK);
    compare_rankings(txn, query, (sdb_text_ranking)(size % 3));
    sdb_txn_abort(txn);
    return 0;
}
