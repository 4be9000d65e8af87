/* SPDX-License-Identifier: Apache-2.0 */
/*
 * status.c
 *
 * Idea: one buffer a thread holds the sentence of its last failure, so that a failing call needs no
 * memory and no argument to explain itself.
 * Failures inside ASIDE go to a second buffer, which is current until that ASIDE ends.
 * Such a failure can make a handle or a log unusable, which then keeps its message as the cause.
 * Invariants: I1 the buffer is always terminated. I2 recording a sentence leaves errno alone.
 * Costs: 1 KiB a thread that ever failed; nothing on the path of success.
 */
#include "engine/base/status.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/c_locale.h"

struct failure {
    char message[512];
    int system_error;
};

static _Thread_local struct failure reported, set_aside;
static _Thread_local unsigned aside_depth;
static _Thread_local unsigned set_aside_depth; /* the ASIDE that set_aside belongs to, or 0 */

static const struct failure *last_failure(void)
{
    return set_aside_depth ? &set_aside : &reported;
}

/* The buffer for a failure, or NULL if that holds the failure of an enclosing ASIDE. */
static struct failure *writable_failure(void)
{
    if (aside_depth == 0) return &reported;
    if (set_aside_depth == 0) {
        set_aside = reported;
        set_aside_depth = aside_depth;
    }
    return set_aside_depth == aside_depth ? &set_aside : NULL;
}

const char *sdb_status_name(sdb_status status)
{
    switch (status) {
#define NAME_CASE(name, value, meaning)                                                            \
    case SDB_##name:                                                                               \
        return "SDB_" #name;
        SDB_STATUS_LIST(NAME_CASE)
#undef NAME_CASE
    }
    return "SDB_?";
}

const char *sdb_status_text(sdb_status status)
{
    switch (status) {
#define TEXT_CASE(name, value, meaning)                                                            \
    case SDB_##name:                                                                               \
        return meaning;
        SDB_STATUS_LIST(TEXT_CASE)
#undef TEXT_CASE
    }
    return "unknown status";
}

const char *sdb_errmsg(void)
{
    return last_failure()->message;
}

int sdb_errno(void)
{
    return last_failure()->system_error;
}

void sdb__status_aside_begin(void)
{
    aside_depth++;
}

void sdb__status_aside_end(void)
{
    assert(aside_depth > 0);
    if (set_aside_depth == aside_depth) set_aside_depth = 0;
    aside_depth--;
}

sdb_status sdb__status_fail(sdb_status status, const char *format, ...)
{
    int saved = errno;
    struct failure *f = writable_failure();
    va_list arguments;

    if (!f) return status;
    va_start(arguments, format);
    (void)c_vsnprintf(f->message, sizeof f->message, format, arguments);
    va_end(arguments);
    f->system_error = 0;
    errno = saved;
    return status;
}

sdb_status sdb__status_system(int error, sdb_status status)
{
    struct failure *f = writable_failure();

    if (f) f->system_error = error;
    return status;
}

sdb_status sdb__status_add(sdb_status status, const char *format, ...)
{
    int saved = errno;
    struct failure *f = writable_failure();
    char before[sizeof f->message];
    va_list arguments;
    int length;

    if (!f) return status;
    memcpy(before, f->message, sizeof before);
    va_start(arguments, format);
    length = c_vsnprintf(f->message, sizeof f->message, format, arguments);
    va_end(arguments);
    if (length >= 0 && (size_t)length < sizeof f->message)
        (void)snprintf(f->message + length, sizeof f->message - (size_t)length, ": %s", before);
    errno = saved;
    return status;
}
