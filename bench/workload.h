/* SPDX-License-Identifier: Apache-2.0 */
/*
 * workload.h: the workloads by name, and running one of them.
 */
#ifndef SDB_BENCH_WORKLOAD_H
#define SDB_BENCH_WORKLOAD_H

#include "bench/histogram.h"
#include "bench/stage.h"

typedef enum bench_kind {
    BENCH_KIND_WRITE,
    BENCH_KIND_GET,
    BENCH_KIND_SCAN,
    BENCH_KIND_SEEK,
    BENCH_KIND_COMPACT,
    BENCH_KIND_TRANSACTION,
    BENCH_KIND_SETTLE, /* measures nothing; the caller has the engine finish its pending work */
    BENCH_KIND_STATS, /* measures nothing; the caller prints the stage's totals */
    BENCH_KIND_MIXED, /* threads that get or seek, and one that overwrites or scans */
    BENCH_KIND_MIX    /* threads that each do what a mix says (mix.h) */
} bench_kind;

/* Which entry an operation of a mix takes. */
typedef enum bench_chooser {
    BENCH_UNIFORM, /* each as often */
    BENCH_ZIPFIAN, /* some much more often than others, scattered over the keys */
    BENCH_LATEST   /* the newer, the more often */
} bench_chooser;

/* Percentages, together 100. */
typedef struct bench_mix {
    unsigned read;
    unsigned update;
    unsigned insert;
    unsigned scan;
    unsigned modify; /* read, then update */
    bench_chooser chooser;
} bench_mix;

typedef struct bench_workload {
    const char *name;
    const char *text; /* what it does, for --help */
    bench_kind kind;
    unsigned batch; /* WRITE: changes in a commit; 0: as configured */
    bool fresh;     /* WRITE: begins with an empty database */
    bool ascending; /* WRITE: in the order of the keys */
    bool sync;      /* WRITE: each commit is on disk when it returns */
    bool remove;    /* WRITE: deletes */
    bool lasts;     /* WRITE: one thread, pass after pass, until the time is over */
    bool checkpoints; /* WRITE: one more thread has checkpoints written, half of the time */
    bool merges;    /* WRITE, MIXED: through the merge operator */
    bool large;     /* WRITE: the caller configures 1/1000 of the entries, of 100,000 bytes */
    bool graph;     /* MIX: config->graph replaces `mix` */
    bool missing;   /* GET: keys that are not there */
    bool backward;  /* SCAN */
    bool whole;     /* SCAN: all entries, whatever --reads is */
    bool heads;     /* SCAN: all entries, but only 8 bytes of each value; repeats for --duration */
    bool multi;     /* GET, MIXED: a batch is one get_many, and has one latency */
    bool seeks;     /* MIXED: the readers seek */
    bool by_flag;   /* MIX: config->read_percent sets the shares */
    bool levels;    /* STATS: of the levels of an LSM tree */
    bool scans;     /* MIXED: the other thread scans; the gets are of the first sixteenth */
    bench_mix mix;  /* MIX */
} bench_workload;

extern const bench_workload bench_workloads[];
extern const size_t bench_workloads_count;

/* The workload of that name[0…length), or NULL. */
const bench_workload *bench_workload_find(const char *name, size_t length);

/* Whether the workload can change the database's files. */
bool bench_workload_writes(const bench_workload *workload);

/* Whether --duration ends this workload. */
bool bench_workload_is_timed(const bench_workload *workload, const bench_config *config);

enum { BENCH_SAMPLES_MAX = 128 };

/* Operations completed so far, at roughly even intervals from the start to the end. */
typedef struct bench_timeline {
    size_t count;
    struct bench_sample {
        uint64_t elapsed_ns, operations;
    } at[BENCH_SAMPLES_MAX];
} bench_timeline;

/* The kinds of operation that a mix times separately. */
enum { BENCH_OP_READ, BENCH_OP_WRITE, BENCH_OP_SEEK, BENCH_OP_UPDATE, BENCH_OPS };

/* What one side of a workload did. */
typedef struct bench_result {
    char workload[64]; /* its name; if it has two sides, with ".read", ".between" and so on */
    unsigned threads;
    uint64_t batch;
    uint64_t operations;
    uint64_t steps;         /* entries that cursors stepped from after their seeks */
    uint64_t aborts;        /* transactions that were retried */
    uint64_t absent;        /* reads that found no key */
    uint64_t least_per_sec; /* in the slowest whole second of a writer who goes on; otherwise 0 */
    uint64_t wall_ns;
    uint64_t cpu_ns;        /* of the process, until the pending work is done */
    uint64_t caller_cpu_ns; /* of the threads that call the engine */
    uint64_t pending_ns;    /* after wall_ns, until the pending work is done and on disk */
    uint64_t disk_bytes;
    uint64_t written_bytes;
    uint64_t read_bytes;
    unsigned inflight;
    const char *io;    /* bench_stage_io */
    bool has_checksum; /* false where the outcome depends on timing */
    uint64_t checksum;
    bench_histogram latency; /* nanoseconds; of a scan every 32nd step only */
    bench_histogram by_op[BENCH_OPS]; /* of a mix */
    bench_timeline timeline; /* empty for a second side */
} bench_result;

enum { BENCH_SIDES_MAX = 2 };

/* Whether the caller must call bench_stage_fill before this workload. */
bool bench_workload_needs_fill(const bench_stage *stage, const bench_workload *workload);

/* Runs the workload, and verifies what it did. After BENCH_FAILED there are no results. */
bench_answer bench_workload_run(bench_stage *stage, const bench_workload *workload,
                                bench_result results[BENCH_SIDES_MAX], unsigned *out_sides);

#endif
