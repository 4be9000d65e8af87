/* SPDX-License-Identifier: Apache-2.0 */
/* The training program of a profile-guided build (README.md). Any error ends it with status 1. */
#ifndef SDB_BUILD_AUX_TRAIN_H
#define SDB_BUILD_AUX_TRAIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* ---- train.c ------------------------------------------------------------------------------ */

_Noreturn void train_fail(const char *what, const char *why);
/* Returns a number below `limit`. The sequence is the same in every run. */
unsigned train_random(unsigned limit);
enum { TRAIN_BYTES_MAX = 1 << 19 };
/* Returns `size` random bytes, at most TRAIN_BYTES_MAX, which stay valid. */
const void *train_bytes(size_t size);

/* ---- train_apis.c: the drop-in library and sdb's own API, behind one interface ------------- */

struct train_value {
    enum { TRAIN_NULL, TRAIN_INTEGER, TRAIN_REAL, TRAIN_TEXT, TRAIN_BLOB } type;
    int64_t integer;
    double real;
    const void *bytes;
    size_t size;
};

/* Returns the value for a parameter's name. It is valid until the next call. */
typedef struct train_value train_value_fn(const char *name);

struct train_api {
    void *(*open)(const char *path);
    void (*close)(void *connection);
    void (*exec)(void *connection, const char *script);
    /* Prepares the first statement of *script, and moves *script past it. */
    void *(*prepare)(void *connection, const char **script);
    /* Binds the parameters, reads every column of every row, and resets the statement. */
    void (*run)(void *statement, train_value_fn *value_of);
    void (*finalize)(void *statement);
};

extern const struct train_api train_drop_in, train_native;

/* ---- train_sql.c: the SQL that is run ----------------------------------------------------- */

enum { TRAIN_ROWS = 12000 }; /* of the main tables, in a run of full size */

struct train_step {
    enum {
        TRAIN_ONCE,       /* the script runs once */
        TRAIN_AUTOCOMMIT, /* its statements are prepared, and then repeated in turn */
        TRAIN_BATCH,      /* the same, within one transaction */
        TRAIN_LITERALS    /* each repetition formats the script with a new id for each %u */
    } mode;
    unsigned repeats;
    const char *script;
};

/* The last has no script. */
extern const struct train_step train_steps[];

/* ---- train_kv.c --------------------------------------------------------------------------- */

void train_keys_and_values(const char *path);

#endif
