/* SPDX-License-Identifier: Apache-2.0 */
/*
 * range_model.h: an exact model of key ranges that each have one writer.
 *
 * Every commit of a writer makes a new version of its range, and stores the version's id under the
 * range's head key. The model keeps all versions. A snapshot must show exactly one version of each
 * range, which is no older than any that was acknowledged or read before it began.
 *
 * The versions of a range form a chain. The last ones may be in doubt, until the next writer has
 * rewritten the head key in a transaction: a late commit would conflict with that. A batch never
 * conflicts, so a range whose batch is in doubt gets no further writer.
 */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_RANGE_MODEL_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_RANGE_MODEL_H

#include "tests/engine/sim/workload/world.h"

enum { RANGES_MAX = 40, VERSIONS_MAX = 8192, SPACES_MAX = 3 };
enum { KEY_BYTES_MAX = 6000, VALUE_BYTES_MAX = 80000, HEAD_KEY = 0xffff };
enum { TICK_MS = 200 }; /* expiries are multiples of it */

/* A value is the first `size` bytes of a sequence that `id` determines. */
struct entry {
    uint32_t id; /* 0: the key has no value */
    uint32_t size;
    uint64_t expiry_ms;
};

struct version {
    uint32_t id, range, number;
    const struct version *parent;
    struct entry *entries;
    uint64_t counted;            /* commits up to it that also added 1 to the shared counter */
    /* An owner's own threads can read a commit before the system has it, so a crash can undo it. */
    uint64_t seen_moment;        /* when it was first read; or 0 */
    const struct sim_process *witness; /* that has read it */
    uint64_t confirmed_moment;   /* when it was acknowledged, or read by a second process; or 0 */
    struct sightings sightings;
    uint16_t after[RANGES_MAX];  /* the versions of other ranges that were confirmed before it */
    uint16_t hot_keys[4];        /* some that it changes */
    bool is_offered;             /* its commit has begun */
    bool is_settled;             /* power loss has ended its commit, one way or the other */
    bool is_surely_prepared;     /* that was acknowledged, and nothing has tried to finish it */
    bool is_durable, is_blind, is_load, is_prepared;
};

struct range {
    struct version *chain[VERSIONS_MAX];
    uint32_t count;
    const struct sim_process *writer;
    bool is_retired;
};

struct range_model {
    unsigned key_count, space_count, range_count;
    bool has_expiry, has_long_keys;
    uint32_t last_value_id, version_count;
    const struct version *newest; /* the last one that was offered */
    struct version *versions[VERSIONS_MAX]; /* by id */
    struct range ranges[RANGES_MAX];
};

struct key {
    uint8_t bytes[KEY_BYTES_MAX];
};

/* What a transaction should see of one range. */
struct range_view {
    const struct range_model *model;
    struct client *client;
    sdb_txn *txn;
    sdb_keyspace *keyspace;
    unsigned range;
    const struct entry *entries;
    uint64_t time_ms;
};

/* ---- range_model.c ---- */

const char *range_space_name(const struct range_model *model, unsigned range);
/* `index` may be key_count, for a bound, or HEAD_KEY. */
sdb_slice range_key(const struct range_model *model, unsigned range, unsigned index,
                    struct key *room);
/* Fails the run unless it is a key of the model. */
void range_key_parse(const struct range_model *model, sdb_slice key, unsigned *out_range,
                     unsigned *out_index);
sdb_slice entry_value(struct entry entry, uint8_t room[VALUE_BYTES_MAX]);
bool entry_matches(struct entry entry, sdb_slice value);
bool entry_is_live(struct entry entry, uint64_t time_ms);
/* The id at the start of a value, for messages. */
uint32_t value_id(sdb_slice value);

/* The version that a head key's value names; NULL stands for no value. Fails if it is not valid. */
struct version *version_of_head(struct range_model *model, const struct client *client,
                                unsigned range, const sdb_slice *value);
/* The number of the oldest version that a read which began at `moment` may show. */
uint32_t range_floor(const struct range *range, uint64_t moment);
/* The same for a read in this process, which may lag. */
uint32_t range_read_floor(const struct range *range, uint64_t moment);
/* When this process could first rely on seeing the version; or 0. */
uint64_t version_seen_here(const struct version *version);
uint32_t range_last_confirmed(const struct range *range);
void range_mark_seen(struct range *range, uint32_t number);
void range_confirm(struct range *range, uint32_t number);
void ranges_lose_power(void *model);

/* ---- range_checks.c. These return false after an error, and fail at a wrong answer. ---- */

/* Begins a transaction whose time is certain enough to tell what has expired. */
bool begin_at_known_time(const struct range_model *model, struct client *client, unsigned flags,
                         sdb_txn **out_txn, uint64_t *out_time_ms);
bool check_get(const struct range_view *view, unsigned index);
/* Moves a cursor at random. */
bool check_walk(const struct range_view *view);
bool check_count(const struct range_view *view);
bool check_scan(const struct range_view *view);

/* ---- range_readers.c ---- */

bool verify_ranges(void *model, struct client *client, uint64_t moment);

/* ---- range_changes.c ---- */

/* Makes random changes to the transaction and to `version`. */
bool make_changes(struct range_model *model, const struct range_view *view,
                  struct version *version);
bool make_load(struct range_model *model, struct client *client, sdb_load *load,
               struct version *version);

#endif
