/* SPDX-License-Identifier: Apache-2.0 */
/* dynamic_library.h: loads the client library of a remote store, which libsdb does not link. */
#ifndef SDB_ENGINE_BASE_DYNAMIC_LIBRARY_H
#define SDB_ENGINE_BASE_DYNAMIC_LIBRARY_H

#include <stdbool.h>
#include <stddef.h>

struct library_symbol {
    const char *name;
    void *pointer; /* the address of a function pointer, which receives the symbol */
    bool is_optional;
};

struct library_problem {
    char text[320]; /* empty if the library was loaded */
};

/*
 * Loads a library for the life of the process, and resolves `count` symbols. A copy that the wheel
 * or the npm package bundles comes before the system's. If there is none, the problem names the
 * package to install.
 */
void sdb__library_load(const char *soname, const struct library_symbol *symbols, size_t count,
                       struct library_problem *out_problem);

/*
 * For a host that exports its own versions of some libraries, as Node.js does with Brotli and
 * OpenSSL. Such a library then calls its own functions and not the host's, whose structures differ.
 * Call it before any library is loaded. It has no effect with musl.
 */
void sdb__library_isolate_from_host(void);

#endif
