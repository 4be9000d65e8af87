/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_resp.c: a request parses the same whether it arrives at once or byte by byte. */
#include <stdlib.h>

#include "services/protocols/resp/import/redis_url.h"
#include "services/protocols/resp/resp_parse.h"

enum { MAX_SIZE = 2048, PATTERN_MAX = 64 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition) abort();
}

static void compare(const struct resp_request *a, const struct resp_request *b)
{
    require(a->count == b->count && a->size == b->size && a->size <= MAX_SIZE);
    for (size_t i = 0; i < a->count; i++)
        require(a->args[i].size == b->args[i].size &&
                !memcmp(a->args[i].data, b->args[i].data, a->args[i].size));
}

/* Both matchers agree, and every match of a pattern begins with its literal prefix. */
static void try_arguments(const struct resp_request *request)
{
    sdb_slice pattern, text, prefix;
    uint64_t steps;
    int64_t number;

    if (request->count < 2 || request->args[0].size > PATTERN_MAX) return;
    pattern = request->args[0];
    text = request->args[1];
    prefix = sdb__resp_glob_prefix(pattern);
    require(sdb__resp_glob_parallel(pattern, text) ==
            sdb__resp_glob_try(pattern, text, UINT64_MAX, &steps));
    if (sdb__resp_glob_matches(pattern, text))
        require(prefix.size <= text.size && !memcmp(prefix.data, text.data, prefix.size));
    if (sdb__resp_parse_integer(text, &number)) require(text.size <= 20);
}

static void try_url(const uint8_t *data, size_t size)
{
    char *text = strndup(size ? (const char *)data : "", size);
    struct redis_url url;

    if (text && sdb__redis_url_parse(text, &url) == SDB_OK)
        require(*url.parts.host && url.database >= -1 && url.user.size + url.password.size < size);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct resp_request whole = {.allocator = &sdb__mem_default}, pieces = whole;
    sdb_status status = SDB_OK;

    try_url(data, size);
    while (status == SDB_OK) {
        struct resp_progress progress = {0};
        sdb_status piecewise = SDB_END;

        status = sdb__resp_parse(&whole, &progress, data, size, MAX_SIZE);
        progress = (struct resp_progress){0};
        for (size_t part = 1; part <= size && piecewise == SDB_END; part++)
            piecewise = sdb__resp_parse(&pieces, &progress, data, part, MAX_SIZE);
        require(piecewise == status);
        if (status != SDB_OK) break;
        compare(&whole, &pieces);
        try_arguments(&whole);
        data += whole.size;
        size -= whole.size;
    }
    sdb__resp_request_done(&whole);
    sdb__resp_request_done(&pieces);
    return 0;
}
