/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_source.h: where a reader gets its bytes and its memory, and how it is cancelled. */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_SOURCE_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_SOURCE_H

#include <stdatomic.h>
#include <stdbool.h>

#include "engine/base/mem.h"

struct value;

struct parquet_range {
    uint64_t offset, size;
};

/* Random access to one file or object. One thread at a time uses a source. */
struct parquet_source {
    /* Reads exactly `size` bytes. The range lies within the source. */
    sdb_status (*read)(struct parquet_source *source, uint64_t offset, void *to, size_t size);
    /*
     * Announces the column chunks that the next reads will be in. It may reorder `ranges`. NULL if
     * small reads are cheap.
     */
    sdb_status (*expect)(struct parquet_source *source, struct parquet_range *ranges, size_t count);
    void (*close)(struct parquet_source *source);
    uint64_t size;
    uint64_t version; /* differs, as far as the storage can tell, after the contents change */
};

/* Opens a regular file. SDB_IO; SDB_INVALID for a directory, a pipe or a device. */
SDB_MUST_USE sdb_status sdb__parquet_source_open(const sdb_allocator *a, const char *path,
                                                 struct parquet_source **out);

/*
 * What all readers of a scan share. They allocate through `allocator`, which enforces the budget.
 * That one limit bounds every size that a file can claim. Any thread may use it; it must not move.
 */
struct parquet_env {
    sdb_allocator allocator;
    const sdb_allocator *parent;
    uint64_t memory_max;
    _Atomic uint64_t memory;
    _Atomic uint64_t refused; /* the size of the last request that exceeded the budget, or 0 */
    uint32_t value_max;       /* bytes of a value */
    bool skips_checksums, reads_binary_as_text, reads_decimals_as_real;
    bool reads_geometry;     /* every geometry column is checked, and gets its SRID and type */
    bool keeps_wkb;          /* no column of another program is, not even for its CRS or edges */
    /* Replaces WKB by a geometry in the arena. NULL in a build without geometries. */
    sdb_status (*convert_geometry)(struct arena *arena, uint32_t srid, struct value *v);
    sdb_status (*check)(void *context); /* polled in long loops; may be NULL */
    void *context;
};

void sdb__parquet_env_init(struct parquet_env *env, const sdb_allocator *parent,
                           uint64_t memory_max);
/*
 * The status for the caller. SDB_NOMEM becomes SDB_LIMIT, with a message, if the budget was the
 * cause. SDB_CORRUPT becomes SDB_INVALID, because programs take it to mean their database.
 */
sdb_status sdb__parquet_env_explain(struct parquet_env *env, sdb_status status);

static inline sdb_status parquet_env_check(const struct parquet_env *env)
{
    return env->check ? env->check(env->context) : SDB_OK;
}

#endif
