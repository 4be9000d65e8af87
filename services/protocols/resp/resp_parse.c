/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_parse.c: the parser of Redis requests.
 *
 *     *2\r\n$3\r\nGET\r\n$1\r\nk\r\n      an array of bulk strings, as client libraries send
 *     GET "k"\r\n                         an inline command, as a person types
 *
 * A declared length is checked against the limit when it arrives, and reserves no memory.
 */
#include "services/protocols/resp/resp_parse.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/hex.h"
#include "engine/text/json_fields.h"

enum { LENGTH_DIGITS_MAX = 18 };

struct input {
    const uint8_t *data;
    size_t size, at, max_size;
};

bool sdb__resp_parse_integer(sdb_slice text, int64_t *out_value)
{
    const uint8_t *digits = text.data;

    if (text.size > 1 && digits[digits[0] == '-'] == '0') return false;
    return sdb__fields_decode_integer(text.data, text.size, out_value);
}

bool sdb__resp_is_word(sdb_slice text, const char *word)
{
    const uint8_t *bytes = text.data;

    for (size_t i = 0; i < text.size; i++)
        if (!word[i] || ascii_to_lower(bytes[i]) != word[i]) return false;
    return !word[text.size];
}

static sdb_status too_large(size_t max_size)
{
    return FAIL(SDB_LIMIT, "request is larger than the limit of %zu bytes", max_size);
}

static inline sdb_status add_arg(struct resp_request *request, const void *data, size_t size)
{
    if (sdb__mem_reserve(request->allocator, &request->args, &request->capacity,
                         request->count + 1, sizeof *request->args) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a request");
    request->args[request->count++] = (sdb_slice){data, size};
    return SDB_OK;
}

/* Reads the digits and the CRLF that follow a type byte. */
static inline sdb_status read_length(struct input *in, const char *what, size_t *out_length)
{
    size_t start = in->at + 1, at = start, length = 0;
    const size_t end = start + LENGTH_DIGITS_MAX < in->size ? start + LENGTH_DIGITS_MAX : in->size;

    while (at < end && ascii_is_digit(in->data[at]))
        length = length * 10 + (size_t)(in->data[at++] - '0');
    if (at == in->size) return SDB_END;
    if (at == start || in->data[at] != '\r') return FAIL(SDB_INVALID, "invalid %s length", what);
    if (at + 1 == in->size) return SDB_END;
    if (in->data[at + 1] != '\n') return FAIL(SDB_INVALID, "invalid %s length", what);
    in->at = at + 2;
    *out_length = length;
    return SDB_OK;
}

static inline sdb_status read_bulk(struct input *in, sdb_slice *out_bulk)
{
    size_t length = 0;

    if (in->at == in->size) return SDB_END;
    if (in->data[in->at] != '$') {
        int got = ascii_is_print(in->data[in->at]) ? in->data[in->at] : '?';

        return FAIL(SDB_INVALID, "expected '$', got '%c'", got);
    }
    TRY(read_length(in, "bulk", &length));
    if (in->at + length + 2 > in->max_size) return too_large(in->max_size);
    if (in->at + length + 2 > in->size) return SDB_END;
    *out_bulk = (sdb_slice){in->data + in->at, length};
    in->at += length + 2;
    if (in->data[in->at - 2] != '\r' || in->data[in->at - 1] != '\n')
        return FAIL(SDB_INVALID, "bulk string does not end with CRLF");
    return SDB_OK;
}

/* Reads `count` bulk strings. With `request` NULL, it only checks them. */
static sdb_status read_bulks(struct input *in, size_t count, struct resp_progress *progress,
                             struct resp_request *request)
{
    for (; count > 0; count--) {
        size_t start = in->at;
        sdb_slice bulk = {NULL, 0};
        sdb_status status = read_bulk(in, &bulk);

        if (status == SDB_END) *progress = (struct resp_progress){start, count};
        if (status != SDB_OK) return status;
        if (request) TRY(add_arg(request, bulk.data, bulk.size));
    }
    return SDB_OK;
}

static sdb_status parse_array(struct resp_request *request, struct resp_progress *progress,
                              struct input *in)
{
    size_t count = 0;

    if (progress->args_left) {
        in->at = progress->offset;
        TRY(read_bulks(in, progress->args_left, progress, NULL));
        in->at = 0;
    }
    TRY(read_length(in, "multibulk", &count));
    if (count > RESP_ARGS_MAX)
        return FAIL(SDB_LIMIT, "request has more than %d arguments", RESP_ARGS_MAX);
    return read_bulks(in, count, progress, request);
}

/* Reads the escape that follows a backslash in double quotes. */
static uint8_t read_escape(struct input *line)
{
    static const char letters[] = "nrtba", bytes[] = "\n\r\t\b\a";
    const uint8_t *at = line->data + line->at;
    const char *letter = memchr(letters, at[0], sizeof letters - 1);

    if (at[0] == 'x' && line->size - line->at > 2 && hex_byte(at + 1) >= 0) {
        line->at += 3;
        return (uint8_t)hex_byte(at + 1);
    }
    line->at++;
    return letter ? (uint8_t)bytes[letter - letters] : at[0];
}

/* Appends one word to `words`, which has room for the whole line. */
static sdb_status read_word(struct input *line, struct buffer *words)
{
    uint8_t quote = 0;

    while (line->at < line->size) {
        uint8_t byte = line->data[line->at++];
        bool is_last = line->at == line->size;

        if (!quote && ascii_is_space(byte)) return SDB_OK;
        if (!quote && (byte == '"' || byte == '\'')) {
            quote = byte;
            continue;
        }
        if (quote && byte == quote) {
            if (is_last || ascii_is_space(line->data[line->at])) return SDB_OK;
            break;
        }
        if (byte == '\\' && !is_last && quote == '"') byte = read_escape(line);
        else if (byte == '\\' && !is_last && quote && line->data[line->at] == quote)
            byte = line->data[line->at++];
        words->data[words->size++] = byte;
    }
    return quote ? FAIL(SDB_INVALID, "unbalanced quotes in request") : SDB_OK;
}

static sdb_status parse_inline(struct resp_request *request, struct resp_progress *progress,
                               struct input *in)
{
    size_t max_size = in->max_size < RESP_INLINE_MAX ? in->max_size : RESP_INLINE_MAX;
    size_t size = in->size < max_size ? in->size : max_size;
    size_t checked = progress->offset < size ? progress->offset : size;
    const uint8_t *end = memchr(in->data + checked, '\n', size - checked);
    struct buffer *words = &request->words;
    struct input line = {.data = in->data};

    if (!end) {
        progress->offset = size;
        return size == max_size ? too_large(max_size) : SDB_END;
    }
    line.size = (size_t)(end - in->data);
    in->at = line.size + 1;
    words->size = 0;
    if (sdb__buffer_reserve(request->allocator, words, in->at) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a request");
    while (line.at < line.size) {
        size_t start = words->size;

        if (ascii_is_space(line.data[line.at])) {
            line.at++;
            continue;
        }
        TRY(read_word(&line, words));
        TRY(add_arg(request, words->data + start, words->size - start));
    }
    return SDB_OK;
}

sdb_status sdb__resp_parse(struct resp_request *request, struct resp_progress *progress,
                           const uint8_t *data, size_t size, size_t max_size)
{
    struct input in = {data, size, 0, max_size};

    request->count = 0;
    if (!size) return SDB_END;
    TRY(data[0] == '*' ? parse_array(request, progress, &in)
                       : parse_inline(request, progress, &in));
    *progress = (struct resp_progress){0};
    request->size = in.at;
    return SDB_OK;
}

void sdb__resp_request_done(struct resp_request *request)
{
    if (request->args) sdb__mem_free(request->allocator, request->args);
    sdb__buffer_done(request->allocator, &request->words);
    *request = (struct resp_request){.allocator = request->allocator};
}
