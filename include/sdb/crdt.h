/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/crdt.h: conflict-free replicated data types. Replicas accept updates independently, and are
 * equal once they have received the same ones. See docs/replication/crdt.md.
 *
 * Updates travel in three forms, which can be mixed:
 *
 *     state      everything that a replica knows; merges in any order, any number of times
 *     delta      a small state that holds only some updates
 *     operation  one update and its causal dependencies; refused until those have arrived, and
 *                without effect when repeated
 *
 * Equal states have equal encodings. A failed call changes nothing. Any call may return SDB_NOMEM,
 * and SDB_LIMIT for a maximum below. Pointers must not be NULL unless stated. One thread at a time
 * may use a replica, for reads too.
 */
#ifndef SDB_CRDT_H
#define SDB_CRDT_H

#include <sdb/logical_clock.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    SDB_CRDT_BYTES_MAX = 16 << 20, /* of an encoding */
    SDB_CRDT_ITEMS_MAX = 1 << 18,  /* of its actors, values, text runs and dot ranges, each */
    SDB_CRDT_DEPTH_MAX = 16,       /* of a path into nested maps */
    SDB_CRDT_NAME_MAX = 255        /* bytes of a field name */
};

typedef enum sdb_crdt_type {
    SDB_CRDT_G_COUNTER = 1, /* only grows */
    SDB_CRDT_PN_COUNTER,
    SDB_CRDT_G_SET,        /* only grows */
    SDB_CRDT_2P_SET,       /* a removed element never returns */
    SDB_CRDT_OR_SET,       /* an add wins over a concurrent remove */
    SDB_CRDT_LWW_REGISTER, /* of concurrent values the latest wins, then the greatest actor */
    SDB_CRDT_MV_REGISTER,  /* keeps all concurrent values */
    SDB_CRDT_MAP,          /* fields of any type but text; an update survives a concurrent clear */
    SDB_CRDT_TEXT          /* a sequence of Unicode code points (RGA) */
} sdb_crdt_type;

/* Returns "g-counter", "or-set" and so on, or NULL for an unknown type. */
SDB_API const char *sdb_crdt_type_name(sdb_crdt_type type);

/* ---- encoded states ----------------------------------------------------------------------- */

/* Validates a state or delta. `out_type` may be NULL. SDB_INVALID: malformed. */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_validate(sdb_slice state, sdb_crdt_type *out_type);

/*
 * Validates and merges two states or deltas of any one type, in O(n log n) time. Commutative,
 * associative and idempotent. `a` may be empty, for a missing value. SDB_INVALID: one is malformed,
 * or their types differ.
 */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_join(sdb_slice a, sdb_slice b, sdb_encoded *out);

/* ---- updates ------------------------------------------------------------------------------ */

/* A field of a map is identified by its name and its type together. */
typedef struct sdb_crdt_field {
    const char *name; /* UTF-8, not empty */
    sdb_crdt_type type;
} sdb_crdt_field;

/* Leads through nested maps to a field. An empty or NULL path means the CRDT itself. */
typedef struct sdb_crdt_path {
    const sdb_crdt_field *fields;
    size_t depth;
} sdb_crdt_path;

typedef enum sdb_crdt_action {
    SDB_CRDT_INCREMENT = 1, /* a counter, by `amount` */
    SDB_CRDT_ADD,           /* `value` to a set */
    SDB_CRDT_REMOVE,        /* `value` from a 2P or OR set; no effect if it is absent */
    SDB_CRDT_ASSIGN,        /* `value` to a register */
    SDB_CRDT_CLEAR,         /* empties an OR set, an MV register or a map, or removes any field */
    SDB_CRDT_SPLICE         /* text: deletes `length` at `position`, then inserts `value` (UTF-8) */
} sdb_crdt_action;

typedef struct sdb_crdt_update {
    size_t size; /* sizeof(sdb_crdt_update) */
    sdb_crdt_action action;
    sdb_crdt_path path; /* missing fields are created */
    sdb_slice value;
    int64_t amount;
    uint64_t position, length; /* in code points */
    uint64_t timestamp; /* LWW: from sdb_hlc_now; raised above that of the value it replaces */
    /*
     * Optional: the sdb_crdt_version at which the author read the value. CLEAR, REMOVE from an OR
     * set and ASSIGN to an MV register then keep what was added since. SPLICE returns
     * SDB_CONSTRAINT if the version differs. Other updates do not depend on it.
     */
    sdb_slice context;
} sdb_crdt_update;

#ifndef __cplusplus
/* A pointer to a temporary update: SDB_CRDT_UPDATE(SDB_CRDT_INCREMENT, .amount = 1). */
#define SDB_CRDT_UPDATE(...)                                                                       \
    (&(sdb_crdt_update){.size = sizeof(sdb_crdt_update), .action = __VA_ARGS__})
#endif

/* ---- replicas in memory ------------------------------------------------------------------- */

typedef struct sdb_crdt sdb_crdt;

/*
 * Creates an empty replica. No other replica may use `actor`. Reuse an id after a restart only if
 * all its earlier updates are merged first; otherwise pick a random one. With actor 0 the replica
 * can merge and read, but not update. `allocator` may be NULL.
 */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_new(sdb_crdt_type type, uint64_t actor,
                                             const sdb_allocator *allocator, sdb_crdt **out_crdt);
/* The same, from an encoded state, which is copied. SDB_INVALID: malformed. */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_decode(sdb_slice state, uint64_t actor,
                                                const sdb_allocator *allocator,
                                                sdb_crdt **out_crdt);
/* NULL is allowed. */
SDB_API void sdb_crdt_free(sdb_crdt *crdt);
SDB_API sdb_crdt_type sdb_crdt_type_of(const sdb_crdt *crdt);

/*
 * Applies a local update, and encodes it for other replicas. Each output may be NULL.
 * SDB_INVALID: the type lacks the action, or an argument is out of range. SDB_CONSTRAINT: the
 * element was removed from a 2P set. SDB_LIMIT: a counter would overflow.
 */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_apply(sdb_crdt *crdt, const sdb_crdt_update *update,
                                               sdb_encoded *out_delta, sdb_encoded *out_operation);

/*
 * Merges a state, a delta or an operation. SDB_INVALID: malformed, or of another type.
 * SDB_CONSTRAINT: an operation arrived before one that it depends on; deliver it again later.
 */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_merge(sdb_crdt *crdt, sdb_slice message);

SDB_API SDB_MUST_USE sdb_status sdb_crdt_encode(const sdb_crdt *crdt, sdb_encoded *out_state);
/* Encodes which updates the replica has seen, in a few bytes for each actor. */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_version(const sdb_crdt *crdt, sdb_encoded *out_version);
/* Encodes a delta that brings a replica at `version` up to date. */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_delta(const sdb_crdt *crdt, sdb_slice version,
                                               sdb_encoded *out_delta);

/* ---- reads: a missing field is empty, and the wrong type is SDB_INVALID -------------------- */

/* SDB_LIMIT: concurrent increments have taken the sum beyond 64 bits. */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_counter(const sdb_crdt *crdt, const sdb_crdt_path *path,
                                                 int64_t *out_value);
/* Returns SDB_OK if a set contains `element`, or SDB_NOTFOUND. */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_contains(const sdb_crdt *crdt, const sdb_crdt_path *path,
                                                  sdb_slice element);

/*
 * Callbacks may read the replica but not change it. Their arguments are borrowed until its next
 * change. A status other than SDB_OK ends the iteration and is returned.
 */
typedef sdb_status (*sdb_crdt_value_fn)(void *context, sdb_slice value);
typedef sdb_status (*sdb_crdt_field_fn)(void *context, sdb_crdt_field field);

/* Visits the elements of a set, or the distinct values of a register, in byte order. */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_values(const sdb_crdt *crdt, const sdb_crdt_path *path,
                                                sdb_crdt_value_fn fn, void *context);
/* Visits the fields of a map in name order. */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_fields(const sdb_crdt *crdt, const sdb_crdt_path *path,
                                                sdb_crdt_field_fn fn, void *context);

/* Returns the text as UTF-8, followed by a NUL that `size` does not count. */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_text(sdb_crdt *crdt, sdb_encoded *out_text);
/* Returns the length of the text in code points. */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_text_length(sdb_crdt *crdt, uint64_t *out_length);

/* ---- replicas in a keyspace --------------------------------------------------------------- */

enum { SDB_MERGE_CRDT = 16 }; /* a built-in operator of sdb_merge */

/*
 * A stored CRDT is an ordinary value that holds an encoded state. Read it with sdb_get and
 * sdb_crdt_decode. Merge a state, delta or operation into it with sdb_merge and SDB_MERGE_CRDT.
 *
 * This call updates one, and creates it if needed. Like any merge, the update is applied at commit
 * to the value stored then, so concurrent transactions do not conflict, and the commit may return
 * the errors of sdb_crdt_apply. `txn` may be NULL. A timestamp of 0 means the current time.
 *
 * Actor 0 selects a new id each time the database is opened or the key is created, which is safe
 * when files are copied or restored. A fixed id keeps the state smaller; see sdb_crdt_new.
 */
SDB_API SDB_MUST_USE sdb_status sdb_crdt_update_key(sdb_txn *txn, sdb_keyspace *keyspace,
                                                    sdb_slice key, sdb_crdt_type type,
                                                    uint64_t actor, const sdb_crdt_update *update);

#ifdef __cplusplus
}
#endif
#endif
