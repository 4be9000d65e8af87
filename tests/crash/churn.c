/* SPDX-License-Identifier: Apache-2.0 */
/*
 * churn.c: one database through a simulated day of all that happens to those that live long. It is
 * compared with a model all along, and must not grow, slow down or leak.
 *
 * Idea: the clock is the test's: a minute takes milliseconds. The same transactions change a B+tree
 *   and an LSM tree: they fill them for five hours, and nearly empty them in the sixth. Values
 *   expire, ranges go, loads come, old states are looked at, power fails, disks refuse.
 * Bounds (below) are looked at every hour, when nobody has a transaction open and all is done that
 *   the database's threads would have done. What takes space when all is deleted has leaked.
 *
 * SEED repeats a day; CHURN_HOURS (24) makes it longer.
 */
#include "tests/index/kv/kv_fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/clock.h"
#include "index/kv/txn/txn.h"

enum { SPACES = 2, LSM = 1, KEYS = 20000, VALUE_MOST = 20000, READERS = 2 };
enum { MINUTE_MS = 60000, STEPS = 24 /* a minute */, UNDO_MOST = 8 * SPACES * KEYS };

/*
 * Bounds: of what is in use, in units of the live data, by engine, and when nearly all has been
 * deleted; of the file, in units of the most that was in use behind a transaction (merges and
 * checkpoints take more in between: days by chance came to 2.0); of runs; of what an empty file
 * takes.
 */
static const double space_most[] = {[SDB_ENGINE_LSM] = 5, [SDB_ENGINE_LSM_LEVELED] = 4,
                                    [SDB_ENGINE_LSM_TIERED] = 9};
static const double file_most = 2.5;

enum { NIGHT_MOST = 5, RUNS_MOST = 48, EMPTY_MOST = 128 * KIB };

/* The year 2100: sdb_open looks at the system's clock, by which nothing may have expired. */
#define START_MS UINT64_C(4102444800000)

struct entry {
    uint64_t seed, expiry; /* 0: for ever */
    unsigned size;
    bool present;
};

struct state {
    struct entry entries[SPACES][KEYS];
};

/* What an entry was before a commit that may not survive. */
struct undo {
    uint64_t commit;
    unsigned space, key;
    struct entry was;
};

/* A state that somebody still sees: a transaction, or a named snapshot. */
struct view {
    sdb_txn *txn;
    uint64_t now; /* 0: there is none */
    struct state sees;
};

struct world {
    uint64_t random, serial;
    unsigned minute, troubles, undo_count;
    bool is_night; /* each sixth hour: batches delete nearly all there is, and nobody reads */
    struct io *io;
    sdb_options options;
    sdb_db *db;
    sdb_keyspace *spaces[SPACES];
    struct state state;
    struct undo undo[UNDO_MOST];
    uint64_t promised;  /* the last commit that must survive */
    uint64_t most_used; /* bytes of the file, at any time */
    struct view readers[READERS], named;
    uint8_t room[VALUE_MOST];
};

static const char *const names[SPACES] = {"tree", "lsm"};

static unsigned below(struct world *w, uint64_t limit)
{
    return (unsigned)random_below(&w->random, limit);
}

/* The key with a number; in their order. Valid until the fourth next call. */
static sdb_slice key_of(unsigned number)
{
    static char keys[4][16];
    static unsigned next;

    next = (next + 1) % 4;
    return (sdb_slice){keys[next], (size_t)snprintf(keys[next], 16, "key%08u", number)};
}

static bool is_there(const struct entry *e, uint64_t now)
{
    return e->present && (e->expiry == 0 || e->expiry > now);
}

static sdb_slice value_of(struct world *w, const struct entry *e)
{
    kv_fill(w->room, e->size, e->seed);
    return (sdb_slice){w->room, e->size};
}

static bool is_value(const struct entry *e, sdb_slice value)
{
    return value.size == e->size && kv_is_filled(value.data, e->size, e->seed);
}

static uint64_t last_commit(const struct world *w)
{
    return atomic_load(&w->db->visible);
}

/* The next commit will make this of an entry. */
static void note(struct world *w, unsigned space, unsigned key, struct entry now)
{
    struct entry *e = &w->state.entries[space][key];

    ck_assert_uint_lt(w->undo_count, UNDO_MOST);
    w->undo[w->undo_count++] = (struct undo){last_commit(w) + 1, space, key, *e};
    *e = now;
}

/* There were no commits after this one. */
static void take_back(struct world *w, uint64_t commit)
{
    for (; w->undo_count && w->undo[w->undo_count - 1].commit > commit; w->undo_count--) {
        const struct undo *u = &w->undo[w->undo_count - 1];

        w->state.entries[u->space][u->key] = u->was;
    }
}

/* All that has been committed must survive. */
static void promise(struct world *w)
{
    w->promised = last_commit(w);
    w->undo_count = 0;
}

/* A keyspace, read from one end to the other, has what it should at that time: so many bytes. */
static uint64_t expect_space(struct world *w, sdb_txn *txn, sdb_keyspace *space,
                             const struct entry *entries, uint64_t now)
{
    bool forward = below(w, 2);
    sdb_status (*step)(sdb_cursor *, sdb_slice *, sdb_slice *) =
        forward ? sdb_cursor_next : sdb_cursor_prev;
    sdb_slice key, value;
    sdb_cursor *cursor;
    uint64_t bytes = 0;

    MUST(sdb_cursor_open(txn, space, NULL, &cursor));
    for (unsigned i = 0; i < KEYS; i++) {
        const struct entry *e = &entries[forward ? i : KEYS - 1 - i];
        sdb_slice wanted = key_of((unsigned)(e - entries));

        if (!is_there(e, now)) continue;
        MUST(step(cursor, &key, &value));
        if (key.size != wanted.size || memcmp(key.data, wanted.data, key.size) != 0 ||
            !is_value(e, value))
            ck_abort_msg("minute %u, %s: %.*s, of %zu bytes, instead of %.*s, of %u", w->minute,
                         sdb_keyspace_name(space), (int)key.size, (const char *)key.data,
                         value.size, (int)wanted.size, (const char *)wanted.data, e->size);
        bytes += key.size + value.size;
    }
    IS(step(cursor, &key, &value), SDB_END);
    sdb_cursor_close(cursor);
    return bytes;
}

static uint64_t expect_seen(struct world *w, sdb_txn *txn, const struct state *sees, uint64_t now)
{
    uint64_t bytes = 0;

    for (unsigned s = 0; s < SPACES; s++)
        bytes += expect_space(w, txn, kv_keyspace(txn->db, names[s]), sees->entries[s], now);
    return bytes;
}

static uint64_t expect_newest(struct world *w)
{
    sdb_txn *txn = kv_begin(w->db, SDB_TXN_READ);
    uint64_t bytes = expect_seen(w, txn, &w->state, kv_clock_ms);

    sdb_txn_abort(txn);
    return bytes;
}

static void end_reader(struct world *w, struct view *reader, bool look)
{
    if (reader->txn && look) (void)expect_seen(w, reader->txn, &reader->sees, reader->now);
    sdb_txn_abort(reader->txn);
    reader->txn = NULL;
}

static void use_reader(struct world *w)
{
    struct view *reader = &w->readers[below(w, READERS)];

    if (reader->txn) {
        end_reader(w, reader, true);
    } else {
        reader->txn = kv_begin(w->db, SDB_TXN_READ);
        reader->now = kv_clock_ms;
        reader->sees = w->state;
    }
}

/* Makes a named snapshot, or looks into it and drops it. */
static void use_named(struct world *w)
{
    struct view *named = &w->named;
    sdb_txn *txn;
    sdb_db *db;

    if (!named->now) {
        MUST(sdb_snapshot_make(w->db, "named"));
        promise(w);
        named->now = kv_clock_ms;
        named->sees = w->state;
        return;
    }
    MUST(sdb_snapshot_open(w->db, "named", &db));
    db->frozen_ms = named->now; /* it has the system's */
    txn = kv_begin(db, SDB_TXN_READ);
    (void)expect_seen(w, txn, &named->sees, named->now);
    sdb_txn_abort(txn);
    MUST(sdb_close(db));
    MUST(sdb_snapshot_drop(w->db, "named"));
    named->now = 0;
}

/* ---- what changes it ------------------------------------------------------------------------ */

/* By day most changes are near a place that goes around all keys in six hours. */
static unsigned pick_key(struct world *w)
{
    if (w->is_night || below(w, 4) == 0) return below(w, KEYS);
    return (w->minute * (KEYS / 360) + below(w, KEYS / 4)) % KEYS;
}

/* A third of all values expire within four hours. */
static struct entry pick_value(struct world *w)
{
    struct entry e = {.present = true, .seed = ++w->serial};
    unsigned kind = below(w, 400);

    e.size = below(w, kind == 0 ? VALUE_MOST : kind < 8 ? 3000 : 200);
    if (below(w, 3) == 0) e.expiry = kv_clock_ms + below(w, 240 * MINUTE_MS);
    return e;
}

/* Puts or deletes an entry; the answers must be the model's. */
static sdb_status change(struct world *w, sdb_txn *txn, bool put)
{
    unsigned space = below(w, SPACES), key = pick_key(w);
    struct entry *e = &w->state.entries[space][key], now = put ? pick_value(w) : (struct entry){0};
    bool there = is_there(e, kv_clock_ms);
    sdb_status status;
    sdb_slice value;

    if (w->is_night && !put && !there) return SDB_OK;
    if (!w->is_night && below(w, 4) == 0) {
        status = sdb_get(txn, w->spaces[space], key_of(key), &value);
        if (status != (there ? SDB_OK : SDB_NOTFOUND)) return status ? status : SDB_EXISTS;
        if (there && !is_value(e, value)) return SDB_CORRUPT;
    }
    if (put)
        status = sdb_put_expiring(txn, w->spaces[space], key_of(key), value_of(w, &now),
                                  now.expiry);
    else
        status = sdb_del(txn, w->spaces[space], key_of(key));
    if (status == SDB_OK) note(w, space, key, now);
    return status == SDB_NOTFOUND && !there ? SDB_OK : status;
}

static sdb_status change_some(struct world *w, sdb_txn *txn)
{
    unsigned puts = w->is_night ? 1 : 90 - (w->minute - 1) / 60 % 6 * 10; /* of a hundred */
    sdb_status status = SDB_OK;

    for (unsigned i = 1 + below(w, w->is_night ? 150 : 60); i && status == SDB_OK; i--)
        status = change(w, txn, below(w, 100) < puts);
    return status;
}

/* Deletes up to an eighth of all keys, in both keyspaces. */
static sdb_status delete_range(struct world *w, sdb_txn *txn)
{
    unsigned from = below(w, KEYS), to = from + below(w, KEYS / 8);
    sdb_slice lower = key_of(from), upper = key_of(to);
    sdb_range range = {.lower = &lower, .upper = &upper};
    sdb_status status = SDB_OK;

    for (unsigned s = 0; s < SPACES && status == SDB_OK; s++) {
        status = sdb_del_range(txn, w->spaces[s], &range);
        for (unsigned k = from; k < to && k < KEYS; k++)
            if (w->state.entries[s][k].present) note(w, s, k, (struct entry){0});
    }
    return status;
}

static sdb_status transaction(struct world *w)
{
    uint64_t before = last_commit(w);
    bool lasting = below(w, 3) > 0;
    sdb_txn *txn;
    sdb_status status = sdb_txn_begin(w->db, w->is_night ? SDB_TXN_BATCH : SDB_TXN_WRITE, &txn);

    if (status != SDB_OK) return status;
    status = below(w, 200) ? change_some(w, txn) : delete_range(w, txn);
    if (status != SDB_OK || below(w, 50) == 0) {
        sdb_txn_abort(txn);
        take_back(w, before);
        return status;
    }
    if (!lasting) sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    status = sdb_txn_commit(txn);
    /* one without changes syncs nothing */
    if (status == SDB_OK && lasting && last_commit(w) > before) promise(w);
    return status;
}

/* Loads up to a quarter of all keys. */
static sdb_status load(struct world *w)
{
    unsigned from = below(w, KEYS), step = 1 + below(w, 9);
    sdb_load *load;
    sdb_status status = sdb_load_begin(w->spaces[LSM], &load);

    if (status != SDB_OK) return status;
    for (unsigned k = from; k < KEYS && k < from + KEYS / 4 && status == SDB_OK; k += step) {
        struct entry now = pick_value(w);

        status = sdb_load_put_expiring(load, key_of(k), value_of(w, &now), now.expiry);
        note(w, LSM, k, now);
    }
    if (status == SDB_OK) return sdb_load_commit(load);
    sdb_load_abort(load);
    return status;
}

/* One thing that happens. If it fails, what was noted of it is to be taken back. */
static sdb_status step(struct world *w)
{
    unsigned kind = w->undo_count > UNDO_MOST / 2 ? 0 : below(w, 2400);
    sdb_status status;

    switch (kind) {
    case 0: status = sdb_sync(w->db); break;
    case 1: status = sdb_checkpoint(w->db); break;
    case 2: status = sdb_keyspace_set_engine(w->spaces[LSM], SDB_ENGINE_LSM + below(w, 3)); break;
    case 3: status = load(w); break;
    case 4: return sdb_compact(w->spaces[LSM], 0, NULL, NULL);
    case 5: return sdb_vacuum(w->db, 0, NULL, NULL);
    default: return kind < 30 ? sdb_expire(w->db, 0, NULL) : transaction(w);
    }
    if (status == SDB_OK) promise(w);
    return status;
}

/* ---- what befalls it ------------------------------------------------------------------------ */

static void open_db(struct world *w)
{
    w->db = kv_open(w->io, &w->options);
    sdb__db_set_clock(w->db, kv_tell_time);
    for (unsigned s = 0; s < SPACES; s++) w->spaces[s] = kv_keyspace(w->db, names[s]);
}

/* What was not promised may be gone, from the end on. */
static void open_again(struct world *w, bool power_failed)
{
    for (unsigned i = 0; i < READERS; i++) end_reader(w, &w->readers[i], false);
    if (power_failed) MUST(sdb__sim_restart(w->io, random_next(&w->random)));
    (void)!sdb_close(w->db);
    open_db(w);
    ck_assert_uint_ge(last_commit(w), w->promised);
    take_back(w, last_commit(w));
}

/* Goes on until the power fails, the process dies, or the disk refuses something. */
static void trouble(struct world *w)
{
    unsigned kind = below(w, 4), at = 1 + below(w, 400);
    struct sim_faults faults = {.fail_at = kind == 2 ? at : 0, .fail_full_at = kind == 3 ? at : 0};
    sdb_status status = SDB_OK;

    sdb__sim_set_faults(w->io, &faults);
    if (kind < 2) sdb__sim_power_off_at(w->io, sdb__sim_steps(w->io) + at);
    for (unsigned i = 0; i < 100 && status == SDB_OK; i++) status = step(w);
    sdb__sim_set_faults(w->io, &(struct sim_faults){0});
    sdb__sim_power_off_at(w->io, 0);
    ck_assert(status == SDB_OK || status == SDB_IO || status == SDB_FULL);
    w->troubles += status != SDB_OK;
    if (kind < 2 || sdb_sync(w->db) != SDB_OK || atomic_load(&w->db->leaked))
        open_again(w, kind == 0); /* it frees trees that could not be read, too */
    else
        take_back(w, last_commit(w));
    (void)expect_newest(w);
}

/* Does what threads of the database's do in an hour, and looks what there is then. */
static sdb_stats settle(struct world *w)
{
    sdb_stats stats = {.size = sizeof stats};

    for (unsigned i = 0; i < READERS; i++) end_reader(w, &w->readers[i], true);
    MUST(sdb_expire(w->db, 0, NULL));
    MUST(sdb_compact(w->spaces[LSM], SDB_COMPACT_DUE, NULL, NULL));
    for (unsigned i = 0; i < 2; i++) MUST(sdb_checkpoint(w->db)); /* what is replaced is free */
    MUST(sdb_stat(w->db, &stats));
    ck_assert_uint_eq(stats.leaked_trees, 0);
    return stats;
}

static void expect_bounds(struct world *w)
{
    sdb_keyspace_stats lsm = {.size = sizeof lsm};
    sdb_level level = {.size = sizeof level};
    sdb_stats stats = settle(w);
    double used = (double)(stats.used_bytes - stats.snapshot_bytes) - EMPTY_MOST;
    double space = used / (double)expect_newest(w);
    double file = (double)(stats.file_bytes - stats.hole_bytes) / (double)w->most_used;
    unsigned runs = 0;

    for (unsigned i = 0; sdb_keyspace_level(w->spaces[LSM], i, &level) == SDB_OK; i++)
        runs += (unsigned)level.runs;
    MUST(sdb_keyspace_stat(w->spaces[LSM], &lsm));
    printf("hour %u, engine %d: %.1f of live data in use, file %.1f of the most, %u runs, %u "
           "troubles\n", w->minute / 60, lsm.engine, space, file, runs, w->troubles);
    (void)fflush(stdout);
    kv_check_sound(w->db);
    ck_assert(space <= (w->is_night ? NIGHT_MOST : space_most[lsm.engine]));
    ck_assert(file <= file_most && runs <= RUNS_MOST);
}

static struct world *begin(void)
{
    sdb_keyspace_options how = {.size = sizeof how, .engine = SDB_ENGINE_LSM};
    struct world *w = calloc(1, sizeof *w);

    ck_assert_ptr_nonnull(w);
    w->random = suite_seed("churn", 4711);
    w->io = kv_disk(w->random);
    w->options = kv_options(4096);
    w->options.lsm_memory_bytes = 64 * KIB;
    w->options.checkpoint_bytes = 4 * MIB;
    atomic_store(&kv_clock_ms, START_MS);
    w->db = kv_open(w->io, &w->options);
    MUST(sdb_keyspace_make(w->db, names[LSM], &how, &w->spaces[LSM]));
    MUST(sdb_close(w->db));
    open_db(w);
    return w;
}

static void pass_minute(struct world *w)
{
    sdb_stats stats = {.size = sizeof stats};

    atomic_fetch_add(&kv_clock_ms, MINUTE_MS);
    w->is_night = (w->minute - 1) / 60 % 6 == 5;
    for (unsigned i = 0; i < STEPS; i++) MUST(step(w));
    if (below(w, 20) == 0) use_reader(w);
    if (below(w, 120) == 0) use_named(w);
    if (below(w, 40) == 0) trouble(w);
    if (below(w, 300) == 0) open_again(w, false);
    MUST(sdb_stat(w->db, &stats));
    if (stats.used_bytes > w->most_used) w->most_used = stats.used_bytes;
}

START_TEST(stays_the_same_through_a_long_day)
{
    uint64_t hours = kv_number("CHURN_HOURS", suite_counts(6, 12, 24));
    struct world *w = begin();

    for (w->minute = 1; w->minute <= 60 * hours; w->minute++) {
        pass_minute(w);
        if (w->minute % 60 == 0) expect_bounds(w);
    }
    if (w->named.now) use_named(w);
    for (unsigned s = 0; s < SPACES; s++) MUST(sdb_del_range(NULL, w->spaces[s], NULL));
    ck_assert_uint_le(settle(w).used_bytes, EMPTY_MOST);
    MUST(sdb_close(w->db));
    kv_check_file_sound(w->io);
    sdb__io_free(w->io);
    free(w);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("churn");
    TCase *cases = tcase_create("day");

    tcase_set_timeout(cases, 60 + 10 * (double)kv_number("CHURN_HOURS", 24));
    tcase_add_test(cases, stays_the_same_through_a_long_day);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
