/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_uses.c: any bytes as the stored uses of an on-demand view. */
#include <stdlib.h>

#include "sql-lite-frontend/exec/use_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const sdb_status status = sdb__use_record_check(NULL, "v", (sdb_slice){data, size});

    if (status != SDB_OK && status != SDB_CORRUPT) abort();
    return 0;
}
