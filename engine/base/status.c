/* SPDX-License-Identifier: Apache-2.0 */
/*
 * status.c
 *
 * Idea: one buffer a thread holds the sentence of its last failure, so that a failing call needs no
 * memory and no argument to explain itself.
 * Failures inside ASIDE go to a second buffer, which is current until the outermost ASIDE ends.
 * Such a failure can make a handle or a log unusable, which then keeps its message as the cause.
 * Invariants: I1 the buffer is always terminated. I2 recording a sentence leaves errno alone.
 * Costs: 1 KiB a thread that ever failed; nothing on the path of success.
 */
#include "engine/base/status.h"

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
static _Thread_local bool is_aside, has_failed_aside;

static const struct failure *last_failure(void)
{
    return has_failed_aside ? &set_aside : &reported;
}

static struct failure *writable_failure(void)
{
    if (!is_aside) return &reported;
    if (!has_failed_aside) set_aside = reported;
    has_failed_aside = true;
    return &set_aside;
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

bool sdb__status_aside(bool aside)
{
    bool before = is_aside;

    is_aside = aside;
    if (!aside) has_failed_aside = false;
    return before;
}

sdb_status sdb__status_fail(sdb_status status, const char *format, ...)
{
    int saved = errno;
    struct failure *f = writable_failure();
    va_list arguments;

    va_start(arguments, format);
    (void)c_vsnprintf(f->message, sizeof f->message, format, arguments);
    va_end(arguments);
    f->system_error = 0;
    errno = saved;
    return status;
}

sdb_status sdb__status_system(int error, sdb_status status)
{
    writable_failure()->system_error = error;
    return status;
}

sdb_status sdb__status_add(sdb_status status, const char *format, ...)
{
    int saved = errno;
    struct failure *f = writable_failure();
    char before[sizeof f->message];
    va_list arguments;
    int length;

    memcpy(before, f->message, sizeof before);
    va_start(arguments, format);
    length = c_vsnprintf(f->message, sizeof f->message, format, arguments);
    va_end(arguments);
    if (length >= 0 && (size_t)length < sizeof f->message)
        (void)snprintf(f->message + length, sizeof f->message - (size_t)length, ": %s", before);
    errno = saved;
    return status;
}
