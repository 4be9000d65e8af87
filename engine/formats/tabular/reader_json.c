/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reader_json.c: the records of a JSON file: the elements of its array, or its values in sequence.
 *
 * The members of an object become the cells of a row; any other record is a row with one member,
 * "value". Objects mostly list their members in one order, so the column after that of the previous
 * member is tried before the hash table.
 */
#include "engine/formats/tabular/byte_mask.h"
#include "engine/formats/tabular/row_reader.h"
#include "engine/text/json_walk.h"
#include "engine/text/text_writer.h"

/* It precedes each value of a JSON text sequence (RFC 7464), as in GeoJSON's (RFC 8142). */
enum { JSON_RECORD_SEPARATOR = 0x1e };

bool sdb__json_is_likely(const struct sdb_input *in)
{
    const char *end = in->data + in->end, *at = json_skip_spaces(in->data + in->at, end), *next;
    struct json_record record = {0};
    enum scan_result result;

    if (at < end && *at == JSON_RECORD_SEPARATOR) at = json_skip_spaces(at + 1, end);
    if (at == end || (*at != '{' && *at != '[')) return false;
    result = sdb__json_scan(at, end, in->is_last, &record);
    next = at + record.size;
    if (result == SCAN_DONE) return next == end || (*next != ',' && *next != ';' && *next != '|');
    if (result != SCAN_BAD) return true;
    /* Broken JSON should get a JSON error, but [id],[name] is a CSV header. */
    next = json_skip_spaces(at + 1, end);
    return next < end && (*next == '"' || *next == '{' || (*at == '{' && *next == '\''));
}

/* Skips white space. *out_next is the byte after it; SDB_END if there is none. */
static sdb_status peek(struct sdb_input *in, char *out_next)
{
    for (;;) {
        for (; in->at < in->end && json_is_space(in->data[in->at]); in->at++) {
            const bool is_cr = in->data[in->at] == '\r';

            if (is_cr && in->at + 1 == in->end && !in->is_last) break; /* an LF may follow */
            in->line += in->data[in->at] == '\n' || (is_cr && in->data[in->at + 1] != '\n');
        }
        if (in->at < in->end && in->data[in->at] != '\r') break;
        if (in->is_last) return SDB_END;
        TRY(sdb__input_extend(in));
    }
    *out_next = in->data[in->at];
    return SDB_OK;
}

/* Also skips the separators of a JSON text sequence. */
static sdb_status peek_record(struct sdb_input *in)
{
    for (char next = 0;; in->at++) {
        TRY(peek(in, &next));
        if (next != JSON_RECORD_SEPARATOR) return SDB_OK;
    }
}

static sdb_status fail_here(const sdb_reader *r, const char *problem)
{
    const struct sdb_input *in = &r->input;
    const char *at = in->data + in->at;
    size_t size = 0;

    while (in->at + size < in->end && size < 24 && at[size] != '\n' && at[size] != '\r') size++;
    return IMPORT_FAIL(&in->options, SDB_INVALID, "line %llu: %s, at %s",
                       (unsigned long long)in->line, problem,
                       in->at < in->end ? EXCERPT(at, size) : "the end of the file");
}

/* As peek, where the file must not end. */
static sdb_status peek_more(sdb_reader *r, char *out_next)
{
    const sdb_status status = peek(&r->input, out_next);

    return status == SDB_END ? fail_here(r, "invalid JSON: the text is incomplete") : status;
}

/* In a sequence, reading continues on the line after the start of a malformed record. */
static sdb_status reject(sdb_reader *r, const struct json_record *record, bool is_final)
{
    struct sdb_input *in = &r->input;
    const char *at = in->data + in->at, *fault = at + record->size;
    const char *shown = record->size > 24 ? fault - 24 : at;
    const char *end = fault + (in->at + record->size < in->end);
    const unsigned long long line = in->line + record->lines;
    const struct phrase context = sdb__import_excerpt(shown, (size_t)(end - shown));

    if (!is_final) TRY(sdb__input_skip_lines(in, in->line));
    if (line != r->line)
        return IMPORT_FAIL(&in->options, is_final ? SDB_INVALID : SDB_CONSTRAINT, "line %llu: "
                           "invalid JSON in the value that starts on line %llu: %s, near %s", line,
                           (unsigned long long)r->line, record->problem, context.text);
    return IMPORT_FAIL(&in->options, is_final ? SDB_INVALID : SDB_CONSTRAINT,
                       "line %llu: invalid JSON: %s, near %s", line, record->problem, context.text);
}

/* Scans the value at the start of the window. One that is cut takes the rest of its line. */
static enum scan_result scan_window(const struct sdb_input *in, struct json_record *record)
{
    const char *const at = in->data + in->at, *const end = in->data + in->end;
    const enum scan_result result = sdb__json_scan(at, end, in->is_last, record);
    const struct byte_set line_ends = {{'\n', '\r', '\n', '\r'}};

    if (result != SCAN_DONE || !record->is_cut) return result;
    record->size = (size_t)(mask_find(at + record->size, end, line_ends) - at);
    return at + record->size < end || in->is_last ? SCAN_DONE : SCAN_MORE;
}

/* Scans the value at the start of the window, and moves past it. */
static sdb_status scan(sdb_reader *r, struct json_record *record)
{
    struct sdb_input *in = &r->input;
    enum scan_result result;

    r->line = in->line;
    while ((result = scan_window(in, record)) == SCAN_MORE) TRY(sdb__input_extend(in));
    if (result == SCAN_LIMIT)
        return IMPORT_FAIL(&in->options, SDB_LIMIT, "line %llu: the JSON value %s %s",
                           (unsigned long long)(in->line + record->lines),
                           *record->problem == 'n' ? "is" : "has", record->problem);
    if (result == SCAN_BAD) return reject(r, record, r->layout.is_array);
    if (record->size > in->options.max_row_bytes && !record->is_cut)
        return sdb__input_fail_long_row(in);
    in->at += record->size;
    in->line += record->lines;
    return SDB_OK;
}

static sdb_status unescape(sdb_reader *r, struct text_cell *cell)
{
    const uint8_t *text = (const uint8_t *)cell->text;
    uint8_t *to = sdb__arena_alloc(&r->texts, (size_t)cell->size + 2);

    if (!to) return SDB_NOMEM;
    cell->size = (uint32_t)sdb__json_unescape((struct json){text - 1, text + cell->size + 1}, to);
    cell->text = (const char *)to;
    cell->is_escaped = false;
    return SDB_OK;
}

/* Drops the white space between tokens, in place, so that indentation does not change a value. */
static void minify(sdb_reader *r, struct text_cell *cell)
{
    uint8_t *text = (uint8_t *)r->input.data + (cell->text - r->input.data);

    cell->size = (uint32_t)sdb__json_minify((struct json){text, text + cell->size}, text);
}

/* Rewrites NaN and Infinity in an array or object, so that the value is valid JSON. */
static sdb_status replace_nonfinite(sdb_reader *r, struct text_cell *cell)
{
    struct text_writer out = {.arena = &r->texts};
    bool is_in_string = false;
    uint32_t copied = 0;

    for (uint32_t i = 0; i < cell->size; i++) {
        const char c = cell->text[i];

        is_in_string ^= c == '"';
        i += c == '\\';
        if (is_in_string || i < copied || (c != 'N' && c != 'I')) continue;
        sdb__write_bytes(&out, cell->text + copied, i - copied);
        write_text(&out, c == 'N' ? "null" : CELL_INFINITY);
        copied = i + (uint32_t)strlen(c == 'N' ? "NaN" : "Infinity");
    }
    if (!copied) return SDB_OK;
    sdb__write_terminated(&out, cell->text + copied, cell->size - copied);
    cell->text = (const char *)out.buffer.data;
    cell->size = (uint32_t)out.buffer.size;
    return out.failed ? SDB_NOMEM : SDB_OK;
}

/* ---- the start of the file ---------------------------------------------------------------- */

/* Moves to the value of a member of the object at the start of the window. */
static sdb_status enter_member(sdb_reader *r, const char *name, size_t size)
{
    struct sdb_input *in = &r->input;
    char next = 0;

    TRY(peek_more(r, &next));
    for (char opener = '{'; next == opener; opener = ',') {
        struct json_record record = {.allows_nonfinite = true};
        bool is_wanted;

        in->at++;
        TRY(peek_more(r, &next));
        if (next != '"') break;
        TRY(scan(r, &record));
        if (record.value.is_escaped) TRY(unescape(r, &record.value));
        is_wanted = record.value.size == size && memcmp(record.value.text, name, size) == 0;
        sdb__arena_reset(&r->texts);
        TRY(peek_more(r, &next));
        if (next != ':') return fail_here(r, "invalid JSON: expected a colon");
        in->at++;
        TRY(peek_more(r, &next));
        if (is_wanted) return SDB_OK;
        TRY(scan(r, &record));
        TRY(peek_more(r, &next));
    }
    return IMPORT_FAIL(&in->options, SDB_INVALID,
                       "line %llu: expected an object with the member %s",
                       (unsigned long long)in->line, EXCERPT(name, size));
}

/* JSON Lines whose records are arrays: a whole array is on the first line, and more follows. */
static bool has_array_lines(const struct sdb_input *in)
{
    const char *at = in->data + in->at, *end = in->data + in->end;
    struct json_record record = {.allows_nonfinite = true};

    return sdb__json_scan(at, end, in->is_last, &record) == SCAN_DONE && !record.lines &&
           *json_skip_spaces(at + 1, end) != '{' && json_skip_spaces(at + record.size, end) < end;
}

sdb_status sdb__json_begin(sdb_reader *r)
{
    struct sdb_input *in = &r->input;
    const char *records = in->options.records;
    sdb_status status;
    char next = 0;

    r->layout.records = records && *records ? records : NULL;
    TRY(sdb__geojson_detect(r));
    records = r->layout.records;
    r->layout.is_array = true; /* until then, every error is final */
    for (const char *at = records; at && *at;) {
        const size_t size = strcspn(at, ".");

        TRY(enter_member(r, at, size));
        at += size + (at[size] == '.');
    }
    status = peek(in, &next);
    if (status < SDB_OK) return status;
    if (records && next != '[') return fail_here(r, "expected an array of records");
    r->layout.is_array = next == '[' && (records || !has_array_lines(in));
    in->at += r->layout.is_array;
    r->layout.data_offset = in->offset + in->at;
    r->layout.data_line = in->line;
    r->line = 0; /* no record has been read */
    if (!(in->options.flags & SDB_IMPORT_DOCUMENTS)) return SDB_OK;
    return sdb__columns_from_header(r, &(struct text_cell){"json", 4, CELL_PLAIN, false}, 1);
}

/* ---- records ------------------------------------------------------------------------------ */

/* Reads the members of a FeatureCollection that follow its features. Returns SDB_END. */
static sdb_status end_collection(sdb_reader *r)
{
    bool is_crs = false;
    char next = 0;

    for (char mark = ',';; mark = mark == ',' ? ':' : ',') {
        struct json_record record = {0};

        TRY(peek_more(r, &next));
        if (mark == ',' && next == '}') break;
        if (next != mark) return fail_here(r, "invalid JSON after the features");
        r->input.at++;
        TRY(peek_more(r, &next));
        TRY(scan(r, &record));
        if (is_crs) TRY(sdb__geojson_check_late_crs(r, &record.value));
        is_crs = mark == ',' && cell_equals(&record.value, "crs");
    }
    r->input.at++;
    TRY(peek(&r->input, &next));
    return fail_here(r, "unexpected text after the FeatureCollection");
}

/* Moves to the next element. Another array may follow the first, as pages of an API do. */
static sdb_status find_element(sdb_reader *r)
{
    struct sdb_input *in = &r->input;
    char next = 0;

    for (;;) {
        TRY(peek_more(r, &next));
        if (next != ']') break;
        in->at++;
        if (r->layout.records) return r->layout.is_geojson ? end_collection(r) : SDB_END;
        TRY(peek(in, &next));
        if (next != '[') return fail_here(r, "invalid JSON: unexpected text after the array");
        in->at++;
        r->pass.has_element = false;
    }
    if (r->pass.has_element) {
        if (next != ',') return fail_here(r, "invalid JSON: expected a comma or closing bracket");
        in->at++;
        TRY(peek_more(r, &next));
    }
    r->pass.has_element = true;
    return SDB_OK;
}

/* Moves to the next value of a sequence, which mostly follows one LF. */
static inline sdb_status find_record(struct sdb_input *in)
{
    if (in->end - in->at < 2 || in->data[in->at] != '\n' || in->data[in->at + 1] != '{')
        return peek_record(in);
    in->at++;
    in->line++;
    return SDB_OK;
}

static INLINE bool has_key(const struct reader_column *c, const struct text_cell *key)
{
    return c->key_size == key->size && json_same_bytes(c->key, key->text, key->size);
}

/* The column of a key that is not that of *column. */
static APART sdb_status find_column(sdb_reader *r, const struct text_cell *key, unsigned *column)
{
    const unsigned known = r->column_count;
    sdb_status status;

    if (++*column < known && has_key(&r->columns[*column], key)) return SDB_OK; /* one is missing */
    status = sdb__column_for_key(r, key, r->phase != PHASE_FINAL && !r->is_clone, column);
    if (status == SDB_NOTFOUND) return sdb__reader_fail_changed(r);
    if (status == SDB_OK && *column == known) {
        r->cells[known] = (struct text_cell){0};
        r->must_restart |= r->phase == PHASE_PROVISIONAL;
    }
    return status;
}

/* Turns the text of a string, array or object into its value. */
static APART sdb_status finish_value(sdb_reader *r, const struct json_record *record,
                                     struct text_cell *value)
{
    if (value->is_escaped) return unescape(r, value);
    if (value->kind != CELL_NESTED) return SDB_OK;
    if (!record->is_compact && r->phase != PHASE_INFERRING) minify(r, value);
    return record->has_nonfinite ? replace_nonfinite(r, value) : SDB_OK;
}

static APART sdb_status fail_repeated(const sdb_reader *r, const struct text_cell *key)
{
    return READER_BAD_ROW(r, "the object has the member %s twice", EXCERPT(key->text, key->size));
}

/* For a target table or a coordinate system, which may change a member's value and key. */
static APART sdb_status place_converted(sdb_reader *r, const struct json_record *record,
                                        struct json_member *m, unsigned *column)
{
    bool is_renamed = false;
    struct text_cell *cell;

    TRY(finish_value(r, record, &m->value));
    if (r->layout.crs && cell_equals(&m->key, "geometry"))
        TRY(sdb__geojson_add_crs(r, &m->value));
    if (r->target.count) TRY(sdb__json_decode_bytes(r, m, &is_renamed));
    if (*column >= r->column_count || !has_key(&r->columns[*column], &m->key))
        TRY(find_column(r, &m->key, column));
    cell = &r->cells[*column];
    /* An export may repeat the bytes of a member under a name that gives their type. */
    if (cell->text && !(is_renamed && cell->size == m->value.size &&
                        memcmp(cell->text, m->value.text, cell->size) == 0))
        return fail_repeated(r, &m->key);
    *cell = m->value;
    return SDB_OK;
}

static sdb_status place_members(sdb_reader *r, const struct json_record *record,
                                struct json_member *members, unsigned count)
{
    const bool converts = r->layout.crs || r->target.count;
    struct text_cell *const cells = r->cells;
    unsigned column = 0, found;

    memset(cells, 0, r->column_count * sizeof *cells);
    for (struct json_member *m = members; m < members + count; m++, column++) {
        if (SELDOM(m->key.is_escaped)) TRY(unescape(r, &m->key));
        if (SELDOM(converts || column >= r->column_count ||
                   !has_key(&r->columns[column], &m->key))) {
            found = column;
            TRY(converts ? place_converted(r, record, m, &found) : find_column(r, &m->key, &found));
            column = found;
            if (m - members > column + r->pass.member_lead)
                r->pass.member_lead = (unsigned)(m - members) - column;
            if (converts) continue;
        }
        if (SELDOM(cells[column].text)) return fail_repeated(r, &m->key);
        cells[column] = m->value;
        if (m->value.kind == CELL_NESTED ? !r->unread[column]
                                         : m->value.is_escaped && !reader_ignores_text(r, column))
            TRY(finish_value(r, record, &cells[column]));
    }
    r->cell_count = r->column_count;
    return SDB_OK;
}

sdb_status sdb__json_next_record(sdb_reader *r)
{
    const bool is_documents = reader_options(r)->flags & SDB_IMPORT_DOCUMENTS;
    struct json_record record = {.members = r->members, .allows_nonfinite = !is_documents,
                                 .members_wanted = r->members_wanted};
    struct json_member only = {.key = {"value", 5, CELL_STRING, false}};
    bool has_nonfinite;

    TRY(r->layout.is_array ? find_element(r) : find_record(&r->input));
    r->pass.has_irregular_lines |= r->input.line == r->line;
    if (reader_is_at_stop(r)) return SDB_END;
    TRY(scan(r, &record));
    r->pass.has_irregular_lines |= record.lines != 0;
    has_nonfinite = record.has_nonfinite;
    if (is_documents) {
        r->cells[0] = (struct text_cell){r->input.data + r->input.at - record.size,
                                    (uint32_t)record.size, CELL_NESTED, false};
        r->cell_count = 1;
        return SDB_OK;
    }
    if (r->layout.is_geojson) {
        TRY(sdb__geojson_flatten(r, &record));
        record.has_nonfinite = has_nonfinite; /* these two describe the whole feature */
        record.is_compact = false;
    }
    if (record.value.kind == CELL_NESTED && *record.value.text == '{')
        return place_members(r, &record, record.members, record.count);
    only.value = record.value;
    return place_members(r, &record, &only, 1);
}
