/* SPDX-License-Identifier: Apache-2.0 */
/*
 * feed_reader.c: turns the commits in the log into the messages of one change feed.
 *
 * A position is an LSN, or names a replicated commit (feed_position.c). A large commit takes
 * several messages; all but the last carry the position at which the commit starts, so a client
 * that resumes there receives the whole commit again.
 */
#include "services/protocols/live/feed_reader.h"

#include <inttypes.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/core/api.h"

enum { MESSAGE_BYTES = 128 * 1024, VALUE_MAX = 64 * 1024, PARTS_PER_READ = 4096 };

/* A position ahead of this node is either on its way here, or of another history. */
#define CATCH_UP_NS (3 * NET_SECOND)

static void end_message(struct feed_reader *reader)
{
    sdb__write_bytes(&reader->out, "}", 2);
}

static void write_id(struct feed_reader *reader)
{
    if (reader->id) sdb__write_format(&reader->out, ",\"id\":%s", reader->id);
}

static void write_position(struct feed_reader *reader, uint64_t position)
{
    sdb__write_format(&reader->out, ",\"position\":%" PRIu64, position);
    reader->reported_position = position;
}

static uint64_t stream_position(const struct feed_reader *reader)
{
    const struct history_point point = sdb__changes_point(reader->changes);

    return sdb__feed_position(&point);
}

static sdb_status fail_gone(void)
{
    return FAIL(SDB_NOTFOUND, "the position is not in the log");
}

/* Opens the stream at `from`, or before it if that is a replicated position. */
static sdb_status open_stream(struct feed_reader *reader)
{
    const struct feed_mark *mark;
    struct history history;

    if (!sdb__feed_position_is_replicated(reader->from)) {
        TRY(sdb_changes_open(reader->db, reader->from, reader->keep_bytes, &reader->changes));
        reader->from = reader->position = stream_position(reader);
        return SDB_OK;
    }
    TRY(sdb__history_read(reader->db, &history));
    if (!history.end.is_replicated) return fail_gone();
    mark = sdb__feed_marks_find(reader->marks, reader->from);
    if (mark && mark->lsn < history.first_lsn) mark = NULL;
    if (mark) reader->position = mark->position;
    return sdb__changes_open_at(reader->db, mark ? mark->lsn : history.first_lsn,
                                reader->keep_bytes, &reader->changes);
}

static sdb_status wait_for_catch_up(struct feed_reader *reader)
{
    const uint64_t now_ns = sdb__clock_now_ns();

    reader->is_behind = false;
    if (!reader->seek_deadline_ns) reader->seek_deadline_ns = now_ns + CATCH_UP_NS;
    return now_ns < reader->seek_deadline_ns ? SDB_OK : fail_gone();
}

/* Skips commits up to `from`. That may take several calls. */
static sdb_status seek(struct feed_reader *reader)
{
    for (int i = 0; i < PARTS_PER_READ && reader->position != reader->from; i++) {
        sdb_committed part;
        const sdb_status status = sdb_changes_next_part(reader->changes, 0, &part);

        if (status == SDB_TIMEOUT) return wait_for_catch_up(reader);
        if (status == SDB_INVALID) return fail_gone(); /* the log begins inside a commit */
        TRY(status);
        if (!part.last) continue;
        reader->position = stream_position(reader);
        if (sdb__feed_position_is_replicated(reader->position) &&
            sdb__feed_position_is_after(reader->position, reader->from))
            return fail_gone();
    }
    return SDB_OK;
}

static sdb_status bind_tables(struct feed_reader *reader)
{
    const uint64_t lsn = sdb_changes_position(reader->changes);
    struct history history;

    TRY(sdb__feed_tables_bind(&reader->tables, reader->db));
    TRY(sdb__history_read(reader->db, &history));
    if (lsn >= history.end.lsn) return SDB_OK;
    return sdb__changes_open_at(reader->db, lsn, reader->keep_bytes, &reader->preview);
}

/* SDB_END after the snapshot, whose last commits may need a sync before a stream has them. */
static sdb_status preview_part(struct feed_reader *reader)
{
    sdb_committed part;
    sdb_status status = sdb_changes_next_part(reader->preview, 0, &part);

    if (status == SDB_TIMEOUT) {
        TRY(sdb_sync(reader->db));
        status = sdb_changes_next_part(reader->preview, 0, &part);
    }
    if (status != SDB_OK) return status == SDB_TIMEOUT ? SDB_END : status;
    if (part.commit > reader->tables.snapshot) return SDB_END;
    for (size_t i = 0; i < part.count; i++)
        sdb__feed_tables_preview(&reader->tables, &part.changes[i]);
    return part.last && part.commit == reader->tables.snapshot ? SDB_END : SDB_OK;
}

/* A long log takes several calls. The last one closes the preview. */
static sdb_status preview_log(struct feed_reader *reader)
{
    sdb_status status = SDB_OK;

    for (int i = 0; i < PARTS_PER_READ && status == SDB_OK; i++) status = preview_part(reader);
    if (status != SDB_END) return status;
    sdb_changes_close(reader->preview);
    reader->preview = NULL;
    return SDB_OK;
}

static sdb_status subscribe(struct feed_reader *reader)
{
    if (!reader->changes) TRY(open_stream(reader));
    TRY(seek(reader));
    if (reader->position != reader->from) return SDB_OK;
    if (reader->tables.count) TRY(bind_tables(reader));
    reader->is_subscribed = true;
    write_text(&reader->out, "{\"type\":\"subscribed\"");
    write_position(reader, reader->position);
    write_id(reader);
    end_message(reader);
    return SDB_OK;
}

static bool is_wanted(const struct feed_reader *reader, const char *keyspace)
{
    if (!*keyspace || (!sdb__keyspace_is_public(keyspace) && !MUTANT(feed_shows_private_keys)))
        return false;
    for (size_t i = 0; i < reader->keyspace_count; i++)
        if (!strcmp(reader->keyspaces[i], keyspace)) return true;
    return !reader->keyspace_count && !reader->tables.count;
}

static bool is_in_feed_scope(const struct feed_reader *reader, const sdb_change *change)
{
    const bool has_key = change->kind == SDB_CHANGE_PUT || change->kind == SDB_CHANGE_DEL ||
                         change->kind == SDB_CHANGE_MERGE;

    return sdb__scope_allows(&reader->scope,
                             (struct scope_need){SCOPE_KEYSPACE, scope_name(change->keyspace_name),
                                                 .prefix = change->key, .is_any_prefix = !has_key});
}

static const char *kind_name(sdb_change_kind kind)
{
    switch (kind) {
    case SDB_CHANGE_PUT: return "put";
    case SDB_CHANGE_DEL: return "delete";
    case SDB_CHANGE_DEL_RANGE: return "delete_range";
    case SDB_CHANGE_MERGE: return "merge";
    case SDB_CHANGE_KEYSPACE_MAKE: return "create";
    case SDB_CHANGE_KEYSPACE_DROP: return "drop";
    case SDB_CHANGE_KEYSPACE_LOAD: return "load";
    case SDB_CHANGE_KEYSPACE_TTL: return "ttl";
    }
    return "other";
}

static void write_member(struct text_writer *out, const char *name, sdb_slice bytes)
{
    write_text(out, ",");
    if (bytes.size <= VALUE_MAX) sdb__write_bytes_member(out, name, bytes);
    else sdb__write_format(out, "\"%s_size\":%zu", name, bytes.size);
}

static void write_key_change(struct feed_reader *reader, const sdb_change *change)
{
    const struct scope_need all_keys = {SCOPE_KEYSPACE, .name = scope_name(change->keyspace_name)};
    struct text_writer *out = &reader->out;
    const uint8_t *value = change->value.data;
    sdb_change_kind kind = change->kind;

    /* The bounds may be keys outside the scope. "load" tells the client to read its keys again. */
    if (kind == SDB_CHANGE_DEL_RANGE && !sdb__scope_allows(&reader->scope, all_keys))
        kind = SDB_CHANGE_KEYSPACE_LOAD;
    sdb__write_format(out, "{\"kind\":\"%s\",\"keyspace\":", kind_name(kind));
    write_cstring(out, change->keyspace_name);
    if (kind == SDB_CHANGE_PUT || kind == SDB_CHANGE_DEL || kind == SDB_CHANGE_MERGE)
        write_member(out, "key", change->key);
    if (kind == SDB_CHANGE_PUT) write_member(out, "value", change->value);
    if (kind == SDB_CHANGE_PUT && change->time_ms)
        sdb__write_format(out, ",\"expires_ms\":%" PRIu64, change->time_ms);
    if (kind == SDB_CHANGE_MERGE && change->value.size) {
        sdb__write_format(out, ",\"operator\":%u", value[0]);
        write_member(out, "operand", (sdb_slice){value + 1, change->value.size - 1});
    }
    if (kind == SDB_CHANGE_DEL_RANGE) write_member(out, "start", change->key);
    if (kind == SDB_CHANGE_DEL_RANGE && change->value.size) write_member(out, "end", change->value);
    if (kind == SDB_CHANGE_KEYSPACE_TTL)
        sdb__write_format(out, ",\"ttl_ms\":%" PRIu64, change->time_ms);
    write_text(out, "}");
}

/* A change that is not of one row with a rowid is reported as "changed". */
static void write_row_change(struct text_writer *out, const struct feed_table *table,
                             const sdb_change *change)
{
    const uint8_t *key = change->key.data;
    uint64_t rowid = 0;
    bool is_row = table->has_rowid && change->key.size == sizeof rowid &&
                  (change->kind == SDB_CHANGE_PUT || change->kind == SDB_CHANGE_DEL);

    sdb__write_format(out, "{\"kind\":\"%s\",\"table\":",
                      is_row ? kind_name(change->kind) : "changed");
    write_cstring(out, table->name);
    if (is_row) {
        for (size_t i = 0; i < sizeof rowid; i++) rowid = rowid << 8 | key[i];
        sdb__write_format(out, ",\"rowid\":%" PRId64, (int64_t)(rowid ^ UINT64_C(1) << 63));
    }
    write_text(out, "}");
}

static void begin_changes(struct feed_reader *reader, const sdb_committed *part)
{
    sdb__write_format(&reader->out,
                      "{\"type\":\"changes\",\"commit\":%" PRIu64 ",\"time_ms\":%" PRIu64
                      ",\"changes\":[", part->commit, part->time_ms);
    reader->is_in_commit = true;
}

static void end_changes(struct feed_reader *reader, bool is_last)
{
    sdb__write_format(&reader->out, "],\"last\":%s", is_last ? "true" : "false");
    write_position(reader, is_last ? stream_position(reader) : reader->position);
    end_message(reader);
    reader->is_in_commit = !is_last;
}

/* The message that is being written for a part. */
struct open_message {
    size_t start, count; /* its offset in the output; its changes */
};

/* Makes room for one more change, in a new message if the open one is large. */
static void begin_change(struct feed_reader *reader, const sdb_committed *part,
                         struct open_message *message)
{
    if (message->count && reader->out.buffer.size - message->start >= MESSAGE_BYTES) {
        end_changes(reader, false);
        *message = (struct open_message){reader->out.buffer.size, 0};
    }
    if (message->count++) write_text(&reader->out, ",");
    else begin_changes(reader, part);
}

static void write_changed_tables(struct feed_reader *reader, const sdb_committed *part,
                                 struct open_message *message)
{
    static const sdb_change whole_table = {.kind = SDB_CHANGE_KEYSPACE_LOAD};

    for (size_t i = 0; i < reader->tables.count; i++) {
        struct feed_table *table = &reader->tables.items[i];

        if (!table->is_changed || (!table->entry_id && part->commit <= reader->tables.snapshot))
            continue;
        table->is_changed = false;
        begin_change(reader, part, message);
        write_row_change(&reader->out, table, &whole_table);
    }
}

static sdb_status write_part(struct feed_reader *reader, const sdb_committed *part)
{
    struct open_message message = {reader->out.buffer.size, 0};

    for (size_t i = 0; i < part->count; i++) {
        const sdb_change *change = &part->changes[i];
        const struct feed_table *table = sdb__feed_tables_find(&reader->tables, change);
        const sdb_status status = sdb__feed_tables_follow(&reader->tables, reader->db,
                                                          &reader->scope, part->commit, change);

        if (status != SDB_OK && message.count) end_changes(reader, false);
        TRY(status);
        if (!table && !is_wanted(reader, change->keyspace_name)) continue;
        if (!table && !is_in_feed_scope(reader, change)) continue;
        begin_change(reader, part, &message);
        if (table) write_row_change(&reader->out, table, change);
        else write_key_change(reader, change);
    }
    if (part->last) write_changed_tables(reader, part, &message);
    if (!message.count && part->last && reader->is_in_commit) begin_changes(reader, part);
    else if (!message.count) return SDB_OK;
    end_changes(reader, part->last);
    return SDB_OK;
}

static sdb_status read_commits(struct feed_reader *reader)
{
    reader->is_behind = true;
    if (!reader->is_subscribed) TRY(subscribe(reader));
    if (reader->preview) TRY(preview_log(reader));
    if (!reader->is_subscribed || reader->preview) return SDB_OK;
    for (int i = 0; i < PARTS_PER_READ && reader->out.buffer.size < MESSAGE_BYTES; i++) {
        sdb_committed part;
        sdb_status status = sdb_changes_next_part(reader->changes, 0, &part);

        if (status == SDB_TIMEOUT) reader->is_behind = false;
        if (status != SDB_OK) return status == SDB_TIMEOUT ? SDB_OK : status;
        TRY(write_part(reader, &part));
        if (!part.last) continue;
        reader->position = stream_position(reader);
        TRY(sdb__feed_tables_check(&reader->tables, part.commit));
    }
    return SDB_OK;
}

void sdb__feed_read(struct feed_reader *reader, bool reports_position)
{
    sdb_status status = read_commits(reader);

    if (status == SDB_OK && reports_position && reader->is_subscribed &&
        reader->position != reader->reported_position) {
        write_text(&reader->out, "{\"type\":\"position\"");
        write_position(reader, reader->position);
        end_message(reader);
    }
    if (status == SDB_OK) return;
    reader->has_failed = true;
    write_text(&reader->out, "{\"type\":\"unsubscribed\",");
    sdb__api_write_error(&reader->out, status,
                         status == SDB_NOTFOUND
                             ? "the log no longer has this position; subscribe without \"from\", "
                               "then read the data again"
                             : sdb_errmsg());
    write_id(reader);
    end_message(reader);
}

/* A client may take the position from any message, so the notices repeat it. */
void sdb__feed_note_staleness(struct feed_reader *reader, const char *staleness)
{
    if (!reader->is_subscribed || reader->has_failed || reader->is_stale == (staleness != NULL) ||
        (!staleness && reader->is_behind))
        return;
    reader->is_stale = staleness != NULL;
    if (staleness)
        sdb__write_format(&reader->out, "{\"type\":\"stale\",\"reason\":\"%s\"", staleness);
    else
        write_text(&reader->out, "{\"type\":\"current\"");
    write_position(reader, reader->reported_position);
    end_message(reader);
}

void sdb__feed_reader_done(struct feed_reader *reader)
{
    sdb_changes_close(reader->preview);
    sdb_changes_close(reader->changes);
    writer_done(&reader->out);
}
