/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rank_queries.c: ranks a test collection with <sdb/text.h>, for suite.sh.
 *
 *     rank_queries DOCUMENTS QUERIES distinct|repeated
 *
 * Both files have `id<TAB>text` lines. It prints `query document` for the 10 best documents of
 * each query, by the default BM25 with the `english` tokenizer. With `distinct`, a term that a
 * query repeats counts once.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "index/inverted/search/text_api.h"

enum { QUERY_TERMS_MAX = 1024 };

static bool distinct;

static void must(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "rank_queries: %s\n", sdb_errmsg());
    exit(1);
}

static void add(sdb_txn *txn, sdb_text *index, long long id, char *text)
{
    must(sdb_text_add(txn, index, id, &(sdb_slice){text, strlen(text)}, 1));
}

struct query_terms {
    char *text;
    char *seen[QUERY_TERMS_MAX];
    size_t count;
};

/* Overwrites a word with spaces if an earlier one has the same term. */
static sdb_status blank_repeat(void *context, const struct text_token *token)
{
    struct query_terms *terms = context;

    for (size_t i = 0; i < terms->count; i++) {
        if (strlen(terms->seen[i]) != token->size ||
            memcmp(terms->seen[i], token->text, token->size) != 0)
            continue;
        memset(terms->text + token->start, ' ', token->end - token->start);
        return SDB_OK;
    }
    if (terms->count == QUERY_TERMS_MAX) return SDB_LIMIT;
    terms->seen[terms->count] = strndup((const char *)token->text, token->size);
    return terms->seen[terms->count++] ? SDB_OK : SDB_NOMEM;
}

static void blank_repeats(sdb_text *index, char *text)
{
    struct query_terms terms = {.text = text};
    struct tokenizer *tokenizer = NULL;
    char *copy = strdup(text);

    must(copy ? sdb__text_api_borrow_tokenizer(index, &tokenizer) : SDB_NOMEM);
    must(sdb__tokenizer_run(tokenizer, TOKENIZE_QUERY, copy, strlen(copy), blank_repeat, &terms));
    sdb__text_api_return_tokenizer(index, tokenizer);
    while (terms.count) free(terms.seen[--terms.count]);
    free(copy);
}

static void rank(sdb_txn *txn, sdb_text *index, long long id, char *text)
{
    sdb_text_search_options options = {sizeof options, .limit = 10, .syntax = SDB_TEXT_ANY_WORDS};
    sdb_text_results *results;
    sdb_status status;
    int64_t document;

    if (distinct) blank_repeats(index, text);
    must(sdb_text_search(txn, index, text, &options, &results));
    while ((status = sdb_text_next(results, &document, NULL)) == SDB_OK)
        printf("%lld %lld\n", id, (long long)document);
    if (status != SDB_END) must(status);
    sdb_text_results_close(results);
}

static void each_line(const char *path, sdb_db *db, sdb_text *index,
                      void (*handle)(sdb_txn *, sdb_text *, long long, char *))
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

    if (argc != 4) {
        (void)fputs("usage: rank_queries DOCUMENTS QUERIES distinct|repeated\n", stderr);
        return 2;
    }
    distinct = strcmp(argv[3], "distinct") == 0;
    must(sdb_open(":memory:", NULL, &db));
    must(sdb_text_create(db, "collection", &options, &index));
    each_line(argv[1], db, index, add);
    each_line(argv[2], db, index, rank);
    sdb_text_close(index);
    must(sdb_close(db));
    return 0;
}
