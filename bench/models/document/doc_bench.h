/* SPDX-License-Identifier: Apache-2.0 */
/* doc_bench.h: what the document benchmark needs from each engine. Errors end the process. */
#ifndef SDB_BENCH_MODELS_DOCUMENT_DOC_BENCH_H
#define SDB_BENCH_MODELS_DOCUMENT_DOC_BENCH_H

#include <stddef.h>
#include <stdint.h>

struct doc_engine {
    const char *name;
    /* Creates a collection with an index on "reference". Returns its version as text. */
    const char *(*open)(const char *folder);
    /* Each of these two is one transaction or one bulk request. Document i has _id first + i. */
    void (*insert)(char *const *documents, unsigned first, unsigned count);
    void (*add_visit)(const unsigned *ids, unsigned count);
    /* Fetches the JSON of the document with this reference, and returns its _id. */
    unsigned (*find)(const char *reference);
    /* Counts, without an index, the documents of one country whose total is above `total`. */
    unsigned (*scan)(const char *country, unsigned total);
    uint64_t (*sum_visits)(void);
    /* Writes everything to the data files, and returns their size. */
    uint64_t (*checkpoint)(void);
    void (*close)(void);
};

extern const struct doc_engine doc_engine_sdb, doc_engine_sqlite;

#endif
