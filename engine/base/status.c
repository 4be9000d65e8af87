/* SPDX-License-Identifier: Apache-2.0 */
/*
 * status.c
 *
 * Idea: one buffer a thread holds the sentence of its last failure, so that a failing call needs no
 * memory and no argument to explain itself.
 * Invariants: I1 the buffer is always terminated. I2 recording a sentence leaves errno alone.
 * Costs: 512 bytes a thread that ever failed; nothing on the path of success.
 */
#include "engine/base/status.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/c_locale.h"

static _Thread_local char message[512];
static _Thread_local int system_error;
static _Thread_local bool is_aside;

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
    return message;
}

int sdb_errno(void)
{
    return system_error;
}

bool sdb__status_aside(bool aside)
{
    bool before = is_aside;

    is_aside = aside;
    return before;
}

sdb_status sdb__status_fail(sdb_status status, const char *format, ...)
{
    int saved = errno;
    va_list arguments;

    if (is_aside) return status;
    va_start(arguments, format);
    (void)c_vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    system_error = 0;
    errno = saved;
    return status;
}

sdb_status sdb__status_system(int error, sdb_status status)
{
    if (!is_aside) system_error = error;
    return status;
}

sdb_status sdb__status_add(sdb_status status, const char *format, ...)
{
    int saved = errno;
    char before[sizeof message];
    va_list arguments;
    int length;

    if (is_aside) return status;
    memcpy(before, message, sizeof before);
    va_start(arguments, format);
    length = c_vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    if (length >= 0 && (size_t)length < sizeof message)
        (void)snprintf(message + length, sizeof message - (size_t)length, ": %s", before);
    errno = saved;
    return status;
}
