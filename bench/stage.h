/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stage.h: the database that one engine is measured on, and what must be in it.
 *
 * Words. The *content* is what a faithful engine holds after the workloads so far; it is known
 * without asking the engine. *Fresh*: just made, empty. *Full*: every entry is there. *Even*: full,
 * and all entries are of one generation, so that what a read must return is known.
 */
#ifndef SDB_BENCH_STAGE_H
#define SDB_BENCH_STAGE_H

#include "bench/driver/host.h"
#include "bench/work/content.h"

enum { BENCH_DIRECTORY_SIZE = 2048, BENCH_RETRY_MAX = 1000 };
enum { BENCH_RANGES_MAX = 10000 };

/* The parameters of mixgraph, named after db_bench's flags. */
typedef struct bench_graph {
    double get_ratio, put_ratio, seek_ratio;
    double key_dist_a, key_dist_b;
    double iter_theta, iter_k, iter_sigma;
    double keyrange_a, keyrange_b, keyrange_c, keyrange_d;
    uint64_t max_scan_len, keyrange_num;
} bench_graph;

/* A rate of a * sin(b * seconds + c) + d, which changes at intervals. */
typedef struct bench_sine {
    double a, b, c, d, noise;
    uint64_t write_interval_ms, mix_interval_ms;
    bool paces_writes; /* in bytes a second */
    bool paces_mix;    /* in operations of mixgraph a second */
} bench_sine;

/* What the command line asks, the same for every engine. */
typedef struct bench_config {
    bench_generator generator;
    uint64_t seed;  /* chooses the keys of this run; generator.seed determines the values */
    uint64_t reads; /* operations of a reading workload, over all threads */
    uint64_t syncs; /* writes of fillsync */
    uint64_t nexts; /* entries that a seek reads behind the first */
    uint64_t seconds; /* that overwritesustained lasts at least */
    uint64_t batch; /* changes in a commit, reads in a snapshot */
    uint64_t writes;     /* of a write workload, over all threads; 0: one for each entry */
    uint64_t duration_s; /* of a random workload, in place of its count; 0: none */
    uint64_t write_limit_s; /* ends a random write workload before its count; 0: none */
    uint64_t progress_s; /* between progress lines; 0: none */
    uint64_t write_buffer_bytes;
    const uint64_t *bloom_bits;
    bench_graph graph;
    uint64_t deletes;      /* of a delete workload; 0: as `writes` */
    uint64_t updates;      /* operations of db_bench's read-write workloads; 0: as `reads` */
    uint64_t read_percent; /* of readrandomwriterandom */
    uint64_t transaction_sets;
    uint64_t write_rate, read_rate; /* bytes and reads a second; 0: no limit */
    bench_sine sine;
    const char *rocksdb_options; /* or NULL */
    bool is_paced;      /* some rate is limited */
    bool transactions;  /* some workload has them */
    bool reverse;       /* the steps after a seek go backward */
    bool existing_keys; /* gets and seeks draw only keys that exist */
    bool reopens;       /* the engine's cache is emptied after a verification */
    const bench_host *host; /* or NULL */
    bool disable_wal, mmap_read, equal_memory;
    bool has_writes; /* some workload writes */
    bool progress_bar;
    bool in_place;     /* a workload runs on what the last one left, wherever it can */
    bool use_existing; /* the database is never emptied */
    unsigned threads;
    unsigned inflight; /* reads that readrandom keeps in flight in each thread; 1: it waits */
    bool direct;       /* O_DIRECT; of engines without it the page cache is held down */
    bench_codec codec;
    const char *label; /* a word that tells lines of one table apart */
    uint64_t cache_bytes;
    char cache_policy[16];           /* sdb's; "" for its default */
    bench_durability durability;     /* of all but fillsync */
    bool (*cancelled)(void);         /* polled; when it is true, work fails; NULL: never */
    char root[BENCH_DIRECTORY_SIZE]; /* a directory for each engine is made in it */
} bench_config;

typedef struct bench_stage {
    const bench_config *config;
    const bench_engine *engine;
    bench_db *db; /* NULL while nothing is open */
    bench_content content;
    uint64_t passes; /* orders used so far: each pass has another */
    uint64_t position; /* of the next workload in the run: each draws other keys */
    uint64_t counted_ns, count_start_ns; /* the time that `totals` covers; that of `before` */
    struct bench_pagecache *keeper; /* borrowed while a workload runs that it bounds; or NULL */
    bool compacts_next;    /* the next workload is a compaction, which takes over pending work */
    bool is_unsettled;     /* the last workload left its pending work and verification to it */
    uint64_t settle_ns;    /* that the last bench_stage_settle had to wait */
    bool verifies_direct;  /* verification leaves the kernel's cache as it was */
    int manifest;          /* its descriptor while the directory is claimed, or -1 */
    bench_counters totals; /* of the measured workloads */
    bench_counters before; /* while a workload is being counted; otherwise empty */
    char directory[BENCH_DIRECTORY_SIZE + 64];
} bench_stage;

/* Prepares; nothing is opened. `config` is borrowed. bench_stage_done ends it. */
void bench_stage_init(bench_stage *stage, const bench_config *config, const bench_engine *engine);

/*
 * Waits while the keeper of the page cache asks for it. Fails, with a sentence, when
 * config->cancelled says so: that is looked at at each 64th `count` only.
 */
bench_answer bench_stage_poll(const bench_stage *stage, uint64_t count);

/* Closes the database and removes it. */
void bench_stage_done(bench_stage *stage);

/* Closes the database and leaves it for a later run. */
bench_answer bench_stage_keep(bench_stage *stage);

/* Opens the database of an earlier run, validates every entry and takes them as the content. */
bench_answer bench_stage_resume(bench_stage *stage);

/* What the engine counts between these calls is added to stage->totals. */
bench_answer bench_stage_count_begin(bench_stage *stage);
bench_answer bench_stage_count_end(bench_stage *stage);

/* Makes the database fresh and opens it, with config->direct. */
bench_answer bench_stage_fresh(bench_stage *stage, bench_durability durability);

/*
 * Opens the database again with nothing of it in memory: neither in the engine's cache, nor in the
 * kernel's; with config->direct.
 */
bench_answer bench_stage_cold(bench_stage *stage);

/* How the reads of this stage reach the disk: "direct", "bounded" (pagecache.h), "cached". */
const char *bench_stage_io(const bench_stage *stage);

/*
 * Makes it fresh and fills it, unmeasured: random order, batches of 1000, a cache of at least 256
 * MiB. It is even afterwards, and open.
 */
bench_answer bench_stage_fill(bench_stage *stage);

/*
 * Brings the database to rest: the engine settles, its threads become quiet, it is closed, and the
 * kernel writes what it holds back. *out_disk_bytes is what it takes on disk then. It stays closed.
 */
bench_answer bench_stage_settle(bench_stage *stage, uint64_t *out_disk_bytes);

/* A new order for the next writing workload. */
void bench_stage_order(bench_stage *stage, bool ascending, bench_order *out_order);

/*
 * Opens the database if it is closed, reads all there is, in order, and compares it with the
 * content. BENCH_FAILED says what differs; BENCH_OK leaves the digest of the content.
 */
bench_answer bench_stage_verify(bench_stage *stage, uint64_t *out_digest);

/* The digest of the entries with the ranks from…to-1. */
uint64_t bench_stage_digest(const bench_stage *stage, uint64_t from, uint64_t to);

/*
 * One commit (when config->batch is 1: a lone change) that puts, or with `remove` deletes, the
 * entries at count positions of the order, again as long as the engine asks for it.
 */
typedef struct bench_change {
    const bench_order *order;
    uint64_t generation;
    uint64_t batch;
    bool remove;
    bool merges;
    bool appends; /* each key is greater than all keys in the database */
} bench_change;

/* One put, again as long as the engine asks for it. */
bench_answer bench_stage_put(const bench_stage *stage, bench_session *session, bench_bytes key,
                             bench_bytes value);

/* `key` and `value` have room for one of each. */
bench_answer bench_stage_change(const bench_stage *stage, bench_session *session,
                                const bench_change *change, uint64_t from, uint64_t count,
                                unsigned char *key, unsigned char *value);

#endif
