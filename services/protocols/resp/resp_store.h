/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_store.h: Redis keys in keyspaces.
 *
 * A string is a plain entry of the selected keyspace, so other interfaces can use it too. Hashes
 * and rate limiters are in a private keyspace beside it; docs/format/redis.md has the format.
 * If another interface stores a string under the key of a hash, the string hides the hash.
 */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_STORE_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_STORE_H

#include "services/protocols/resp/resp.h"

enum resp_part { RESP_STRINGS, RESP_PRIVATE };
enum resp_tag { RESP_TAG_HASH = 'h', RESP_TAG_FIELD = 'f', RESP_TAG_LIMITER = 't' };
enum resp_type { RESP_NONE, RESP_STRING, RESP_HASH, RESP_STREAM };

/* As an expiry: the keyspace's default time to live, if it has one. 0 means never. */
#define RESP_DEFAULT_EXPIRY UINT64_MAX

struct resp_entry {
    enum resp_type type;
    sdb_slice value;          /* of a string; valid until the next read or change */
    uint64_t fields, changes; /* of a hash or a stream */
};

static inline bool resp_is_wrong(const struct resp_entry *entry, enum resp_type wanted)
{
    return entry->type != RESP_NONE && entry->type != wanted;
}

/* Sets *out_keyspace to NULL if the keyspace does not exist. Begins call->txn if it does. */
sdb_status sdb__resp_open(struct resp_call *call, enum resp_part part, sdb_keyspace **out_keyspace);
/* For a change. It creates a missing keyspace and returns SDB_CONFLICT, to start over. */
sdb_status sdb__resp_open_to_write(struct resp_call *call, enum resp_part part,
                                   sdb_keyspace **out_keyspace);

/* Builds a key of the private keyspace, valid until the next one. `field` is for RESP_TAG_FIELD. */
sdb_status sdb__resp_private_key(struct resp_call *call, enum resp_tag tag, sdb_slice key,
                                 sdb_slice field, sdb_slice *out_key);

sdb_status sdb__resp_lookup(struct resp_call *call, sdb_slice key, struct resp_entry *out_entry);
/* Gives RESP_DEFAULT_EXPIRY for RESP_NONE. It ends the validity of entry->value. */
sdb_status sdb__resp_get_expiry(struct resp_call *call, sdb_slice key, enum resp_type type,
                                uint64_t *out_expiry_ms);
/* The key must exist. For a hash, the time grows with the number of fields. */
sdb_status sdb__resp_set_expiry(struct resp_call *call, sdb_slice key, enum resp_type type,
                                uint64_t expiry_ms);
/* Stores a string in place of whatever the key holds. */
sdb_status sdb__resp_put_string(struct resp_call *call, sdb_slice key, sdb_slice value,
                                uint64_t expiry_ms);
/* Deletes whatever the key holds, and its rate limiter. */
sdb_status sdb__resp_delete(struct resp_call *call, sdb_slice key, bool *out_existed);
/* Moves an existing key with its expiry to another one, which must not exist. */
sdb_status sdb__resp_move(struct resp_call *call, sdb_slice from, sdb_slice to);

/* Hashes. The caller counts the fields, and ends each change with sdb__resp_put_hash. */

/* SDB_NOTFOUND if there is no such field. The value is valid until the next read or change. */
sdb_status sdb__resp_get_field(struct resp_call *call, sdb_slice key, sdb_slice field,
                               sdb_slice *out_value);
sdb_status sdb__resp_put_field(struct resp_call *call, sdb_slice key, sdb_slice field,
                               sdb_slice value, uint64_t expiry_ms);
/* SDB_NOTFOUND if there is no such field. */
sdb_status sdb__resp_delete_field(struct resp_call *call, sdb_slice key, sdb_slice field);
/* Stores the header of a hash, or deletes it if no field is left. */
sdb_status sdb__resp_put_hash(struct resp_call *call, sdb_slice key, const struct resp_entry *hash,
                              uint64_t expiry_ms);

/* Returns SDB_OK to go on, SDB_END to stop, or an error. A change invalidates the slices. */
typedef sdb_status (*resp_visit_fn)(struct resp_call *call, sdb_slice name, sdb_slice value,
                                    void *context);

struct resp_walk {
    sdb_slice prefix; /* only names that begin with this */
    sdb_slice from;   /* and are not less than this */
    bool needs_values;
    resp_visit_fn visit;
    void *context;
};

/* These visit names in order. They return SDB_END if the visitor stopped them. */
sdb_status sdb__resp_walk_fields(struct resp_call *call, sdb_slice key,
                                 const struct resp_walk *walk);
/* Visits the keys of one type. Hidden hashes, and topics that are no keys, are included. */
sdb_status sdb__resp_walk_keys(struct resp_call *call, enum resp_type type,
                               const struct resp_walk *walk);

/* resp_keys.c */

enum { RESP_IN_MS = 1 << 0, RESP_ABSOLUTE = 1 << 1 };

/* Converts a time in the given form to Unix milliseconds. Returns false on overflow. */
bool sdb__resp_deadline(int64_t time, unsigned form, int64_t *out_ms);

/* resp_counters.c */

enum { RESP_NUMBER_MAX = 5120 };
enum { RESP_SUBTRACT = 1 << 0, RESP_FLOAT = 1 << 1, RESP_OF_FIELD = 1 << 2 };

struct resp_sum {
    int64_t integer;
    char text[RESP_NUMBER_MAX];
    size_t size;
    bool is_value_wrong; /* rather than the increment or the result */
};

/* Adds `increment` to `value`, which may be NULL. Returns NULL, or the error to reply with. */
const char *sdb__resp_add(const sdb_slice *value, sdb_slice increment, unsigned form,
                          struct resp_sum *out_sum);

#endif
