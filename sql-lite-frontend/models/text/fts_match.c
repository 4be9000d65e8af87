/* SPDX-License-Identifier: Apache-2.0 */
/* fts_match.c: query descriptors, and the matches that scans and functions share (fts_query.h). */
#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/models/text/fts_query.h"

enum { ENTRY_HEAD_SIZE = 7 };

/* ---- descriptors -------------------------------------------------------------------------- */

sdb_status sdb__fts_describe(struct fts_table *table, struct buffer *descriptor,
                             enum fts_condition condition, int column, const struct value *operand)
{
    const sdb_allocator *allocator = table->instance->allocator;
    struct value text = value_text("", 0);
    uint8_t head[ENTRY_HEAD_SIZE] = {(uint8_t)condition};

    sdb__arena_reset(&table->scratch);
    if (operand->type != VALUE_NULL) TRY(sdb__value_to_text(&table->scratch, operand, &text));
    put_u16(head + 1, (uint16_t)column);
    put_u32(head + 3, text.size);
    TRY(sdb__buffer_append(allocator, descriptor, head, sizeof head));
    return sdb__buffer_append(allocator, descriptor, text.data, text.size);
}

/* Parses one entry, and adds it to the query of the match. */
static sdb_status add_condition(struct fts_match *match, enum fts_condition condition,
                                unsigned column, const char *text, size_t size)
{
    struct fts_table *table = match->table;
    struct text_query_options options = {.allocator = table->instance->allocator,
                                         .column_names = table->config.names,
                                         .column_count = table->config.column_count,
                                         .detail = table->config.detail,
                                         .syntax = TEXT_SYNTAX_EXTENDED};
    const bool is_one_column = column < options.column_count;
    struct text_query *query = NULL;
    sdb_status status;

    TRY(sdb__fts_tokenizer(table, &options.tokenizer));
    if (condition != FTS_MATCH) {
        TRY(sdb__text_query_pattern(&options, condition == FTS_GLOB, column, text, size, &query));
        return sdb__text_query_and(&match->query, query);
    }
    if (is_one_column && options.detail == TEXT_QUERY_DETAIL_NONE)
        return FAIL(SDB_INVALID, "fts5: column queries are not supported (detail=none)");
    TRY(sdb__text_query_parse(&options, text, size, &query, NULL));
    status = is_one_column ? sdb__text_query_restrict(query, column) : SDB_OK;
    if (status == SDB_OK) return sdb__text_query_and(&match->query, query);
    sdb__text_query_free(query);
    return status;
}

static bool is_entry(const struct fts_table *table, const uint8_t *at, size_t size)
{
    if (size < ENTRY_HEAD_SIZE || get_u32(at + 3) > size - ENTRY_HEAD_SIZE) return false;
    return at[0] == FTS_MATCH || (at[0] <= FTS_GLOB && fts_is_text_column(table, get_u16(at + 1)));
}

static sdb_status parse_descriptor(struct fts_match *match)
{
    const uint8_t *at = match->descriptor, *end = at + match->descriptor_size;

    for (; at < end; at += ENTRY_HEAD_SIZE + get_u32(at + 3)) {
        if (!is_entry(match->table, at, (size_t)(end - at)))
            return FAIL(SDB_INVALID, "the first argument is not a full-text query of %s",
                        match->table->instance->name);
        TRY(add_condition(match, (enum fts_condition)at[0], get_u16(at + 1),
                          (const char *)at + ENTRY_HEAD_SIZE, get_u32(at + 3)));
    }
    return SDB_OK;
}

/* ---- matches ------------------------------------------------------------------------------ */

static sdb_status prepare(struct fts_match *match)
{
    struct fts_table *table = match->table;
    size_t size;

    TRY(parse_descriptor(match));
    if (!match->query) return SDB_OK;
    size = (match->query->phrase_count + 1) * sizeof *match->phrase_documents;
    match->phrase_documents = sdb__arena_alloc(&match->query->arena, size);
    if (!match->phrase_documents) return SDB_NOMEM;
    memset(match->phrase_documents, 0xff, size);
    return sdb__fts_reader(table, instance_txn(table->instance, match->run), &match->reader);
}

static bool serves(const struct fts_match *match, const struct run *run, sdb_slice descriptor,
                   bool is_scan)
{
    return match->run == run && match->run_number == run->runs &&
           (!is_scan || !fts_is_stale(match)) &&
           !compare_bytes(match->descriptor, match->descriptor_size, descriptor.data,
                          descriptor.size);
}

static sdb_status create(struct fts_table *table, struct run *run, sdb_slice descriptor,
                         struct fts_match **out)
{
    struct fts_match *match =
        sdb__mem_alloc(table->instance->allocator, sizeof *match + descriptor.size);
    sdb_status status;

    if (!match) return SDB_NOMEM;
    *match = (struct fts_match){.next = table->matches, .table = table, .references = 1,
                                .run = run, .run_number = run->runs,
                                .generation = table->generation,
                                .descriptor_size = descriptor.size};
    if (descriptor.size) memcpy(match->descriptor, descriptor.data, descriptor.size);
    table->matches = match;
    status = prepare(match);
    if (status == SDB_OK)
        *out = match;
    else
        sdb__fts_match_release(match);
    return status;
}

sdb_status sdb__fts_match_acquire(struct fts_table *table, struct run *run, sdb_slice descriptor,
                                  bool is_scan, struct fts_match **match)
{
    if (*match && (serves(*match, run, descriptor, is_scan) || MUTANT(fts_call_keeps_first_query)))
        return SDB_OK;
    sdb__fts_match_release(*match);
    *match = table->matches;
    while (*match && !serves(*match, run, descriptor, is_scan)) *match = (*match)->next;
    if (!*match) return create(table, run, descriptor, match);
    (*match)->references++;
    return SDB_OK;
}

void sdb__fts_match_release(struct fts_match *match)
{
    struct fts_match **link;

    if (!match || --match->references) return;
    link = &match->table->matches;
    while (*link != match) link = &(*link)->next;
    *link = match->next;
    sdb__fts_search_close(&match->probe);
    sdb__inv_reader_close(match->reader);
    sdb__text_query_free(match->query);
    sdb__mem_free(match->table->instance->allocator, match);
}

sdb_status sdb__fts_match_find(struct fts_match *match, int64_t rowid, bool *out_found)
{
    const bool is_known = match->probe_state != PROBE_UNPLACED && rowid >= match->probe_from &&
                          (match->probe_state == PROBE_AT_END || rowid <= match->probe_at);

    if (!match->probe.cursor)
        TRY(sdb__fts_search_open(&match->probe, match, TEXT_SEARCH_OPTIONS_INIT));
    if (!is_known) {
        sdb_status status;

        match->probe_state = PROBE_UNPLACED;
        status = sdb__text_search_seek(match->probe.cursor, rowid, &match->probe_at);
        if (status != SDB_OK && status != SDB_END) return status;
        match->probe_state = status == SDB_OK ? PROBE_AT_DOCUMENT : PROBE_AT_END;
        match->probe_from = rowid;
    }
    *out_found = match->probe_state == PROBE_AT_DOCUMENT && match->probe_at == rowid;
    return SDB_OK;
}

/* ---- searches ----------------------------------------------------------------------------- */

static sdb_status poll_run(void *context, size_t memory_bytes)
{
    struct fts_search *search = context;

    TRY(sdb__run_hold(search->run, &search->held_bytes, memory_bytes));
    return run_check(search->run);
}

sdb_status sdb__fts_search_open(struct fts_search *search, struct fts_match *match,
                                struct text_search_options options)
{
    sdb__fts_search_close(search);
    search->run = match->run;
    options.allocator = match->table->instance->allocator;
    options.memory_max = SIZE_MAX; /* poll_run applies the statement's limit */
    options.phrase_documents = match->phrase_documents;
    options.poll = poll_run;
    options.context = search;
    return sdb__text_search_open(match->reader, match->query, &options, &search->cursor);
}

void sdb__fts_search_close(struct fts_search *search)
{
    sdb__text_search_close(search->cursor);
    if (search->held_bytes) ASIDE(sdb__run_hold(search->run, &search->held_bytes, 0));
    *search = (struct fts_search){0};
}
