/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_text_segment.c: any bytes as the stored keys and values of an inverted index.
 *
 * The first byte is the level of detail. The rest is an image (inv_exercise.h) of three columns.
 */
#include <stdlib.h>

#include "tests/models/text/store/inv_exercise.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sdb_options options = SDB_OPTIONS_INIT;
    uint64_t checksum;
    sdb_db *db;

    if (size == 0) return 0;
    options.flags = SDB_OPEN_NO_THREADS;
    options.cache_bytes = (uint64_t)16 << 20;
    if (sdb_open(":memory:", &options, &db) != SDB_OK) abort();
    (void)image_exercise(db, (struct inv_index){NULL, 3, (enum inv_detail)(data[0] % 3)}, data + 1,
                         size - 1, &checksum);
    if (sdb_close(db) != SDB_OK) abort();
    return 0;
}
