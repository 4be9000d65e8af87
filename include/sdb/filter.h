/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/filter.h: is a key among many? "No" is always true, "yes" is sometimes wrong, and it takes
 * about ten bits a key. Works without a database.
 *
 *     BLOOM     for any number of keys: it grows
 *     FUSE      for keys that are all known when it is asked first: the smallest and surest
 *     CUCKOO    keys may go again; for so many keys and no more
 *     COUNTING  the same, for keys that are added many times; four times as large
 *
 * Memory, in bits a key, where one "yes" in a hundred is wrong, or one in a thousand:
 *     BLOOM 11, 16; FUSE 10, 19; CUCKOO 11, 15; COUNTING 43, 75
 *
 * A filter can be written out, and read in elsewhere: docs/format/filter.md.
 * Threads: not locked. Any number may ask, or one may change.
 */
#ifndef SDB_FILTER_H
#define SDB_FILTER_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_filter sdb_filter;

typedef enum sdb_filter_kind {
    SDB_FILTER_BLOOM = 0,
    SDB_FILTER_FUSE,
    SDB_FILTER_CUCKOO,
    SDB_FILTER_COUNTING
} sdb_filter_kind;

typedef struct sdb_filter_options {
    size_t size;          /* sizeof(sdb_filter_options) */
    sdb_filter_kind kind;
    uint64_t keys;        /* how many there will be, about; 1 to SDB_FILTER_KEYS_MOST */
    double wrong;         /* the part of keys that are not there of which it says "yes"; 0: 0.01;
                             SDB_FILTER_WRONG_LEAST to 0.5 */
} sdb_filter_options;

#ifdef __cplusplus
#define SDB_FILTER_OPTIONS_INIT                                                                    \
    sdb_filter_options{sizeof(sdb_filter_options), SDB_FILTER_BLOOM, 0, 0}
#else
#define SDB_FILTER_OPTIONS_INIT ((sdb_filter_options){.size = sizeof(sdb_filter_options)})
#endif

#define SDB_FILTER_KEYS_MOST (UINT64_C(1) << 31)
#define SDB_FILTER_WRONG_LEAST 0.0001

/* *out_filter is owned: sdb_filter_free. */
SDB_API SDB_MUST_USE sdb_status sdb_filter_new(const sdb_allocator *allocator,
                                               const sdb_filter_options *options,
                                               sdb_filter **out_filter);
SDB_API void sdb_filter_free(sdb_filter *filter); /* NULL is allowed */

/* SDB_LIMIT: there is no room left (CUCKOO), or it has been sealed (FUSE): the key is not in it. */
SDB_API SDB_MUST_USE sdb_status sdb_filter_add(sdb_filter *filter, sdb_slice key);
/* 0: the key was not added. 1: it was, most likely. FUSE: 1 before it has been sealed. */
SDB_API int sdb_filter_has(const sdb_filter *filter, sdb_slice key);
/*
 * Takes back one addition of the key, which must have been one: otherwise another key may go.
 * SDB_NOTFOUND: it was not. SDB_INVALID: keys of this kind stay.
 */
SDB_API SDB_MUST_USE sdb_status sdb_filter_del(sdb_filter *filter, sdb_slice key);
/* FUSE: these were all. The others need it not. SDB_NOMEM: as it was. */
SDB_API SDB_MUST_USE sdb_status sdb_filter_seal(sdb_filter *filter);

SDB_API uint64_t sdb_filter_count(const sdb_filter *filter); /* of additions not taken back */
SDB_API size_t sdb_filter_size(const sdb_filter *filter);    /* bytes, as it is written out */

/* Writes sdb_filter_size bytes to `to`. FUSE: once it has been sealed, SDB_INVALID before. */
SDB_API SDB_MUST_USE sdb_status sdb_filter_save(const sdb_filter *filter, void *to);
/* Loads a saved filter. SDB_CORRUPT: it is none, or is damaged. SDB_INVALID: a newer format. */
SDB_API SDB_MUST_USE sdb_status sdb_filter_load(const sdb_allocator *allocator, sdb_slice bytes,
                                                sdb_filter **out_filter);

#ifdef __cplusplus
}
#endif
#endif
