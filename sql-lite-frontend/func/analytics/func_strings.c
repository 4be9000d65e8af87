/* SPDX-License-Identifier: Apache-2.0 */
/* func_strings.c: text functions. Positions and lengths count code points. */
#include "engine/base/md.h"
#include "engine/base/sha256.h"
#include "engine/text/hex.h"
#include "engine/text/utf8.h"
#include "sql-lite-frontend/func/analytics/analytics.h"

static int64_t char_count(struct value text)
{
    int64_t count = 0;

    for (size_t at = 0; at < text.size; at = text_next_char(text, at)) count++;
    return count;
}

/* The size of the first `count` characters. */
static size_t char_offset(struct value text, int64_t count)
{
    size_t at = 0;

    for (; count > 0 && at < text.size; count--) at = text_next_char(text, at);
    return at;
}

static struct value text_between(struct value text, size_t start, size_t end)
{
    assert(start <= end && end <= text.size);
    return value_text(text.data + start, end - start);
}

/* Returns SIZE_MAX if `part` does not occur at or after `start`. */
static size_t text_search(struct value text, size_t start, struct value part)
{
    const uint8_t *found = memmem(text.data + start, text.size - start, part.data, part.size);

    return found ? (size_t)(found - text.data) : SIZE_MAX;
}

static sdb_status new_text(const struct call *call, uint64_t size, uint8_t **out_data,
                           struct value *out)
{
    TRY(run_judge_size(call->run, size));
    *out_data = sdb__arena_alloc(call->arena, (size_t)size + 1);
    if (!*out_data) return SDB_NOMEM;
    *out = value_text(*out_data, (size_t)size);
    return SDB_OK;
}

/* ---- parts -------------------------------------------------------------------------------- */

static sdb_status string_end(SCALAR_PARAMS, bool is_left)
{
    struct value text;
    int64_t n;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 1, &text));
    TRY(sdb__arg_integer(call, args[1], &n));
    if (n < 0) n += char_count(text);
    if (n < 0) n = 0;
    *out = is_left ? text_between(text, 0, char_offset(text, n))
                   : text_between(text, char_offset(text, char_count(text) - n), text.size);
    return SDB_OK;
}

static sdb_status string_left(SCALAR_PARAMS) { return string_end(call, args, count, out, true); }
static sdb_status string_right(SCALAR_PARAMS) { return string_end(call, args, count, out, false); }

/* The end of the field that begins at `start`. Without a separator, each character is a field. */
static size_t field_end(struct value text, size_t start, struct value separator)
{
    size_t end;

    if (start == text.size) return start;
    end = separator.size ? text_search(text, start, separator) : text_next_char(text, start);
    return end == SIZE_MAX ? text.size : end;
}

static sdb_status string_split_part(SCALAR_PARAMS)
{
    struct value texts[2];
    size_t end;
    int64_t n;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 2, texts));
    TRY(sdb__arg_integer(call, args[2], &n));
    if (n < 0) {
        n += 2; /* -1 is the first field, plus one for each separator */
        for (size_t at = 0; (end = field_end(texts[0], at, texts[1])) < texts[0].size; n++)
            at = end + texts[1].size;
    }
    *out = value_text("", 0);
    for (size_t at = 0; n > 0; n--, at = end + texts[1].size) {
        end = field_end(texts[0], at, texts[1]);
        if (n == 1) *out = text_between(texts[0], at, end);
        if (end == texts[0].size) break;
    }
    return SDB_OK;
}

/* ---- searching ---------------------------------------------------------------------------- */

static sdb_status string_affix(SCALAR_PARAMS, bool at_end)
{
    struct value t[2];

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 2, t));
    if (at_end && t[1].size <= t[0].size) t[0].data += t[0].size - t[1].size;
    *out = value_int(t[1].size <= t[0].size && memcmp(t[0].data, t[1].data, t[1].size) == 0);
    return SDB_OK;
}

static sdb_status has_prefix(SCALAR_PARAMS) { return string_affix(call, args, count, out, false); }
static sdb_status has_suffix(SCALAR_PARAMS) { return string_affix(call, args, count, out, true); }

static sdb_status string_position(SCALAR_PARAMS)
{
    struct value texts[2];
    size_t at;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 2, texts));
    at = text_search(texts[0], 0, texts[1]);
    *out = value_int(at == SIZE_MAX ? 0 : 1 + char_count(text_between(texts[0], 0, at)));
    return SDB_OK;
}

static sdb_status string_contains(SCALAR_PARAMS)
{
    struct value texts[2];

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 2, texts));
    *out = value_int(text_search(texts[0], 0, texts[1]) != SIZE_MAX);
    return SDB_OK;
}

/* ---- building ----------------------------------------------------------------------------- */

static void fill_repeating(uint8_t *to, size_t size, struct value unit)
{
    size_t done = size < unit.size ? size : unit.size;

    assert(unit.size || !size);
    memcpy(to, unit.data, done);
    for (; done < size; done *= 2) memcpy(to + done, to, size - done < done ? size - done : done);
}

static sdb_status string_pad(SCALAR_PARAMS, bool is_left)
{
    struct value text, fill = value_text(" ", 1);
    int64_t width, missing, fill_chars;
    uint64_t size;
    uint8_t *data;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 1, &text));
    TRY(sdb__arg_integer(call, args[1], &width));
    if (count > 2) TRY(sdb__args_texts(call, args + 2, 1, &fill));
    *out = text_between(text, 0, char_offset(text, width));
    missing = width - char_count(*out);
    fill_chars = char_count(fill);
    if (missing <= 0 || !fill_chars) return SDB_OK;
    TRY(run_judge_size(call->run, (uint64_t)missing));
    size = (uint64_t)(missing / fill_chars) * fill.size + char_offset(fill, missing % fill_chars);
    TRY(new_text(call, size + text.size, &data, out));
    fill_repeating(is_left ? data : data + text.size, (size_t)size, fill);
    memcpy(is_left ? data + size : data, text.data, text.size);
    return SDB_OK;
}

static sdb_status string_lpad(SCALAR_PARAMS) { return string_pad(call, args, count, out, true); }
static sdb_status string_rpad(SCALAR_PARAMS) { return string_pad(call, args, count, out, false); }

static sdb_status string_repeat(SCALAR_PARAMS)
{
    struct value text;
    int64_t times;
    uint8_t *data;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 1, &text));
    TRY(sdb__arg_integer(call, args[1], &times));
    if (times < 0 || !text.size) times = 0;
    TRY(run_judge_size(call->run, (uint64_t)times));
    TRY(new_text(call, (uint64_t)times * text.size, &data, out));
    fill_repeating(data, out->size, text);
    return SDB_OK;
}

static sdb_status string_reverse(SCALAR_PARAMS)
{
    struct value text;
    uint8_t *data;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 1, &text));
    TRY(new_text(call, text.size, &data, out));
    for (size_t at = 0, end; at < text.size; at = end) {
        end = text_next_char(text, at);
        memcpy(data + text.size - end, text.data + at, end - at);
    }
    return SDB_OK;
}

/* translate(text, from, to) */
static sdb_status string_translate(SCALAR_PARAMS)
{
    struct grown result = {0};
    struct value t[3];

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 3, t));
    for (size_t at = 0, n = 1; at < t[0].size; at = text_next_char(t[0], at), n++) {
        struct value c = text_between(t[0], at, text_next_char(t[0], at));
        const size_t found = text_search(t[1], 0, c);

        if (found != SIZE_MAX) {
            const int64_t index = char_count(text_between(t[1], 0, found));

            c = text_between(t[2], char_offset(t[2], index), char_offset(t[2], index + 1));
        }
        TRY(sdb__grown_add(call, &result, c.data, c.size));
        if (n % ROWS == 0) TRY(sdb__call_poll(call));
    }
    *out = grown_as_text(&result);
    return SDB_OK;
}

/* ---- lengths, codes and digests ----------------------------------------------------------- */

static sdb_status string_bytes(SCALAR_PARAMS)
{
    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 1, out));
    *out = value_int(out->size);
    return SDB_OK;
}

static sdb_status string_chars(SCALAR_PARAMS)
{
    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 1, out));
    *out = value_int(char_count(*out));
    return SDB_OK;
}

static sdb_status string_ascii(SCALAR_PARAMS)
{
    uint32_t code = 0;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 1, out));
    if (out->size && !utf8_decode(out->data, out->size, &code)) code = 0xfffd;
    *out = value_int(code);
    return SDB_OK;
}

static sdb_status string_chr(SCALAR_PARAMS)
{
    uint8_t bytes[4];
    int64_t code;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__arg_integer(call, args[0], &code));
    if (code < 0 || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
        return FAIL_CALL(call, "%lld is not a Unicode character", (long long)code);
    *out = value_text(bytes, utf8_put(bytes, (uint32_t)code));
    return sdb__value_keep(call->arena, out);
}

static sdb_status hex_digest(SCALAR_PARAMS, size_t size)
{
    uint8_t digest[SHA256_SIZE], *data;
    struct value text;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 1, &text));
    (size == MD5_SIZE ? sdb__md5 : sdb__sha256)(text.data, text.size, "", 0, digest);
    TRY(new_text(call, 2 * size, &data, out));
    (void)hex_encode_with(HEX_LOWER, digest, size, data);
    return SDB_OK;
}

static sdb_status hex_md5(SCALAR_PARAMS) { return hex_digest(call, args, count, out, MD5_SIZE); }

static sdb_status hex_sha256(SCALAR_PARAMS)
{
    return hex_digest(call, args, count, out, SHA256_SIZE);
}

const struct function sdb__functions_strings[] = {
    {PURE_SCALAR("ascii", 1, 1, string_ascii, STRICT_INTEGER)},
    {PURE_SCALAR("char_length", 1, 1, string_chars, STRICT_INTEGER)},
    {PURE_SCALAR("character_length", 1, 1, string_chars, STRICT_INTEGER)},
    {PURE_SCALAR("chr", 1, 1, string_chr, STRICT_TEXT)},
    {PURE_SCALAR("contains", 2, 2, string_contains, STRICT_BOOLEAN)},
    {PURE_SCALAR("ends_with", 2, 2, has_suffix, STRICT_BOOLEAN)},
    {PURE_SCALAR("left", 2, 2, string_left, STRICT_TEXT)},
    {PURE_SCALAR("lpad", 2, 3, string_lpad, STRICT_TEXT)},
    {PURE_SCALAR("md5", 1, 1, hex_md5, STRICT_TEXT)},
    {PURE_SCALAR("repeat", 2, 2, string_repeat, STRICT_TEXT)},
    {PURE_SCALAR("reverse", 1, 1, string_reverse, STRICT_TEXT)},
    {PURE_SCALAR("right", 2, 2, string_right, STRICT_TEXT)},
    {PURE_SCALAR("rpad", 2, 3, string_rpad, STRICT_TEXT)},
    {PURE_SCALAR("sha256", 1, 1, hex_sha256, STRICT_TEXT)},
    {PURE_SCALAR("split_part", 3, 3, string_split_part, STRICT_TEXT)},
    {PURE_SCALAR("starts_with", 2, 2, has_prefix, STRICT_BOOLEAN)},
    {PURE_SCALAR("strlen", 1, 1, string_bytes, STRICT_INTEGER)},
    {PURE_SCALAR("strpos", 2, 2, string_position, STRICT_INTEGER)},
    {PURE_SCALAR("translate", 3, 3, string_translate, STRICT_TEXT)},
    {.name = NULL},
};
