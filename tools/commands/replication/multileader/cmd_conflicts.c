/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_conflicts.c: `sdb sync conflicts` and `sdb sync resolve`. */
#include <time.h>

#include "tools/commands/data.h"
#include "tools/common/encode.h"
#include "tools/common/source.h"
#include "tools/commands/replication/multileader/sync_tool.h"

static sdb_slice slice_of(const struct bytebuf *buffer)
{
    return (sdb_slice){bytebuf_text(buffer), buffer->size};
}

struct conflict_table {
    struct render render;
    enum data_form form;
    bool has_failed;
};

static bool print_sibling(struct conflict_table *table, sdb_slice key, size_t index,
                          const sdb_sibling *sibling)
{
    const time_t seconds = (time_t)(SDB_HLC_MS(sibling->timestamp) / 1000);
    struct bytebuf shown_key = {0}, value = {0};
    char number[24], written[32] = "unknown";
    struct tm parts;
    bool is_printed;

    if (seconds && gmtime_r(&seconds, &parts))
        (void)strftime(written, sizeof written, "%Y-%m-%dT%H:%M:%SZ", &parts);
    (void)snprintf(number, sizeof number, "%zu", index + 1);
    data_encode(&shown_key, table->form, key);
    data_encode(&value, table->form, sibling->value);
    is_printed = !shown_key.failed && !value.failed &&
                 render_row(&table->render,
                            (sdb_slice[]){slice_of(&shown_key), sync_cell(number),
                                          sync_cell(sibling->is_deleted ? "delete" : "put"),
                                          sync_cell(written), slice_of(&value)});
    bytebuf_done(&shown_key);
    bytebuf_done(&value);
    return is_printed;
}

static sdb_status print_conflict(void *context, sdb_slice key, const sdb_siblings *siblings)
{
    struct conflict_table *table = context;

    for (size_t i = 0; i < siblings->count && !table->has_failed; i++)
        table->has_failed = !print_sibling(table, key, i, &siblings->items[i]);
    return table->has_failed || tool_interrupted() ? SDB_END : SDB_OK;
}

int cmd_sync_conflicts(struct tool *tool, const struct args *args)
{
    static const struct render_column columns[] = {
        {"key", false}, {"sibling", true}, {"action", false}, {"time", false}, {"value", false}};
    struct conflict_table table = {.form = args_has(args, OPTION_HEX) ? DATA_HEX : DATA_PLAIN};
    struct sync_copy copy;
    sdb_status status;
    int done = sync_copy_open(tool, args, 0, TOOL_WRITE, &copy);

    if (done) return sync_copy_close(&copy, done);
    render_begin(&table.render, args_has(args, OPTION_JSON) ? RENDER_JSON : RENDER_TABLE, columns,
                 sizeof columns / sizeof *columns, NULL, stdout);
    status = sdb_multileader_conflicts(&copy.endpoint, args->operand[1].text, sync_cell(""),
                                       print_conflict, &table);
    if (!render_end(&table.render, tool_interrupted()) || table.has_failed) done = STATUS_FAILED;
    return sync_copy_close(&copy, done | sync_result(tool, status));
}

struct resolution {
    struct sync_copy copy;
    const char *keyspace;
    struct bytebuf key, value;
    uint64_t pick; /* from 1; 0 without --pick */
    size_t sibling_count;
};

static sdb_status pick_sibling(void *context, sdb_slice key, const sdb_siblings *siblings)
{
    struct resolution *r = context;
    sdb_status status = SDB_OK;

    if (key.size == r->key.size && memcmp(key.data, bytebuf_text(&r->key), key.size) == 0)
        r->sibling_count = siblings->count;
    if (r->pick <= r->sibling_count)
        status = sdb_multileader_resolve(&r->copy.endpoint, r->keyspace, key, siblings->context,
                                         &siblings->items[r->pick - 1]);
    return status == SDB_OK ? SDB_END : status;
}

static int resolve(const struct tool *tool, const struct args *args, struct resolution *r)
{
    const sdb_endpoint *endpoint = &r->copy.endpoint;
    const sdb_sibling choice = {slice_of(&r->value), .is_deleted = args_has(args, OPTION_DELETE)};
    const sdb_slice key = slice_of(&r->key);
    const sdb_status status =
        r->pick ? sdb_multileader_conflicts(endpoint, r->keyspace, key, pick_sibling, r)
                : sdb_multileader_resolve(endpoint, r->keyspace, key, NULL, &choice);

    if (sync_result(tool, status)) return STATUS_FAILED;
    if (r->pick <= r->sibling_count) return STATUS_DONE;
    return r->sibling_count ? tool_fail(tool, "the key has only %zu siblings", r->sibling_count)
                            : tool_fail(tool, "the key has no conflict");
}

/* One byte more than the limit is enough for the library to refuse the value. */
static int read_file(const struct tool *tool, const char *path, struct bytebuf *out)
{
    struct source source;
    int done = STATUS_DONE;

    if (source_open(&source, path, false))
        (void)source_read(&source, out, SDB_MULTILEADER_VALUE_MAX + 1);
    if (source.failed || out->failed)
        done = tool_fail(tool, "%s: %s", path, source.failed ? source.problem : "out of memory");
    source_close(&source);
    return done;
}

/* As in `sdb kv`, @FILE and - are read, and @@ stands for @. */
static int read_operand(const struct tool *tool, const struct args *args, size_t index,
                        struct bytebuf *out)
{
    const char *text = args->operand[index].text;

    if (strcmp(text, "-") == 0) return read_file(tool, text, out);
    if (*text == '@' && *++text != '@') return read_file(tool, text, out);
    if (!args_has(args, OPTION_HEX))
        bytebuf_add_text(out, text);
    else if (!encode_from_hex(out, text, strlen(text)))
        return tool_misuse(tool, "with --hex, KEY and VALUE need two hex digits for each byte");
    return out->failed ? tool_fail(tool, "out of memory") : STATUS_DONE;
}

int cmd_sync_resolve(struct tool *tool, const struct args *args)
{
    struct resolution r = {.keyspace = args->operand[1].text};
    int done = args_named_number(tool, args, "pick", 1, &r.pick);

    if (!done && (args->count == 4) + (r.pick != 0) + args_has(args, OPTION_DELETE) != 1)
        done = tool_misuse(tool, "give exactly one of VALUE, --pick and --delete");
    if (!done && args->count == 4 && strcmp(args->operand[2].text, "-") == 0 &&
        strcmp(args->operand[3].text, "-") == 0)
        done = tool_misuse(tool, "standard input can be read only once");
    if (!done) done = read_operand(tool, args, 2, &r.key);
    if (!done && args->count == 4) done = read_operand(tool, args, 3, &r.value);
    if (!done) done = sync_copy_open(tool, args, 0, TOOL_WRITE, &r.copy);
    if (!done) done = resolve(tool, args, &r);
    bytebuf_done(&r.key);
    bytebuf_done(&r.value);
    return sync_copy_close(&r.copy, done);
}
