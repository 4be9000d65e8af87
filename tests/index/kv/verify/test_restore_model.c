/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_restore_model.c: random writes, crashes, backups and restores, against a tree of commits.
 *
 * A restore must give exactly the commit that the model expects, or fail and leave no file. It must
 * not fail if the archive has all that is needed. Writers that do not archive, as those of an older
 * release, are made by hiding the archive from them, and exempting them from it.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "index/kv/core/log_archive.h"
#include "tests/index/kv/kv_fixture.h"

enum { STEPS = 40, COMMITS_MAX = 4 * STEPS + 1, NO_COMMIT = -1 };
enum writer { WITH_OPTION, WITHOUT_OPTION, WITHOUT_ARCHIVE };

/* Commit `number` stores its index in the model under that number. Index 0 makes the keyspace. */
struct commit {
    int parent;
    uint64_t number, log_id;
    uint64_t after_ms; /* a time between its session and the next */
    bool is_archived;
    bool has_trace;          /* the archive shows that it, or a commit after it, was made */
    bool has_unknown_writer; /* it is the first after a restore, and its writer did not archive */
};

static struct {
    struct io *io;
    uint64_t random;
    bool loses_logs;
    struct commit commits[COMMITS_MAX];
    int count, current, first_of_file;
    uint64_t crashed_log;
    struct {
        int commit, count, first_of_file;
    } backups[STEPS + 1];
    unsigned backup_count;
} model;

static unsigned restores_done, restores_refused, branches_followed;

static unsigned below(unsigned limit)
{
    return (unsigned)random_below(&model.random, limit);
}

static const char *backup_name(unsigned index)
{
    static char name[32];

    (void)snprintf(name, sizeof name, "backup%u", index);
    return name;
}

static bool descends(int commit, int ancestor)
{
    while (commit > ancestor) commit = model.commits[commit].parent;
    return commit == ancestor;
}

static bool is_reachable(int commit, int ancestor)
{
    for (; commit > ancestor; commit = model.commits[commit].parent)
        if (!model.commits[commit].is_archived) return false;
    return commit == ancestor;
}

/* True also of a rival that branches off this history, since then either could be the original. */
static bool follows_unknown_writer(int commit, int ancestor)
{
    for (; commit > ancestor; commit = model.commits[commit].parent)
        for (int sibling = ancestor + 1; sibling < model.count; sibling++)
            if (model.commits[sibling].parent == model.commits[commit].parent &&
                model.commits[sibling].has_unknown_writer)
                return true;
    return false;
}

static void note_log(uint64_t log_id, bool is_archived)
{
    for (int i = 0; i < model.count; i++) {
        if (model.commits[i].log_id != log_id) continue;
        model.commits[i].is_archived = is_archived;
        for (int at = i; at != NO_COMMIT; at = model.commits[at].parent)
            model.commits[at].has_trace = true;
    }
}

/* ---- writers ------------------------------------------------------------------------------ */

static void add_commit(sdb_db *db)
{
    const uint64_t number = model.count ? model.commits[model.current].number + 1 : 1;
    uint8_t key[8], value[8];

    put_u64(key, number);
    put_u64(value, (uint64_t)model.count);
    if (model.count)
        MUST(sdb_put(NULL, kv_keyspace(db, "a"), (sdb_slice){key, 8}, (sdb_slice){value, 8}));
    else
        (void)kv_make(db, "a", SDB_ENGINE_BTREE);
    model.commits[model.count] = (struct commit){model.current, number, .log_id = db->log_id};
    model.current = model.count++;
}

static void add_backup(sdb_db *db)
{
    MUST(sdb_backup(db, backup_name(model.backup_count), NULL, NULL));
    model.backups[model.backup_count].commit = model.current;
    model.backups[model.backup_count].first_of_file = model.first_of_file;
    model.backups[model.backup_count++].count = model.count;
}

static void run_session(enum writer writer)
{
    const unsigned commits = model.count ? below(4) : 1, backup_at = model.count ? below(12) : 1;
    const bool archives = writer != WITHOUT_ARCHIVE, crashes = below(4) == 0;
    const int first = model.count;
    sdb_options options = kv_options(4096);
    sdb_db *db;

    options.archive_folder = writer == WITH_OPTION ? "arch" : NULL;
    if (!archives) MUST(sdb__io_rename(model.io, "arch", "hidden"));
    MUST(sdb__db_open(model.io, KV_PATH, &options, &db));
    if (!archives) sdb__log_archive_ignore(db);
    if (db_is_deferred(db)) MUST(sdb__recover_store(db));
    if (archives && model.crashed_log) note_log(model.crashed_log, true);
    for (unsigned i = 0; i <= commits; i++) {
        if (i == backup_at) add_backup(db);
        if (i < commits) add_commit(db);
    }
    const uint64_t log_id = commits ? db->log_id : 0;

    if (commits && !archives && first == model.first_of_file)
        model.commits[first].has_unknown_writer = true;
    model.crashed_log = crashes ? log_id : 0;
    if (archives && log_id) note_log(log_id, !crashes);
    if (crashes) (void)sdb__db_kill(db, SDB_IO);
    IS(sdb_close(db), crashes ? SDB_IO : SDB_OK);
    if (!archives) MUST(sdb__io_rename(model.io, "hidden", "arch"));
    sdb__clock_sleep_ns(2 * SDB_MS_NS);
    const uint64_t now_ms = sdb__clock_unix_ms();

    for (int i = first; i < model.count; i++) model.commits[i].after_ms = now_ms;
    sdb__clock_sleep_ns(2 * SDB_MS_NS);
}

/* ---- restores ----------------------------------------------------------------------------- */

static void expect_content(int commit)
{
    sdb_options options = kv_options(4096);
    uint64_t count;
    sdb_txn *txn;
    sdb_db *db;

    options.flags |= SDB_OPEN_READONLY;
    MUST(sdb__db_open(model.io, "restored", &options, &db));
    sdb_keyspace *keyspace = kv_keyspace(db, "a");

    MUST(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    MUST(sdb_count(txn, keyspace, NULL, &count));
    ck_assert_uint_eq(count + 1, model.commits[commit].number);
    for (; commit > 0; commit = model.commits[commit].parent) {
        uint8_t key[8];
        sdb_slice value;

        put_u64(key, model.commits[commit].number);
        MUST(sdb_get(txn, keyspace, (sdb_slice){key, 8}, &value));
        ck_assert_uint_eq(get_u64(value.data), (uint64_t)commit);
    }
    sdb_txn_abort(txn);
    MUST(sdb_close(db));
}

/* False also if the branch had been undone in the file before the backup was made of it. */
static bool follows_backup(int commit, unsigned backup)
{
    const int base = model.backups[backup].commit;

    while (commit > base && model.commits[commit].parent != base)
        commit = model.commits[commit].parent;
    return commit > base && commit >= model.backups[backup].first_of_file;
}

/* Commits that were never archived, and whose file is gone, cannot be missed by anything. */
static int latest_descendant(unsigned backup, uint64_t until_ms)
{
    const int base = model.backups[backup].commit;

    for (int i = model.count - 1; i > base; i--)
        if ((model.commits[i].has_trace || i >= model.first_of_file) &&
            follows_backup(i, backup) && model.commits[i].after_ms <= until_ms)
            return i;
    return base;
}

static int only_commit_with_number(int base, uint64_t number)
{
    int found = NO_COMMIT;

    for (int i = base; i < model.count; i++) {
        if (model.commits[i].number != number || !is_reachable(i, base)) continue;
        if (found != NO_COMMIT) return NO_COMMIT;
        found = i;
    }
    return found;
}

static bool is_all_archived(void)
{
    for (int i = 0; i < model.count; i++)
        if (!model.commits[i].is_archived) return false;
    return true;
}

/* Fills in a target, and returns its commit. *out_is_certain: the restore must succeed. */
static int choose_target(unsigned backup, sdb_restore_options *options, bool *out_is_certain)
{
    const int base = model.backups[backup].commit, later = model.backups[backup].count;
    const int pick = base + (int)below((unsigned)(model.count - base));
    const unsigned kind = below(5);
    int expected;

    if (kind == 0 && descends(pick, base)) {
        options->history = model.commits[pick].log_id;
        options->until_commit = model.commits[pick].number;
        *out_is_certain = is_reachable(pick, base);
        return pick;
    }
    if (kind == 1) {
        options->until_commit = model.commits[pick].number + below(2);
        expected = only_commit_with_number(base, options->until_commit);
        *out_is_certain = expected != NO_COMMIT;
        return expected;
    }
    if (kind == 2 && pick >= later) options->until_ms = model.commits[pick].after_ms;
    expected = latest_descendant(backup, options->until_ms ? options->until_ms : UINT64_MAX);
    *out_is_certain = is_all_archived() || (expected == model.count - 1 && expected != base &&
                                            is_reachable(expected, base));
    return expected;
}

static void replace_database(int commit)
{
    MUST(sdb__wal_remove(model.io, KV_PATH "-wal"));
    MUST(sdb__io_rename(model.io, "restored", KV_PATH));
    model.current = commit;
    model.first_of_file = model.count;
    model.crashed_log = 0;
}

/* What --partial gives is a commit of the model, and is reported as incomplete. */
static int restore_partially(unsigned backup, sdb_restore_options options)
{
    sdb_restore_result result = {.size = sizeof result};

    options.allows_partial = 1;
    MUST(sdb__restore(model.io, backup_name(backup), "restored", &options, &result));
    ck_assert(result.log_ends_early);
    for (int i = model.backups[backup].commit; i < model.count; i++)
        if (model.commits[i].log_id == result.history && model.commits[i].number == result.commit)
            return i;
    ck_abort_msg("the model has no commit %" PRIu64, result.commit);
}

static void run_restore(void)
{
    sdb_restore_options options = {.size = sizeof options, .archive_folder = "arch"};
    sdb_restore_result result = {.size = sizeof result};
    const unsigned backup = below(model.backup_count);
    bool is_certain;
    int expected = choose_target(backup, &options, &is_certain);
    sdb_status status = sdb__restore(model.io, backup_name(backup), "restored", &options, &result);
    struct io_file *file;

    /* A restored copy could have written such a log, so the caller may have to name its history. */
    if (status == SDB_INVALID && is_certain && !options.history &&
        follows_unknown_writer(expected, model.backups[backup].commit)) {
        ck_assert_msg(strstr(sdb_errmsg(), "written by a copy"), "%s", sdb_errmsg());
        options.history = model.commits[expected].log_id;
        options.until_commit = model.commits[expected].number;
        options.until_ms = 0;
        status = sdb__restore(model.io, backup_name(backup), "restored", &options, &result);
    }
    if (status == SDB_OK) {
        ck_assert_msg(expected != NO_COMMIT, "an ambiguous or missing commit was restored");
        ck_assert_uint_eq(result.commit, model.commits[expected].number);
        ck_assert(!result.commits || result.history == model.commits[expected].log_id);
        /* Without a target, it must say so if it lacks the last commit since the backup. */
        if (!options.until_commit && !options.until_ms && is_all_archived() &&
            model.count > model.backups[backup].count)
            ck_assert_uint_eq(result.log_ends_early, expected != model.count - 1);
        restores_done++;
        branches_followed += result.other_histories != 0;
    } else {
        const bool offers_part = strstr(sdb_errmsg(), "--partial");
        const bool is_abandoned = strstr(sdb_errmsg(), "later history");

        ck_assert_msg(!is_certain || (is_abandoned && expected != model.count - 1),
                      "a complete restore failed: %s", sdb_errmsg());
        ck_assert_msg(status == SDB_NOTFOUND || status == SDB_INVALID, "%s", sdb_errmsg());
        IS(sdb__io_open(model.io, "restored", 0, &file), SDB_NOTFOUND);
        IS(sdb__io_open(model.io, "restored.part", 0, &file), SDB_NOTFOUND);
        restores_refused++;
        if (!offers_part) return;
        const int reached = restore_partially(backup, options);

        ck_assert(!is_certain || reached == expected);
        expected = reached;
    }
    expect_content(expected);
    if (below(3) == 0 && (model.loses_logs || !model.crashed_log))
        replace_database(expected);
    else
        MUST(sdb__io_remove(model.io, "restored"));
}

START_TEST(restore_gives_the_models_commit_or_fails)
{
    uint64_t seeds = suite_seed("test_restore_model", sdb__random_seed());

    restores_done = restores_refused = branches_followed = 0;
    for (unsigned round = 0; round < suite_count(16, 400); round++) {
        memset(&model, 0, sizeof model);
        model.random = random_next(&seeds);
        model.io = kv_disk(model.random);
        model.loses_logs = round % 2;
        model.current = NO_COMMIT;
        run_session(WITH_OPTION);
        for (unsigned step = 0; step < STEPS; step++) {
            if (below(2)) run_restore();
            else if (model.loses_logs && below(6) == 0) run_session(WITHOUT_ARCHIVE);
            else run_session(below(2) ? WITH_OPTION : WITHOUT_OPTION);
        }
        sdb__io_free(model.io);
    }
    ck_assert(restores_done && restores_refused && branches_followed);
}
END_TEST

/* Returns whether the restore was refused until it was allowed to be partial. */
static bool restore_in_place(unsigned backup, uint64_t until_commit)
{
    sdb_restore_options options = {.size = sizeof options, .archive_folder = "arch",
                                   .until_commit = until_commit};
    sdb_restore_result result = {.size = sizeof result};

    sdb__clock_sleep_ns(2 * SDB_MS_NS);
    sdb_status status = sdb__restore(model.io, backup_name(backup), "restored", &options, &result);

    options.allows_partial = status == SDB_NOTFOUND;
    if (options.allows_partial)
        status = sdb__restore(model.io, backup_name(backup), "restored", &options, &result);
    MUST(status);
    ck_assert_uint_eq(result.log_ends_early, options.allows_partial);
    replace_database((int)result.commit - 1);
    sdb__clock_sleep_ns(2 * SDB_MS_NS);
    return result.log_ends_early;
}

static void write_and_back_up(unsigned commits)
{
    sdb_options options = kv_options(4096);
    sdb_db *db;

    options.archive_folder = "arch";
    MUST(sdb__db_open(model.io, KV_PATH, &options, &db));
    while (commits--) add_commit(db);
    add_backup(db);
    MUST(sdb_close(db));
}

START_TEST(a_return_to_an_abandoned_branch_is_reported)
{
    memset(&model, 0, sizeof model);
    model.io = kv_disk(1);
    model.current = NO_COMMIT;
    write_and_back_up(1);
    write_and_back_up(3);
    ck_assert(!restore_in_place(0, 2));
    write_and_back_up(0); /* backup 2 has abandoned commits 3 and 4 */
    ck_assert(!restore_in_place(2, 0));
    ck_assert(!restore_in_place(0, 3));
    write_and_back_up(1);
    ck_assert(restore_in_place(2, 0));
    sdb__io_free(model.io);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("restore model");
    TCase *tcase = tcase_create("model");

    tcase_set_timeout(tcase, 900);
    tcase_add_test(tcase, restore_gives_the_models_commit_or_fails);
    tcase_add_test(tcase, a_return_to_an_abandoned_branch_is_reported);
    suite_add_tcase(suite, tcase);
    return kv_main(suite);
}
