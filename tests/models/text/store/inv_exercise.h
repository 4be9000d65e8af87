/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_exercise.h: using an index that may be damaged, for the fuzzer and the corruption test.
 *
 * An image is the content of a keyspace as one byte string. Each entry is: key size u8, value size
 * u16, key, value. A truncated entry ends the image.
 */
#ifndef SDB_TESTS_MODELS_TEXT_STORE_INV_EXERCISE_H
#define SDB_TESTS_MODELS_TEXT_STORE_INV_EXERCISE_H

#include "engine/base/mem.h"
#include "index/inverted/store/inv_index.h"

SDB_MUST_USE sdb_status image_load(sdb_db *db, sdb_keyspace *keyspace, const uint8_t *data,
                                   size_t size);
SDB_MUST_USE sdb_status image_append(struct buffer *image, sdb_slice key, sdb_slice value);

/*
 * Loads an image into a temporary keyspace, then checks, reads, rewrites and merges it. Aborts on
 * any error but SDB_CORRUPT. Returns true, and the checksum, if the check found it sound.
 */
bool image_exercise(sdb_db *db, struct inv_index index, const uint8_t *data, size_t size,
                    uint64_t *out_checksum);

#endif
