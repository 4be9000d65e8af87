/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_search.c: indexes a few documents, ranks them for three queries and highlights the matches.
 *
 *     cc text_search.c $(pkg-config --cflags --libs sdb) -o text_search && ./text_search
 *
 * Prints
 *
 *     log OR pages
 *       Write-ahead log: A commit appends to the [log] before [pages] change.
 *       Checkpoints: A checkpoint writes dirty [pages], then the [log] is recycled.
 *       B+trees: Keys stay sorted in [pages] of equal size.
 *     "dirty pages" NOT commit
 *       Checkpoints: A checkpoint writes [dirty pages], then the log is recycled.
 *     chekpoint~1
 *       Checkpoints: A [checkpoint] writes dirty pages, then the log is recycled.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/text.h>

static const char *const columns[] = {"title", "body"};
static const char *const documents[][2] = {
    {"B+trees", "Keys stay sorted in pages of equal size."},
    {"Checkpoints", "A checkpoint writes dirty pages, then the log is recycled."},
    {"Write-ahead log", "A commit appends to the log before pages change."},
    {"Snapshots", "A reader sees the database as it was."},
};

static void must(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "%s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

static sdb_slice slice(const char *text)
{
    return (sdb_slice){text, strlen(text)};
}

static void search(sdb_txn *txn, sdb_text *index, const char *query)
{
    const double weights[] = {5, 1}; /* a word in the title counts five times */
    sdb_text_search_options options = {
        .size = sizeof options, .limit = 10, .weights = weights, .weight_count = 2};
    sdb_text_markup markup = {.size = sizeof markup, .open = "[", .close = "]"};
    sdb_text_results *results;
    sdb_status status;
    int64_t id;

    puts(query);
    must(sdb_text_search(txn, index, query, &options, &results));
    while ((status = sdb_text_next(results, &id, NULL)) == SDB_OK) {
        sdb_slice marked;

        /* The index does not store the text, so the caller supplies it. */
        must(sdb_text_highlight(results, 1, slice(documents[id][1]), &markup, &marked));
        printf("  %s: %s\n", documents[id][0], (const char *)marked.data);
    }
    if (status != SDB_END) must(status);
    sdb_text_results_close(results);
}

int main(void)
{
    sdb_text_options options = {
        .size = sizeof options, .columns = columns, .column_count = 2, .tokenizer = "ascii"};
    sdb_db *db;
    sdb_text *index;
    sdb_txn *txn;

    must(sdb_open(":memory:", NULL, &db));
    must(sdb_text_create(db, "manual", &options, &index));

    must(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    for (int64_t id = 0; id < 4; id++) {
        sdb_slice texts[] = {slice(documents[id][0]), slice(documents[id][1])};

        must(sdb_text_add(txn, index, id, texts, 2));
    }
    must(sdb_txn_commit(txn));

    must(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    search(txn, index, "log OR pages");
    search(txn, index, "\"dirty pages\" NOT commit");
    search(txn, index, "chekpoint~1");
    sdb_txn_abort(txn);

    sdb_text_close(index);
    must(sdb_close(db));
    return 0;
}
