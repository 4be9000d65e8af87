/* SPDX-License-Identifier: Apache-2.0 */
/* The first line is a base URL, and the rest is resolved against it. */
#include <stdlib.h>
#include <string.h>

#include "engine/net/web_url.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A result must be safe in a header, and parse to itself. */
static bool parse(const void *text, size_t size, const struct web_url *base, struct web_url *url)
{
    struct web_url again;

    if (sdb__web_url_parse(text, size, base, url) != SDB_OK) return false;
    for (size_t i = 0; i < url->size; i++)
        if (url->text[i] <= ' ' || url->text[i] > '~') abort();
    if (sdb__web_url_parse(url->text, url->size, NULL, &again) != SDB_OK ||
        memcmp(url, &again, offsetof(struct web_url, text) + url->size + 1) != 0)
        abort();
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *newline = size ? memchr(data, '\n', size) : NULL;
    const size_t first = newline ? (size_t)(newline - data) : size;
    struct web_url base, url;

    if (parse(data, first, NULL, &base)) (void)parse(data + first, size - first, &base, &url);
    return 0;
}
