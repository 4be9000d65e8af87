/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blob_model.h: the large values of the table `files`, and their versions.
 *
 * Each content that a writer produces is a *version*: a new value, or an older version with some
 * patches. A value starts with its version's number, so a reader knows what all its bytes must be.
 */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_BLOB_MODEL_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_BLOB_MODEL_H

#include <sdb/blob.h>

#include "tests/engine/sim/workload/sql_connection.h"

enum { FILE_ROWS = 4, FILE_VALUES = 2, FILE_TEXT = 1 /* the other value is a blob */ };
enum { VERSION_DIGITS = 8, VERSIONS_MAX = 1 << 14, PATCHES_MAX = 3, VERSION_DEPTH_MAX = 24 };

struct patch {
    size_t offset, size;
    bool is_zero;
};

struct blob_version {
    unsigned parent; /* 0: the patches apply to zeros */
    unsigned depth, patch_count;
    size_t size;
    struct patch patches[PATCHES_MAX];
    bool is_undone;           /* its transaction or savepoint was rolled back */
    uint64_t replaced_moment; /* when a commit that removed it was acknowledged; or 0 */
};

struct blob_model {
    unsigned last_version;
    struct blob_version versions[VERSIONS_MAX];
};

/* The table as one transaction sees it. A version of 0 is NULL, and a tag of 0 a missing row. */
struct file_rows {
    struct file_row {
        int64_t tag;
        unsigned versions[FILE_VALUES];
    } rows[FILE_ROWS];
};

extern const char *const file_columns[FILE_VALUES];

size_t value_bytes_max(void);
/* Both return the new version's number. A text has no zeros. */
unsigned new_version(struct blob_model *model, bool is_text);
unsigned patched_version(struct blob_model *model, unsigned parent, bool is_text);
void version_bytes(const struct blob_model *model, unsigned version, size_t offset, size_t size,
                   uint8_t *out);

/* What a reader compares its data with. It must see the commits from before `moment`. */
struct blob_reader {
    struct blob_model *model;
    struct connection *connection;
    uint64_t moment;
};

/* Each fails the run at a wrong byte or an outdated version, and returns false after an error. */

/* With `reads_values` false, it reads only the tags and the numbers of the versions. */
bool read_file_rows(const struct blob_reader *reader, bool reads_values, struct file_rows *out);
bool read_handle_version(const struct blob_reader *reader, sdb_blob *blob, unsigned *out_version);
/* Reads a random piece, which must be that of `version`. */
bool read_handle_piece(const struct blob_reader *reader, sdb_blob *blob, unsigned version);

#endif
