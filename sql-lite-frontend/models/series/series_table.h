/* SPDX-License-Identifier: Apache-2.0 */
/* series_table.h: what the files of the SERIES engine share. See index/series/README.md. */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_TABLE_H
#define SDB_SQL_MODELS_SERIES_SERIES_TABLE_H

#include "index/series/series_reader.h"
#include "index/series/series_writer.h"
#include "sql-lite-frontend/method/instance.h"

enum series_role {
    ROLE_TIME, ROLE_TAG, ROLE_METRIC,
    ROLE_STRING, /* a metric of text or blobs, which has no summaries */
    /* The columns of a rollup. */
    ROLE_ROW_COUNT, ROLE_IS_FINAL, ROLE_STATE,
    ROLE_AVG, ROLE_MIN, ROLE_MAX, ROLE_SUM, ROLE_COUNT, ROLE_FIRST, ROLE_LAST
};

#define SERIES_STRINGS_TOO_LONG "a string is too long; the limit is 64 KiB, and 256 KiB in a row"

struct series_column {
    uint8_t role;    /* enum series_role */
    uint16_t number; /* of the tag or the metric */
    bool is_blob;    /* of ROLE_STRING */
};

/* The instance of a series table, or of a rollup of one. */
struct series_table {
    struct instance *instance;
    sdb_keyspace *keyspace;      /* of the series table */
    struct series_config config; /* as the definition has it: without rollups */
    struct series_column *columns;
    unsigned column_count, time_column;
    uint8_t tag_types[SERIES_TAGS_MAX]; /* enum strict_type */
    struct series_writer writer; /* its model is NULL until the first write */
    /* Set while line protocol inserts names that have several spellings (series_aliases.h). */
    bool locks_inserts, guards_series;
    bool has_policy; /* its definition has the option `duplicates` */
    bool has_warned_of_expiry; /* a dump has a statement for each row, but gets one warning */
    /* For series_tally.c, which finds duplicates itself, and counts rows older than the cutoff. */
    bool is_tallied;
    int64_t tally_cutoff;
    uint64_t tally_expired;
    /* Of a rollup. */
    const char *base, *base_text; /* the name and the definition of the series table */
    struct series_level rollup;
    struct arena arena;
};

static inline enum series_role series_role_of(const struct column *column)
{
    return column->strict.type == STRICT_TIMESTAMP ? ROLE_TIME
           : column->is_key                        ? ROLE_TAG
           : column->affinity <= AFFINITY_TEXT     ? ROLE_STRING : ROLE_METRIC;
}

static inline bool role_is_metric(unsigned role)
{
    return role == ROLE_METRIC || role == ROLE_STRING;
}

static inline struct value series_string_value(const struct series_column *column, sdb_slice bytes)
{
    return column->is_blob ? value_blob(bytes.data, bytes.size)
                           : value_text(bytes.data, bytes.size);
}

/* For the `stop` callbacks of index/series. The context is a struct run. */
sdb_status sdb__series_stop(void *run);

/* ---- tables (series_table.c, series_options.c, series_rollup.c) --------------------------- */

extern const struct method sdb__method_series, sdb__method_series_rollup;
extern const struct method sdb__method_series_stat;

/* A rollup's tags are its columns from 1 to that number. */
unsigned sdb__series_rollup_tag_count(const struct table *rollup);

static inline bool table_is_series(const struct table *table)
{
    return table && table_has_engine(table) &&
           sdb__engine_find(table->spec->name) == &sdb__method_series;
}

/* Allocates the state of an instance, with the columns and the options of a series table. */
SDB_MUST_USE sdb_status sdb__series_table_new(struct instance *instance, const struct table *table,
                                              sdb_keyspace *keyspace, struct series_table **out);
void sdb__series_table_free(struct series_table *t);
SDB_MUST_USE sdb_status sdb__series_table_view(const struct series_table *t, sdb_txn *txn,
                                               struct series_view *out_view);
/* Opens the series table of that name, flushed. Give it back with sdb__method_unuse(). */
SDB_MUST_USE sdb_status sdb__series_table_use(struct run *run, const char *schema, const char *name,
                                              struct series_table **out);

/* Gives the columns their types, and the table its key. */
void sdb__series_define(struct parse *p, struct table *table);
/* For struct sql_feature. Release 0.4.0 refused the marked types, or took them for others. */
bool sdb__series_decides_mark(const struct definition *table,
                              const struct column_definition *column, bool is_standard,
                              bool *out_needs_mark);
/* Splits `name = value`, and removes the quotes of the value. *out_name is "" without a name. */
SDB_MUST_USE sdb_status sdb__series_split_option(struct arena *arena, const char *text,
                                                 const char **out_name, const char **out_value);
/* Reads the duration of an option. A retention may be in months and years, which it rounds up. */
SDB_MUST_USE sdb_status sdb__series_option_duration(const char *name, const char *value,
                                                    int64_t *out);
SDB_MUST_USE sdb_status sdb__series_read_options(struct arena *arena,
                                                 const struct method_spec *spec,
                                                 struct series_config *config,
                                                 bool *out_has_policy);
SDB_MUST_USE sdb_status sdb__series_has_expiry(struct arena *arena, const struct method_spec *spec,
                                               bool *out_has);

/* ---- changes (series_write.c) ------------------------------------------------------------- */

sdb_status sdb__series_write_change(struct instance *instance, struct method_change *change);
sdb_status sdb__series_append_vectors(struct instance *instance, const struct vector *columns,
                                      unsigned count, int64_t *out_last_rowid);
/* Returns `status`, with a message about a row before sdb__series_oldest_kept(). */
sdb_status sdb__series_fail_expired(sdb_status status, const char *table, int64_t time,
                                    int64_t oldest_kept);
/* The same for a row before the table's own cutoff that has strings and no numbers. */
sdb_status sdb__series_fail_expired_strings(sdb_status status, const char *table, int64_t time,
                                            int64_t cutoff);

/* ---- tags (series_tags.c) ----------------------------------------------------------------- */

enum { NUMBER_TAG_SIZE = 16 };

sdb_slice sdb__series_number_tag(const struct value *v, char room[NUMBER_TAG_SIZE]);
/* As sdb__series_key_add(), for any value. */
SDB_MUST_USE sdb_status sdb__series_add_tag(uint8_t key[SERIES_KEY_MAX], size_t *size, unsigned tag,
                                            const struct value *v);
/* Decodes a valid series key in place. The values borrow from it. */
SDB_MUST_USE sdb_status sdb__series_read_tags(const struct series_table *t, uint8_t *key,
                                              struct value *out_tags);

/* ---- scans (series_scan.c) ---------------------------------------------------------------- */

uint64_t sdb__series_estimate(struct instance *instance);
sdb_status sdb__series_plan(struct instance *instance, struct method_path *path);
sdb_status sdb__series_start(struct instance *instance, const struct method_scan *scan,
                             void **cursor);
sdb_status sdb__series_next(void *cursor, struct method_batch *batch);
void sdb__series_close_cursor(void *cursor);
extern const struct vector_source sdb__series_vectors; /* series_vectors.c */

/*
 * Terms that only series_rewrite.c adds to a query, to change what its scan returns:
 *   TERM_SUMMARY(time, wants[, width[, origin]])  a row for each series and bucket. `wants` is a
 *       blob: the SUMMARY_ flags of each metric, then 1 if only the last values are needed. A
 *       metric is returned as the blob of a series_summary, and the time as one of a bucket_head.
 *   TERM_HEAD(time, limit[, offset]), TERM_TAIL  at least so many of each series' first, or last,
 *       rows
 */
#define TERM_SUMMARY "series summary"
#define TERM_HEAD "series head"
#define TERM_TAIL "series tail"

struct bucket_head {
    int64_t start, rows, first_time, last_time;
};

/* What a scan was asked for (series_request.c). */
enum { SERIES_FILTERS_MAX = 64 };
struct series_request {
    int64_t first, last; /* it is empty if first > last */
    struct tag_filter filters[SERIES_FILTERS_MAX];
    char numbers[SERIES_FILTERS_MAX][NUMBER_TAG_SIZE]; /* the values of filters on numbers */
    unsigned filter_count;
    const struct method_term *summary;
    uint64_t head_rows, tail_rows; /* 0: all */
};

SDB_MUST_USE sdb_status sdb__series_read_request(const struct series_table *t,
                                                 const struct method_path *path,
                                                 struct series_request *out);

/* ---- functions (series_functions.c, series_aggregates.c) ---------------------------------- */

/* Reads a timestamp, or a number of seconds since 1970. Errors begin with `function`. */
SDB_MUST_USE sdb_status sdb__series_time_of(const char *function, const struct value *v,
                                            int64_t *out_time);
/* Reads the width of time_bucket(), and its origin, offset or zone. `origin` may be NULL. */
SDB_MUST_USE sdb_status sdb__series_buckets_of(struct run *run, const char *function,
                                               const struct value *width,
                                               const struct value *origin,
                                               struct time_buckets *out);
SDB_MUST_USE sdb_status sdb__series_time_text(struct arena *arena, int64_t time, struct value *out);
/* The same if `like` is text, and otherwise seconds since 1970. */
SDB_MUST_USE sdb_status sdb__series_time_like(struct arena *arena, int64_t time,
                                              const struct value *like, struct value *out);

static inline struct value series_value(bool is_real, union series_cell cell)
{
    return is_real ? value_real(cell.r) : value_int(cell.i);
}

#endif
