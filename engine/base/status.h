/* SPDX-License-Identifier: Apache-2.0 */
/*
 * status.h: failing with a sentence.
 *
 * FAIL records the text for sdb_errmsg() of this thread and yields the status. TRY passes a failure
 * on; use it only while nothing is held, and `goto out` afterwards. Positive statuses are answers
 * and pass through TRY too: a function that may answer END or NOTFOUND is not called through TRY
 * unless the caller gives the same answer.
 */
#ifndef SDB_ENGINE_BASE_STATUS_H
#define SDB_ENGINE_BASE_STATUS_H

#include <stdbool.h>
#include <sdb/status.h>

#ifdef __clang_analyzer__ /* which cannot see that the call returns its first argument */
#define FAIL(status, ...) ((void)sdb__status_fail((status), __VA_ARGS__), (sdb_status)(status))
#else
#define FAIL(status, ...) sdb__status_fail((status), __VA_ARGS__)
#endif

#define TRY(call)                                                                                  \
    do {                                                                                           \
        sdb_status try_status_ = (call);                                                           \
        if (try_status_ != SDB_OK) return try_status_;                                             \
    } while (0)

/*
 * Does the call and forgets how it ended, its sentence, too: for what is tidied up after a failure,
 * which is the one to tell of.
 */
#define ASIDE(call)                                                                                \
    do {                                                                                           \
        sdb__status_aside_begin();                                                                 \
        (void)!(call);                                                                             \
        sdb__status_aside_end();                                                                   \
    } while (0)

/*
 * The two halves of ASIDE, which may nest. A failure between them can be read until the end, which
 * restores the message and errno of the beginning. If an enclosing ASIDE has recorded a failure,
 * that stays, and the inner one is not recorded.
 */
void sdb__status_aside_begin(void);
void sdb__status_aside_end(void);

/* Records the sentence (cut at 511 bytes) for this thread, returns `status`. Keeps errno. */
sdb_status sdb__status_fail(sdb_status status, const char *format, ...)
    __attribute__((format(printf, 2, 3), cold));

/* Behind FAIL, which gave `status`: the system said so, with this errno. Returns `status`. */
sdb_status sdb__status_system(int error, sdb_status status);

/* Puts "`what`: " before the sentence already recorded for this thread; returns `status`. */
sdb_status sdb__status_add(sdb_status status, const char *format, ...)
    __attribute__((format(printf, 2, 3), cold));

#endif
