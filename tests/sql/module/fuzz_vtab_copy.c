/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_vtab_copy.c: any text is safe as the definition of a virtual table that is to be copied. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/vtab_copy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup(size ? (const char *)data : "", size);
    struct vtab_copy copy = {.schema = "main", .name = "t", .from_sqlite = size & 1,
                             .to_sqlite = size & 2};

    if (!text) return 0;
    if (vtab_is_definition(text) && vtab_is_method_index(text)) abort();
    if (vtab_copy_init(&copy, text)) {
        const bool copies_rows = copy.kind >= VTAB_RTREE && !copy.cannot_copy_rows;

        if (copies_rows != (copy.rows.select && copy.rows.into)) abort();
        if (vtab_shadow_of(&copy, "t") != SHADOW_NONE) abort();
        (void)vtab_shadow_of(&copy, text);
    }
    vtab_copy_done(&copy);
    free(text);
    return 0;
}
