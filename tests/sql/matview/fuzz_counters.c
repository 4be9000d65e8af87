/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_counters.c: any bytes as the stored counters of a materialized view. */
#include <stdlib.h>

#include "sql-lite-frontend/dml/matview/matview_counters.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_results(sdb_slice vector, enum state_kind kind)
{
    struct arena arena = {.allocator = &sdb__mem_default};

    for (unsigned result = 0; result < STATE_RESULTS; result++) {
        struct value value;

        if (sdb__counters_result(&arena, vector, kind, 0, result, &value) != SDB_OK &&
            !*sdb_errmsg())
            abort();
    }
    sdb__arena_done(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const sdb_slice vector = {data, size};
    struct buffer sum = {0};

    if (!sdb__counters_are_valid(vector)) return 0;
    if (sdb__counters_add(&sdb__mem_default, &sum, vector, vector) != SDB_OK ||
        !sdb__counters_are_valid(matview_slice(&sum)))
        abort();
    sdb__buffer_done(&sdb__mem_default, &sum);
    read_results(vector, STATE_COUNT);
    read_results(vector, STATE_SUM);
    read_results(vector, STATE_DECIMAL);
    return 0;
}
