/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_measurement.c: maps tags and fields to columns, and collects rows for sdb_series_append().
 *
 * Tables and columns are created by SQL statements, so authorizers and limits apply to them. A line
 * is checked in full before any of it is added to the batch. The new columns of a batch are added
 * by one statement, because each ALTER TABLE takes time in proportion to the width of the table.
 */
#include "sql-lite-frontend/models/series/series_measurement.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/series/series_aliases.h"
#include "sql-lite-frontend/models/series/series_append.h"
#include "sql-lite-frontend/models/series/series_line_batch.h"
#include "sql-lite-frontend/models/series/series_line_expiry.h"
#include "sql-lite-frontend/models/series/series_table.h"

enum { BATCH_ROWS = 1024, BATCH_ROWS_MIN = 4, SHOWN_MAX = 100 };

static int shown(sdb_slice text) { return (int)(text.size < SHOWN_MAX ? text.size : SHOWN_MAX); }

static void free_batch(struct measurement *m)
{
    for (size_t i = 0; i < m->column_count; i++) {
        sdb__mem_free(m->import->allocator, m->columns[i].values);
        m->columns[i].values = NULL;
        m->columns[i].present = 0;
    }
    sdb__arena_done(&m->texts);
    m->texts = (struct arena){.allocator = m->import->allocator};
    m->rows = m->capacity = 0;
}

void sdb__measurement_free(struct measurement *m)
{
    const sdb_allocator *allocator = m->import->allocator;

    free_batch(m);
    sdb__arena_done(&m->names);
    sdb__buffer_done(allocator, &m->new_names);
    sdb__buffer_done(allocator, &m->new_aliases);
    sdb__mem_free(allocator, m->columns);
    sdb__mem_free(allocator, m->places);
    sdb__mem_free(allocator, m);
}

/* ---- the schema --------------------------------------------------------------------------- */

static const struct {
    const char *sql, *what;
    uint8_t type;
} kinds[] = {[LINE_TAG] = {" TEXT", "a tag", STRICT_TEXT},
             [LINE_FLOAT] = {" REAL", "a float", STRICT_REAL},
             [LINE_INTEGER] = {" INTEGER", "an integer", STRICT_INTEGER},
             [LINE_BOOLEAN] = {" BOOLEAN", "a boolean", STRICT_BOOLEAN},
             [LINE_STRING] = {" STRING", "a string", STRICT_TEXT}};

static sdb_status add_batch_column(struct measurement *m, sdb_slice name, uint8_t type, bool is_tag)
{
    const char *own = sdb__string_keep(&m->names, name.data, name.size);

    if (!own) return SDB_NOMEM;
    TRY(sdb__mem_reserve(m->import->allocator, &m->columns, &m->column_capacity,
                         m->column_count + 1, sizeof *m->columns));
    if (type == STRICT_TIMESTAMP) m->time_column = m->column_count;
    m->columns[m->column_count++] =
        (struct batch_column){.name = own, .name_size = name.size, .type = type, .is_tag = is_tag};
    m->tag_count += is_tag;
    return SDB_OK;
}

/* Runs the statement and frees its text. */
static sdb_status execute(struct measurement *m, struct sql_text *text)
{
    const char *statement;

    TRY(sdb__text_keep(text, &m->texts, &statement));
    return sdb_sql_exec_sqlite(m->import->sql, statement, NULL, NULL);
}

static void write_column(struct measurement *m, struct sql_text *text, const struct line_item *item)
{
    const char *name = sdb__string_keep(&m->texts, item->name.data, item->name.size);

    if (!name) text->status = SDB_NOMEM;
    sdb__text_word(text, name ? name : "");
    sdb__text_add(text, kinds[item->kind].sql);
}

static sdb_status bad_item(struct measurement *m, const struct line_item *item, const char *problem)
{
    m->import->is_line_bad = true;
    return FAIL(SDB_INVALID, "%.100s.%.*s is %s %s", m->name, shown(item->name),
                (const char *)item->name.data, kinds[item->kind].what, problem);
}

/* Whether it gets no column of its own. */
static bool is_skipped(const struct measurement *m, const struct line_item *item)
{
    return item->kind == LINE_STRING && m->import->options.flags & SDB_SERIES_SKIP_STRINGS;
}

static bool is_same_name(sdb_slice a, sdb_slice b)
{
    return a.size == b.size && ascii_ncasecmp(a.data, b.data, a.size) == 0;
}

/* Checks the name of a new table's column. More items than a table has columns fail anyway. */
static sdb_status check_new_name(struct measurement *m, const struct line *line, size_t item)
{
    const struct line_item *it = &line->items[item];

    if (is_same_name(it->name, (sdb_slice){"time", strlen("time")}))
        return bad_item(m, it, "with the name of the time column");
    for (size_t i = 0; i < item && i < SERIES_TAGS_MAX + SERIES_METRICS_MAX; i++)
        if (is_same_name(line->items[i].name, it->name) && !is_skipped(m, &line->items[i]))
            return bad_item(m, it, "whose name is already in the line");
    return SDB_OK;
}

static sdb_status create_table(struct measurement *m, const struct line *line)
{
    struct sql_text text = {.allocator = m->import->allocator};

    for (size_t i = 0; i < line->count; i++)
        if (!is_skipped(m, &line->items[i])) TRY(check_new_name(m, line, i));
    sdb__text_add(&text, "CREATE TABLE ");
    sdb__text_word(&text, m->name);
    sdb__text_add(&text, "(time TIMESTAMP");
    for (size_t i = 0; i < line->count; i++) {
        if (is_skipped(m, &line->items[i])) continue;
        sdb__text_add(&text, ", ");
        write_column(m, &text, &line->items[i]);
    }
    sdb__text_add(&text, ") ENGINE = SERIES");
    return execute(m, &text);
}

/* Preparing a statement brings the schema up to date. *out is NULL if there is no such table. */
static sdb_status find_table(struct measurement *m, struct table **out)
{
    struct sql_text text = {.allocator = m->import->allocator};
    sdb_sql *sql = m->import->sql;
    const char *query;
    sdb_stmt *stmt = NULL;
    sdb_status status;

    *out = NULL;
    sdb__text_add(&text, "SELECT 1 FROM ");
    sdb__text_name(&text, m->name);
    TRY(sdb__text_keep(&text, &m->texts, &query));
    status = sdb_stmt_prepare_sqlite(sql, query, SDB_SQL_WHOLE, &stmt, NULL);
    sdb_stmt_free(stmt);
    if (status == SDB_NOMEM || !sql->schema) return status;
    return sdb__schema_use(sql->schema, DATABASE_ANY, m->name, out);
}

static int find_column(const struct measurement *m, sdb_slice name, int guess);

static void note_spelling(struct batch_column *c, uint32_t spelling)
{
    if (spelling == SPELLING_OWN) c->is_marked = true;
    else c->day_alias = c->day_alias && c->day_alias != spelling ? SPELLING_SEVERAL : spelling;
}

static void take_mark_entry(void *context, sdb_slice name, uint32_t spelling)
{
    struct measurement *m = context;
    const int guess = (int)((m->marked_column + 1) % m->column_count);
    const int place = name.size ? find_column(m, name, guess) : (int)m->time_column;

    if (place < 0) return; /* dropped or renamed */
    m->marked_column = (size_t)place;
    note_spelling(&m->columns[place], spelling);
}

/* The transaction may not have begun in an attached database. */
static sdb_status read_marks(struct measurement *m, uint32_t day)
{
    const sdb_sql *sql = m->import->sql;
    sdb_txn *txn = sql->txns[m->database], *own = NULL;
    struct marks_found found;
    sdb_status status;

    assert(!m->new_aliases.size);
    if (!txn) TRY(sdb_txn_begin(sql->databases[m->database].db, SDB_TXN_READ, &own));
    m->day = day;
    for (size_t i = 0; i < m->column_count; i++) m->columns[i].day_alias = 0;
    status = sdb__series_marks_read(txn ? txn : own, m->keyspace, day, take_mark_entry, m, &found);
    sdb_txn_abort(own);
    m->has_aliases |= found.has_later_day;
    m->has_new_marks |= found.has_uncommitted;
    return status;
}

static sdb_status read_settings(struct measurement *m)
{
    const sdb_sql *sql = m->import->sql;
    sdb_txn *txn = sql->txns[m->database], *own = NULL;
    struct series_view view;
    struct model *model;
    sdb_status status;

    TRY(sdb__series_open(m->keyspace, &model));
    if (!txn) TRY(sdb_txn_begin(sql->databases[m->database].db, SDB_TXN_READ, &own));
    status = sdb__series_view(model, txn ? txn : own, &view);
    sdb_txn_abort(own);
    TRY(status);
    m->cutoff = sdb__series_cutoff(&view, view.config.levels);
    m->oldest_kept = sdb__series_oldest_kept(&view);
    m->sums_duplicates = view.config.duplicates == DUPLICATES_SUM;
    return SDB_OK;
}

static sdb_status read_table(struct measurement *m, const struct table *table)
{
    if (!table_is_series(table))
        return FAIL(SDB_INVALID, "%.100s was not created with ENGINE = SERIES", m->name);
    if (m->import->has_exact_names && strcmp(table->name, m->name) != 0)
        return FAIL(SDB_INVALID, "%.100s differs only in case from the table %.100s", m->name,
                    table->name);
    for (const struct column *c = table->columns; c < table->columns + table->column_count; c++) {
        const bool is_tag = series_role_of(c) == ROLE_TAG;

        TRY(add_batch_column(m, (sdb_slice){c->name, strlen(c->name)},
                             is_tag || series_role_of(c) == ROLE_STRING ? STRICT_TEXT
                                                                        : c->strict.type, is_tag));
        m->columns[m->column_count - 1].is_generated = c->generated != NULL;
    }
    m->declared_count = m->column_count;
    m->spelling = sdb__string_keep(&m->names, table->name, strlen(table->name));
    if (!m->spelling) return SDB_NOMEM;
    for (const char *at = table->text; *at; at++)
        m->may_have_key |= ascii_ncasecmp(at, "PRIMARY", strlen("PRIMARY")) == 0;
    m->newest = INT64_MAX;
    m->keyspace = table->keyspace;
    sdb__keyspace_borrow(m->keyspace); /* an import outlives its schema */
    m->database = table->database;
    TRY(read_settings(m));
    return read_marks(m, ALIAS_NO_DAY);
}

static sdb_status open_table(struct measurement *m, sdb_slice name, const struct line *line)
{
    struct table *table;

    m->name = sdb__string_keep(&m->names, name.data, name.size);
    if (!m->name) return SDB_NOMEM;
    TRY(find_table(m, &table));
    if (!table && m->import->options.flags & SDB_SERIES_FIXED_SCHEMA)
        return FAIL(SDB_INVALID, "no such table: %.100s", m->name);
    if (!table) TRY(create_table(m, line));
    if (!table) TRY(find_table(m, &table));
    TRY(read_table(m, table));
    if (name.size > line->measurement.size) /* a bucket's prefix */
        m->spelling += name.size - line->measurement.size;
    return SDB_OK;
}

sdb_status sdb__measurement_open(struct line_import *import, sdb_slice name,
                                 const struct line *line, struct measurement **out)
{
    struct measurement *m = sdb__mem_zalloc(import->allocator, 1, sizeof *m);
    sdb_status status;

    if (!m) return SDB_NOMEM;
    m->import = import;
    m->names.allocator = m->texts.allocator = import->allocator;
    status = open_table(m, name, line);
    import->is_line_bad = status == SDB_INVALID;
    if (status != SDB_OK) sdb__measurement_free(m);
    *out = status == SDB_OK ? m : NULL;
    return status;
}

static sdb_status declare_columns(struct measurement *m)
{
    struct sql_text text = {.allocator = m->import->allocator};

    if (m->declared_count == m->column_count) return SDB_OK;
    sdb__text_add(&text, "ALTER TABLE ");
    sdb__text_name(&text, m->name);
    for (size_t i = m->declared_count; i < m->column_count; i++) {
        const struct batch_column *c = &m->columns[i];
        unsigned kind = c->is_tag ? LINE_TAG : LINE_FLOAT;

        while (kinds[kind].type != c->type) kind++;
        sdb__text_add(&text, i > m->declared_count ? ", ADD COLUMN " : " ADD COLUMN ");
        sdb__text_word(&text, c->name);
        sdb__text_add(&text, c->is_tag && m->may_have_key ? " TAG" : kinds[kind].sql);
    }
    m->declared_count = m->column_count;
    return execute(m, &text);
}

/* ---- rows --------------------------------------------------------------------------------- */

static int find_column(const struct measurement *m, sdb_slice name, int guess)
{
    if (guess >= 0 && m->columns[guess].name_size == name.size &&
        memcmp(m->columns[guess].name, name.data, name.size) == 0)
        return guess;
    for (size_t i = 0; i < m->column_count; i++)
        if (is_same_name((sdb_slice){m->columns[i].name, m->columns[i].name_size}, name))
            return (int)i;
    return -1;
}

/* A number also fits a column of the other numeric type, if it stays the same there. */
static bool fits(const struct line_item *item, uint8_t type)
{
    const int64_t exact = INT64_C(1) << 53;

    if (kinds[item->kind].type == type) return true;
    if (item->kind == LINE_INTEGER)
        return type == STRICT_REAL && item->integer >= -exact && item->integer <= exact;
    return item->kind == LINE_FLOAT && type == STRICT_INTEGER && item->real >= (double)-exact &&
           item->real <= (double)exact && (double)(int64_t)item->real == item->real;
}

static size_t value_size(const struct batch_column *c)
{
    return c->type == STRICT_TEXT ? sizeof(sdb_slice) : sizeof(union series_cell);
}

static sdb_status grow_column(struct measurement *m, struct batch_column *c, size_t capacity)
{
    uint8_t *values = sdb__mem_zalloc(m->import->allocator, capacity, value_size(c) + 1), *nulls;

    if (!values) return SDB_NOMEM;
    nulls = memset(values + capacity * value_size(c), 1, capacity);
    if (c->values) memcpy(values, c->values, m->rows * value_size(c));
    if (c->values) memcpy(nulls, c->nulls, m->rows);
    m->import->buffered_bytes += (capacity - (c->values ? m->capacity : 0)) * (value_size(c) + 1);
    sdb__mem_free(m->import->allocator, c->values);
    c->values = values;
    c->nulls = nulls;
    return SDB_OK;
}

static sdb_status add_column(struct measurement *m, const struct line_item *item)
{
    const bool is_tag = item->kind == LINE_TAG;

    if (is_tag ? m->tag_count == SERIES_TAGS_MAX
               : m->column_count - m->tag_count > SERIES_METRICS_MAX)
        return FAIL(SDB_LIMIT, "a series table can have at most %d tags and %d metrics",
                    SERIES_TAGS_MAX, SERIES_METRICS_MAX);
    TRY(add_batch_column(m, item->name, kinds[item->kind].type, is_tag));
    return m->capacity ? grow_column(m, &m->columns[m->column_count - 1], m->capacity) : SDB_OK;
}

static sdb_status place_item(struct measurement *m, const struct line_item *item, int *place)
{
    const unsigned flags = m->import->options.flags;
    struct batch_column *column;

    *place = find_column(m, item->name, *place);
    if (*place < 0 && is_skipped(m, item)) return SDB_OK;
    if (*place < 0 && flags & SDB_SERIES_FIXED_SCHEMA) return bad_item(m, item, "with no column");
    if (*place < 0) {
        TRY(add_column(m, item));
        *place = (int)m->column_count - 1;
    }
    column = &m->columns[*place];
    if (column->line == m->lines) return bad_item(m, item, "whose name is already in the line");
    column->line = m->lines;
    column->spelling = SPELLING_OWN;
    if (memcmp(column->name, item->name.data, item->name.size) != 0) {
        if (m->import->has_exact_names)
            return bad_item(m, item, "whose name differs only in case from that of a column");
        column->spelling = sdb__series_alias_hash(item->name, item->kind == LINE_TAG);
    } else if (column->is_tag && item->kind != LINE_TAG) {
        if (m->import->has_exact_names) return bad_item(m, item, "with the name of a tag");
        column->spelling = sdb__series_alias_hash(item->name, item->kind == LINE_TAG);
    }
    m->has_own_names &= column->is_marked && column->spelling == SPELLING_OWN;
    return fits(item, column->type) && !column->is_generated &&
                   (item->kind != LINE_TAG || column->is_tag)
               ? SDB_OK : bad_item(m, item, "that does not fit the type of its column");
}

static sdb_status grow_batch(struct measurement *m)
{
    const size_t capacity = m->capacity ? 16 * m->capacity : BATCH_ROWS_MIN;

    for (size_t i = 0; i < m->column_count; i++) TRY(grow_column(m, &m->columns[i], capacity));
    m->capacity = capacity;
    return SDB_OK;
}

static sdb_status store_item(struct measurement *m, struct batch_column *c,
                             const struct line_item *item)
{
    union series_cell *cells = c->values;

    if (c->type == STRICT_TEXT) {
        void *copy = sdb__arena_alloc(&m->texts, item->text.size + 1);

        if (!copy) return SDB_NOMEM;
        ((sdb_slice *)c->values)[m->rows] =
            (sdb_slice){memcpy(copy, item->text.data, item->text.size), item->text.size};
        m->import->buffered_bytes += item->text.size;
    } else if (c->type == STRICT_REAL) {
        cells[m->rows].r = item->kind == LINE_FLOAT ? item->real : (double)item->integer;
    } else {
        cells[m->rows].i = item->kind == LINE_FLOAT ? (int64_t)item->real : item->integer;
    }
    c->nulls[m->rows] = 0;
    c->present++;
    return SDB_OK;
}

/* Whether a row of the batch has the time and all tags of the line. */
static bool is_in_batch(const struct measurement *m, const struct line *line, int64_t time)
{
    const union series_cell *times = m->columns[m->time_column].values;

    for (size_t row = 0; row < m->rows; row++) {
        bool is_same = times[row].i == time;

        for (size_t i = 0; is_same && i < line->count; i++) {
            if (m->places[i] < 0 || !m->columns[m->places[i]].is_tag) continue;
            const sdb_slice tag = ((const sdb_slice *)m->columns[m->places[i]].values)[row];

            is_same = tag.size == line->items[i].text.size &&
                      (!tag.size || memcmp(tag.data, line->items[i].text.data, tag.size) == 0);
        }
        if (is_same) return true;
    }
    return false;
}

/* Frees the text. */
static sdb_status prepare(const struct measurement *m, struct sql_text *text, sdb_stmt **out)
{
    sdb_status status = text->status;

    if (status == SDB_OK)
        status = sdb_stmt_prepare_sqlite(m->import->sql, (const char *)text->buffer.data,
                                         text->buffer.size, out, NULL);
    sdb__buffer_done(text->allocator, &text->buffer);
    return status;
}

static sdb_status read_newest(struct measurement *m)
{
    struct sql_text text = {.allocator = m->import->allocator};
    sdb_stmt *stmt = NULL;
    sdb_status status;

    sdb__text_add(&text, "SELECT epoch_ns(max(");
    sdb__text_name(&text, m->columns[m->time_column].name);
    sdb__text_add(&text, ")) FROM ");
    sdb__text_name(&text, m->name);
    TRY(prepare(m, &text, &stmt));
    status = sdb_stmt_step(stmt);
    if (status == SDB_OK) m->newest = sdb_stmt_int(stmt, 0);
    sdb_stmt_free(stmt);
    return status;
}

/* Selects the point if a field has another value. The parameters are the items of the line. */
static void write_conflict_query(const struct measurement *m, const struct line *line, int64_t time,
                                 struct sql_text *text)
{
    char stamp[TIME_TEXT_MAX], parameter[32];

    sdb__text_add(text, "SELECT 1 FROM ");
    sdb__text_name(text, m->name);
    sdb__text_add(text, " WHERE ");
    sdb__text_name(text, m->columns[m->time_column].name);
    sdb__text_add(text, " = '");
    sdb__text_add_bytes(text, stamp, sdb__time_format(time, stamp));
    sdb__text_add(text, "'");
    for (const struct batch_column *c = m->columns; c < m->columns + m->column_count; c++) {
        if (!c->is_tag || c->is_generated || c->line == m->lines) continue;
        sdb__text_add(text, " AND ");
        sdb__text_name(text, c->name);
        sdb__text_add(text, " IS NULL");
    }
    for (int tags = 1; tags >= 0; tags--) {
        for (size_t i = 0; i < line->count; i++) {
            if (m->places[i] < 0 || m->columns[m->places[i]].is_tag != tags) continue;
            sdb__text_add(text, tags ? " AND " : ", ");
            sdb__text_name(text, m->columns[m->places[i]].name);
            (void)snprintf(parameter, sizeof parameter, " %s ?%zu", tags ? "=" : "<>", i + 1);
            sdb__text_add(text, parameter);
        }
        sdb__text_add(text, tags ? " AND 1 IN (0" : ")");
    }
}

static sdb_status bind_item(sdb_stmt *stmt, unsigned number, const struct line_item *item)
{
    if (kinds[item->kind].type == STRICT_TEXT)
        return sdb_stmt_bind_text(stmt, number, item->text.data, item->text.size);
    return item->kind == LINE_FLOAT ? sdb_stmt_bind_real(stmt, number, item->real)
                                    : sdb_stmt_bind_int(stmt, number, item->integer);
}

/* `name` has had another spelling, whose points the protocol keeps apart from this line's. */
static sdb_status refuse_lost_value(struct measurement *m, const struct line *line, int64_t time,
                                    const char *name)
{
    struct sql_text text = {.allocator = m->import->allocator};
    sdb_stmt *stmt = NULL;
    sdb_status status = SDB_OK;

    if (m->newest == INT64_MAX) TRY(read_newest(m));
    if (is_in_batch(m, line, time)) TRY(sdb__measurement_flush(m));
    if (time > m->newest) return SDB_OK;
    TRY(declare_columns(m));
    write_conflict_query(m, line, time, &text);
    TRY(prepare(m, &text, &stmt));
    for (unsigned i = 0; status == SDB_OK && i < line->count; i++)
        if (m->places[i] >= 0) status = bind_item(stmt, i + 1, &line->items[i]);
    if (status == SDB_OK) status = sdb_stmt_step(stmt);
    sdb_stmt_free(stmt);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    m->import->is_line_bad = true;
    return FAIL(SDB_INVALID, "a value in %.100s would be lost: an earlier line had the name %.100s "
                "in another case, or it has been both a tag and a field; to replace the value, "
                "use UPDATE or DELETE", m->name, name);
}

static const char *name_in_marks(const struct batch_column *c)
{
    return c->type == STRICT_TIMESTAMP ? "" : c->name;
}

static sdb_status mark_spellings(struct measurement *m)
{
    for (struct batch_column *c = m->columns; c < m->columns + m->column_count; c++) {
        const bool is_own = c->spelling == SPELLING_OWN;

        if (c->line != m->lines) continue;
        c->batch_spelling = c->present && c->batch_spelling != c->spelling ? SPELLING_SEVERAL
                                                                           : c->spelling;
        if (is_own ? c->is_marked : c->day_alias == c->spelling || c->day_alias == SPELLING_SEVERAL)
            continue;
        TRY(sdb__series_mark_append(m->import->allocator, is_own ? &m->new_names : &m->new_aliases,
                                    name_in_marks(c), c->spelling));
        note_spelling(c, c->spelling);
        m->has_aliases |= !is_own;
        m->has_new_marks = true;
    }
    return SDB_OK;
}

static sdb_status check_spellings(struct measurement *m, const struct line *line, int64_t time)
{
    struct batch_column *table = &m->columns[m->time_column];
    const sdb_slice name = line->measurement;

    table->line = m->lines;
    table->spelling = SPELLING_OWN;
    if (!m->import->options.table && strncmp(m->spelling, name.data, name.size) != 0 &&
        ascii_ncasecmp(m->spelling, name.data, name.size) == 0)
        table->spelling = sdb__series_alias_hash(name, false);
    m->has_own_names &= table->is_marked && table->spelling == SPELLING_OWN;
    if ((m->has_own_names && !m->has_aliases) || m->sums_duplicates) return SDB_OK;
    if (m->day != sdb__series_alias_day(time)) {
        if (m->new_aliases.size) TRY(sdb__measurement_flush(m));
        TRY(read_marks(m, sdb__series_alias_day(time)));
    }
    for (const struct batch_column *c = m->columns; c < m->columns + m->column_count; c++) {
        if (c->line == m->lines && ((c->day_alias && c->day_alias != c->spelling) ||
                                    (c->is_marked && c->spelling != SPELLING_OWN))) {
            TRY(refuse_lost_value(m, line, time, c == table ? m->spelling : c->name));
            m->is_ambiguous = true;
            break;
        }
    }
    return mark_spellings(m);
}

sdb_status sdb__measurement_add(struct measurement *m, const struct line *line, int64_t time)
{
    sdb_series_result *result = &m->import->result;
    size_t key_size = 1, string_bytes = 0;

    if (time < m->oldest_kept) return sdb__measurement_refuse_expired(m, time);
    TRY(sdb__mem_reserve(m->import->allocator, &m->places, &m->place_capacity, line->count,
                         sizeof *m->places));
    while (m->place_count < line->count) m->places[m->place_count++] = -1;
    m->lines++;
    m->has_own_names = true;
    for (size_t i = 0; i < line->count; i++) {
        TRY(place_item(m, &line->items[i], &m->places[i]));
        if (m->places[i] < 0 || m->columns[m->places[i]].type != STRICT_TEXT) continue;
        if (m->columns[m->places[i]].is_tag)
            key_size += line->items[i].text.size + 2;
        else
            string_bytes += line->items[i].text.size > SERIES_STRING_MAX
                                ? SERIES_ROW_STRINGS_MAX + 1 : line->items[i].text.size;
    }
    if (time < m->cutoff && sdb__measurement_has_only_strings(m, line))
        return sdb__measurement_refuse_expired(m, time);
    m->import->is_line_bad = key_size > SERIES_KEY_MAX || string_bytes > SERIES_ROW_STRINGS_MAX;
    if (string_bytes > SERIES_ROW_STRINGS_MAX) return FAIL(SDB_LIMIT, SERIES_STRINGS_TOO_LONG);
    if (m->import->is_line_bad)
        return FAIL(SDB_LIMIT, "the tags are too long; the limit is %d bytes", SERIES_KEY_MAX);
    TRY(check_spellings(m, line, time));
    if (m->rows == m->capacity) TRY(grow_batch(m));
    TRY(store_item(m, &m->columns[m->time_column],
                   &(struct line_item){.kind = LINE_INTEGER, .integer = time}));
    for (size_t i = 0; i < line->count; i++) {
        if (m->places[i] >= 0) TRY(store_item(m, &m->columns[m->places[i]], &line->items[i]));
        result->skipped_strings += m->places[i] < 0;
        result->values += m->places[i] >= 0 && line->items[i].kind != LINE_TAG;
    }
    result->rows++;
    result->expired_rows += time < m->cutoff;
    result->tables += !m->has_rows;
    m->has_rows = true;
    return ++m->rows == BATCH_ROWS ? sdb__measurement_flush(m) : SDB_OK;
}

static sdb_status guard_spellings(const struct measurement *m, sdb_txn *txn)
{
    assert(txn);
    if (m->sums_duplicates) return SDB_OK;
    if (!m->has_aliases) return sdb__series_guard_aliases(txn, m->keyspace);
    for (const struct batch_column *c = m->columns; c < m->columns + m->column_count; c++)
        if (c->present)
            TRY(sdb__series_guard_spelling(txn, m->keyspace, name_in_marks(c), c->batch_spelling));
    return SDB_OK;
}

static sdb_status insert_batch(struct measurement *m, const sdb_series_column *columns,
                               unsigned count)
{
    const enum series_repeats repeats = m->import->is_influx ? REPEATS_OVERWRITE : REPEATS_FILL;
    sdb_sql *sql = m->import->sql;
    struct series_table *t;
    struct opened *opened;
    struct table *table;
    sdb_status status;

    if (!m->is_ambiguous) return sdb__series_append(sql, m->name, columns, count, m->rows, repeats);
    TRY(find_table(m, &table));
    if (!table_is_series(table)) return FAIL(SDB_INVALID, "no such table: %.100s", m->name);
    TRY(sdb__instance_get(sql, &(struct method_ref){.table = table}, false, &opened));
    t = opened->instance.self;
    t->locks_inserts = true;
    t->guards_series = m->has_new_marks;
    status = sdb__series_append(sql, m->name, columns, count, m->rows, repeats);
    t->locks_inserts = t->guards_series = m->is_ambiguous = false;
    sdb__instance_put(opened);
    return status;
}

sdb_status sdb__measurement_flush(struct measurement *m)
{
    sdb_series_column *columns;
    sdb_status status;
    unsigned count = 0;
    sdb_txn *txn;

    if (m->rows == 0) return SDB_OK;
    TRY(declare_columns(m));
    columns = sdb__arena_alloc(&m->texts, m->column_count * sizeof *columns);
    if (!columns) return SDB_NOMEM;
    for (const struct batch_column *c = m->columns; c < m->columns + m->column_count; c++)
        if (!c->is_generated)
            columns[count++] = (sdb_series_column){
                c->name,
                c->type == STRICT_TIMESTAMP ? SDB_SERIES_TIMES
                : c->type == STRICT_TEXT    ? SDB_SERIES_TAGS
                : c->type == STRICT_REAL    ? SDB_SERIES_REALS : SDB_SERIES_INTEGERS,
                c->values, c->present == m->rows ? NULL : c->nulls};
    for (size_t row = 0; m->newest != INT64_MAX && row < m->rows; row++) {
        const union series_cell *times = m->columns[m->time_column].values;

        if (times[row].i > m->newest) m->newest = times[row].i;
    }
    status = insert_batch(m, columns, count);
    txn = m->import->sql->txns[m->database];
    if (status == SDB_OK) status = guard_spellings(m, txn);
    free_batch(m);
    TRY(status);
    TRY(sdb__series_mark_put(txn, m->keyspace, ALIAS_NO_DAY, &m->new_names));
    return sdb__series_mark_put(txn, m->keyspace, m->day, &m->new_aliases);
}
