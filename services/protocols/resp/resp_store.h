/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_store.h: Redis keys in keyspaces.
 *
 * A string is a plain entry of the selected keyspace, so other interfaces can use it too. Streams
 * are topics. Any other key has a header in a private keyspace, which holds its expiry, and its
 * members are stored there under an id; docs/format/redis.md has the format. Renaming and expiring
 * therefore touch only the header. The fields of a small hash are stored under its name instead.
 * If another interface stores a string under such a key, the string hides the header.
 */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_STORE_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_STORE_H

#include "services/kinds/redis_format.h"
#include "services/protocols/resp/resp_command.h"

enum resp_part { RESP_STRINGS, RESP_PRIVATE };
enum { RESP_SMALL_HASH_MAX = 128 }; /* fields */

/* As an expiry: the keyspace's default time to live, if it has one. 0 means never. */
#define RESP_DEFAULT_EXPIRY UINT64_MAX

static inline bool resp_is_wrong(const struct resp_entry *entry, enum resp_type wanted)
{
    return entry->type != RESP_NONE && entry->type != wanted;
}

static inline bool resp_is_plain_string(const struct resp_entry *entry)
{
    return entry->type == RESP_STRING && !entry->id;
}

/* ---- resp_store.c ------------------------------------------------------------------------- */

/* Sets *out_keyspace to NULL if the keyspace does not exist. Begins call->txn if it does. */
sdb_status sdb__resp_open(struct resp_call *call, enum resp_part part, sdb_keyspace **out_keyspace);
/* For a change. It creates a missing keyspace, in a commit of its own. */
sdb_status sdb__resp_open_to_write(struct resp_call *call, enum resp_part part,
                                   sdb_keyspace **out_keyspace);
/* Either of those for the keyspace of the scripts and the configuration. */
sdb_status sdb__resp_open_shared(struct resp_call *call, bool writes, sdb_keyspace **out_keyspace);

/* Builds a key of the private keyspace, valid until the next one. `field` is for RESP_TAG_FIELD. */
sdb_status sdb__resp_private_key(struct resp_call *call, enum resp_tag tag, sdb_slice key,
                                 sdb_slice field, sdb_slice *out_key);

sdb_status sdb__resp_lookup(struct resp_call *call, sdb_slice key, struct resp_entry *out_entry);
/* The same, but leaves the value of a long plain string unread and empty. */
sdb_status sdb__resp_find(struct resp_call *call, sdb_slice key, struct resp_entry *out_entry);
/* Finds only a key with a header, also a hidden one. */
sdb_status sdb__resp_find_header(struct resp_call *call, sdb_slice key,
                                 struct resp_entry *out_entry);
/* Finds a key of this type, or an empty one if it is missing. Refuses other types. */
sdb_status sdb__resp_open_key(struct resp_call *call, sdb_slice key, enum resp_type type,
                              struct resp_entry *out_entry);
/* Stores a header, or deletes it if no member is left. The caller then notifies. */
sdb_status sdb__resp_save(struct resp_call *call, struct resp_entry *entry);
/* The same, with the event, and with "del" if the key is gone. */
sdb_status sdb__resp_save_event(struct resp_call *call, struct resp_entry *entry,
                                const char *event);
/* Replaces whatever its key holds by an entry that was built from nothing, and may be empty. */
sdb_status sdb__resp_replace(struct resp_call *call, struct resp_entry *entry, const char *event);

/* A key whose header stays in memory for several commands. No other key may be used meanwhile. */
struct resp_held {
    struct resp_entry entry;
    bool is_known, is_changed;
};

sdb_status sdb__resp_hold(struct resp_call *call, sdb_slice key, struct resp_held *out_held);
/* Stores the changes if `status` is SDB_OK. After a failure, the caller must undo the commands. */
sdb_status sdb__resp_release(struct resp_call *call, sdb_status status);

/* Gives RESP_DEFAULT_EXPIRY for a missing key. It ends the validity of entry->value. */
sdb_status sdb__resp_get_expiry(struct resp_call *call, const struct resp_entry *entry,
                                uint64_t *out_expiry_ms);
/* The key must exist. A plain string is rewritten. */
sdb_status sdb__resp_set_expiry(struct resp_call *call, struct resp_entry *entry,
                                uint64_t expiry_ms);
/* Stores a string in place of whatever the key holds. */
sdb_status sdb__resp_put_string(struct resp_call *call, sdb_slice key, sdb_slice value,
                                uint64_t expiry_ms);
/* Deletes whatever the key holds, and its rate limiter. */
sdb_status sdb__resp_delete(struct resp_call *call, sdb_slice key, bool *out_existed);
/* The same, with the event "del". */
sdb_status sdb__resp_delete_event(struct resp_call *call, sdb_slice key, bool *out_existed);
/* Moves an existing key with its expiry to another one, which must not exist. */
sdb_status sdb__resp_move(struct resp_call *call, sdb_slice from, sdb_slice to);
/* Copies borrowed bytes into a scratch buffer of the service, and points *value at the copy. */
sdb_status sdb__resp_keep(struct resp_call *call, struct buffer *scratch, sdb_slice *value);

/* ---- resp_members.c ----------------------------------------------------------------------- */

/* The key of a member, or with an empty name the prefix of a section. Valid until the next one. */
sdb_status sdb__member_key(struct resp_call *call, const struct resp_entry *entry,
                           unsigned section, sdb_slice name, sdb_slice *out_key);
/* Sets out_value->data to NULL if there is none. It is valid until the next read or change. */
sdb_status sdb__member_get(struct resp_call *call, const struct resp_entry *entry,
                           unsigned section, sdb_slice name, sdb_slice *out_value);
/* These two do not count members. The first gives the entry an id if it needs one. */
sdb_status sdb__member_put(struct resp_call *call, struct resp_entry *entry, unsigned section,
                           sdb_slice name, sdb_slice value);
sdb_status sdb__member_delete(struct resp_call *call, const struct resp_entry *entry,
                              unsigned section, sdb_slice name);
/* Deletes all members with this id, now or in the background. `count` is UINT64_MAX if unknown. */
sdb_status sdb__member_drop_all(struct resp_call *call, uint64_t id, uint64_t count);
sdb_status sdb__member_new_id(struct resp_call *call, struct resp_entry *entry);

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

/* Visits the members of a hash or set, or those of a sorted set with their stored scores. */
sdb_status sdb__resp_walk_names(struct resp_call *call, const struct resp_entry *entry,
                                const struct resp_walk *walk);
/*
 * Visits plain strings, streams, or for RESP_HASH all keys with a header. Hidden ones, and topics
 * that are no keys, are included.
 */
sdb_status sdb__resp_walk_keys(struct resp_call *call, enum resp_type type,
                               const struct resp_walk *walk);

/* ---- resp_ranks.c: members by their rank. The caller ends a change with sdb__resp_save. ---- */

/* Adds a member that is known to be missing, or removes one that is known to exist. */
sdb_status sdb__rank_insert(struct resp_call *call, struct resp_entry *entry, sdb_slice name,
                            sdb_slice value);
sdb_status sdb__rank_remove(struct resp_call *call, struct resp_entry *entry, sdb_slice name,
                            size_t value_size);
/* Counts the members that are less than `name`. */
sdb_status sdb__rank_of(struct resp_call *call, const struct resp_entry *entry, sdb_slice name,
                        uint64_t *out_rank);

/* The members from `first` up to, but without, `end`. */
struct resp_span {
    uint64_t first, end;
};

enum { WALK_REVERSE = 1 << 0, WALK_COPIES = 1 << 1 /* so the visitor may change data */ };

/* Also for a list. The visitor may stop it, which is no error. */
sdb_status sdb__rank_walk(struct resp_call *call, const struct resp_entry *entry,
                          struct resp_span span, unsigned flags, resp_visit_fn visit,
                          void *context);
/* The span of two inclusive indexes, of which negative ones count from the end. */
struct resp_span sdb__rank_span(const struct resp_entry *entry, int64_t start, int64_t stop);

/* ---- resp_hashes.c ------------------------------------------------------------------------ */

/* Opens the hash in args[1], and removes its expired fields. */
sdb_status sdb__hash_open_to_write(struct resp_call *call, struct resp_entry *out_hash);
/* Stores the fields of a saved hash under a new id. */
sdb_status sdb__hash_give_id(struct resp_call *call, struct resp_entry *hash);

/* ---- resp_string_parts.c ------------------------------------------------------------------ */

/* Reads bytes within a string, which are valid until the next read or change. */
sdb_status sdb__string_read(struct resp_call *call, const struct resp_entry *string,
                            uint64_t offset, size_t size, sdb_slice *out_part);
/* With resp.chunk_strings, moves a long plain string into chunks. The caller then saves it. */
sdb_status sdb__string_prefer_chunks(struct resp_call *call, struct resp_entry *string);
/* Writes into a string, which may be missing, and pads with zeros. Updates the entry. */
sdb_status sdb__string_write(struct resp_call *call, struct resp_entry *string, uint64_t offset,
                             sdb_slice part, bool is_bitmap);

/* ---- resp_scan.c -------------------------------------------------------------------------- */

struct resp_key_counts {
    uint64_t keys, expiring;
};

/* Counts the keys of the selected keyspace, and estimates from a sample if there are many. */
sdb_status sdb__resp_count_keys(struct resp_call *call, struct resp_key_counts *out_counts);

/* ---- resp_keys.c -------------------------------------------------------------------------- */

enum { RESP_IN_MS = 1 << 0, RESP_ABSOLUTE = 1 << 1 };

/* Converts a time in the given form to Unix milliseconds. Returns false on overflow. */
bool sdb__resp_deadline(const struct resp_call *call, int64_t time, unsigned form, int64_t *out_ms);
/* The time from which a TTL counts. A new deadline that is not later deletes the key or field. */
int64_t sdb__resp_start_ms(const struct resp_call *call);
/* A stored deadline as a command reports it: the time that remains, unless RESP_ABSOLUTE. */
uint64_t sdb__resp_report_ms(const struct resp_call *call, uint64_t expiry_ms, unsigned form);
/* Returns the bit of NX, XX, GT or LT, or 0 for any other word. */
unsigned sdb__resp_expiry_condition(sdb_slice word);
bool sdb__resp_conditions_hold(unsigned conditions, uint64_t old_ms, int64_t new_ms);
/* Sets the expiry of an existing key, or deletes it if that has passed. Reports the event. */
sdb_status sdb__resp_expire(struct resp_call *call, struct resp_entry *entry, int64_t expiry_ms);

/* ---- resp_counters.c ---------------------------------------------------------------------- */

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

/* ---- resp_expiry.c ------------------------------------------------------------------------ */

enum { RESP_DUE_ID_AT = 9, RESP_DUE_SIZE = 25 }; /* of the key of a record */

/* Adds or removes the record by which the members of an expired key are found. */
sdb_status sdb__expiry_record(struct resp_call *call, const struct resp_entry *entry, bool adds);
/* After a change: records the expiry of a key without an id, so that its end can be reported. */
sdb_status sdb__expiry_note(struct resp_call *call, sdb_slice key);
/* Reads the first record from a time on, with its value in service->name. SDB_END: none. */
sdb_status sdb__expiry_first(struct resp_call *call, uint64_t from_ms,
                             uint8_t out_due[RESP_DUE_SIZE], sdb_slice *out_key);
/* Gives the time of the selected keyspace's first record, or UINT64_MAX. */
sdb_status sdb__expiry_next(struct resp_call *call, uint64_t *out_ms);
/* Handles the records that are due, and takes each from *budget. */
sdb_status sdb__expiry_sweep(struct resp_call *call, unsigned *budget);

/* ---- types/resp_lazy_free.c ----------------------------------------------------------------- */

/* Leaves members to later steps. SDB_END: the caller must delete them. */
sdb_status sdb__lazy_free_add(struct resp_call *call, uint64_t id, uint64_t count);
/* Deletes some of them in the selected keyspace. SDB_END: there were none. */
sdb_status sdb__lazy_free_step(struct resp_call *call);

/* ---- resp_copy.c -------------------------------------------------------------------------- */

/* The bytes of a key and its contents; estimated for a hash without an id. */
sdb_status sdb__resp_measure(struct resp_call *call, const struct resp_entry *entry,
                             uint64_t *out_bytes);

#endif
