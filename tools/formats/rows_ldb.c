/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_ldb.c: reads dumps with one entry per line, from RocksDB's ldb or from sdb kv scan --hex.
 *
 * ldb dump writes "KEY ==> VALUE" and ends with "Keys in range: N". ldb scan has no trailer, and in
 * older releases writes "KEY : VALUE". A field is either 0x and hex digits, or plain text without
 * any escapes. A line is therefore accepted only if it has exactly one separator, and the trailer
 * and the order of the keys must confirm that each line was an entry.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "tools/formats/rows_text.h"

#define OLD_SCAN_SEPARATOR " : "
#define USE_HEX "run ldb with --hex, and add --hex here"

static const char *find_text(sdb_slice line, const char *text)
{
    return memmem(line.data, line.size, text, strlen(text));
}

/* Splits at the first separator. Returns false if there is none. */
static bool split_line(sdb_slice line, const char *separator, struct row *out_row)
{
    const char *at = find_text(line, separator);

    if (!at) return false;
    out_row->key = (sdb_slice){line.data, (size_t)(at - (const char *)line.data)};
    out_row->value = slice_after(line, out_row->key.size + strlen(separator));
    return true;
}

static bool is_hex_digits(sdb_slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (ascii_hex_value(((const uint8_t *)text.data)[i]) < 0) return false;
    return text.size % 2 == 0;
}

static bool is_ldb_hex(sdb_slice field)
{
    return slice_starts_with(field, "0x") && is_hex_digits(slice_after(field, 2));
}

/* ---- ldb ---------------------------------------------------------------------------------- */

/* Chooses the separator, and refuses a dump in hex that would be stored as text. */
static enum rows_answer check_first_line(struct rows *rows)
{
    const struct text_dump_config *config = &rows->config.text;
    const bool has_arrow = find_text(rows->line, LDB_SEPARATOR);
    bool key_hex, value_hex;
    struct row row;

    rows->text.separator = has_arrow ? LDB_SEPARATOR : OLD_SCAN_SEPARATOR;
    if (!split_line(rows->line, rows->text.separator, &row))
        return rows__fatal(rows, "expected \"KEY ==> VALUE\" or \"KEY : VALUE\"; if a key contains "
                           "a newline or NUL, " USE_HEX);
    if (has_arrow && rows->config.format == FORMAT_LDB_SCAN &&
        find_text(rows->line, OLD_SCAN_SEPARATOR))
        return rows__fatal(rows, "either \" ==> \" or \" : \" could be the separator; " USE_HEX);
    if (!config->key_hex && rows__has_bom(rows))
        return rows__fatal(rows, "the byte order mark could be part of the first key; " USE_HEX);
    key_hex = config->key_hex || is_ldb_hex(row.key);
    value_hex = config->value_hex || is_ldb_hex(row.value);
    if (!config->is_forced && (key_hex != config->key_hex || value_hex != config->value_hex))
        return rows__fatal(rows, "this looks like hex; add %s to decode it, or --force to store "
                           "the text",
                           !value_hex ? "--key-hex" : !key_hex ? "--value-hex" : "--hex");
    if (!config->value_hex && !config->is_forced)
        return rows__fatal(rows, "plain ldb output cuts each value at its first NUL; " USE_HEX
                           ", or add --force if no value has one");
    return ROWS_ROW;
}

static enum rows_answer take_trailer(struct rows *rows)
{
    char expected[sizeof LDB_TRAILER + 20];

    (void)snprintf(expected, sizeof expected, LDB_TRAILER "%" PRIu64, rows->text.entries);
    if (!slice_is_text(rows->line, expected))
        return rows__fatal(rows, "the trailer does not match the %" PRIu64 " lines before it; the "
                           "dump is damaged, or its data contains newlines: " USE_HEX,
                           rows->text.entries);
    /* A trailer that ends with a bare LF proves that each CR is data. */
    if (rows__line_is_complete(rows) && !rows__line_had_cr(rows)) rows->text.has_cr = false;
    rows->text.has_trailer = true;
    return ROWS_ROW;
}

static enum rows_answer check_end(struct rows *rows)
{
    const struct text_dump_reader *dump = &rows->text;
    const bool is_scan = rows->config.format == FORMAT_LDB_SCAN ||
                         (dump->separator && strcmp(dump->separator, OLD_SCAN_SEPARATOR) == 0);

    if (!dump->has_trailer && !is_scan)
        return rows__fatal(rows, "the dump is truncated: it lacks the trailer \"" LDB_TRAILER
                           "N\"; for the output of ldb scan, use --format ldb-scan");
    if (dump->has_cr)
        return rows__fatal(rows, "lines end with CR LF, and the CR could be data; " USE_HEX);
    return ROWS_END;
}

static enum rows_answer decode_ldb_hex(struct rows *rows, struct bytebuf *out, sdb_slice *field)
{
    enum rows_answer answer;

    if (!slice_starts_with(*field, "0x"))
        return rows__fatal(rows, "the %s does not start with 0x; give ldb and sdb the same hex "
                           "options", out == &rows->key ? "key" : "value");
    answer = rows__decode_hex(rows, out, slice_after(*field, 2));
    *field = slice_of_buffer(out);
    return answer;
}

static enum rows_answer take_ldb_entry(struct rows *rows, struct row *out_row)
{
    const struct text_dump_config *config = &rows->config.text;
    const char *separator = rows->text.separator;
    enum rows_answer answer = ROWS_ROW;

    if (!rows__line_is_complete(rows))
        return rows__fatal(rows, "the dump is truncated: its last line has no newline");
    if (!split_line(rows->line, separator, out_row))
        return rows__fatal(rows, "expected \"KEY%sVALUE\"; if the data contains newlines or NUL, "
                           USE_HEX, separator);
    /* Hex digits contain no separator, so one hex field makes the split certain. */
    if (!config->key_hex) {
        for (struct row later; split_line(slice_after(rows->line, out_row->key.size + 1),
                                          separator, &later);) {
            if (!config->value_hex)
                return rows__fatal(rows, "\"%s\" occurs twice, so the key is ambiguous; " USE_HEX,
                                   separator);
            out_row->key.size += 1 + later.key.size;
            out_row->value = later.value;
        }
    }
    if (!config->value_hex && rows__line_had_cr(rows)) {
        rows->text.has_cr = true;
        out_row->value.size++;
    }
    rows->text.entries++;
    if (config->key_hex) answer = decode_ldb_hex(rows, &rows->key, &out_row->key);
    if (config->value_hex && answer == ROWS_ROW)
        answer = decode_ldb_hex(rows, &rows->value, &out_row->value);
    if (answer != ROWS_ROW) return answer;
    return rows__check_order(rows, out_row->key, config->key_hex && config->value_hex
        ? "the database has a custom comparator"
        : "the data contains newlines (" USE_HEX "), or the database has a custom comparator");
}

enum rows_answer rows__ldb_next(struct rows *rows, struct row *out_row)
{
    struct text_dump_reader *dump = &rows->text;
    enum rows_answer answer;
    uint64_t number;

    while ((answer = rows__line(rows, &number)) == ROWS_ROW) {
        const sdb_slice line = rows->line;

        if (dump->has_trailer) {
            if (line.size) return rows__fatal(rows, "unexpected text after the trailer");
        } else if (slice_starts_with(line, LDB_TRAILER) && !find_text(line, LDB_SEPARATOR) &&
                   !find_text(line, OLD_SCAN_SEPARATOR)) {
            if (take_trailer(rows) != ROWS_ROW) return ROWS_FATAL;
        } else {
            if (!dump->separator && check_first_line(rows) != ROWS_ROW) return ROWS_FATAL;
            return take_ldb_entry(rows, out_row);
        }
    }
    return answer == ROWS_END ? check_end(rows) : answer;
}

/* ---- sdb kv scan --hex -------------------------------------------------------------------- */

/* Without --raw, the scan prints an empty field as two quotes. */
static sdb_slice scanned_digits(sdb_slice field)
{
    return slice_is_text(field, "\"\"") ? slice_after(field, 2) : field;
}

enum rows_answer rows__hex_next(struct rows *rows, struct row *out_row)
{
    enum rows_answer answer;
    uint64_t number;

    do {
        answer = rows__line(rows, &number);
    } while (answer == ROWS_ROW && !rows->line.size);
    if (answer != ROWS_ROW) return answer;
    if (!rows__line_is_complete(rows))
        return rows__fatal(rows, "the file is truncated: its last line has no newline");
    if (!split_line(rows->line, "\t", out_row))
        return rows__fatal(rows, "expected a key, a tab and a value, as from sdb kv scan --hex");
    answer = rows__decode_hex(rows, &rows->key, scanned_digits(out_row->key));
    if (answer == ROWS_ROW)
        answer = rows__decode_hex(rows, &rows->value, scanned_digits(out_row->value));
    out_row->key = slice_of_buffer(&rows->key);
    out_row->value = slice_of_buffer(&rows->value);
    return answer;
}

/* ---- files that only resemble a dump ------------------------------------------------------ */

enum rows_answer rows__refuse_dump(struct rows *rows)
{
    const char *program = NULL, *format = NULL;
    struct row row;

    if (slice_starts_with(rows->line, "VERSION=3")) {
        program = "mdb_dump";
        format = "mdb";
    } else if (find_text(rows->line, LDB_SEPARATOR) || find_text(rows->line, OLD_SCAN_SEPARATOR)) {
        program = "ldb";
        format = "ldb";
    } else if (split_line(rows->line, "\t", &row) && is_hex_digits(scanned_digits(row.key)) &&
               is_hex_digits(scanned_digits(row.value))) {
        program = "sdb kv scan --hex";
        format = "hex";
    }
    if (!program) return ROWS_ROW;
    return rows__fatal(rows, "this looks like the output of %s; use --format %s for that, or "
                       "--format lines to import each line as a key", program, format);
}
