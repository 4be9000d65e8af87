/* SPDX-License-Identifier: Apache-2.0 */
/* text_api.c: <sdb/text.h> as an engine of text_driver.c. Each query has its own transaction. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/text.h>
#include "bench/models/text/text_engine.h"

static sdb_db *db;
static sdb_text *text;
static sdb_txn *txn;

static void must(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "text_api: %s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

const char *engine_version(void)
{
    return sdb_version();
}

int engine_cache_mb(void)
{
    return 64; /* less than the index of ten times the corpus */
}

void engine_open(const char *path, int create)
{
    static const char *const columns[] = {"title", "body"};
    sdb_text_options index = {sizeof index, columns, 2, "unicode61 remove_diacritics 0",
                              SDB_TEXT_POSITIONS};
    sdb_options options = SDB_OPTIONS_INIT;

    options.cache_bytes = (uint64_t)engine_cache_mb() << 20;
    options.durability = SDB_DURABILITY_GROUP;
    must(sdb_open(path, &options, &db));
    must(create ? sdb_text_create(db, "t", &index, &text) : sdb_text_open(db, "t", &text));
}

void engine_close(void)
{
    sdb_text_close(text);
    must(sdb_close(db));
}

void engine_begin(void)
{
    must(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
}

void engine_add(int64_t id, const char *title, const char *body)
{
    sdb_slice columns[] = {{title, strlen(title)}, {body, strlen(body)}};

    must(sdb_text_add(txn, text, id, columns, 2));
}

void engine_commit(void)
{
    must(sdb_txn_commit(txn));
}

static sdb_text_results *search(const struct bench_query *query)
{
    sdb_text_search_options options = {.size = sizeof options, .limit = BENCH_TOP};
    sdb_text_results *results = NULL;

    must(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    must(sdb_text_search(txn, text, query->match, &options, &results));
    return results;
}

static void finish(sdb_text_results *results)
{
    sdb_text_results_close(results);
    sdb_txn_abort(txn);
}

int engine_top(const struct bench_query *query, struct bench_hit *hits)
{
    sdb_text_results *results = search(query);
    int count = 0;

    for (; count < BENCH_TOP; count++) {
        sdb_status status = sdb_text_next(results, &hits[count].id, &hits[count].score);

        if (status == SDB_END) break;
        must(status);
    }
    finish(results);
    return count;
}

uint64_t engine_count(const struct bench_query *query)
{
    sdb_text_results *results = search(query);
    uint64_t count = 0;

    must(sdb_text_count(results, &count));
    finish(results);
    return count;
}
