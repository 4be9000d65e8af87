/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_command.c: the commands of an fts5 table, INSERT INTO t(t, rank) VALUES('command', argument).
 *
 * 'load-tokens' is sdb's own. It indexes a row from its tokens instead of its text, which is how a
 * contentless table is copied. Each indexed column is a list of items separated by spaces, in any
 * order. An item is a term in hexadecimal, optionally followed by ":" and its offset:
 *
 *     INSERT INTO t(t, rowid, body) VALUES('load-tokens', 7, '62:1 61:0')    -- as for 'a b'
 *
 * FTS3 has its argument in the command, as in 'merge=200,8'. There the list may also follow
 * 'load-tokens=', with "@" and a column number after each item.
 *
 * 'insert-tokens' is the same for the tokens of a table that uses utf8proc (fts_unicode.c), as in
 * the dumps of releases up to 0.6.0. An empty table then uses utf8proc too.
 */
#include <stdlib.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/hex.h"
#include "index/model/model.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/models/text/fts5_registry.h"

enum { MERGE_PAGE_BYTES = 4096 }; /* the unit of the argument of 'merge' */

static const struct value *argument(const struct fts_table *table,
                                    const struct method_change *change)
{
    return &change->values[table->rank_column];
}

static sdb_status refuse_stored(const struct fts_table *table, const char *command)
{
    if (table->config.content != FTS_CONTENT_STORED) return SDB_OK;
    return FAIL(SDB_INVALID,
                "'%s' may only be used with a contentless or external content fts5 table", command);
}

/* ---- deleting and rebuilding -------------------------------------------------------------- */

static sdb_status delete_one(struct fts_table *table, struct method_change *change)
{
    TRY(refuse_stored(table, "delete"));
    if (table->config.contentless_delete)
        return FAIL(SDB_INVALID, "'delete' may not be used with a contentless_delete=1 table");
    if (change->rowid.type == VALUE_NULL) return SDB_OK;
    for (unsigned i = 0; i < table->config.column_count; i++)
        if (!table->config.unindexed[i] && change->assigned[i])
            return sdb__fts_delete_terms(table, change);
    return sdb__fts_delete_row(table, change->rowid.i);
}

static sdb_status delete_all(struct fts_table *table, struct method_change *change)
{
    struct instance *instance = table->instance;

    (void)change;
    TRY(refuse_stored(table, "delete-all"));
    TRY(sdb__fts_clear(instance));
    if (!fts_has_records(table)) return SDB_OK;
    return sdb_del_range(instance->txn, instance->keyspaces[1], NULL);
}

static sdb_status rebuild(struct fts_table *table, struct method_change *change)
{
    struct arena texts = {.allocator = table->instance->allocator};
    const struct fts_row row = {.values = table->row, .arena = &texts, .is_localized = true};
    struct fts_rows rows;
    sdb_status status;

    if (table->config.content == FTS_CONTENT_NONE)
        return FAIL(SDB_INVALID, "'rebuild' may not be used with a contentless %s table",
                    table->instance->method->name);
    TRY(sdb__fts_clear(table->instance));
    status = sdb__fts_rows_open(&rows, table, change->run, FTS_ALL_ROWS);
    while (status == SDB_OK) {
        int64_t rowid;

        sdb__arena_reset(&texts);
        status = sdb__fts_rows_next(&rows, &rowid, &row);
        if (status == SDB_OK) status = sdb__fts_index_row(table, change->run, rowid, row.values);
        if (status == SDB_OK) status = run_check(change->run);
    }
    sdb__fts_rows_close(&rows);
    sdb__arena_done(&texts);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- maintenance -------------------------------------------------------------------------- */

static sdb_status optimize(struct fts_table *table, struct method_change *change)
{
    struct inv_writer *writer;

    TRY(sdb__fts_writer(table, &writer));
    table->generation++;
    return sdb__fts_stopped(change->run,
                            sdb__inv_writer_optimize(writer, sdb__fts_progress, change->run));
}

/* A negative amount merges everything. A positive one does merges that are due, in advance. */
static sdb_status merge_pages(struct fts_table *table, struct method_change *change, int64_t pages)
{
    sdb_status status = SDB_END;

    if (pages < 0) return optimize(table, change);
    for (; pages > 0 && status == SDB_END; pages -= MODEL_STEP_BYTES / MERGE_PAGE_BYTES) {
        TRY(run_check(change->run));
        status = sdb__model_maintain(table->index.keyspace, 1);
    }
    /* A step has its own transaction, which conflicts while the index is locked. */
    return status == SDB_END || status == SDB_CONFLICT ? SDB_OK : status;
}

static sdb_status merge(struct fts_table *table, struct method_change *change)
{
    return merge_pages(table, change, sdb__value_integer(argument(table, change)));
}

static sdb_status flush(struct fts_table *table, struct method_change *change)
{
    (void)change;
    return table->writer ? sdb__inv_writer_flush(table->writer) : SDB_OK;
}

static sdb_status integrity_check(struct fts_table *table, struct method_change *change)
{
    const bool compares = table->config.content != FTS_CONTENT_EXTERNAL ||
                          table->config.fts3_version ||
                          sdb__value_integer(argument(table, change)) != 0;

    return sdb__fts_verify(table, change->run, NULL, compares);
}

/* ---- load-tokens -------------------------------------------------------------------------- */

struct token_item {
    const uint8_t *term;
    uint32_t size, column, offset;
};

static int compare_items(const void *a, const void *b)
{
    const struct token_item *x = a, *y = b;

    if (x->column != y->column) return x->column < y->column ? -1 : 1;
    return (x->offset > y->offset) - (x->offset < y->offset);
}

/* Reads `mark` and a number, if they are there. A number that is too large becomes INT32_MAX. */
static const uint8_t *read_marked(const uint8_t *c, const uint8_t *end, uint8_t mark, uint32_t *out)
{
    uint64_t number = 0;

    if (end - c < 2 || *c != mark || !ascii_is_digit(c[1])) return c;
    for (c++; c < end && ascii_is_digit(*c) && number < INT32_MAX; c++)
        number = number * 10 + (uint64_t)(*c - '0');
    *out = number < INT32_MAX ? (uint32_t)number : INT32_MAX;
    return c;
}

/* Reads the item at *at into `term`. Its position is preset. False: it is malformed. */
static bool read_item(const struct fts_config *config, const uint8_t **at, const uint8_t *end,
                      uint8_t *term, struct token_item *item)
{
    const uint8_t *c = *at;

    item->term = term;
    for (; end - c >= 2 && hex_decode(c, 2, term + item->size); c += 2) item->size++;
    c = read_marked(c, end, ':', &item->offset);
    if (config->fts3_version) c = read_marked(c, end, '@', &item->column);
    *at = c;
    return item->size && item->offset < INT32_MAX && item->column < config->column_count &&
           (c == end || *c == ' ');
}

static sdb_status add_tokens(struct fts_table *table, uint32_t column, const struct value *list)
{
    const uint8_t *at = list->data, *end = at + list->size;
    uint8_t *terms = sdb__arena_alloc(&table->scratch, (size_t)list->size / 2 + 1);
    struct token_item *items;
    uint32_t next_offset = 0;
    size_t count = 1;

    for (const uint8_t *c = at; c < end; c++) count += *c == ' ';
    items = sdb__arena_alloc(&table->scratch, count * sizeof *items);
    if (!terms || !items) return SDB_NOMEM;
    for (count = 0;; count++) {
        while (at < end && *at == ' ') at++;
        if (at == end) break;
        items[count] = (struct token_item){.column = column, .offset = next_offset};
        if (!read_item(&table->config, &at, end, terms, &items[count]))
            return FAIL(SDB_INVALID, "malformed token at byte %td of column %s",
                        at - list->data, table->config.names[column]);
        terms += items[count].size;
        if (items[count].offset >= next_offset) next_offset = items[count].offset + 1;
    }
    qsort(items, count, sizeof *items, compare_items);
    for (size_t i = 0; i < count; i++)
        TRY(sdb__inv_writer_token(table->writer, items[i].term, items[i].size, items[i].column,
                                  items[i].offset));
    return SDB_OK;
}

static sdb_status begin_tokens(struct fts_table *table, struct method_change *change)
{
    const struct fts5_registry *registry = sdb__fts5_registry(table->instance->sql);
    struct inv_writer *writer;

    /* A conversion without the table's tokenizer stores the rows, and then their tokens. */
    if (!registry || !registry->has_placeholder) TRY(refuse_stored(table, "load-tokens"));
    TRY(sdb__fts_require_rowid(table, change));
    TRY(sdb__fts_writer(table, &writer));
    table->generation++;
    table->knows_highest = false;
    return sdb__inv_writer_begin(writer, change->rowid.i);
}

static sdb_status load_tokens(struct fts_table *table, struct method_change *change)
{
    TRY(begin_tokens(table, change));
    for (uint32_t i = 0; i < table->config.column_count; i++) {
        struct value list;

        if (table->config.unindexed[i] || change->values[i].type == VALUE_NULL) continue;
        sdb__arena_reset(&table->scratch);
        TRY(sdb__value_to_text(&table->scratch, &change->values[i], &list));
        if (list.size) TRY(add_tokens(table, i, &list));
    }
    TRY(sdb__inv_writer_end(table->writer));
    if (!table->config.contentless_unindexed) return SDB_OK;
    return sdb__fts_record_put(table, change->rowid.i, change->values);
}

static sdb_status insert_tokens(struct fts_table *table, struct method_change *change)
{
    TRY(refuse_stored(table, "insert-tokens"));
    TRY(sdb__fts_unicode_use_utf8proc(table));
    return load_tokens(table, change);
}

/* ---- dispatch ----------------------------------------------------------------------------- */

/* Whether a command starts with `name`. If so, *out is the rest. */
static bool has_argument(const char *command, const char *name, struct value *out)
{
    const size_t size = strlen(name);

    if (ascii_ncasecmp(command, name, size) != 0) return false;
    *out = value_text(command + size, strlen(command + size));
    return true;
}

/* Merging is always automatic, so 'automerge=' has no effect. */
static sdb_status run_fts3_command(struct fts_table *table, struct method_change *change,
                                   const char *command)
{
    struct value rest;

    if (has_argument(command, "automerge=", &rest) && rest.size) return SDB_OK;
    if (has_argument(command, "merge=", &rest) && rest.size &&
        strspn((const char *)rest.data, "0123456789,") == rest.size)
        return merge_pages(table, change, sdb__value_integer(&rest));
    if (has_argument(command, "insert-tokens=", &rest))
        TRY(sdb__fts_unicode_use_utf8proc(table));
    else if (!has_argument(command, "load-tokens=", &rest))
        return FAIL(SDB_INVALID, "no such %s command: %s", table->instance->method->name, command);
    TRY(begin_tokens(table, change));
    TRY(add_tokens(table, 0, &rest));
    return sdb__inv_writer_end(table->writer);
}

sdb_status sdb__fts_command(struct fts_table *table, struct method_change *change)
{
    static const struct {
        const char *name;
        sdb_status (*run)(struct fts_table *table, struct method_change *change);
        bool is_in_fts3;
    } commands[] = {
        {"delete", delete_one, false}, {"delete-all", delete_all, false},
        {"flush", flush, true},        {"insert-tokens", insert_tokens, true},
        {"merge", merge, false},       {"integrity-check", integrity_check, true},
        {"optimize", optimize, true},  {"rebuild", rebuild, true},
        {"load-tokens", load_tokens, true},
    };
    const bool is_fts3 = table->config.fts3_version;
    struct value text;
    const char *name;
    sdb_status status;

    change->keeps_last_rowid = true;
    sdb__arena_reset(&table->scratch);
    TRY(sdb__value_to_text(&table->scratch, &change->values[table->config.column_count], &text));
    name = sdb__string_keep(&table->scratch, text.data, text.size);
    if (!name) return SDB_NOMEM;
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        if (!ascii_casecmp(name, commands[i].name) && (!is_fts3 || commands[i].is_in_fts3))
            return commands[i].run(table, change);
    if (is_fts3) return run_fts3_command(table, change, name);
    status = sdb__fts_setting_put(table, name, argument(table, change));
    return status == SDB_NOTFOUND ? FAIL(SDB_INVALID, "no such fts5 command: %s", name) : status;
}
