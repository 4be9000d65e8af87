/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_codecs.c: any bytes survive each codec, and readers of the same format agree on them. */
#include <stdlib.h>

#include "engine/text/base64.h"
#include "engine/text/json.h"
#include "engine/text/json_stream.h"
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

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *room = size ? malloc(3 * size + 5) : NULL;

    if (!room) return 0;
    check_round_trips(data, size, room);
    check_decoders(data, size, room);
    check_utf8(data, size);
    check_json(data, size);
    free(room);
    return 0;
}
