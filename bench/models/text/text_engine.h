/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_engine.h: what text_driver.c needs from a search engine. Each engine is a program of its
 * own, so that its memory and CPU time are measured alone. An engine exits on any error.
 */
#ifndef SDB_BENCH_MODELS_TEXT_TEXT_ENGINE_H
#define SDB_BENCH_MODELS_TEXT_TEXT_ENGINE_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { BENCH_TOP = 10, BENCH_WORDS_MAX = 16 };

enum bench_operator { BENCH_OR, BENCH_AND, BENCH_PHRASE, BENCH_PREFIX };

struct bench_query {
    const char *class_name;
    enum bench_operator op;
    const char *words[BENCH_WORDS_MAX];
    int word_count;
    char match[1024]; /* the same query in FTS5's syntax */
};

struct bench_hit {
    int64_t id;
    double score;
};

const char *engine_version(void);
int engine_cache_mb(void); /* the budget of its page cache; 0 if it has none */
void engine_open(const char *path, int create);
void engine_close(void);

void engine_begin(void);
void engine_add(int64_t id, const char *title, const char *body);
void engine_commit(void);

/* Stores the best BENCH_TOP documents by BM25 and returns their number. */
int engine_top(const struct bench_query *query, struct bench_hit *hits);
uint64_t engine_count(const struct bench_query *query);

#ifdef __cplusplus
}
#endif
#endif
