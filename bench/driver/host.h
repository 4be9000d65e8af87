/* SPDX-License-Identifier: Apache-2.0 */
/* host.h: what a benchmark can do only on some operating systems. */
#ifndef SDB_BENCH_DRIVER_HOST_H
#define SDB_BENCH_DRIVER_HOST_H

#include <stddef.h>

#include "bench/pagecache.h"

typedef struct bench_host {
    void (*processor)(char *out, size_t size);
    void (*filesystem)(const char *directory, char *out, size_t size);
    /* See pagecache.h. */
    void (*cache_drop)(const char *directory);
    bool (*cache_hold)(bench_pagecache *keeper, const char *directory, uint64_t bytes);
    void (*cache_wait)(bench_pagecache *keeper);
    void (*cache_release)(bench_pagecache *keeper);
} bench_host;

extern const bench_host bench_host_linux;

#endif
