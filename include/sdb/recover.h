/* SPDX-License-Identifier: Apache-2.0 */
/* sdb/recover.h: copies what is readable in a damaged database to a new one. */
#ifndef SDB_RECOVER_H
#define SDB_RECOVER_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef enum sdb_finding_type {
    SDB_FINDING_REPAIRED = 0,  /* damage that cost no data */
    SDB_FINDING_LOST = 1,      /* data is missing from the new database */
    SDB_FINDING_UNCERTAIN = 2, /* data was saved, but may be outdated or wrong */
    SDB_FINDING_OMITTED = 3    /* recovery never copies this, such as a named snapshot */
} sdb_finding_type;

/* A finding and all that it points to are borrowed during the callback. */
typedef struct sdb_finding {
    sdb_finding_type type;
    const char *message;
    const char *keyspace;   /* NULL if it concerns no single keyspace */
    const char *table;      /* the SQL table that owns the keyspace, or NULL */
    const sdb_slice *lower; /* the first affected key; NULL: from the start */
    const sdb_slice *upper; /* the affected keys are below this; NULL: to the end */
} sdb_finding;

typedef void (*sdb_finding_fn)(void *context, const sdb_finding *finding);

typedef struct sdb_recover_result {
    size_t size;        /* sizeof(sdb_recover_result), set by the caller */
    uint64_t keyspaces; /* copied from the last checkpoint */
    uint64_t entries;   /* copied from it, including the older versions in LSM keyspaces */
    uint64_t commits;   /* replayed from the log */
    uint64_t repaired, lost, uncertain; /* findings of each type */
} sdb_recover_result;

/*
 * Creates the database `new_path` from the file `path` and its log, which are only read. Keyspaces
 * keep their settings, and values their expiry. The indexes of damaged tables are rebuilt. The new
 * database has its own id, and is written as `new_path` + ".part" until it is complete.
 *
 * `options` supplies the allocator, the cache size and the merge operators that the log needs.
 * `progress` counts pages. All arguments after `new_path` may be NULL.
 *
 * SDB_OK: the new database exists. It is complete only if `lost` and `uncertain` are 0.
 * SDB_EXISTS: `new_path` or its ".part" file exists. SDB_BUSY: `path` is open for writing.
 * SDB_INVALID, SDB_CORRUPT: no database was found in `path`. A failure leaves no file.
 */
SDB_API SDB_MUST_USE sdb_status sdb_recover(const char *path, const char *new_path,
                                            const sdb_options *options, sdb_finding_fn report,
                                            sdb_progress_fn progress, void *context,
                                            sdb_recover_result *out_result);

#ifdef __cplusplus
}
#endif
#endif
