/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_reader.c: turns the cells of either format into typed rows, and runs the passes over a file.
 *
 * A cell is parsed once per pass. That result goes to its column's profile while types are being
 * inferred, and is converted while rows are being returned; a provisional pass does both.
 */
#include "engine/formats/tabular/row_reader.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/formats/tabular/csv_sniff.h"
#include "engine/formats/tabular/file_list.h"

enum { SKIPPED_ROWS_SHOWN = 10, ROW_CELLS = SDB_IMPORT_COLUMNS_MAX + 1 };

sdb_status sdb__reader_fail_changed(const sdb_reader *r)
{
    return IMPORT_FAIL(reader_options(r), SDB_INVALID,
                       "the file has changed since its columns were read; try again");
}

/* ---- opening and closing ------------------------------------------------------------------ */

static sdb_status make_row_buffers(sdb_reader *r)
{
    const sdb_import_options *o = reader_options(r);

    r->texts.allocator = o->allocator;
    r->cells = sdb__mem_alloc(o->allocator, ROW_CELLS * sizeof *r->cells);
    r->values = sdb__mem_alloc(o->allocator, ROW_CELLS * sizeof *r->values);
    if (!r->cells || !r->values) return SDB_NOMEM;
    if (r->layout.format != SDB_IMPORT_JSON || o->flags & SDB_IMPORT_DOCUMENTS) return SDB_OK;
    r->members = sdb__mem_alloc(o->allocator, ROW_CELLS * sizeof *r->members);
    return r->members ? SDB_OK : SDB_NOMEM;
}

static void free_if_set(const sdb_reader *r, void *memory)
{
    if (memory) sdb__mem_free(reader_options(r)->allocator, memory);
}

void sdb__reader_park(sdb_reader *r)
{
    sdb__files_end_walk(r);
    free_if_set(r, r->cells);
    free_if_set(r, r->values);
    free_if_set(r, r->members);
    free_if_set(r, r->public_values);
    r->cells = NULL;
    r->values = NULL;
    r->members = NULL;
    r->public_values = NULL;
    sdb__arena_done(&r->texts);
    r->texts = (struct arena){.allocator = reader_options(r)->allocator};
    sdb__input_park(&r->input);
}

void sdb_reader_close(sdb_reader *reader)
{
    if (!reader) return;
    sdb__reader_park(reader);
    if (!reader->is_clone) {
        free_if_set(reader, reader->columns);
        free_if_set(reader, reader->marks);
        free_if_set(reader, reader->shown);
        free_if_set(reader, reader->name_slots);
        free_if_set(reader, reader->key_slots);
        sdb__arena_done(&reader->names);
        sdb__file_list_free(reader->files);
    }
    sdb__input_done(&reader->input);
    free_if_set(reader, reader);
}

static sdb_status list_shown(sdb_reader *r)
{
    if (!r->shown)
        r->shown = sdb__mem_alloc(reader_options(r)->allocator, ROW_CELLS * sizeof *r->shown);
    if (!r->shown) return SDB_NOMEM;
    r->shown_count = 0;
    for (unsigned i = 0; i < r->column_count; i++)
        if (!r->columns[i].format.is_dropped) r->shown[r->shown_count++] = (uint16_t)i;
    return SDB_OK;
}

static sdb_import_format detect_format(const struct sdb_input *in)
{
    const sdb_import_options *o = &in->options;

    if (o->format) return o->format == SDB_IMPORT_GEOJSON ? SDB_IMPORT_JSON : o->format;
    if (o->separator) return SDB_IMPORT_CSV;
    if (sdb__path_is_geojson(in->path)) return SDB_IMPORT_JSON;
    return o->flags & SDB_IMPORT_DOCUMENTS || o->records || sdb__json_is_likely(in) ||
                   sdb__path_has_extension(in->path, ".json") ||
                   sdb__path_has_extension(in->path, ".jsonl") ||
                   sdb__path_has_extension(in->path, ".ndjson")
               ? SDB_IMPORT_JSON : SDB_IMPORT_CSV;
}

static sdb_status begin(sdb_reader *r, const char *path, sdb_import_options *o)
{
    struct sdb_input *in = &r->input;
    const bool is_documents = o->flags & SDB_IMPORT_DOCUMENTS;
    const bool is_csv = o->format == SDB_IMPORT_CSV || (!o->format && o->separator);
    const bool will_rewind = o->flags & SDB_IMPORT_REWINDABLE;

    /* The columns of JSON are known only after a pass, even if they are all text. */
    if (!is_documents && !(o->flags & SDB_IMPORT_TEXT && is_csv)) o->flags |= SDB_IMPORT_REWINDABLE;
    if (!o->likely_separator && sdb__path_has_extension(path, ".tsv")) o->likely_separator = '\t';
    TRY(sdb__input_init(in, path, o));
    if (o->format == SDB_IMPORT_PARQUET || (is_documents && o->format == SDB_IMPORT_CSV))
        return IMPORT_FAIL(&in->options, SDB_INVALID, "this format cannot be read here");
    TRY(sdb__columns_check_types(r, false));
    TRY(sdb__input_skip_lines(in, o->skip));
    TRY(sdb__input_sample(in, SNIFF_BYTES, is_documents ? 2 : SNIFF_ROWS));
    r->layout.format = detect_format(in);
    if (in->stream.is_sheet && r->layout.format != SDB_IMPORT_CSV)
        return IMPORT_FAIL(&in->options, SDB_INVALID, "the file is a workbook, not JSON");
    r->phase = is_documents || (o->flags & SDB_IMPORT_TEXT && r->layout.format == SDB_IMPORT_CSV)
                   ? PHASE_TEXT : PHASE_INFERRING;
    if (r->phase == PHASE_TEXT && !will_rewind) sdb__stream_drop_copy(&in->stream);
    TRY(make_row_buffers(r));
    TRY(r->layout.format == SDB_IMPORT_JSON ? sdb__json_begin(r) : sdb__csv_begin(r));
    if (is_documents) r->columns[0].format.type = SDB_READER_JSON;
    if (r->column_count || r->layout.format == SDB_IMPORT_JSON) sdb__report_layout(r);
    if (r->layout.format == SDB_IMPORT_CSV) TRY(sdb__columns_check_types(r, true));
    return list_shown(r);
}

static sdb_status hand_over(sdb_reader *r, sdb_status status, sdb_reader **out)
{
    if (status == SDB_OK)
        *out = r;
    else
        sdb_reader_close(r);
    return status;
}

static sdb_reader *new_reader(const sdb_import_options *options, struct target target)
{
    sdb_reader *r = sdb__mem_zalloc(options->allocator, 1, sizeof *r);

    if (!r) return NULL;
    r->input.options = *options;
    r->names.allocator = options->allocator;
    r->target = target;
    return r;
}

static sdb_status begin_files(sdb_reader *r, const char *path, sdb_import_options *o)
{
    if (path && !(o->flags & (SDB_IMPORT_TEXT | SDB_IMPORT_DOCUMENTS)))
        TRY(sdb__file_list_open(path, o, &r->files));
    else if (o->flags & (SDB_IMPORT_FILENAME | SDB_IMPORT_HIVE))
        return IMPORT_FAIL(o, SDB_INVALID, "columns from the path need a named file, and types");
    if (!r->files) return begin(r, path, o);
    r->phase = PHASE_INFERRING;
    r->layout.format = SDB_IMPORT_CSV;
    TRY(sdb__columns_check_types(r, false));
    return make_row_buffers(r);
}

sdb_status sdb__reader_begin(const char *path, const sdb_import_options *options,
                             struct target target, sdb_reader **out)
{
    sdb_import_options full;
    sdb_reader *r;

    TRY(sdb__import_configure(options, path, &full));
    r = new_reader(&full, target);
    return r ? hand_over(r, begin_files(r, path, &full), out) : SDB_NOMEM;
}

sdb_status sdb__reader_begin_part(const char *path, sdb_import_options *options,
                                  struct target target, sdb_reader **out)
{
    sdb_reader *r = new_reader(options, target);

    if (!r) return SDB_NOMEM;
    TRY(hand_over(r, begin(r, path, options), out));
    r->phase = PHASE_PROVISIONAL; /* cells are complete, and JSON may still add columns */
    return SDB_OK;
}

sdb_status sdb_reader_open(const char *path, const sdb_import_options *options,
                           sdb_reader **out_reader)
{
    sdb_reader *r = NULL;

    TRY(sdb__reader_begin(path, options, (struct target){0}, &r));
    return hand_over(r, r->phase == PHASE_TEXT ? SDB_OK : sdb__reader_infer(r, UINT64_MAX),
                     out_reader);
}

sdb_status sdb__reader_clone(const sdb_reader *r, int (*progress)(void *, uint64_t, uint64_t),
                             void *context, sdb_reader **out)
{
    sdb_reader *clone = sdb__mem_alloc(reader_options(r)->allocator, sizeof *clone);
    sdb_status status;

    if (!clone) return SDB_NOMEM;
    *clone = (sdb_reader){.layout = r->layout, .phase = PHASE_FINAL, .is_clone = true,
                          .has_reported = true, .columns = r->columns,
                          .column_count = r->column_count, .shown_count = r->shown_count,
                          .shown = r->shown, .key_slots = r->key_slots,
                          .name_slots = r->name_slots, .files = r->files};
    status = sdb__input_init_like(&clone->input, &r->input, progress, context);
    if (status == SDB_OK) status = make_row_buffers(clone);
    if (r->files) return hand_over(clone, status, out);
    clone->layout.rows_are_lines &= clone->input.stream.version == r->input.stream.version;
    if (status == SDB_OK) status = sdb__csv_verify(clone);
    if (status == SDB_OK)
        status = sdb__input_seek(&clone->input, r->layout.data_offset, r->layout.data_line);
    return hand_over(clone, status, out);
}

sdb_status sdb_reader_rewind(sdb_reader *reader)
{
    reader->pass = (struct pass){0};
    sdb__files_end_walk(reader);
    if (reader->files) return SDB_OK;
    TRY(sdb_input_rewind(&reader->input));
    return sdb__input_seek(&reader->input, reader->layout.data_offset, reader->layout.data_line);
}

/* ---- one row ------------------------------------------------------------------------------ */

/* Fails if the cell is a value of a kind that explains the misfit, and so no missing value. */
static sdb_status fail_other_kind(const sdb_reader *r, unsigned column)
{
    const struct reader_column *c = &r->columns[column];
    const struct text_cell cell = cell_trimmed(r->cells[column]);
    const bool wants_moment = c->wanted == SDB_READER_DATE || c->wanted == SDB_READER_TIMESTAMP ||
                              c->wanted == SDB_READER_TIMESTAMPTZ;
    struct parsed_cell parsed = {.class = CLASS_TEXT};
    char advice[NOTICE_BYTES / 2];

    if (cell.size) sdb__cell_parse(c, &cell, options_order(reader_options(r)), &parsed);
    if (wants_moment && parsed.class == CLASS_NUMBER)
        (void)snprintf(advice, sizeof advice, "it is a number; if it is a serial date or a Unix "
                       "time, load it as a number and convert it in SQL");
    else if (reader_column_wants_numbers(c) && !c->is_requested && sdb__cell_is_amount(&cell))
        (void)snprintf(advice, sizeof advice, "use %s to drop a currency, or to read 12%% as 0.12",
                       sdb__column_type_option(c, reader_options(r), "decimal").text);
    else if (c->wanted == SDB_READER_DATE && parsed.class == CLASS_MOMENT &&
             parsed.moment.traits & MOMENT_TIME && parsed.moment.orders & c->format.order)
        (void)snprintf(advice, sizeof advice, "it has a time of day, so make it a TIMESTAMP");
    else
        return SDB_OK;
    return READER_BAD_ROW(r, "%s does not fit the %s column %s; %s", EXCERPT(cell.text, cell.size),
                          reader_column_type_name(c), EXCERPT(c->name, strlen(c->name)), advice);
}

static sdb_status fail_misfit(const sdb_reader *r, unsigned column)
{
    const struct reader_column *c = &r->columns[column];
    const sdb_import_options *o = reader_options(r);
    const struct text_cell *cell = &r->cells[column];

    if (c->wanted == TYPE_INFERRED || c->format.is_dropped) return sdb__reader_fail_changed(r);
    if (o->flags & SDB_IMPORT_KEEP_GOING)
        return READER_BAD_ROW(r, "%s does not fit the %s column %s",
                              EXCERPT(cell->text, cell->size), reader_column_type_name(c),
                              EXCERPT(c->name, strlen(c->name)));
    TRY(fail_other_kind(r, column));
    return READER_BAD_ROW(r,
                          "%s does not fit the %s column %s; use %s if it means a missing value, "
                          "or %s to skip such rows",
                          EXCERPT(cell->text, cell->size), reader_column_type_name(c),
                          EXCERPT(c->name, strlen(c->name)), OPTION(o, "null", "TEXT"),
                          OPTION(o, "keep-going", NULL));
}

/* Is the cell a missing value in a column of any type? */
static INLINE bool is_missing(const sdb_reader *r, const struct text_cell *cell)
{
    const char *null_text = reader_options(r)->null_text;

    if (cell->kind != CELL_PLAIN && !(cell->kind == CELL_QUOTED && r->layout.quotes_all))
        return cell->kind == CELL_NULL ||
               (null_text && cell->kind == CELL_STRING && cell_equals(cell, null_text));
    return !cell->size || (null_text && cell_equals(cell, null_text));
}

/* NaN is NULL among numbers, as in JSON and Parquet. A word such as Nan is not meant. */
static bool is_nan(const sdb_reader *r, const struct reader_column *c, const struct text_cell *cell)
{
    return (cell->size == 3 || cell->size == 4) && !c->is_undecided &&
           (cell->kind == CELL_PLAIN || (cell->kind == CELL_QUOTED && r->layout.quotes_all)) &&
           (c->wanted == TYPE_INFERRED || reader_column_wants_numbers(c)) &&
           (cell_equals(cell, "NaN") || cell_equals(cell, "nan") || cell_equals(cell, "-nan"));
}

/* A cell that is not missing, of a column that is not certain to be text. SDB_END: a misfit. */
static sdb_status take_parsed(sdb_reader *r, struct reader_column *c, const struct text_cell *cell,
                              struct value *out)
{
    const bool is_json = cell->kind >= CELL_STRING;
    const struct text_cell trimmed = is_json ? *cell : cell_trimmed(*cell);
    struct parsed_cell parsed = {.class = CLASS_TEXT};

    if (trimmed.size) sdb__cell_parse(c, &trimmed, options_order(reader_options(r)), &parsed);
    /* "", spaces and NaN are NULL in a typed column, and text in a text column. */
    if (trimmed.size ? parsed.class == CLASS_TEXT && is_nan(r, c, &trimmed)
                     : !is_json || c->wanted != TYPE_INFERRED) {
        if (c->format.type != SDB_READER_TEXT) *out = value_null();
        if (r->phase != PHASE_FINAL) c->profile.has_blank = true;
        return SDB_OK;
    }
    if (r->phase != PHASE_FINAL) sdb__profile_add(&c->profile, &trimmed, &parsed, r->line);
    if (c->format.is_dropped) return SDB_END;
    if (r->phase == PHASE_INFERRING || c->format.type == SDB_READER_TEXT) return SDB_OK;
    return sdb__cell_convert(c->format, &trimmed, &parsed, &r->texts, out);
}

/* Could another convention or type, which the rest of the file may show, fit this cell? */
static bool may_fit_later(const struct reader_column *c, const struct text_cell *cell,
                          unsigned order)
{
    const struct text_cell trimmed = cell_trimmed(*cell);
    struct parsed_cell parsed;

    if (c->wanted == TYPE_INFERRED || c->format.is_dropped) return true;
    sdb__cell_parse(c, &trimmed, order, &parsed);
    return parsed.class == CLASS_NUMBER || parsed.class == CLASS_MOMENT;
}

/* A clone shares the nodes of its shapes with other threads, so it gives up if one must grow. */
static sdb_status take_shape(sdb_reader *r, struct reader_column *c, const struct text_cell *cell)
{
    const sdb_status status = sdb__shape_add(&c->shape, r->is_clone ? NULL : &r->names, cell);

    if (status != SDB_END) return status;
    r->must_restart |= r->phase == PHASE_PROVISIONAL;
    return r->is_clone ? sdb__reader_fail_changed(r) : SDB_OK;
}

/* Any cell that is not missing. SDB_END: a misfit. */
static APART sdb_status take_cell(sdb_reader *r, struct reader_column *c, struct text_cell *cell,
                                  struct value *out)
{
    const bool is_final = r->phase == PHASE_FINAL;

    if (cell->kind == CELL_BLOB) {
        *out = value_blob(cell->text, cell->size);
        return SDB_OK;
    }
    *out = value_text(cell->text, cell->size);
    if (cell->kind == CELL_NESTED && c->has_shape && !is_final) TRY(take_shape(r, c, cell));
    if (c->format.type != SDB_READER_TEXT || c->format.is_dropped ||
        (!is_final && !c->profile.is_text))
        TRY(take_parsed(r, c, cell, out));
    if (*cell->text == '\'' && !(reader_options(r)->flags & SDB_IMPORT_RAW) &&
        cell->kind <= CELL_QUOTED && sdb__cell_unguard(cell)) {
        *out = value_text(cell->text, cell->size);
        tally_add(&r->pass.guards, r->line);
    }
    return SDB_OK;
}

/* As take_cell, for a number like -12 or 3.25 that tells the profile nothing new. */
static INLINE bool take_plain_number(struct reader_column *c, const struct text_cell *cell,
                                     enum reader_phase phase, struct value *out)
{
    const bool is_integer = c->format.type == SDB_READER_INTEGER;
    struct number n;

    if (phase != PHASE_FINAL && (!c->profile.counts[CLASS_NUMBER] || c->profile.is_text ||
                                 c->wanted == SDB_READER_BOOLEAN || c->is_undecided))
        return false;
    if (phase != PHASE_INFERRING && !is_integer && c->format.type != SDB_READER_REAL) return false;
    if ((cell->kind > CELL_QUOTED && cell->kind != CELL_NUMBER) || !cell->size ||
        !number_parse_plain(cell->text, cell->size, &n))
        return false;
    if (cell->kind == CELL_NUMBER) number_of_json(&n);
    if (phase != PHASE_FINAL && !profile_knows_number(&c->profile, &n)) return false;
    if (phase != PHASE_INFERRING) {
        if (c->format.is_dropped || (n.fraction && (is_integer || c->format.mark != MARK_POINT)))
            return false;
        if (!n.fraction && (is_integer || c->format.keeps_integers))
            *out = value_int(n.is_negative ? -(int64_t)n.digits : (int64_t)n.digits);
        else
            *out = value_real(number_plain_real(&n, cell->text, cell->size) + 0.0);
    }
    if (phase != PHASE_FINAL) c->profile.counts[CLASS_NUMBER]++;
    return true;
}

/* The same for a date or timestamp. */
static INLINE bool take_known_moment(sdb_reader *r, struct reader_column *c,
                                     const struct text_cell *cell, enum reader_phase phase,
                                     struct value *out)
{
    struct parsed_cell parsed;

    if (!c->profile.counts[CLASS_MOMENT] || c->profile.is_text || cell->kind > CELL_STRING ||
        !sdb__moment_parse(cell->text, cell->size, options_order(reader_options(r)),
                           &parsed.moment) ||
        (phase != PHASE_FINAL && !profile_knows_moment(&c->profile, &parsed.moment)))
        return false;
    parsed.class = CLASS_MOMENT;
    if (phase != PHASE_INFERRING &&
        (c->format.is_dropped ||
         sdb__cell_convert(c->format, cell, &parsed, &r->texts, out) != SDB_OK))
        return false;
    if (phase != PHASE_FINAL) c->profile.counts[CLASS_MOMENT]++;
    return true;
}

/* The same for a string in a column that is certain to be text. */
static INLINE bool take_plain_text(const struct reader_column *c, const struct text_cell *cell,
                                   enum reader_phase phase, struct value *out)
{
    if (c->format.type != SDB_READER_TEXT || (phase != PHASE_FINAL && !c->profile.is_text) ||
        c->format.is_dropped || cell->kind > CELL_STRING || *cell->text == '\'')
        return false;
    if (phase != PHASE_INFERRING) *out = value_text(cell->text, cell->size);
    return true;
}

static APART sdb_status handle_misfit(sdb_reader *r, unsigned column)
{
    if (r->phase == PHASE_FINAL ||
        !may_fit_later(&r->columns[column], &r->cells[column], options_order(reader_options(r))))
        return fail_misfit(r, column);
    r->must_restart = true;
    return SDB_OK;
}

/* `phase` is a constant, so that each pass has a loop of its own. */
static INLINE sdb_status take_row_in(sdb_reader *r, enum reader_phase phase)
{
    const size_t count = r->column_count;
    struct reader_column *const columns = r->columns;
    struct text_cell *const cells = r->cells;
    struct value *out = r->values;
    size_t misfit = count;

    for (size_t i = 0; i < count; i++) {
        struct reader_column *c;
        sdb_status status;

        if (phase == PHASE_FINAL && r->unread[i]) {
            out += r->unread[i];
            if ((i += r->unread[i]) == count) break;
        }
        c = &columns[i];
        if (is_missing(r, &cells[i])) {
            if (phase != PHASE_INFERRING) *out = value_null();
        } else if (!take_plain_number(c, &cells[i], phase, out) &&
                   !take_plain_text(c, &cells[i], phase, out) &&
                   !take_known_moment(r, c, &cells[i], phase, out) &&
                   (status = take_cell(r, c, &cells[i], out)) != SDB_OK) {
            if (status != SDB_END) return status;
            if (misfit == count) misfit = i;
        }
        if (phase != PHASE_INFERRING) out += !c->format.is_dropped;
    }
    r->value_count = r->shown_count;
    return misfit == count || phase == PHASE_INFERRING ? SDB_OK
                                                       : handle_misfit(r, (unsigned)misfit);
}

static sdb_status take_typed_row(sdb_reader *r)
{
    if (r->phase == PHASE_FINAL) return take_row_in(r, PHASE_FINAL);
    return r->phase == PHASE_INFERRING ? take_row_in(r, PHASE_INFERRING)
                                       : take_row_in(r, PHASE_PROVISIONAL);
}

/*
 * All cells are known to fit an inferred type, so such a column may be left unread. If rows are
 * lines, the scanner also stops after the last column that is read, and seeks the line's end.
 */
void sdb__reader_select(sdb_reader *r, const bool *needed)
{
    unsigned run = 0, wanted = 1;

    assert(!needed || r->phase == PHASE_FINAL);
    r->needed = needed;
    for (unsigned i = r->column_count, shown = r->shown_count; i-- > 0;) {
        const struct reader_column *c = &r->columns[i];
        const bool is_unneeded = needed && !c->format.is_dropped && !needed[--shown];

        run = is_unneeded && c->wanted == TYPE_INFERRED ? run + 1 : 0;
        r->unread[i] = (uint16_t)run;
        if (!run && i >= wanted) wanted = i + 1;
    }
    if (!r->layout.rows_are_lines || wanted >= r->column_count) wanted = 0;
    r->layout.dialect.cells_wanted = (uint16_t)wanted;
    r->members_wanted = wanted && !MUTANT(import_ignores_member_order)
                            ? wanted + r->layout.member_lead : wanted;
}

static void take_text_row(sdb_reader *r)
{
    for (unsigned i = 0; i < r->cell_count; i++)
        r->values[i] = r->cells[i].kind == CELL_NULL
                           ? value_null()
                           : value_text(r->cells[i].text, r->cells[i].size);
    r->value_count = r->cell_count;
}

static APART void report_skipped(sdb_reader *r)
{
    const sdb_import_options *o = reader_options(r);
    const size_t prefix = strlen(o->name) + strlen(": ");
    const char *message = sdb_errmsg();

    if (++r->pass.skipped > SKIPPED_ROWS_SHOWN + 1 || reader_position(r) <= r->reported_line)
        return;
    r->reported_line = reader_position(r);
    if (r->pass.skipped > SKIPPED_ROWS_SHOWN)
        IMPORT_WARN(o, "further skipped rows are counted but not listed");
    else
        IMPORT_WARN(o, "skipped %s", strlen(message) > prefix ? message + prefix : message);
}

sdb_status sdb__reader_next_cells(sdb_reader *r)
{
    sdb__arena_reset(&r->texts);
    if (r->files) return sdb__files_next(r);
    return r->layout.format == SDB_IMPORT_CSV ? sdb__csv_next(r) : sdb__json_next_record(r);
}

/* Reads a row, and with SDB_IMPORT_KEEP_GOING skips malformed ones. */
static sdb_status read_row(sdb_reader *r)
{
    for (;;) {
        sdb_status status = r->pass.has_ended ? SDB_END : sdb__reader_next_cells(r);

        if (status == SDB_OK && r->phase == PHASE_TEXT)
            take_text_row(r);
        else if (status == SDB_OK)
            status = take_typed_row(r);
        r->pass.rows += status == SDB_OK;
        r->pass.has_ended = status == SDB_END;
        if (status != SDB_CONSTRAINT || !(reader_options(r)->flags & SDB_IMPORT_KEEP_GOING))
            return status;
        report_skipped(r);
        if (r->must_restart && r->phase == PHASE_PROVISIONAL) return SDB_OK;
    }
}

/* ---- passes ------------------------------------------------------------------------------- */

static sdb_status decide(sdb_reader *r, bool is_final, bool *out_has_changed)
{
    const char separator = (char)(r->layout.dialect.separator ? r->layout.dialect.separator : ',');

    TRY(sdb__columns_check_types(r, true));
    TRY(sdb__columns_decide(r->columns, r->column_count, reader_options(r), separator, is_final,
                            out_has_changed));
    for (unsigned i = 0; i < r->column_count; i++) {
        struct reader_column *c = &r->columns[i];

        TRY(sdb__shape_type(&c->shape, &r->names, &c->nested_type));
        c->is_varied = c->nested_type && sdb__shape_varies(&c->shape);
    }
    return list_shown(r);
}

/* The first complete pass makes the types final. */
static sdb_status end_pass(sdb_reader *r)
{
    bool has_changed = false;

    if (r->has_reported) return SDB_OK;
    if (r->phase != PHASE_TEXT) {
        const bool was_provisional = r->phase == PHASE_PROVISIONAL;

        r->phase = PHASE_FAILED;
        TRY(sdb__csv_check_last_row(r));
        TRY(decide(r, true, &has_changed));
        r->must_restart = has_changed && was_provisional && !MUTANT(import_keeps_sample_types);
        r->phase = PHASE_FINAL;
    }
    r->has_reported = true;
    r->total_rows = r->pass.rows;
    r->layout.member_lead = r->pass.member_lead;
    r->layout.rows_are_lines = r->phase == PHASE_FINAL && !r->files && !r->pass.skipped &&
                               !r->pass.has_irregular_lines && !r->pass.empty_rows.count &&
                               !r->layout.is_array && !r->layout.is_geojson &&
                               !r->input.stream.is_sheet && r->input.stream.version;
    sdb__report_pass(r);
    return SDB_OK;
}

static void reset_profiles(sdb_reader *r)
{
    for (unsigned i = 0; i < r->column_count; i++)
        sdb__profile_reset(&r->columns[i], reader_options(r));
}

sdb_status sdb__reader_infer(sdb_reader *r, uint64_t rows)
{
    sdb_status status = SDB_OK;
    bool has_changed;

    if (r->files) rows = UINT64_MAX; /* the last file may add columns */
    /* A pass that the caller has abandoned may have stopped inside a row. */
    if (r->phase == PHASE_PROVISIONAL && !r->must_restart) {
        reset_profiles(r);
        TRY(sdb_reader_rewind(r));
    }
    if (r->phase != PHASE_FINAL) r->phase = PHASE_INFERRING;
    for (uint64_t i = 0; r->phase == PHASE_INFERRING; i++) {
        /* If the sample is ambiguous, later rows may settle it. */
        if (i == rows) ASIDE(status = decide(r, false, &has_changed));
        if (i == rows && status == SDB_OK && r->column_count) {
            r->phase = PHASE_PROVISIONAL;
            reset_profiles(r);
            break;
        }
        status = read_row(r);
        if (status == SDB_END) status = end_pass(r);
        if (status != SDB_OK) return status == SDB_CONSTRAINT ? SDB_INVALID : status;
    }
    r->must_restart = false;
    return sdb_reader_rewind(r);
}

sdb_status sdb__reader_profile(sdb_reader *r)
{
    sdb_status status;

    assert(r->phase == PHASE_INFERRING);
    while ((status = read_row(r)) == SDB_OK) continue;
    if (status != SDB_END) return status == SDB_CONSTRAINT ? SDB_INVALID : status;
    r->pass.has_ended = !reader_is_at_stop(r);
    return SDB_OK;
}

sdb_status sdb__reader_step(sdb_reader *r)
{
    const sdb_status status = r->must_restart ? SDB_OK : read_row(r);

    if (status == SDB_END) TRY(end_pass(r));
    return status == SDB_OK && r->must_restart ? SDB_END : status;
}

/* ---- public calls ------------------------------------------------------------------------- */

sdb_status sdb_reader_next(sdb_reader *reader, sdb_reader_row *out_row)
{
    sdb_reader_value *values = reader->public_values;
    sdb_status status;

    if (!values)
        values = sdb__mem_alloc(reader_options(reader)->allocator, ROW_CELLS * sizeof *values);
    if (!values) return SDB_NOMEM;
    reader->public_values = values;
    status = sdb__reader_step(reader);
    *out_row = (sdb_reader_row){values, status == SDB_OK ? reader->value_count : 0, reader->line};
    for (unsigned i = 0; i < out_row->count; i++) {
        const struct value *v = &reader->values[i];

        values[i] = (sdb_reader_value){.type = (sdb_type)v->type, .size = v->size};
        if (v->type == VALUE_INT) values[i].as.integer = v->i;
        if (v->type == VALUE_REAL) values[i].as.real = v->r;
        if (value_is_bytes(v)) values[i].as.text = (const char *)v->data;
    }
    return status;
}

sdb_import_format sdb_reader_format(const sdb_reader *reader)
{
    return reader->layout.format;
}

unsigned sdb_reader_columns(const sdb_reader *reader)
{
    return reader->shown_count;
}

const char *sdb_reader_name(const sdb_reader *reader, unsigned column)
{
    return column < reader->shown_count ? reader->columns[reader->shown[column]].name : NULL;
}

sdb_reader_type sdb_reader_column_type(const sdb_reader *reader, unsigned column)
{
    if (column >= reader->shown_count) return SDB_READER_TEXT;
    return (sdb_reader_type)reader->columns[reader->shown[column]].format.type;
}

uint64_t sdb_reader_skipped(const sdb_reader *reader)
{
    return reader->pass.skipped;
}
