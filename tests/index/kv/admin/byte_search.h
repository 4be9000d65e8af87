/* SPDX-License-Identifier: Apache-2.0 */
/* byte_search.h: looks for bytes in all files of a folder and its sub-folders. */
#ifndef SDB_TESTS_KV_ADMIN_BYTE_SEARCH_H
#define SDB_TESTS_KV_ADMIN_BYTE_SEARCH_H

#include "tests/index/kv/kv_fixture.h"

enum { MARKER_SIZE = 16 };

/* Random letters, which no compression shortens. The same number gives the same marker. */
void make_marker(unsigned number, char out[MARKER_SIZE + 1]);

/* Reads the files. Later searches look at this copy. */
void read_folder(const struct kv_folder *folder);
bool folder_has(const void *bytes, size_t size);
/* Looks for the marker's second half, since prefix compression may remove its start. */
bool folder_has_marker(unsigned number);

/* Copies the files as a crash of the process would leave them. */
void copy_folder(const struct kv_folder *from, const struct kv_folder *to);

#endif
