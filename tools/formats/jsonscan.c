/* SPDX-License-Identifier: Apache-2.0 */
/* jsonscan.c: checks whole JSON texts and walks objects, over engine/text/json_stream.h. */
#include "tools/formats/jsonscan.h"

#include <string.h>

#include "engine/text/json.h"
#include "engine/text/json_stream.h"
#include "engine/text/utf8.h"

struct scan {
    const char *begin, *end;
    struct json_error *error;
};

/* Records an error at p. Always NULL, so that a scanner can return it. */
static const char *wrong(const struct scan *scan, const char *p, const char *what)
{
    scan->error->at = (size_t)(p - scan->begin);
    scan->error->what = what;
    return NULL;
}

static const char *skip_space(const struct scan *scan, const char *p)
{
    while (p < scan->end && json_is_space(*p)) p++;
    return p;
}

/* Returns the end of the value that begins at p. */
static const char *skip_value(const struct scan *scan, const char *p)
{
    struct json_record record = {.members = NULL};
    const enum scan_result result = sdb__json_scan(p, scan->end, true, &record);
    const char *stop = p + record.size, *valid_end = p + utf8_valid_size(p, record.size);

    if (valid_end < stop) return wrong(scan, valid_end, "invalid UTF-8");
    if (result == SCAN_DONE) return stop;
    if (stop == scan->end) return wrong(scan, stop, "unexpected end of the text");
    return wrong(scan, record.token ? record.token : stop, record.problem);
}

/* Past a member's name and colon, to its value. */
static const char *skip_name(const struct scan *scan, const char *p, struct json_span *out_name)
{
    const char *start = p;

    if (p >= scan->end || *p != '"') return wrong(scan, p, "expected a member name");
    p = skip_value(scan, p);
    if (!p) return NULL;
    *out_name = (struct json_span){start, (size_t)(p - start)};
    p = skip_space(scan, p);
    if (p >= scan->end || *p != ':') return wrong(scan, p, "expected a colon");
    return skip_space(scan, p + 1);
}

bool json_check(const char *text, size_t size, struct json_error *out_error)
{
    struct scan scan = {text, text + size, out_error};
    const char *p = skip_value(&scan, skip_space(&scan, text));

    if (!p) return false;
    p = skip_space(&scan, p);
    if (p < scan.end) return wrong(&scan, p, "unexpected text after the value") != NULL;
    return true;
}

bool json_walk_begin(struct json_walk *walk, const char *text, size_t size,
                     struct json_error *out_error)
{
    struct scan scan = {text, text + size, out_error};
    const char *p = skip_space(&scan, text);

    if (p >= scan.end || *p != '{') return wrong(&scan, p, "expected an object") != NULL;
    walk->begin = text;
    walk->at = p + 1;
    walk->end = scan.end;
    walk->first = true;
    return true;
}

int json_walk_next(struct json_walk *walk, struct json_span *out_name, struct json_span *out_value,
                   struct json_error *out_error)
{
    struct scan scan = {walk->begin, walk->end, out_error};
    const char *p = skip_space(&scan, walk->at);
    const char *value, *after;

    if (p < scan.end && *p == '}') {
        p = skip_space(&scan, p + 1);
        if (p == scan.end) return 0;
        (void)wrong(&scan, p, "unexpected text after the object");
        return -1;
    }
    if (!walk->first) {
        if (p >= scan.end || *p != ',') {
            (void)wrong(&scan, p, "expected a comma or closing bracket");
            return -1;
        }
        p = skip_space(&scan, p + 1);
    }
    value = skip_name(&scan, p, out_name);
    if (!value) return -1;
    after = skip_value(&scan, value);
    if (!after) return -1;
    out_value->data = value;
    out_value->size = (size_t)(after - value);
    walk->at = after;
    walk->first = false;
    return 1;
}

static struct json json_of(struct json_span span)
{
    return (struct json){(const uint8_t *)span.data, (const uint8_t *)span.data + span.size};
}

void json_unquote(struct bytebuf *out, struct json_span string)
{
    if (!memchr(string.data, '\\', string.size)) {
        bytebuf_add(out, string.data + 1, string.size - 2);
    } else if (bytebuf_reserve(out, string.size - 2)) {
        out->size += sdb__json_unescape(json_of(string), (uint8_t *)out->data + out->size);
        out->data[out->size] = '\0';
    }
}

bool json_string_is(struct json_span string, const char *name)
{
    return sdb__json_is_key(json_of(string), name, strlen(name));
}

void json_plain_text(struct bytebuf *out, struct json_span value)
{
    if (value.size && value.data[0] == '"')
        json_unquote(out, value);
    else
        bytebuf_add(out, value.data, value.size);
}
