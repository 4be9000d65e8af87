/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_codecs.c: any bytes survive each codec, and readers of the same format agree on them. */
#include <stdlib.h>
#include <sdb/import.h>

#include "engine/text/base64.h"
#include "engine/text/json_paths.h"
#include "engine/text/json_stream.h"
#include "engine/text/json_walk.h"
#include "engine/text/percent.h"
#include "engine/text/utf8.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void must(bool holds)
{
    if (!holds) abort();
}

static void check_round_trips(const uint8_t *data, size_t size, char *text)
{
    size_t count = sdb__base64_write(data, size, text);

    must(sdb__base64_read(text, count, BASE64_STANDARD | BASE64_PADDING, text, &count));
    must(count == size && memcmp(text, data, size) == 0);
    count = sdb__percent_encode(data, size, PERCENT_UNRESERVED, text);
    must(sdb__percent_decode(text, count, true, text, &count));
    must(count == size && memcmp(text, data, size) == 0);
    hex_encode(data, size, text);
    must(hex_decode(text, SIZE_MAX, text) == size && memcmp(text, data, size) == 0);
}

static void check_decoders(const uint8_t *data, size_t size, char *room)
{
    size_t count = 0;

    for (unsigned flags = 0; flags < 16; flags++)
        if (sdb__base64_read(data, size, flags, room, &count)) must(count <= size * 3 / 4);
    if (sdb__base64_read(data, size, BASE64_URL | BASE64_CANONICAL, room, &count)) {
        must(sdb__base64_write_url(room, count, room + size) == size);
        must(memcmp(room + size, data, size) == 0);
    }
    if (sdb__percent_decode((const char *)data, size, false, room, &count)) must(count <= size);
    count = hex_decode(data, size, room);
    hex_encode(room, count, room + size);
    must(ascii_ncasecmp(room + size, (const char *)data, 2 * count) == 0);
}

static void check_utf8(const uint8_t *data, size_t size)
{
    struct utf8_checker checker = {0};
    const bool is_valid = utf8_check(&checker, data, size / 2) &&
                          utf8_check(&checker, data + size / 2, size - size / 2);
    size_t at = 0, length;
    uint32_t code = 0;
    uint8_t again[4];

    for (; (length = utf8_decode(data + at, size - at, &code)) != 0; at += length)
        must(utf8_put(again, code) == length && memcmp(again, data + at, length) == 0);
    must(at == utf8_valid_size(data, size) && (at == size) == (is_valid && !checker.missing));
}

static void check_json(const uint8_t *data, size_t size)
{
    const char *text = (const char *)data;
    const uint8_t *at = data;
    struct json_record record = {.members = NULL};
    const enum scan_result result = sdb__json_scan(text, text + size, true, &record);
    struct json value;
    const bool is_valid = sdb__json_read(&at, data + size, &value);

    if (result == SCAN_BAD && is_valid) must(strcmp(record.problem, "unpaired surrogate") == 0);
    if (result != SCAN_DONE) return;
    must(is_valid && at == data + record.size);
    must(sdb__json_scan(text, text + record.size / 2, false, &record) == SCAN_MORE);
}

static bool is_same_cell(struct text_cell a, struct text_cell b)
{
    return a.text == b.text && a.size == b.size && a.kind == b.kind && a.is_escaped == b.is_escaped;
}

/* After a blank, the state machine reads what the scanner of json.c would have accepted. */
static void check_json_members(const uint8_t *data, size_t size, char *text)
{
    static struct json_member members[2][SDB_IMPORT_COLUMNS_MAX];
    struct json_record a = {.members = members[0]}, b = {.members = members[1]};
    enum scan_result result;

    *text = ' ';
    memcpy(text + 1, data, size);
    result = sdb__json_scan(text + 1, text + 1 + size, true, &a);
    must(sdb__json_scan(text, text + 1 + size, true, &b) == result);
    must(a.size + 1 == b.size && a.lines == b.lines && a.count == b.count);
    for (unsigned i = 0; result == SCAN_DONE && i < a.count; i++)
        must(is_same_cell(a.members[i].key, b.members[i].key) &&
             is_same_cell(a.members[i].value, b.members[i].value));
}

/* Follows a path through a valid document, one step at a time. */
static struct json follow_path(struct json value, const char *path)
{
    const char *const end = path + strlen(path);
    struct json_step step;

    for (path++; value.from && sdb__json_step(&path, end, &step);) {
        struct json_steps steps = {.of = value}, all = steps;
        const bool fits = *value.from == (step.name ? '{' : '[');
        int64_t index = step.number;

        while (fits && step.number < 0 && sdb__json_next(&all)) index++;
        for (value.from = NULL; fits && !value.from && sdb__json_next(&steps);)
            if (step.name ? sdb__json_is_key(steps.key, step.name, step.size) : !index--)
                value = steps.value;
    }
    return value;
}

static void check_json_paths(const uint8_t *data, size_t size, uint8_t *room)
{
    static const char *const paths[] = {"$", "$.a", "$.b.a", "$.a[1]", "$.a[#-1]", "$[0].a",
                                        "$[#-2][0]"};
    enum { PATHS = sizeof paths / sizeof *paths };
    struct arena arena = {.allocator = &sdb__mem_default};
    struct json_span spans[2 * PATHS];
    struct json_paths trie = {0};
    unsigned numbers[PATHS];
    struct json whole, compact;
    const bool is_valid = sdb__json_whole(data, size, &whole);
    bool has_blanks = false;

    for (size_t i = 0; i < PATHS; i++)
        must(sdb__json_paths_add(&trie, &arena, paths[i], strlen(paths[i]), &numbers[i]) == SDB_OK);
    must(sdb__json_paths_find(&trie, data, (uint32_t)size, spans, &has_blanks) == is_valid);
    sdb__arena_done(&arena);
    if (!is_valid) return;
    for (size_t i = 0; i < PATHS; i++) {
        const struct json value = follow_path(whole, paths[i]);
        const struct json_span span = spans[numbers[i]];

        must(value.from ? value.from == data + span.offset && value.to == value.from + span.size
                        : !span.size);
    }
    must(sdb__json_whole(room, sdb__json_minify(whole, room), &compact));
    must(has_blanks || compact.to - compact.from == whole.to - whole.from);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *room = size ? malloc(3 * size + 5) : NULL;

    if (!room) return 0;
    check_round_trips(data, size, room);
    check_decoders(data, size, room);
    check_utf8(data, size);
    check_json(data, size);
    check_json_members(data, size, room);
    check_json_paths(data, size, (uint8_t *)room);
    free(room);
    return 0;
}
