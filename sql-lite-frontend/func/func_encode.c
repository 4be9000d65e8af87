/* SPDX-License-Identifier: Apache-2.0 */
/* func_encode.c: text and bytes, written otherwise: as digits, as SQL, by their sound. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/base64.h"
#include "engine/text/hex.h"
#include "engine/text/utf8.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/expr/run_meter.h"

#define ARGS                                                                                       \
    const struct call *call, const struct value *const *args, unsigned count, struct value *out

static sdb_status alloc(const struct call *call, size_t size, uint8_t **out)
{
    if (size > SDB_VALUE_MAX) return FAIL(SDB_LIMIT, "string or blob too big; the limit is 2 GiB");
    *out = sdb__arena_alloc(call->arena, size);
    return *out ? SDB_OK : SDB_NOMEM;
}

/* ---- digits ------------------------------------------------------------------------------- */

static sdb_status f_hex(ARGS)
{
    struct value x;
    uint8_t *data = NULL;

    (void)count;
    TRY(sdb__value_to_text(call->arena, args[0], &x));
    if (x.type == VALUE_NULL) x = value_text("", 0);
    TRY(alloc(call, 2 * (size_t)x.size, &data));
    hex_encode_with(HEX_UPPER, x.data, x.size, data);
    *out = value_text(data, 2 * (size_t)x.size);
    return SDB_OK;
}

static bool is_format(const struct value *v, const char *name)
{
    return v->type == VALUE_TEXT && v->size == strlen(name) &&
           ascii_ncasecmp((const char *)v->data, name, v->size) == 0;
}

/* As in PostgreSQL, a line feed follows each full line of base64. */
static sdb_status f_encode(ARGS)
{
    enum { LINE_BYTES = 57 };
    struct value x;
    uint8_t *data = NULL;
    size_t size = 0;

    (void)count;
    TRY(sdb__value_to_text(call->arena, args[0], &x));
    if (x.type == VALUE_NULL || args[1]->type == VALUE_NULL) return SDB_OK;
    if (is_format(args[1], "hex")) {
        size = 2 * (size_t)x.size;
        TRY(alloc(call, size, &data));
        hex_encode_with(HEX_LOWER, x.data, x.size, data);
    } else if (is_format(args[1], "base64")) {
        TRY(alloc(call, BASE64_LENGTH((size_t)x.size) + x.size / LINE_BYTES + 1, &data));
        for (size_t at = 0; at < x.size; at += LINE_BYTES) {
            const size_t part = x.size - at < LINE_BYTES ? x.size - at : LINE_BYTES;

            size += sdb__base64_write(x.data + at, part, (char *)data + size);
            if (part == LINE_BYTES) data[size++] = '\n';
        }
    } else {
        return FAIL(SDB_INVALID, "encode(): the format must be 'hex' or 'base64'");
    }
    *out = value_text(data, size);
    return SDB_OK;
}

/* Nothing, if it is no hexadecimal. Between bytes may stand what the second argument has. */
static sdb_status f_unhex(ARGS)
{
    struct value x, blanks = value_text("", 0);
    struct work_meter meter = run_meter(call->run);
    uint8_t *data = NULL;
    size_t size = 0;

    TRY(sdb__value_to_text(call->arena, args[0], &x));
    if (count > 1) TRY(sdb__value_to_text(call->arena, args[1], &blanks));
    if (x.type == VALUE_NULL || blanks.type == VALUE_NULL) return SDB_OK;
    x = text_to_nul(x);
    TRY(alloc(call, x.size / 2 + 1, &data));
    for (uint32_t i = 0; i < x.size;) {
        int high = ascii_hex_value(x.data[i]);
        int low = i + 1 < x.size ? ascii_hex_value(x.data[i + 1]) : -1;
        size_t wide = 1;

        if (high >= 0) {
            if (low < 0) return SDB_OK;
            data[size++] = (uint8_t)(high << 4 | low);
            i += 2;
            continue;
        }
        while (i + wide < x.size && (x.data[i + wide] & 0xc0) == 0x80) wide++;
        if (!blanks.size || !memmem(blanks.data, blanks.size, x.data + i, wide)) return SDB_OK;
        i += (uint32_t)wide;
        TRY(work_spend(&meter, blanks.size));
    }
    *out = value_blob(data, size);
    return SDB_OK;
}

/* ---- SQL ---------------------------------------------------------------------------------- */

static sdb_status f_quote(ARGS)
{
    size_t size = 0;
    struct value x;
    uint8_t *data = NULL;

    x = *args[0];
    if (x.type == VALUE_NULL) {
        *out = value_text("NULL", 4);
        return SDB_OK;
    }
    if (x.type == VALUE_BLOB) TRY(f_hex(call, args, count, &x));
    if (x.type == VALUE_REAL && isinf(x.r)) {
        *out = x.r > 0 ? value_text("9.0e+999", 8) : value_text("-9.0e+999", 9);
        return SDB_OK;
    }
    if (value_is_number(&x)) return sdb__value_to_text(call->arena, &x, out);
    TRY(alloc(call, 2 * (size_t)x.size + 3, &data));
    if (args[0]->type == VALUE_BLOB) data[size++] = 'X';
    data[size++] = '\'';
    for (uint32_t i = 0; i < x.size && x.data[i]; i++) {
        data[size++] = x.data[i];
        if (x.data[i] == '\'') data[size++] = '\'';
    }
    data[size++] = '\'';
    *out = value_text(data, size);
    return SDB_OK;
}

/* How an escape of unistr() begins, and how many digits it has. \\1234 is one, too. */
static const struct {
    const char *mark;
    unsigned digits;
} escapes[] = {{"u", 4}, {"U", 8}, {"+", 6}, {"", 4}};

/* The character that is written behind a backslash; its size, or 0: none is. */
static size_t read_escape(const uint8_t *at, const uint8_t *end, uint32_t *out)
{
    for (size_t i = 0; i < sizeof escapes / sizeof *escapes; i++) {
        size_t mark = strlen(escapes[i].mark), size = mark + escapes[i].digits;

        if ((size_t)(end - at) < size || memcmp(at, escapes[i].mark, mark) != 0) continue;
        *out = 0;
        for (size_t k = mark; k < size; k++) {
            int digit = ascii_hex_value(at[k]);

            if (digit < 0) return 0;
            *out = *out << 4 | (uint32_t)digit;
        }
        return size;
    }
    return 0;
}

static sdb_status f_unistr(ARGS)
{
    const uint8_t *at, *end;
    uint8_t *data = NULL;
    size_t size = 0, taken;
    struct value x;
    uint32_t code;

    (void)count;
    TRY(sdb__value_to_text(call->arena, args[0], &x));
    if (x.type == VALUE_NULL) return SDB_OK;
    TRY(alloc(call, x.size + 1, &data));
    for (at = x.data, end = at + x.size; at < end;) {
        if (*at != '\\' || (end - at > 1 && at[1] == '\\')) {
            data[size++] = *at;
            at += *at == '\\' ? 2 : 1;
            continue;
        }
        taken = read_escape(++at, end, &code);
        if (!taken) return FAIL(SDB_INVALID, "invalid Unicode escape");
        size += utf8_put(data + size, code > 0x10ffff ? 0xfffd : code);
        at += taken;
    }
    *out = value_text(data, size);
    return SDB_OK;
}

/* quote(), with control characters as unistr() reads them. */
static sdb_status f_unistr_quote(ARGS)
{
    struct grown g = {0};
    char escape[8];
    bool any = false;
    struct value quoted;

    TRY(f_quote(call, args, count, &quoted));
    for (uint32_t i = 0; args[0]->type == VALUE_TEXT && i < quoted.size; i++)
        any = any || quoted.data[i] < 0x20;
    *out = quoted;
    if (!any) return SDB_OK;
    TRY(sdb__grown_add(call, &g, "unistr(", 7));
    for (uint32_t i = 0; i < quoted.size; i++) {
        uint8_t c = quoted.data[i];
        int size = c == '\\' ? 2 : 1;

        if (c < 0x20) size = snprintf(escape, sizeof escape, "\\u%04x", c);
        TRY(sdb__grown_add(call, &g,
                           c < 0x20    ? escape
                           : c == '\\' ? "\\\\"
                                       : (char *)&c,
                           (size_t)size));
    }
    TRY(sdb__grown_add(call, &g, ")", 1));
    *out = value_text(g.data, g.size);
    return SDB_OK;
}

/* ---- sound -------------------------------------------------------------------------------- */

/* A letter, and three digits for the sounds behind it. */
static sdb_status f_soundex(ARGS)
{
    static const char sounds[] = "01230120022455012623010202"; /* of a to z */
    char *code = sdb__arena_alloc(call->arena, 5);
    size_t size = 0;
    struct value x;
    char last = 0;

    (void)count;
    if (!code) return SDB_NOMEM;
    memcpy(code, "?000", 5);
    TRY(sdb__value_to_text(call->arena, args[0], &x));
    x = text_to_nul(x);
    for (uint32_t i = 0; x.type != VALUE_NULL && i < x.size && size < 4; i++) {
        char letter = (char)(x.data[i] | 0x20), sound;

        if (letter < 'a' || letter > 'z' || x.data[i] >= 0x80) {
            if (size) last = 0;
            continue;
        }
        sound = sounds[letter - 'a'];
        if (!size)
            code[size++] = (char)(letter - 0x20);
        else if (sound != '0' && sound != last)
            code[size++] = sound;
        last = sound;
    }
    *out = value_text(code, 4);
    return SDB_OK;
}

const struct function sdb__functions_encode[] = {
    {.name = "encode", 2, 2, PURE, f_encode},
    {.name = "hex", 1, 1, PURE, f_hex},
    {.name = "quote", 1, 1, PURE, f_quote},
    {.name = "soundex", 1, 1, PURE, f_soundex},
    {.name = "unhex", 1, 2, PURE, f_unhex},
    {.name = "unistr", 1, 1, PURE, f_unistr},
    {.name = "unistr_quote", 1, 1, PURE, f_unistr_quote},
    {.name = NULL},
};
