/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_model.h: an exact model of SQL tables of every kind.
 *
 * The ids of each table are cut into partitions, which each have one writer. All columns of a row
 * are a function of its id and of a stamp, which the last statement that wrote it has chosen. Every
 * commit makes a new version of a partition, with the stamps of its rows in all tables.
 *
 * A query yields a reading: a digest of the rows that it found in each partition. All readings of a
 * snapshot must match one version, no older than any that was acknowledged or read before it began.
 *
 * Each explicit transaction also writes its partition's row in the table `fences`. A writer that
 * has doubts about the last versions rewrites that row, so a late commit would conflict. An
 * autocommit statement has no fence, so a partition in which one is in doubt gets no new writer.
 */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_SQL_MODEL_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_SQL_MODEL_H

#include "tests/engine/sim/workload/sql_connection.h"

enum { PARTITIONS_MAX = 32, PARTITION_IDS = 4096, SQL_VERSIONS_MAX = 4096 };
enum { READINGS_MAX = 48, N_VALUES = 23 };

/*
 * Templates of SQL have these placeholders:
 *
 *     @i  the id       @n  a number below N_VALUES that the id and the stamp determine
 *     @s  the stamp    @d  the row's share of a digest
 *     @t  the table    @x  INDEXED BY, or ENGINE in CREATE TABLE
 */
struct placeholders {
    const char *id, *stamp, *table, *extra;
};

enum table_number {
    TABLE_ITEMS, TABLE_PAIRS, TABLE_TEXTS, TABLE_BOXES, TABLE_FACTS, TABLE_SAMPLES, TABLE_DOCS,
    TABLE_NODES, TABLE_LINKS,
    TABLE_NOTES, /* triggers keep it equal to TABLE_ITEMS */
    TABLE_COUNT
};

enum {
    CAN_BE_LSM = 1, CAN_UPSERT = 2, CAN_REPLACE = 4, CAN_ALTER = 8, CAN_REBUILD = 16,
    REJECTS_DUPLICATES = 32, LACKS_DEFAULTS = 64
};

struct table {
    const char *name;
    unsigned abilities;
    const char *create[6];
    const char *key_columns, *key_values; /* that no update sets; or NULL */
    const char *columns, *values;
    const char *id, *stamp; /* expressions over a row */
    const char *is_valid;   /* NULL: `columns` must equal `values` */
    const char *condition;  /* selects the rows of the model; NULL: all */
};

/* The rows that a query selects, given its parameter k. */
enum filter { FILTER_ALL, FILTER_N_EQUALS, FILTER_N_BELOW, FILTER_ID_MODULO_5 };

/* An index or another access path, and a query that goes through it. */
struct access_path {
    const char *name;
    enum table_number table;
    enum filter filter;
    /* Returns (id, stamp) for each row, or (partition + 1, digest, NULL) for each partition. */
    const char *query;
    /* What follows ON in CREATE INDEX. NULL: it is not an SQL index. */
    const char *definition;
    bool is_unique, query_needs_index;
    /* For the indexes of collections and graphs. `count` returns 1 if it exists. */
    const char *create, *drop, *count;
};

struct table_version {
    uint32_t *stamps; /* by table and row; 0: there is no such row */
    /* As in range_model.h, a crash can undo a commit that only one process has read. */
    uint64_t seen_moment; /* when it was first read; or 0 */
    const struct sim_process *witness;
    uint64_t confirmed_moment; /* when it was acknowledged, or read by a second process; or 0 */
    struct sightings sightings;
    bool is_durable, has_fence;
    bool is_settled; /* power loss has ended its commit, one way or the other */
};

struct partition {
    struct table_version *chain[SQL_VERSIONS_MAX];
    uint32_t count;
    const struct sim_process *writer;
    bool is_retired;
};

struct sql_model {
    unsigned row_count; /* of a partition in one table */
    unsigned partition_count;
    uint32_t last_stamp;
    bool has_table[TABLE_COUNT];
    struct partition partitions[PARTITIONS_MAX];
};

struct reading {
    enum table_number table;
    enum filter filter;
    int64_t k;
    int64_t digests[PARTITIONS_MAX];
};

struct sql_snapshot {
    struct sql_model *model;
    struct connection *connection;
    uint64_t moment;
    /* If it has uncommitted changes: the stamps that it must see in `own_partition`. */
    const uint32_t *own_stamps;
    unsigned own_partition;
    unsigned reading_count;
    struct reading readings[READINGS_MAX];
    uint32_t versions[PARTITIONS_MAX]; /* the oldest that match all readings */
};

/* ---- sql_schema.c ---- */

extern const struct table sql_tables[TABLE_COUNT];
extern const struct access_path access_paths[]; /* ends with a NULL name */

bool sql_is_chosen(void);
/* Opens the connection with the settings that the tables need, unless it is open. */
bool connect_to_tables(struct connection *connection);
/* Appends to the statement's text. */
void expand(struct statement *statement, const struct placeholders *with, const char *template);
/* The placeholders for reading the table. */
struct placeholders placeholders_of(const struct table *table);
bool create_table(struct connection *connection, const struct table *table, const char *name);
bool create_index(struct connection *connection, const struct access_path *path);
bool path_is_chosen(const struct sql_model *model, const struct access_path *path);
/* These choose among what the seed has. They return TABLE_COUNT or NULL if nothing qualifies. */
enum table_number choose_table(const struct sql_model *model, unsigned abilities);
const struct access_path *choose_path(const struct sql_model *model, bool must_be_index);
void *create_sql_model(struct client *client);

/* ---- sql_model.c ---- */

static inline int64_t first_id(unsigned partition)
{
    return (int64_t)(partition + 1) * PARTITION_IDS;
}

size_t stamps_bytes(const struct sql_model *model);
/* Where a table begins in an array of stamps. */
size_t stamps_offset(const struct sql_model *model, enum table_number table);
bool filter_selects(enum filter filter, int64_t k, int64_t id, uint32_t stamp);
int64_t row_digest(int64_t id, int64_t stamp);
/* The number of the oldest version that a read which began at `moment` may show. */
uint32_t partition_floor(const struct partition *partition, uint64_t moment);
void partition_confirm(struct partition *partition, uint32_t number);
/* Fails the run unless the snapshot's readings, with this one, match a version. */
void add_reading(struct sql_snapshot *snapshot, const struct reading *reading, const char *query);
void partitions_lose_power(void *model);

/* ---- sql_readers.c. These return false after an error of sdb, and fail at a wrong answer. ---- */

/* Reads `name`, which is the table or a copy of it. */
bool read_table(struct sql_snapshot *snapshot, enum table_number table, const char *name);
bool read_all_tables(struct sql_snapshot *snapshot);
bool run_some_query(struct sql_snapshot *snapshot);
bool check_integrity(struct connection *connection);
bool verify_tables(void *model, struct client *client, uint64_t moment);
/* The connection of an activity whose worker has no other state. Returns NULL after an error. */
struct connection *worker_connection(struct worker *worker);
void close_worker_connection(struct worker *worker);

#endif
