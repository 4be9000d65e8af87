/* SPDX-License-Identifier: Apache-2.0 */
/*
 * behaviors.h: the named behaviors of earlier releases, which the option `compatibility` selects.
 *
 * A behavior is a rule that a release had and that contradicts today's default. A release is a set
 * of behaviors. Code asks for one behavior, never for a release. No behavior may change what an
 * index, a generated column or a maintained view stores.
 */
#ifndef SDB_LEGACY_BEHAVIORS_H
#define SDB_LEGACY_BEHAVIORS_H

#include <sdb/sdb.h>
#include <stdbool.h>
#include <stdint.h>

/* The values of the option that stand for sets. Their members never change once released. */
enum { IN_0_3 = 1, IN_0_4_0 = 2, IN_0_5_0 = 4 };

/* X(enumerator, name, sets). docs/upgrading.md describes each row; a test compares the two. */
#define LEGACY_BEHAVIORS(X)                                                                        \
    /* types */                                                                                    \
    X(LEGACY_STORAGE_CLASS_ORDER, "storage_class_order", IN_0_3)                                   \
    X(LEGACY_UNCONVERTED_CHOICES, "unconverted_choices", IN_0_3)                                   \
    X(LEGACY_INTEGER_DIVISION, "integer_division", IN_0_3)                                         \
    X(LEGACY_JSON_EACH_AFFINITY, "json_each_affinity", IN_0_3 | IN_0_4_0 | IN_0_5_0)               \
    X(LEGACY_PARAMETER_AFFINITY, "parameter_affinity", IN_0_3 | IN_0_4_0)                          \
    X(LEGACY_PLAIN_PARAMETERS, "plain_parameters", IN_0_4_0)                                       \
    X(LEGACY_OWN_DECIMAL_SCALE, "own_decimal_scale", IN_0_4_0)                                     \
    X(LEGACY_UTC_TEXT_TIMES, "utc_text_times", IN_0_5_0)                                           \
    /* definitions */                                                                              \
    X(LEGACY_CTAS_CHECKED, "ctas_checked", IN_0_3)                                                 \
    X(LEGACY_CTAS_VECTOR_BLOB, "ctas_vector_blob", IN_0_3 | IN_0_4_0)                              \
    X(LEGACY_ALTER_TABLE_RULES, "alter_table_rules", IN_0_3 | IN_0_4_0)                            \
    X(LEGACY_TIME_AS_NUMBER, "time_as_number", IN_0_3 | IN_0_4_0)                                  \
    X(LEGACY_UNCHECKED_VIEWS, "unchecked_views", IN_0_3 | IN_0_4_0)                                \
    X(LEGACY_UNRECORDED_RESULTS, "unrecorded_results", IN_0_3 | IN_0_4_0 | IN_0_5_0)               \
    X(LEGACY_CHECKED_DUMPS, "checked_dumps", IN_0_4_0)                                             \
    X(LEGACY_HIDDEN_SHADOW_TABLES, "hidden_shadow_tables", IN_0_3)                                 \
    X(LEGACY_IMPLICIT_RECURSION, "implicit_recursion", IN_0_3 | IN_0_4_0 | IN_0_5_0)               \
    /* execution */                                                                                \
    X(LEGACY_JOIN_ROW_ORDER, "join_row_order", IN_0_3)                                             \
    X(LEGACY_TIE_ORDER, "tie_order", IN_0_4_0)                                                     \
    X(LEGACY_SUM_ORDER, "sum_order", IN_0_4_0)                                                     \
    X(LEGACY_COMMITTED_ESTIMATES, "committed_estimates", IN_0_4_0)                                 \
    X(LEGACY_RATE_ACROSS_TAGS, "rate_across_tags", IN_0_4_0)                                       \
    X(LEGACY_REPEATED_CALLS, "repeated_calls", IN_0_3)                                             \
    X(LEGACY_OPEN_GROUPS, "open_groups", IN_0_3)                                                   \
    X(LEGACY_RATE_OF_TEXT, "rate_of_text", IN_0_3 | IN_0_4_0)                                      \
    X(LEGACY_FEWER_WARNINGS, "fewer_warnings", IN_0_4_0)                                           \
    X(LEGACY_STANDARD_WRITE_ORDER, "standard_write_order", IN_0_4_0)                               \
    /* files */                                                                                    \
    X(LEGACY_PARQUET_MIXED_TYPES, "parquet_mixed_types", IN_0_3)                                   \
    X(LEGACY_ARROW_INFERRED_TYPES, "arrow_inferred_types", IN_0_3)                                 \
    X(LEGACY_JSON_AS_TEXT, "json_as_text", IN_0_4_0)                                               \
    X(LEGACY_EMPTY_COLUMNS_AS_TEXT, "empty_columns_as_text", IN_0_4_0)                             \
    X(LEGACY_STRICT_ARROW_TABLES, "strict_arrow_tables", IN_0_4_0)                                 \
    X(LEGACY_CORRUPT_PARQUET, "corrupt_parquet", IN_0_4_0)                                         \
    /* storage */                                                                                  \
    X(LEGACY_LENIENT_RESTORE, "lenient_restore", IN_0_4_0)                                         \
    X(LEGACY_DROPPED_KEYSPACE_STATUS, "dropped_keyspace_status", IN_0_4_0)                         \
    X(LEGACY_CHANGE_STREAMS, "change_streams", IN_0_4_0)                                           \
    X(LEGACY_RAW_LARGE_VALUES, "raw_large_values", IN_0_3 | IN_0_4_0 | IN_0_5_0)                   \
    X(LEGACY_IGNORED_MMAP_SIZE, "ignored_mmap_size", IN_0_3 | IN_0_4_0 | IN_0_5_0)                 \
    X(LEGACY_GROWING_CACHE, "growing_cache", IN_0_4_0)                                             \
    /* tools */                                                                                    \
    X(LEGACY_RAW_MARKDOWN_VECTORS, "raw_markdown_vectors", IN_0_3)                                 \
    X(LEGACY_STAT_LABELS, "stat_labels", IN_0_3)                                                   \
    X(LEGACY_COLUMN_MODE, "column_mode", IN_0_3)                                                   \
    X(LEGACY_STATUS_AND_BENCH, "status_and_bench", IN_0_4_0)                                       \
    /* the server and the S3 client */                                                             \
    X(LEGACY_S3_SELF_COPY, "s3_self_copy", IN_0_3)                                                 \
    X(LEGACY_UNCHECKED_CERTIFICATES, "unchecked_certificates", IN_0_3)                             \
    X(LEGACY_LOCAL_FEED_LOG, "local_feed_log", IN_0_3)                                             \
    X(LEGACY_S3_CREDENTIALS, "s3_credentials", IN_0_3)                                             \
    /* the packages for Python and Node.js, which ask by name */                                   \
    X(LEGACY_UNTYPED_PARAMETERS, "untyped_parameters", IN_0_3)                                     \
    X(LEGACY_UNSCOPED_BLOCKS, "unscoped_blocks", IN_0_3)                                           \
    X(LEGACY_ASYNC_CALLBACKS, "async_callbacks", IN_0_3)                                           \
    X(LEGACY_DRAINED_READERS, "drained_readers", IN_0_3)                                           \
    X(LEGACY_ORDERED_READS, "ordered_reads", IN_0_4_0)                                             \
    X(LEGACY_TASK_TRANSACTIONS, "task_transactions", IN_0_4_0)

#define LEGACY_ENUMERATOR(id, name, sets) id,
enum legacy_behavior { LEGACY_BEHAVIORS(LEGACY_ENUMERATOR) LEGACY_BEHAVIOR_COUNT };
#undef LEGACY_ENUMERATOR

/* A set has one bit for each behavior. The bits are not stored, so rows may be reordered. */
static inline bool legacy_has(uint64_t set, enum legacy_behavior behavior)
{
    return set >> behavior & 1;
}

/*
 * Parses a value of the option: releases and behaviors, separated by commas. A minus sign before
 * one removes it. SDB_INVALID names the unknown word; `what` is the setting's name in that message.
 */
SDB_MUST_USE sdb_status sdb__legacy_parse(const char *what, const char *text, uint64_t *out_set);
/* The static name of the release that is this set, or "custom". */
const char *sdb__legacy_set_name(uint64_t set);
const char *sdb__legacy_name(enum legacy_behavior behavior);
/* The static list of the releases that include a behavior, such as "0.3,0.4.0". */
const char *sdb__legacy_releases(enum legacy_behavior behavior);

#endif
