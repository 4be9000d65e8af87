/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_vocab.c: read-only views of a full-text table or index.
 *
 *   USING fts4aux([schema,] t)               term, col, documents, occurrences, languageid
 *   USING fts5vocab([schema,] t, row)        term, doc, cnt
 *   USING fts5vocab([schema,] t, col)        term, col, doc, cnt
 *   USING fts5vocab([schema,] t, instance)   term, doc, col, offset
 *   FROM fts5_instances(t [, schema])        the same
 *   FROM fts5_documents(t [, schema])        id: the rowids in the index
 *   FROM fts5_sizes(t [, schema])            id, sz: with the tokens of each column, as varints
 *   FROM fts5_blocks(t [, schema])           id, block, term: the index in SQLite's format
 *   FROM fts5_config(t [, schema])           k, v: the stored settings
 *   FROM fts5_unicode(t [, schema])          version: '6.1' as in SQLite, or NULL for utf8proc's
 *
 * The functions need no CREATE, so a read-only connection can copy a table with them. The index
 * always has positions, but as in FTS5 the views show only what the table's `detail` would keep.
 */
#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/inverted/store/inv_scan.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/method/method_args.h"
#include "sql-lite-frontend/models/text/fts3.h"
#include "sql-lite-frontend/models/text/fts5_segment.h"
#include "sql-lite-frontend/plan/cost.h"

enum view_kind { VIEW_ROW, VIEW_COL, VIEW_INSTANCE, VIEW_AUX, VIEW_DOCUMENTS, VIEW_SIZES,
                 VIEW_BLOCKS, VIEW_CONFIG, VIEW_UNICODE };
enum { VIEW_COLUMNS_MAX = 6, DOCUMENTS_PER_CHECK = 4096 };

#define TERM_ROWS 10000.0 /* the planner's guess */

struct view {
    struct arena arena;
    enum view_kind kind;
    int width;                  /* visible columns; an eponymous view's arguments follow them */
    const char *schema, *table; /* of fts5vocab */
};

struct counts {
    int64_t documents, occurrences;
};

struct cursor {
    const struct view *view;
    struct run *run;
    const bool *needed;
    struct arena arena;
    struct instance *source;
    struct inv_reader *reader;
    struct value row[VIEW_COLUMNS_MAX];
    int64_t rowid;
    bool is_done;

    struct inv_vocab *terms;
    const struct value *max_term; /* or NULL */
    sdb_slice term;               /* data is NULL before the first */
    uint64_t term_documents;
    struct inv_scan *postings;
    struct counts *counts;        /* VIEW_COL: of the term, by column */
    unsigned next;                /* the next column, position or setting */
    const uint64_t *positions;    /* VIEW_INSTANCE: of the term in `document` */
    uint32_t position_count;
    int64_t document;
    struct fts_range range;       /* VIEW_DOCUMENTS: those still to come */
    uint8_t language[FTS3_LANGUAGE_PREFIX_MAX]; /* VIEW_AUX: the prefix of its terms */
    size_t language_size;
    uint8_t *varints; /* VIEW_SIZES and VIEW_BLOCKS */
    struct fts5_segment *segment;
};

/* ---- opening and planning ----------------------------------------------------------------- */

static void close_view(struct instance *instance)
{
    struct view *view = instance->self;

    sdb__arena_done(&view->arena);
    sdb__mem_free(instance->allocator, view);
}

/* Only a temporary view may name a schema before its `count` arguments. */
static sdb_status read_source_name(const struct instance *instance, struct view *view,
                                   unsigned count)
{
    const bool names_schema =
        instance->arg_count == count + 1 && !ascii_casecmp(instance->schema, "temp");
    const char *const *args = instance->args + names_schema;

    if (instance->arg_count != count && !names_schema)
        return FAIL(SDB_INVALID, "wrong number of vtable arguments");
    view->schema = names_schema ? argument_unquote(&view->arena, args[-1]) : instance->schema;
    view->table = argument_unquote(&view->arena, args[0]);
    return view->schema && view->table ? SDB_OK : SDB_NOMEM;
}

static sdb_status declare_aux(struct instance *instance, struct view *view)
{
    TRY(read_source_name(instance, view, 1));
    view->kind = VIEW_AUX;
    view->width = 4;
    return sdb__method_declare(
        instance, "CREATE TABLE x(term, col, documents, occurrences, languageid HIDDEN)");
}

static sdb_status declare_vocab(struct instance *instance, struct view *view)
{
    static const char *const types[] = {"row", "col", "instance"};
    static const char *const declarations[] = {"CREATE TABLE x(term, doc, cnt)",
                                               "CREATE TABLE x(term, col, doc, cnt)",
                                               "CREATE TABLE x(term, doc, col, \"offset\")"};
    const char *type;

    TRY(read_source_name(instance, view, 2));
    type = argument_unquote(&view->arena, instance->args[instance->arg_count - 1]);
    if (!type) return SDB_NOMEM;
    for (int kind = VIEW_ROW; kind <= VIEW_INSTANCE; kind++) {
        if (ascii_casecmp(type, types[kind]) != 0) continue;
        view->kind = (enum view_kind)kind;
        view->width = kind == VIEW_ROW ? 3 : 4;
        return sdb__method_declare(instance, declarations[kind]);
    }
    return FAIL(SDB_INVALID, "fts5vocab: unknown table type: '%s'", type);
}

static sdb_status declare_view(struct instance *instance, struct view *view)
{
#define DECLARE(view_kind, count, columns)                                                         \
    (view->kind = (view_kind), view->width = (count),                                              \
     sdb__method_declare(instance, "CREATE TABLE x(" columns ", arg HIDDEN, schema HIDDEN)"))

    if (instance->method == &sdb__fts5_instances_method)
        return DECLARE(VIEW_INSTANCE, 4, "term, doc, col, \"offset\"");
    if (instance->method == &sdb__fts5_documents_method) return DECLARE(VIEW_DOCUMENTS, 1, "id");
    if (instance->method == &sdb__fts5_config_method) return DECLARE(VIEW_CONFIG, 2, "k, v");
    if (instance->method == &sdb__fts5_unicode_method) return DECLARE(VIEW_UNICODE, 1, "version");
    if (instance->method == &sdb__fts5_sizes_method)
        return DECLARE(VIEW_SIZES, 2, "id INTEGER, sz BLOB");
    if (instance->method == &sdb__fts5_blocks_method)
        return DECLARE(VIEW_BLOCKS, 3, "id INTEGER, block BLOB, term");
    if (instance->method == &sdb__fts4aux_method) return declare_aux(instance, view);
    return declare_vocab(instance, view);
#undef DECLARE
}

static sdb_status open_view(struct instance *instance, bool is_new)
{
    struct view *view = sdb__mem_zalloc(instance->allocator, 1, sizeof *view);
    sdb_status status;

    (void)is_new;
    if (!view) return SDB_NOMEM;
    instance->self = view;
    view->arena.allocator = instance->allocator;
    status = declare_view(instance, view);
    if (status != SDB_OK) close_view(instance);
    return status;
}

/* Whether a term or an order is on the term or id column, and compares bytes. */
static bool is_on_term(const struct view *view, const struct method_term *term)
{
    return view->kind <= VIEW_BLOCKS && term->column == 0 && term->collation == ORDERED_BYTES;
}

static sdb_status plan_view(struct instance *instance, struct method_path *path)
{
    const struct view *view = instance->self;
    bool is_given[VIEW_COLUMNS_MAX] = {false};

    path->verdict = PATH_FOUND;
    path->rows = TERM_ROWS;
    for (unsigned i = 0; i < path->term_count; i++) {
        struct method_term *term = &path->terms[i];

        if (term->column >= view->width && term->op == TERM_EQ && !is_given[term->column]) {
            if (!term->usable) path->verdict = PATH_IMPOSSIBLE;
            term->used = term->exact = is_given[term->column] = term->usable;
        } else if (term->usable && term->op <= TERM_GE && term->op != TERM_NE &&
                   is_on_term(view, term)) {
            term->used = true;
            path->rows = term->op == TERM_EQ || path->rows < 4 ? 1 : path->rows / 4;
        }
    }
    if (path->order_count && path->orders->op == TERM_COLUMN && !path->orders->descending &&
        is_on_term(view, path->orders))
        path->sorted = 1;
    path->cost = SEEK_COST + path->rows;
    return SDB_OK;
}

/* ---- starting ----------------------------------------------------------------------------- */

static void stop(struct cursor *c)
{
    sdb__fts5_segment_close(c->segment);
    sdb__inv_scan_close(c->postings);
    sdb__inv_vocab_close(c->terms);
    sdb__inv_reader_close(c->reader);
    if (c->source) sdb__method_unuse(c->source);
    sdb__arena_done(&c->arena);
}

static void close_cursor(void *cursor)
{
    struct cursor *c = cursor;
    const sdb_allocator *allocator = c->arena.allocator;

    stop(c);
    sdb__mem_free(allocator, c);
}

/* Opens the table that the view or its arguments name. */
static sdb_status open_source(struct cursor *c, const struct instance *instance,
                              const struct method_path *path)
{
    const char *names[] = {c->view->table, c->view->schema};

    for (unsigned i = 0; !c->view->table && i < path->term_count; i++) {
        const struct method_term *term = &path->terms[i];
        const int argument = term->column - c->view->width;

        if (!term->used || argument < 0 || term->args[0]->type != VALUE_TEXT) continue;
        c->row[term->column] = *term->args[0];
        names[argument] = sdb__string_keep(&c->arena, term->args[0]->data, term->args[0]->size);
        if (!names[argument]) return SDB_NOMEM;
    }
    if (!names[0]) return FAIL(SDB_INVALID, "%s() needs the name of an fts5 table", instance->name);
    if (!names[1]) names[1] = instance_home(instance);
    return sdb__fts_use(c->run, names[1], names[0], &c->source);
}

/* Restricts fts4aux to one language, and turns *from into a term of that language. */
static sdb_status choose_language(struct cursor *c, const struct method_path *path, sdb_slice *from)
{
    uint8_t *term = sdb__arena_alloc(&c->arena, sizeof c->language + from->size);
    int32_t language = 0;

    if (!term) return SDB_NOMEM;
    for (unsigned i = 0; i < path->term_count; i++)
        if (path->terms[i].used && path->terms[i].column == c->view->width)
            language = fts_language_of(path->terms[i].args[0]);
    c->row[c->view->width] = value_int(language);
    c->language_size = sdb__fts3_language_prefix(language, c->language);
    memcpy(term, c->language, c->language_size);
    if (from->size) memcpy(term + c->language_size, from->data, from->size);
    *from = (sdb_slice){term, c->language_size + from->size};
    if (!language && (!from->size || !*term)) *from = (sdb_slice){"\1", 1};
    return SDB_OK;
}

/* Bounds that are not integers are left to SQL. */
static sdb_status open_documents(struct cursor *c, const struct method_path *path)
{
    for (unsigned i = 0; i < path->term_count; i++) {
        const struct method_term *term = &path->terms[i];

        if (!term->used || term->column != 0 || term->args[0]->type != VALUE_INT) continue;
        if (term->op != TERM_LT && term->op != TERM_LE) c->range.min = term->args[0]->i;
        if (term->op != TERM_GT && term->op != TERM_GE) c->range.max = term->args[0]->i;
    }
    c->varints =
        sdb__arena_alloc(&c->arena, ((size_t)c->reader->index.column_count + 1) * VARINT_MAX);
    return c->varints ? SDB_OK : SDB_NOMEM;
}

/* Bounds that are not text are left to SQL, which checks every term again. */
static sdb_status open_terms(struct cursor *c, const struct method_path *path)
{
    sdb_slice from = {"", 0};

    for (unsigned i = 0; i < path->term_count; i++) {
        const struct method_term *term = &path->terms[i];

        if (!term->used || term->column != 0 || term->args[0]->type != VALUE_TEXT) continue;
        if (term->op != TERM_LT && term->op != TERM_LE)
            from = (sdb_slice){term->args[0]->data, term->args[0]->size};
        if (term->op != TERM_GT && term->op != TERM_GE) c->max_term = term->args[0];
    }
    c->counts = sdb__arena_alloc(&c->arena, c->reader->index.column_count * sizeof *c->counts);
    if (!c->counts) return SDB_NOMEM;
    if (c->view->kind == VIEW_AUX) TRY(choose_language(c, path, &from));
    TRY(sdb__inv_vocab_open(c->reader, from, &c->terms));
    return sdb__inv_scan_open(c->reader, false, &c->postings);
}

static sdb_status start(struct instance *instance, const struct method_scan *scan, void **cursor)
{
    struct cursor *c;

    if (!*cursor) *cursor = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
    c = *cursor;
    if (!c) return SDB_NOMEM;
    stop(c);
    *c = (struct cursor){.view = instance->self, .run = scan->run, .needed = scan->needed,
                         .arena.allocator = instance->allocator, .range = FTS_ALL_ROWS};
    TRY(open_source(c, instance, scan->path));
    if (c->view->kind >= VIEW_CONFIG) return SDB_OK;
    TRY(sdb__fts_reader(c->source->self, instance_txn(c->source, c->run), &c->reader));
    return c->view->kind > VIEW_AUX ? open_documents(c, scan->path) : open_terms(c, scan->path);
}

/* ---- rows --------------------------------------------------------------------------------- */

static const struct fts_config *config_of(const struct cursor *c)
{
    return &((const struct fts_table *)c->source->self)->config;
}

static struct value column_name(const struct cursor *c, uint32_t column)
{
    const struct fts_config *config = config_of(c);

    if (config->fts3_version) return value_int(column);
    if (config->detail == TEXT_QUERY_DETAIL_NONE) return value_null();
    return value_text(config->names[column], strlen(config->names[column]));
}

static sdb_status next_term(struct cursor *c)
{
    const struct value *max = c->max_term;
    const size_t prefix = c->language_size;
    struct value *text = &c->row[0];

    TRY(sdb__inv_vocab_next(c->terms, &c->term, &c->term_documents));
    if (c->term.size < prefix || memcmp(c->term.data, c->language, prefix) != 0) return SDB_END;
    *text = value_text((const char *)c->term.data + prefix, c->term.size - prefix);
    if (max && compare_bytes(text->data, text->size, max->data, max->size) > 0) return SDB_END;
    return SDB_OK;
}

/* Counts the current term in c->counts: by column, or else all in the first entry. */
static sdb_status count_term(struct cursor *c, bool by_column)
{
    sdb_status status;
    uint32_t count;

    memset(c->counts, 0, (by_column ? config_of(c)->column_count : 1) * sizeof *c->counts);
    TRY(sdb__inv_scan_start(c->postings, c->term));
    for (uint64_t n = 1; (status = sdb__inv_scan_next(c->postings, &c->document, &count)) == SDB_OK;
         n++) {
        if (n % DOCUMENTS_PER_CHECK == 0) TRY(run_check(c->run));
        if (!by_column) {
            c->counts->documents++;
            c->counts->occurrences += count;
            continue;
        }
        TRY(sdb__inv_scan_positions(c->postings, &c->positions, &count));
        for (uint32_t i = 0; i < count; i++) {
            const uint32_t column = inv_position_column(c->positions[i]);

            c->counts[column].documents += !i || column != inv_position_column(c->positions[i - 1]);
            c->counts[column].occurrences++;
        }
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status next_by_row(struct cursor *c)
{
    TRY(next_term(c));
    c->row[1] = value_int((int64_t)c->term_documents);
    if (!c->needed[2] || config_of(c)->detail != TEXT_QUERY_DETAIL_FULL) return SDB_OK;
    TRY(count_term(c, false));
    c->row[2] = value_int(c->counts->occurrences);
    return SDB_OK;
}

static sdb_status next_by_column(struct cursor *c)
{
    const struct fts_config *config = config_of(c);
    const bool by_column = config->detail != TEXT_QUERY_DETAIL_NONE;

    do {
        if (!c->term.data || !by_column || ++c->next == config->column_count) {
            TRY(next_term(c));
            TRY(count_term(c, by_column));
            c->next = 0;
        }
    } while (!c->counts[c->next].documents);
    c->row[1] = column_name(c, c->next);
    c->row[2] = value_int(c->counts[c->next].documents);
    if (config->detail == TEXT_QUERY_DETAIL_FULL)
        c->row[3] = value_int(c->counts[c->next].occurrences);
    return SDB_OK;
}

static sdb_status next_document(struct cursor *c)
{
    uint32_t count;
    sdb_status status = c->term.data ? sdb__inv_scan_next(c->postings, &c->document, &count)
                                     : SDB_END;

    while (status == SDB_END) {
        TRY(next_term(c));
        TRY(sdb__inv_scan_start(c->postings, c->term));
        status = sdb__inv_scan_next(c->postings, &c->document, &count);
    }
    TRY(status);
    c->next = 0;
    return sdb__inv_scan_positions(c->postings, &c->positions, &c->position_count);
}

static sdb_status next_instance(struct cursor *c)
{
    const enum text_query_detail detail = config_of(c)->detail;
    uint64_t position;

    while (c->next == c->position_count) TRY(next_document(c));
    position = c->positions[c->next++];
    while (c->next < c->position_count && detail != TEXT_QUERY_DETAIL_FULL &&
           (detail == TEXT_QUERY_DETAIL_NONE ||
            inv_position_column(c->positions[c->next]) == inv_position_column(position)))
        c->next++;
    c->row[1] = value_int(c->document);
    c->row[2] = column_name(c, inv_position_column(position));
    if (detail == TEXT_QUERY_DETAIL_FULL) c->row[3] = value_int(inv_position_offset(position));
    return SDB_OK;
}

/* A term has a row for all columns together, "*", and then one for each column that has it. */
static sdb_status next_aux(struct cursor *c)
{
    const unsigned count = config_of(c)->column_count;
    struct counts counts;

    while (c->term.data && c->next < count && !c->counts[c->next].documents) c->next++;
    if (c->term.data && c->next < count) {
        c->row[1] = value_int(c->next);
        counts = c->counts[c->next++];
    } else {
        TRY(next_term(c));
        TRY(count_term(c, true));
        c->next = 0;
        c->row[1] = value_text("*", 1);
        counts = (struct counts){(int64_t)c->term_documents, 0};
        for (unsigned i = 0; i < count; i++) counts.occurrences += c->counts[i].occurrences;
    }
    c->row[2] = value_int(counts.documents);
    c->row[3] = value_int(counts.occurrences);
    return SDB_OK;
}

/* Appends a number below 2^56. Its groups of 7 bits are little-endian in FTS3, else big-endian. */
static void append_count(struct cursor *c, struct value *blob, uint64_t count)
{
    unsigned groups = 1;

    while (groups < 8 && count >> 7 * groups) groups++;
    for (unsigned i = 0; i < groups; i++) {
        const unsigned shift = 7 * (config_of(c)->fts3_version ? i : groups - 1 - i);

        c->varints[blob->size++] = (uint8_t)((count >> shift & 0x7f) | (i + 1 < groups ? 0x80 : 0));
    }
}

static sdb_status next_sizes(struct cursor *c)
{
    c->row[0].type = VALUE_INT;
    TRY(sdb__fts_take_rowid(c->reader, &c->range, &c->row[0].i));
    if (c->view->kind != VIEW_SIZES || !c->needed[1]) return SDB_OK;
    c->row[1] = value_blob(c->varints, 0);
    for (unsigned i = 0; i < config_of(c)->column_count; i++)
        append_count(c, &c->row[1], sdb__fts_row_tokens(c->reader, c->row[0].i, (int)i));
    return SDB_OK;
}

static sdb_status next_totals(struct cursor *c)
{
    c->row[0] = value_int(FTS5_TOTALS_BLOCK);
    c->row[1] = value_blob(c->varints, 0);
    append_count(c, &c->row[1], c->reader->doc_count);
    for (unsigned i = 0; i < config_of(c)->column_count; i++)
        append_count(c, &c->row[1],
                     i < c->reader->index.column_count ? c->reader->column_tokens[i] : 0);
    return SDB_OK;
}

static sdb_status next_segment_block(struct cursor *c)
{
    struct fts5_block block;

    if (c->row[0].i >= c->range.max) return SDB_END;
    if (!c->segment) TRY(sdb__fts5_segment_open(c->run, config_of(c), c->reader, &c->segment));
    TRY(sdb__fts5_segment_next(c->segment, &block));
    c->row[0] = value_int(block.id);
    c->row[1] = block.data;
    c->row[2] = block.separator;
    return SDB_OK;
}

static sdb_status next_unicode(struct cursor *c)
{
    struct fts_table *table = c->source->self;

    if (c->rowid) return SDB_END;
    TRY(sdb__fts_unicode_read(table, instance_txn(c->source, c->run)));
    c->row[0] = table->has_sqlite_unicode ? value_text("6.1", strlen("6.1")) : value_null();
    return SDB_OK;
}

static sdb_status next_row(struct cursor *c)
{
    switch (c->view->kind) {
    case VIEW_ROW: return next_by_row(c);
    case VIEW_COL: return next_by_column(c);
    case VIEW_INSTANCE: return next_instance(c);
    case VIEW_AUX: return next_aux(c);
    case VIEW_DOCUMENTS:
    case VIEW_SIZES: return next_sizes(c);
    case VIEW_BLOCKS: return c->rowid ? next_segment_block(c) : next_totals(c);
    case VIEW_UNICODE: return next_unicode(c);
    default:
        return sdb__fts_setting_next(c->source->self, instance_txn(c->source, c->run), &c->arena,
                                     &c->next, &c->row[0], &c->row[1]);
    }
}

static sdb_status next(void *cursor, struct method_batch *batch)
{
    struct cursor *c = cursor;
    const int count = c->view->width + (c->view->table ? c->view->kind == VIEW_AUX : 2);

    for (; !c->is_done && batch->count < batch->want; batch->count++) {
        const sdb_status status = next_row(c);

        c->is_done = status != SDB_OK;
        if (status == SDB_END) break;
        TRY(status);
        batch->rowids[batch->count] = ++c->rowid;
        for (int i = 0; i < count; i++) {
            if (!batch->columns[i]) continue;
            batch->columns[i][batch->count] = c->row[i];
            TRY(sdb__value_keep(batch->texts, &batch->columns[i][batch->count]));
        }
    }
    return batch->count ? SDB_OK : SDB_END;
}

#define VIEW_METHOD(view_name, eponymous)                                                          \
    {                                                                                              \
        .name = (view_name), .is_eponymous = (eponymous), .is_eponymous_only = (eponymous),        \
        .open = open_view, .close = close_view, .plan = plan_view, .start = start, .next = next,   \
        .close_cursor = close_cursor                                                               \
    }

const struct method sdb__fts5vocab_method = VIEW_METHOD("fts5vocab", false);
const struct method sdb__fts5_instances_method = VIEW_METHOD("fts5_instances", true);
const struct method sdb__fts5_documents_method = VIEW_METHOD("fts5_documents", true);
const struct method sdb__fts5_config_method = VIEW_METHOD("fts5_config", true);
const struct method sdb__fts5_sizes_method = VIEW_METHOD("fts5_sizes", true);
const struct method sdb__fts5_blocks_method = VIEW_METHOD("fts5_blocks", true);
const struct method sdb__fts5_unicode_method = VIEW_METHOD("fts5_unicode", true);
const struct method sdb__fts4aux_method = VIEW_METHOD("fts4aux", false);
