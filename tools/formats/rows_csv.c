/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_csv.c: turns a row of the library's reader into a key and a JSON object of the other cells.
 *
 * The object's members are strings, in the order of the header. Cells that become JSON must be
 * UTF-8; a cell that is the key, or the whole value, may hold any bytes.
 */
#include <stdio.h>
#include <string.h>

#include "engine/formats/tabular/text_decoder.h"
#include "tools/common/encode.h"
#include "tools/formats/rows.h"

enum { NUMBER_BYTES = 12 };

/* Without a header, a column's name is its number. */
static const char *column_name(const struct rows *rows, unsigned i, char number[NUMBER_BYTES])
{
    if (rows->config.header) return sdb_reader_name(rows->reader, i);
    (void)snprintf(number, NUMBER_BYTES, "%u", i + 1);
    return number;
}

/* Sets *column to the one called `name`, if that is not NULL. */
static enum rows_answer find_column(struct rows *rows, const char *name, unsigned *column)
{
    char number[NUMBER_BYTES];

    if (!name) return ROWS_ROW;
    for (*column = 0; *column < sdb_reader_columns(rows->reader); ++*column)
        if (strcmp(column_name(rows, *column, number), name) == 0) return ROWS_ROW;
    return rows__fatal(rows, "no such column: \"%s\"", name);
}

static enum rows_answer choose_columns(struct rows *rows)
{
    const unsigned count = sdb_reader_columns(rows->reader);
    enum rows_answer answer;

    if (!count)
        return rows->config.header ? rows__fatal(rows, "empty file: no header row") : ROWS_END;
    for (unsigned i = 0; i < count; i++) {
        const char *name = sdb_reader_name(rows->reader, i);

        if (!utf8_is_valid(name, strlen(name)))
            return rows__fatal(rows, "header column %u is not UTF-8; use --encoding NAME, such as "
                               LIKELY_ENCODINGS, i + 1);
    }
    rows->key_column = 0;
    rows->value_column = count;
    answer = find_column(rows, rows->config.key, &rows->key_column);
    return answer == ROWS_ROW ? find_column(rows, rows->config.value, &rows->value_column) : answer;
}

static sdb_slice cell_at(const sdb_reader_row *row, unsigned i)
{
    return (sdb_slice){row->values[i].size ? row->values[i].as.text : "", row->values[i].size};
}

/* The cells that are not the key, as a JSON object. */
static enum rows_answer make_object(struct rows *rows, const sdb_reader_row *row)
{
    struct bytebuf *out = &rows->value;
    char number[NUMBER_BYTES];

    bytebuf_clear(out);
    bytebuf_add_byte(out, '{');
    for (unsigned i = 0; i < row->count; i++) {
        const char *name = column_name(rows, i, number);
        const sdb_slice cell = cell_at(row, i);

        if (i == rows->key_column) continue;
        if (!utf8_is_valid(cell.data, cell.size))
            return rows__bad(rows,
                             "column \"%s\" is not UTF-8; use --encoding NAME, such as "
                             LIKELY_ENCODINGS ", or --value COLUMN to import its raw bytes", name);
        if (out->size > 1) bytebuf_add_byte(out, ',');
        encode_json(out, name, strlen(name));
        bytebuf_add_byte(out, ':');
        encode_json(out, cell.data, cell.size);
    }
    bytebuf_add_byte(out, '}');
    if (out->failed == BYTEBUF_FULL) return rows__bad(rows, "the value is longer than 1 GiB");
    return out->failed ? rows__fatal(rows, "out of memory") : ROWS_ROW;
}

enum rows_answer rows__csv_next(struct rows *rows, struct row *out_row)
{
    enum rows_answer answer = rows->begun ? ROWS_ROW : choose_columns(rows);
    sdb_reader_row row;

    if (answer == ROWS_ROW) answer = rows__read(rows, &row);
    if (answer != ROWS_ROW) return answer;
    out_row->key = cell_at(&row, rows->key_column);
    if (rows->value_column < row.count) {
        out_row->value = cell_at(&row, rows->value_column);
        return ROWS_ROW;
    }
    answer = make_object(rows, &row);
    out_row->value = (sdb_slice){bytebuf_text(&rows->value), rows->value.size};
    return answer;
}
