/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rank_queries.c: ranks a test collection with <sdb/text.h>, for suite.sh.
 *
 *     rank_queries DOCUMENTS QUERIES
 *
 * Both files have `id<TAB>text` lines. It prints `query document` for the 10 best documents of
 * each query, by the default BM25 with the `english` tokenizer.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/text.h>

static void must(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "rank_queries: %s\n", sdb_errmsg());
    exit(1);
}

static void add(sdb_txn *txn, sdb_text *index, long long id, const char *text)
{
    must(sdb_text_add(txn, index, id, &(sdb_slice){text, strlen(text)}, 1));
}

static void rank(sdb_txn *txn, sdb_text *index, long long id, const char *text)
{
    sdb_text_search_options options = {sizeof options, .limit = 10, .syntax = SDB_TEXT_ANY_WORDS};
    sdb_text_results *results;
    sdb_status status;
    int64_t document;

    must(sdb_text_search(txn, index, text, &options, &results));
    while ((status = sdb_text_next(results, &document, NULL)) == SDB_OK)
        printf("%lld %lld\n", id, (long long)document);
    if (status != SDB_END) must(status);
    sdb_text_results_close(results);
}

static void each_line(const char *path, sdb_db *db, sdb_text *index,
                      void (*handle)(sdb_txn *, sdb_text *, long long, const char *))
{
    FILE *file = fopen(path, "r");
    char *line = NULL, *text;
    size_t capacity = 0;
    sdb_txn *txn;

    if (!file) {
        perror(path);
        exit(1);
    }
    must(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    while (getline(&line, &capacity, file) > 0) {
        long long id = strtoll(line, &text, 10);

        handle(txn, index, id, text);
    }
    must(sdb_txn_commit(txn));
    free(line);
    (void)fclose(file);
}

int main(int argc, char **argv)
{
    sdb_text_options options = {.size = sizeof options, .tokenizer = "english"};
    sdb_text *index;
    sdb_db *db;

    if (argc != 3) {
        (void)fputs("usage: rank_queries DOCUMENTS QUERIES\n", stderr);
        return 2;
    }
    must(sdb_open(":memory:", NULL, &db));
    must(sdb_text_create(db, "collection", &options, &index));
    each_line(argv[1], db, index, add);
    each_line(argv[2], db, index, rank);
    sdb_text_close(index);
    must(sdb_close(db));
    return 0;
}
