/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blob_users.c: writes and reads large SQL values, with statements and with blob handles.
 *
 * A transaction keeps an exact copy of the table's versions (blob_model.h), across savepoints. A
 * version that an acknowledged commit has replaced must not be seen or replaced again, which finds
 * lost writes. PRAGMA integrity_check, which the SQL activities run, finds orphaned chunks.
 */
#include <string.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/blob_model.h"
#include "tests/engine/sim/workload/sql_model.h"

enum { CHANGES_MAX = 6 };

struct blob_user {
    struct connection connection; /* first, for close_worker_connection */
    struct blob_reader reader;
    struct blob_model *model;
    uint8_t *bytes; /* room for a value */
    struct file_rows table;
    unsigned made[CHANGES_MAX], made_count; /* the versions of the open transaction */
};

static void note_replaced(struct blob_user *u, unsigned version)
{
    uint64_t *moment = &u->model->versions[version].replaced_moment;

    if (*moment) sim_fail("%s: two commits have replaced version %u", u->connection.client->name,
                          version);
    *moment = next_moment();
}

static void undo_versions(struct blob_user *u, unsigned kept)
{
    while (u->made_count > kept) u->model->versions[u->made[--u->made_count]].is_undone = true;
}

/* ---- handles ---- */

/* Returns NULL after an error, or if `may_miss` and there is no value. */
static sdb_blob *open_value(struct blob_user *u, unsigned id, unsigned column, unsigned flags,
                            bool may_miss)
{
    sdb_blob *blob = NULL;
    const sdb_status status =
        sdb_blob_open(u->connection.sql, NULL, "files", file_columns[column], id, flags, &blob);

    sim_trace("blob: opened %s of row %u: %s", file_columns[column], id, sdb_status_name(status));
    if (may_miss && (status == SDB_NOTFOUND || (status < 0 && strstr(sdb_errmsg(), "type null"))))
        return NULL;
    return succeeds(u->connection.client, "sdb_blob_open", status) ? blob : NULL;
}

static bool write_piece(struct blob_user *u, sdb_blob *blob, unsigned version, struct patch piece)
{
    sim_trace("blob: version %u: %zu bytes at %zu", version, piece.size, piece.offset);
    version_bytes(u->model, version, piece.offset, piece.size, u->bytes);
    return SUCCEEDS(u->connection.client, sdb_blob_write(blob, piece.offset, u->bytes, piece.size));
}

/*
 * Turns the value into `version`, and closes the handle. A write that fails changes nothing, so
 * the version then lacks the remaining patches. Returns true if all of it was stored.
 */
static bool write_version(struct blob_user *u, sdb_blob *blob, unsigned version)
{
    struct blob_version *v = &u->model->versions[version];
    const unsigned count = v->patch_count;
    sdb_status status;
    bool is_ok;

    v->patch_count = 0;
    is_ok = write_piece(u, blob, version, (struct patch){.size = VERSION_DIGITS});
    while (is_ok && v->patch_count < count) {
        is_ok = write_piece(u, blob, version, v->patches[v->patch_count++]);
        if (!is_ok) v->patch_count--;
    }
    if (is_ok && sim_one_in(2)) is_ok = read_handle_piece(&u->reader, blob, version);
    if (sim_one_in(4)) client_sleep(u->connection.client, sim_scale(SIM_US, 50 * SIM_MS));
    status = sdb_blob_close(blob);
    if (status == SDB_CONFLICT) v->is_undone = true;
    if (status == SDB_CANCELLED && !is_ok) return false;
    return succeeds(u->connection.client, "sdb_blob_close", status) && is_ok;
}

/* Outside a transaction, a handle keeps showing the value that it has opened. */
static void use_handle_alone(struct blob_user *u, bool writes)
{
    const unsigned column = (unsigned)sim_below(FILE_VALUES);
    sdb_blob *blob = open_value(u, (unsigned)sim_below(FILE_ROWS), column,
                                writes ? SDB_BLOB_WRITE : SDB_BLOB_READ, true);
    unsigned version = 0;
    bool is_ok = blob && read_handle_version(&u->reader, blob, &version);

    for (uint64_t left = sim_below(3); is_ok && left; left--) {
        client_sleep(u->connection.client, sim_scale(SIM_US, 100 * SIM_MS));
        is_ok = read_handle_piece(&u->reader, blob, version);
    }
    if (!is_ok || !writes || u->model->versions[version].depth == VERSION_DEPTH_MAX) {
        REQUIRE(sdb_blob_close(blob));
    } else if (write_version(u, blob, patched_version(u->model, version, column == FILE_TEXT))) {
        note_replaced(u, version);
        sim_count("blob handles that commit");
    }
}

/* ---- changes in a transaction; each returns false after an error ---- */

static bool bind_version(struct blob_user *u, unsigned id, unsigned column, unsigned version)
{
    static const char *const texts[FILE_VALUES] = {
        "INSERT INTO files(id, tag, data) VALUES (?, 1, ?) "
        "ON CONFLICT DO UPDATE SET data = excluded.data",
        "INSERT INTO files(id, tag, note) VALUES (?, 1, ?) "
        "ON CONFLICT DO UPDATE SET note = excluded.note"};
    const size_t size = u->model->versions[version].size;
    sdb_stmt *stmt = NULL;
    sdb_status status =
        sdb_stmt_prepare(u->connection.sql, texts[column], SDB_SQL_WHOLE, &stmt, NULL);

    sim_trace("sql (%u, version %u of %zu bytes): %s", id, version, size, texts[column]);
    version_bytes(u->model, version, 0, size, u->bytes);
    if (status == SDB_OK) status = sdb_stmt_bind_int(stmt, 1, id);
    if (status == SDB_OK)
        status = column == FILE_TEXT ? sdb_stmt_bind_text(stmt, 2, (const char *)u->bytes, size)
                                     : sdb_stmt_bind_blob(stmt, 2, u->bytes, size);
    if (status == SDB_OK) status = sdb_stmt_step(stmt);
    if (status != SDB_END) (void)succeeds(u->connection.client, texts[column], status);
    sdb_stmt_free(stmt);
    return status == SDB_END;
}

static bool stream_version(struct blob_user *u, unsigned id, unsigned column, unsigned version)
{
    sdb_blob *blob = open_value(u, id, column, SDB_BLOB_WRITE, false);

    return blob && write_version(u, blob, version);
}

static bool change_value(struct blob_user *u, unsigned id, bool patches)
{
    struct file_row *row = &u->table.rows[id];
    const unsigned column = (unsigned)sim_below(FILE_VALUES), old = row->versions[column];
    const bool is_text = column == FILE_TEXT;
    unsigned version;

    patches = patches && old && u->model->versions[old].depth < VERSION_DEPTH_MAX;
    version = patches ? patched_version(u->model, old, is_text) : new_version(u->model, is_text);
    row->versions[column] = u->made[u->made_count++] = version;
    if (!row->tag) row->tag = 1;
    if (patches) return stream_version(u, id, column, version);
    if (is_text || sim_one_in(2)) return bind_version(u, id, column, version);
    row->versions[FILE_TEXT] = 0;
    return run_sql(&u->connection, "REPLACE INTO files(id, tag, data) VALUES (%u, %ld, "
                   "zeroblob(%zu))", id, (long)row->tag, u->model->versions[version].size) ==
               SDB_OK && stream_version(u, id, column, version);
}

static bool change_row(struct blob_user *u)
{
    const unsigned id = (unsigned)sim_below(FILE_ROWS), other = (unsigned)sim_below(FILE_ROWS);
    struct file_row *row = &u->table.rows[id];
    const struct file_row old = *row;
    struct connection *c = &u->connection;

    switch (sim_below(16)) {
    case 0:
        if (sim_one_in(4)) {
            u->table = (struct file_rows){0};
            return run_sql(c, "DELETE FROM files") == SDB_OK;
        }
        *row = (struct file_row){0};
        return run_sql(c, "DELETE FROM files WHERE id = %u", id) == SDB_OK;
    case 1:
        row->versions[FILE_TEXT] = 0;
        return run_sql(c, "UPDATE files SET note = NULL WHERE id = %u", id) == SDB_OK;
    case 2:
    case 3:
        *row = (struct file_row){0};
        if (old.tag) u->table.rows[other] = old;
        return run_sql(c, "UPDATE OR REPLACE files SET id = %u WHERE id = %u", other, id) == SDB_OK;
    case 4:
    case 5:
        row->tag += row->tag != 0;
        return run_sql(c, "UPDATE files SET tag = tag + 1 WHERE id = %u", id) == SDB_OK;
    default: return change_value(u, id, !sim_one_in(3));
    }
}

/* ---- transactions ---- */

static bool has_version(const struct file_rows *table, unsigned version)
{
    for (unsigned i = 0; i < FILE_ROWS * FILE_VALUES; i++)
        if (table->rows[i / FILE_VALUES].versions[i % FILE_VALUES] == version) return true;
    return false;
}

static bool compare_own_rows(struct blob_user *u)
{
    struct file_rows seen;

    if (!read_file_rows(&u->reader, sim_one_in(2), &seen)) return false;
    if (memcmp(&seen, &u->table, sizeof seen) != 0)
        sim_fail("%s: a transaction sees other files than it has written",
                 u->connection.client->name);
    return true;
}

static bool change_rows(struct blob_user *u)
{
    struct file_rows saved = u->table;
    unsigned saved_count = 0;
    bool is_ok = true;

    for (uint64_t left = sim_scale(1, CHANGES_MAX); is_ok && left; left--) {
        is_ok = change_row(u);
        if (is_ok && sim_one_in(4)) {
            is_ok = run_sql(&u->connection, "SAVEPOINT s") == SDB_OK;
            saved = u->table;
            saved_count = u->made_count;
        } else if (is_ok && sim_one_in(5)) {
            is_ok = run_sql(&u->connection, "ROLLBACK TO s") == SDB_OK;
            u->table = saved;
            undo_versions(u, saved_count);
        }
    }
    return is_ok && compare_own_rows(u);
}

static void change_in_transaction(struct blob_user *u)
{
    struct file_rows before;
    sdb_status status = SDB_CONFLICT;

    u->made_count = 0;
    if (run_sql(&u->connection, "SAVEPOINT s") == SDB_OK &&
        read_file_rows(&u->reader, false, &before)) {
        u->table = before;
        if (change_rows(u) && !sim_one_in(10)) status = run_sql(&u->connection, "COMMIT");
    }
    roll_back(&u->connection);
    if (status == SDB_CONFLICT) undo_versions(u, 0);
    if (status != SDB_OK) return;
    for (unsigned i = 0; i < FILE_ROWS * FILE_VALUES; i++) {
        const unsigned version = before.rows[i / FILE_VALUES].versions[i % FILE_VALUES];

        if (version && !has_version(&u->table, version)) note_replaced(u, version);
    }
    sim_count("transactions with large values");
}

/* ---- the activity ---- */

/* Dropping a column rewrites each row. It fails if the column is missing, as adding may. */
static void alter_files(struct connection *c)
{
    const struct statement add = {"ALTER TABLE files ADD spare", .expected_error = SDB_INVALID};
    const struct statement drop = {"ALTER TABLE files DROP spare", .expected_error = SDB_INVALID};

    (void)run_statement(c, sim_one_in(2) ? &add : &drop);
}

static void use_blobs(struct worker *worker)
{
    sdb_sql_options options = connection_options(worker->client);
    const uint64_t choice = sim_below(worker->client->is_readonly ? 6 : 32);
    struct blob_user *u = worker->state;

    if (!u) {
        u = worker->state = sim_allocate(sizeof *u);
        u->connection.client = worker->client;
        u->model = worker->model;
        u->reader = (struct blob_reader){.model = u->model, .connection = &u->connection};
        u->bytes = sim_allocate(value_bytes_max());
    }
    options.memory_bytes = 0; /* the default; a low limit would refuse large values */
    u->reader.moment = current_moment(next_moment());
    if (!connection_open(&u->connection, &options)) return;
    if (choice < 2) (void)read_file_rows(&u->reader, true, &u->table);
    else if (choice < 14) use_handle_alone(u, choice >= 6);
    else if (choice < 17) (void)run_sql(&u->connection, "UPDATE files SET tag = tag + 1");
    else if (choice < 18) alter_files(&u->connection);
    else change_in_transaction(u);
}

static bool verify_files(void *model, struct client *client, uint64_t moment)
{
    struct connection c = {.client = client};
    const struct blob_reader reader = {model, &c, current_moment(moment)};
    struct file_rows table;
    const bool is_ok = connection_open(&c, NULL) && read_file_rows(&reader, true, &table);

    connection_close(&c);
    return is_ok;
}

static void forget_recent_commits(void *context)
{
    struct blob_model *model = context;

    for (unsigned i = 1; i <= model->last_version; i++)
        if (model->versions[i].replaced_moment >= world->durable_moment)
            model->versions[i].replaced_moment = 0;
}

static void *create_files(struct client *client)
{
    struct connection c = {.client = client};

    REQUIRE(sdb_sql_open(client->db, NULL, &c.sql));
    REQUIRE(run_sql(&c, "CREATE TABLE files(id INTEGER PRIMARY KEY, data BLOB, tag INT, note TEXT)"
                        "%s", keyspace_is_lsm("files") ? " ENGINE = LSM" : ""));
    REQUIRE(run_sql(&c, "CREATE INDEX files_tag ON files(tag)"));
    if (sim_knob_if_set("inline_values", 1)) REQUIRE(run_sql(&c, "PRAGMA inline_values = 1"));
    connection_close(&c);
    return sim_allocate(sizeof(struct blob_model));
}

static bool blobs_are_chosen(void)
{
    return sql_is_chosen() && sim_flag("large_values", 40);
}

const struct activity blob_users = {
    "blob_users", 1, 2, .writes = true, .is_chosen = blobs_are_chosen, .create = create_files,
    .step = use_blobs, .leave = close_worker_connection, .verify = verify_files,
    .lose_power = forget_recent_commits};
