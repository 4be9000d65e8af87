/* SPDX-License-Identifier: Apache-2.0 */
/* rows_text.c: what the readers of text dumps share (rows_text.h). */
#include "tools/formats/rows_text.h"

#include <stdarg.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/formats/tabular/text_input.h"
#include "tools/common/encode.h"

bool rows__line_is_complete(const struct rows *rows)
{
    return rows->input->data[rows->input->at - 1] == '\n';
}

bool rows__line_had_cr(const struct rows *rows)
{
    return ((const char *)rows->line.data)[rows->line.size] == '\r';
}

bool rows__has_bom(const struct rows *rows)
{
    return rows->input->decoder.has_bom;
}

enum rows_answer rows__decode_hex(struct rows *rows, struct bytebuf *out, sdb_slice digits)
{
    bytebuf_clear(out);
    if (!encode_from_hex(out, digits.data, digits.size))
        return rows__fatal(rows, "expected pairs of hexadecimal digits");
    return out->failed ? rows__fatal(rows, "out of memory") : ROWS_ROW;
}

enum rows_answer rows__check_order(struct rows *rows, sdb_slice key, const char *cause)
{
    struct bytebuf *last = &rows->text.last_key;

    /* rows_next reports a key that is too long. */
    if (rows->config.text.key_order == KEY_ORDER_BYTEWISE || key.size > SDB_KEY_MAX)
        return ROWS_ROW;
    if (last->data && compare_bytes(last->data, last->size, key.data, key.size) >= 0)
        return rows__fatal(rows, "the entries are not in bytewise order, so %s; to accept that a "
                           "keyspace sorts them differently, add --key-order bytewise", cause);
    bytebuf_clear(last);
    bytebuf_add(last, key.data, key.size);
    return last->failed ? rows__fatal(rows, "out of memory") : ROWS_ROW;
}

void rows__warn(const struct rows *rows, const char *format, ...)
{
    const sdb_import_options *options = &rows->config.options;
    va_list arguments;
    char text[1024];
    int size;

    if (!options->notice || rows->is_rewound) return;
    size = snprintf(text, sizeof text, "%.200s: ", options->name);
    va_start(arguments, format);
    (void)vsnprintf(text + size, sizeof text - (size_t)size, format, arguments);
    va_end(arguments);
    options->notice(options->context, SDB_NOTICE_WARNING, text);
}

bool rows_input_is_mdb(sdb_input *input)
{
    enum { SAMPLE_BYTES = 64, SAMPLE_LINES = 2 };
    static const char version[] = "VERSION=3";
    sdb_slice text;

    if (sdb__input_sample(input, SAMPLE_BYTES, SAMPLE_LINES) != SDB_OK || !input->data)
        return false;
    text = (sdb_slice){input->data + input->at, input->end - input->at};
    if (!slice_starts_with(text, version)) return false;
    text = slice_after(text, strlen(version));
    if (slice_starts_with(text, "\r")) text = slice_after(text, 1);
    return slice_starts_with(text, "\nformat=bytevalue") ||
           slice_starts_with(text, "\nformat=print");
}
