/* SPDX-License-Identifier: Apache-2.0 */
/*
 * content.h: the entries that a correct engine holds, known without asking the engine.
 *
 * An entry is named by its code (generator.h). Its rank is the number of entries before it.
 * Threads may read a content concurrently while none changes it.
 */
#ifndef SDB_BENCH_WORK_CONTENT_H
#define SDB_BENCH_WORK_CONTENT_H

#include "bench/engine.h"
#include "bench/generator.h"

enum { BENCH_GENERATION_MAX = (1 << 30) - 1 };

/* A map from an entry's number to its generation plus 1. A hash table, and later an array. */
typedef struct bench_marks {
    uint64_t *numbers; /* of each slot; NULL in an array */
    uint32_t *values;  /* 0: not marked */
    uint64_t slots, used;
} bench_marks;

typedef struct bench_content {
    bench_order order;    /* of the last write workload */
    uint64_t total;       /* codes are below twice this */
    uint64_t count[2];    /* entries with even and with odd codes */
    uint64_t base;        /* the generation of even codes that are not marked */
    uint64_t oldest, newest; /* bounds of all generations */
    bench_marks marks[2];
    uint64_t *codes; /* by rank; NULL if the content is full, empty or not indexed */
    bool is_timed;   /* it depends on the engine's speed, so engines cannot be compared by it */
} bench_content;

/* Gives all even codes `generation`, or with 0 empties the content. Frees its memory. */
void bench_content_reset(bench_content *content, uint64_t total, uint64_t generation);

uint64_t bench_content_size(const bench_content *content);

/* Whether it has every even code and no odd one. */
bool bench_content_is_full(const bench_content *content);

/* Returns 0 if the entry is absent. */
uint64_t bench_content_generation(const bench_content *content, uint64_t code);

/* Generation 0 deletes the entry. */
bench_answer bench_content_mark(bench_content *content, uint64_t code, uint64_t generation);

/* Must be called between a mark and either of the functions below. */
bench_answer bench_content_index(bench_content *content);

/* `code` need not exist, and is at most 2 * total. */
uint64_t bench_content_rank(const bench_content *content, uint64_t code);
uint64_t bench_content_code_at(const bench_content *content, uint64_t rank);

#endif
