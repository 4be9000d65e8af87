/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_rados.c: the input as a rados:// URL, and as a header object with a correct checksum. */
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/remote/rados/rados_format.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* What is accepted must be accepted again after it has been written. */
static void parse_header(uint8_t *header, size_t size)
{
    struct rados_head head, again;

    if (size >= 8) put_u64(header + size - 8, sdb__digest(header, size - 8, 0));
    if (sdb__rados_get_head(header, size, &head) != SDB_OK) return;
    for (size_t i = 0; i < head.entry_count; i++) {
        const struct rados_entry entry = sdb__rados_get_entry(header, i);

        sdb__rados_put_entry(header, i, &entry);
    }
    sdb__rados_put_head(header, &head);
    if (sdb__rados_get_head(header, size, &again) != SDB_OK || again.epoch != head.epoch) abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *copy = calloc(size + 1, 1);
    struct rados_url url;

    if (size) memcpy(copy, data, size);
    if (sdb__rados_parse_url(copy, &url) == SDB_OK &&
        (strncmp(copy, url.base, strlen(url.base)) != 0 || strpbrk(url.name, ":/?") ||
         !url.lease_s || !url.timeout_s))
        abort();
    parse_header((uint8_t *)copy, size);
    free(copy);
    return 0;
}
