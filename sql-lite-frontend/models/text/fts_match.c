/* SPDX-License-Identifier: Apache-2.0 */
/* fts_match.c: query descriptors, and the matches that scans and functions share (fts_query.h). */
#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/models/text/fts5_registry.h"
#include "sql-lite-frontend/models/text/fts_locale.h"

enum { ENTRY_HEAD_SIZE = 7, VALUE_TAIL_SIZE = 12 };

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

sdb_status sdb__fts_query_value(const struct fts_table *table, const struct buffer *descriptor,
                                int64_t rowid, struct arena *arena, struct value *out)
{
    uint8_t *bytes = sdb__arena_alloc(arena, descriptor->size + VALUE_TAIL_SIZE);

    if (!bytes) return SDB_NOMEM;
    if (descriptor->size) memcpy(bytes, descriptor->data, descriptor->size);
    put_u64(bytes + descriptor->size, (uint64_t)rowid);
    put_u32(bytes + descriptor->size + sizeof rowid, table->tag);
    *out = value_blob(bytes, descriptor->size + VALUE_TAIL_SIZE);
    return SDB_OK;
}

static sdb_status not_a_query(const struct fts_table *table)
{
    return FAIL(SDB_INVALID, "the first argument is not a full-text query of %s",
                table->instance->name);
}

sdb_status sdb__fts_query_value_read(const struct fts_table *table, const struct value *value,
                                     sdb_slice *out_descriptor, int64_t *out_rowid)
{
    if (value->type != VALUE_BLOB || value->size < VALUE_TAIL_SIZE ||
        get_u32(value->data + value->size - sizeof table->tag) != table->tag)
        return not_a_query(table);
    *out_descriptor = (sdb_slice){value->data, value->size - VALUE_TAIL_SIZE};
    *out_rowid = (int64_t)get_u64(value->data + out_descriptor->size);
    return SDB_OK;
}

/* Parses the operand of MATCH, which may have a locale. */
static sdb_status parse_match(const struct fts_table *table,
                              const struct text_query_options *options, struct value text,
                              struct text_query **out)
{
    sdb_status status;

    options->tokenizer->locale = sdb__fts_locale_take(&text);
    status = sdb__text_query_parse(options, (const char *)text.data, text.size, out, NULL);
    options->tokenizer->locale = NULL;
    for (uint32_t i = 0; status == SDB_OK && table->config.tokendata && i < (*out)->phrase_count;
         i++)
        for (uint32_t k = 0; k < (*out)->phrases[i]->term_count; k++)
            for (struct text_term *term = &(*out)->phrases[i]->terms[k]; term; term = term->synonym)
                term->ignores_data = true;
    return status;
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

    if (condition == FTS_LANGUAGE) {
        const struct value language = value_text(text, size);

        match->language = fts_language_of(&language);
        return SDB_OK;
    }
    TRY(sdb__fts_tokenizer(table, &options.tokenizer));
    if (table->config.fts3_version) {
        table->language = match->language;
        options.syntax = table->config.fts3_version == 4 ? TEXT_SYNTAX_FTS4 : TEXT_SYNTAX_FTS3;
        TRY(sdb__text_query_fts3(&options, column, text, size, &query));
        return sdb__text_query_and(&match->query, query);
    }
    if (condition != FTS_MATCH) {
        TRY(sdb__text_query_pattern(&options, condition == FTS_GLOB, column, text, size, &query));
        return sdb__text_query_and(&match->query, query);
    }
    if (is_one_column && options.detail == TEXT_QUERY_DETAIL_NONE)
        return FAIL(SDB_INVALID, "fts5: column queries are not supported (detail=none)");
    TRY(parse_match(table, &options, value_blob(text, size), &query));
    status = is_one_column ? sdb__text_query_restrict(query, column) : SDB_OK;
    if (status == SDB_OK) return sdb__text_query_and(&match->query, query);
    sdb__text_query_free(query);
    return status;
}

static bool is_entry(const struct fts_table *table, const uint8_t *at, size_t size)
{
    if (size < ENTRY_HEAD_SIZE || get_u32(at + 3) > size - ENTRY_HEAD_SIZE) return false;
    if (at[0] == FTS_LANGUAGE) return table->config.language != NULL;
    return at[0] == FTS_MATCH || (at[0] <= FTS_GLOB && fts_is_text_column(table, get_u16(at + 1)));
}

static sdb_status parse_descriptor(struct fts_match *match)
{
    const uint8_t *at = match->descriptor, *end = at + match->descriptor_size;

    for (; at < end; at += ENTRY_HEAD_SIZE + get_u32(at + 3)) {
        if (!is_entry(match->table, at, (size_t)(end - at))) return not_a_query(match->table);
        TRY(add_condition(match, (enum fts_condition)at[0], get_u16(at + 1),
                          (const char *)at + ENTRY_HEAD_SIZE, get_u32(at + 3)));
    }
    return SDB_OK;
}

/* ---- matches ------------------------------------------------------------------------------ */

/* Even in a scan, MATCH looks each row up in the index. */
static sdb_status require_readable_index(const struct fts_match *match)
{
    const struct instance *instance = match->table->instance;
    const struct index *index;

    if (!instance->method->is_index) return SDB_OK;
    TRY(sdb__method_index(instance, match->run, &index));
    if (index_is_readable(index)) return SDB_OK;
    return FAIL(SDB_INVALID, "full-text index \"%s\" could miss rows, because %s", index->name,
                index->reads_zone ? "it may depend on the time zone; drop it and create it again "
                                    "without 'localtime' and 'utc'"
                                  : "it has data of an earlier release; run REINDEX");
}

static sdb_status prepare(struct fts_match *match)
{
    struct fts_table *table = match->table;
    size_t size;

    TRY(require_readable_index(match));
    TRY(sdb__fts_unicode_read(table, instance_txn(table->instance, match->run)));
    TRY(parse_descriptor(match));
    if (!match->query) return SDB_OK;
    TRY(sdb__fts_check_old_reals(match));
    size = (match->query->phrase_count + 1) * sizeof *match->phrase_documents;
    match->phrase_documents = sdb__arena_alloc(&match->query->arena, size);
    if (!match->phrase_documents) return SDB_NOMEM;
    memset(match->phrase_documents, 0xff, size);
    return sdb__fts_reader(table, instance_txn(table->instance, match->run), &match->reader);
}

static bool serves(const struct fts_match *match, const struct run *run, sdb_slice descriptor,
                   bool is_fresh)
{
    return match->run == run && match->run_number == run->runs &&
           (!is_fresh || !fts_is_stale(match)) &&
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
                                  bool is_fresh, struct fts_match **match)
{
    if (*match && (serves(*match, run, descriptor, is_fresh) || MUTANT(fts_call_keeps_first_query)))
        return SDB_OK;
    sdb__fts_match_release(*match);
    *match = table->matches;
    while (*match && !serves(*match, run, descriptor, is_fresh)) *match = (*match)->next;
    if (!*match) return create(table, run, descriptor, match);
    (*match)->references++;
    return SDB_OK;
}

sdb_status sdb__fts_match_part(const struct fts_match *whole, struct text_phrase *const *phrases,
                               uint32_t count, struct fts_match **out)
{
    struct fts_match *part = sdb__mem_alloc(whole->table->instance->allocator, sizeof *part);
    sdb_status status;

    if (!part) return SDB_NOMEM;
    *part = (struct fts_match){.table = whole->table, .references = 1, .is_part = true,
                               .run = whole->run, .generation = whole->generation,
                               .reader = whole->reader};
    status = sdb__text_query_part(whole->query, phrases, count, &part->query);
    if (status == SDB_OK)
        *out = part;
    else
        sdb__fts_match_release(part);
    return status;
}

struct fts_attachment *sdb__fts_match_attachment(struct fts_match *match, const void *key)
{
    struct fts_attachment **link = &match->attachments;

    while (*link && (*link)->key != key) link = &(*link)->next;
    if (!*link) *link = sdb__mem_zalloc(match->table->instance->allocator, 1, sizeof **link);
    if (*link) (*link)->key = key;
    return *link;
}

void sdb__fts_match_release(struct fts_match *match)
{
    if (!match || --match->references) return;
    while (match->attachments) {
        struct fts_attachment *first = match->attachments;

        match->attachments = first->next;
        if (first->destroy) first->destroy(first->data);
        sdb__mem_free(match->table->instance->allocator, first);
    }
    sdb__fts_search_close(&match->probe);
    if (!match->is_part) {
        struct fts_match **link = &match->table->matches;

        while (*link != match) link = &(*link)->next;
        *link = match->next;
        sdb__inv_reader_close(match->reader);
    }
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

sdb_status sdb__fts_match_instances(struct fts_match *match, int64_t rowid,
                                    const struct text_instance **out, size_t *out_count)
{
    bool is_found = false;

    *out = NULL;
    *out_count = 0;
    if (match->query) TRY(sdb__fts_match_find(match, rowid, &is_found));
    return is_found ? sdb__text_search_instances(match->probe.cursor, out, out_count) : SDB_OK;
}

sdb_status sdb__fts_match_take(struct fts_match *match, struct fts_range *rest, int64_t *out_rowid)
{
    bool is_found;

    if (rest->min > rest->max) return SDB_END;
    TRY(sdb__fts_match_find(match, rest->min, &is_found));
    if (match->probe_state == PROBE_AT_END) return SDB_END;
    *out_rowid = match->probe_at;
    sdb__fts_range_pass(rest, *out_rowid);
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
    const struct fts5_registry *registry = sdb__fts5_registry(match->table->instance->sql);

    sdb__fts_search_close(search);
    search->run = match->run;
    options.colocated = registry && registry->tokenizers;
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
