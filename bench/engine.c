/* SPDX-License-Identifier: Apache-2.0 */
/*
 * engine.c
 *
 * Idea: a thread's last sentence about what failed, as sdb_errmsg has one for the library.
 * And the division of memory that the LSM peers share.
 *
 * Not here: which engines there are (engine_list.c).
 */
#include "bench/engine.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MESSAGE_SIZE = 512, MEMTABLE_BYTES = 64 << 20, MEMTABLE_SHARE = 6 };

static _Thread_local char message[MESSAGE_SIZE];

bench_answer bench_fail(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    return BENCH_FAILED;
}

const char *bench_errmsg(void)
{
    return message;
}

/* With equal memory, a memtable has sdb's default share. The cache gets it if nothing writes. */
bench_memory bench_memory_divide(const bench_setup *setup)
{
    bench_memory memory = {setup->cache_bytes, MEMTABLE_BYTES};

    if (setup->equal_memory && setup->cache_bytes / MEMTABLE_SHARE < MEMTABLE_BYTES)
        memory.memtable_bytes = setup->cache_bytes / MEMTABLE_SHARE;
    if (setup->write_buffer_bytes) memory.memtable_bytes = setup->write_buffer_bytes;
    if (!setup->equal_memory || !setup->writes) return memory;
    assert(2 * memory.memtable_bytes < memory.cache_bytes);
    memory.cache_bytes -= 2 * memory.memtable_bytes;
    return memory;
}
