/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_reader.c: any bytes as a CSV or JSON file. The first two bytes choose the options.
 *
 * A file that opens must yield rows of its columns' types, the same again after a rewind. The
 * message of a file that does not, and every notice, must be safe to print.
 */
#include <stdint.h>
#include <string.h>
#include <sdb/import.h>

#include "engine/base/bytes.h"
#include "engine/base/decimal.h"
#include "engine/formats/tabular/row_reader.h"
#include "engine/text/json.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/types/nested_value.h"
#include "tests/files/import/scratch_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void must(bool holds, const char *what)
{
    if (holds) return;
    (void)fprintf(stderr, "fuzz_reader: this does not hold: %s (%s)\n", what, sdb_errmsg());
    abort();
}

#define MUST(condition) must((condition), #condition)

static void check_message(void *context, sdb_import_notice kind, const char *text)
{
    (void)context;
    (void)kind;
    for (; *text; text++) MUST((unsigned char)*text >= ' ');
}

/* Bounds the work on compressed input. */
static int count_blocks(void *context, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    return ++*(unsigned *)context > 64;
}

/* Any text can be searched for a note, and the note of a shape gives that shape again. */
static void check_note(struct arena *arena, const sdb_reader_value *v, struct strict shape)
{
    struct sql_text text = {.allocator = arena->allocator};
    struct strict type = strict_of(STRICT_JSON);
    const char *definition;

    sdb__text_add(&text, "CREATE TABLE t(a DECIMAL(4, 1), b ");
    sdb__note_write(&text, json_with_shape(shape));
    sdb__text_add(&text, "JSON, c /* sdb:shape ");
    sdb__text_add_bytes(&text, v->as.text, v->size);
    MUST(sdb__text_keep(&text, arena, &definition) == SDB_OK);
    MUST(sdb__note_apply(arena, sdb__column_note(definition, 1), &type) == SDB_OK);
    MUST(type.nested == shape.nested);
    for (unsigned i = 2; i < 4; i++)
        MUST(sdb__note_apply(arena, sdb__column_note(definition, i), &type) == SDB_OK);
}

/* A value fits the shape that it has made, and converts to that shape's type. */
static void check_shape(const sdb_reader_value *v)
{
    const struct text_cell cell = {v->as.text, v->size, CELL_NESTED, false};
    struct arena arena = {.allocator = &sdb__mem_default};
    struct value value = value_text(v->as.text, v->size);
    struct json_shape shape = {0};
    const char *name = NULL;
    struct strict type;

    MUST(sdb__shape_add(&shape, &arena, &cell) >= SDB_OK);
    MUST(sdb__shape_add(&shape, NULL, &cell) == SDB_OK);
    MUST(sdb__shape_type(&shape, &arena, &name) == SDB_OK);
    if (name) {
        MUST(sdb__nested_type_parse(&arena, name, &type) == SDB_OK);
        MUST(sdb__nested_cast(&arena, strict_of(STRICT_JSON), type, false, &value) == SDB_OK);
        check_note(&arena, v, type);
    }
    sdb__arena_done(&arena);
}

static void check_value(sdb_reader_type type, const sdb_reader_value *v)
{
    struct decimal decimal;
    struct json json;

    if (v->type == SDB_NULL) return;
    MUST(v->type == (type == SDB_READER_INTEGER || type == SDB_READER_BOOLEAN ? SDB_INTEGER
                     : type == SDB_READER_REAL                                ? SDB_REAL
                     : type == SDB_READER_BLOB                                ? SDB_BLOB
                                                                              : SDB_TEXT));
    if (type == SDB_READER_DATE) MUST(v->size == 10 && v->as.text[4] == '-');
    if (type == SDB_READER_TIMESTAMP) MUST(v->size >= 19 && v->size <= 29 && v->as.text[10] == ' ');
    if (type == SDB_READER_DECIMAL) MUST(sdb__decimal_read(v->as.text, v->size, &decimal));
    if (type == SDB_READER_JSON) MUST(sdb__json_whole((const uint8_t *)v->as.text, v->size, &json));
    if (type == SDB_READER_JSON) check_shape(v);
}

/* Returns a digest of the rows, or 0 if reading was cancelled. */
static uint64_t read_all(sdb_reader *reader, const sdb_import_options *options)
{
    const bool has_read_all = !(options->flags & (SDB_IMPORT_TEXT | SDB_IMPORT_DOCUMENTS));
    uint64_t digest = 1;
    sdb_reader_row row;
    sdb_status status;

    while ((status = sdb_reader_next(reader, &row)) == SDB_OK || status == SDB_CONSTRAINT) {
        MUST(status == SDB_OK || !has_read_all || options->types);
        MUST(status != SDB_OK || row.count == sdb_reader_columns(reader) ||
             options->flags & SDB_IMPORT_RAGGED);
        for (unsigned i = 0; i < row.count; i++) {
            const sdb_reader_value *v = &row.values[i];

            check_value(sdb_reader_column_type(reader, i), v);
            digest = v->type >= SDB_TEXT ? sdb__digest(v->as.text, v->size, digest)
                                         : sdb__digest(&v->as, sizeof v->as, digest + row.line);
        }
    }
    if (status == SDB_CANCELLED) return 0;
    MUST(status == SDB_END || !has_read_all);
    return digest;
}

static sdb_import_options options_of(unsigned first, unsigned second)
{
    static const unsigned flags[] = {SDB_IMPORT_TEXT,      SDB_IMPORT_DOCUMENTS,
                                     SDB_IMPORT_NO_HEADER, SDB_IMPORT_KEEP_GOING,
                                     SDB_IMPORT_RAGGED,    SDB_IMPORT_SQLITE_NAMES,
                                     SDB_IMPORT_NO_QUOTES, SDB_IMPORT_KEEP_EMPTY_ROWS};
    static const char *const types[] = {NULL, "*:integer", "*:real", "*:decimal",
                                        "*:date", "*:timestamp", "*:boolean", "*:blob"};
    sdb_import_options options = {
        .size = sizeof options, .types = types[second % 8], .skip_footer = second >> 3 & 1,
        .line_end = second & 16 ? '\n' : 0, .records = second & 32 ? "a.b" : NULL,
        .date_order = (sdb_import_date_order)(second >> 6), .max_row_bytes = 1 << 16,
        .notice = check_message, .progress = count_blocks};

    for (unsigned i = 0; i < 8; i++) options.flags |= first >> i & 1 ? flags[i] : 0;
    return options;
}

/* Members in base64 are decoded only for an existing table. */
static void read_for_table(const char *path)
{
    static const struct target_column columns[] = {{"b", TYPE_INFERRED, .is_blob = true},
                                                   {.name = "t", .type = SDB_READER_TEXT}};
    sdb_import_options options = options_of(0, 0);
    sdb_reader *reader = NULL;
    unsigned blocks = 0;

    options.context = &blocks;
    options.format = SDB_IMPORT_JSON;
    if (sdb__reader_begin(path, &options, (struct target){columns, 2, false}, &reader) == SDB_OK &&
        sdb__reader_infer(reader, UINT64_MAX) == SDB_OK) {
        sdb_status status = SDB_OK;

        while (status == SDB_OK) status = sdb__reader_step(reader);
        MUST(status == SDB_END || status == SDB_CANCELLED);
    }
    sdb_reader_close(reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const sql_types[] = {"*:time", "*:timestamptz", "*:decimal(9,2)"};
    static const char *const encodings[7] = {"CP932", "ISO-2022-JP", "CP1258"};
    sdb_import_options options;
    sdb_reader *reader = NULL;
    uint64_t once, again;
    unsigned blocks = 0;

    if (size < 2) return 0;
    read_for_table(scratch_file(data + 2, size - 2));
    options = options_of(data[0], data[1]);
    options.context = &blocks;
    options.encoding_name = encodings[size % 7];
    if (size % 5 == 0) options.escape = '\\';
    if (size % 3 == 0) options.century = 1900;
    if (size % 2) { /* both bytes of options are full */
        options.flags |= SDB_IMPORT_TIME_TYPES;
        if (data[1] % 8 == 5) options.types = sql_types[size % 3];
    }
    if (sdb_reader_open(scratch_file(data + 2, size - 2), &options, &reader) != SDB_OK) {
        check_message(NULL, SDB_NOTICE_WARNING, sdb_errmsg());
        return 0;
    }
    once = read_all(reader, &options);
    again = sdb_reader_rewind(reader) == SDB_OK ? read_all(reader, &options) : 0;
    MUST(once == again || !once || !again);
    sdb_reader_close(reader);
    return 0;
}
