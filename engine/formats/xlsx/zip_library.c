/* SPDX-License-Identifier: Apache-2.0 */
/* zip_library.c: loads libzip. */
#include "engine/formats/xlsx/zip_library.h"

#ifdef HAVE_ZIP
#include <pthread.h>

#include "engine/base/dynamic_library.h"

static struct zip_functions libzip;
static struct library_problem libzip_problem;

static void load_libzip(void)
{
#define X(name) {"zip_" #name, (void *)&libzip.zip_##name, false},
    static const struct library_symbol symbols[] = {ZIP_FUNCTIONS(X)};
#undef X
    const size_t count = sizeof symbols / sizeof *symbols;

    sdb__library_load("libzip.so.5", symbols, count, &libzip_problem);
    if (!*libzip_problem.text) return;
    /* Debian 12 and Ubuntu 24.04 ship the same interface under this name. */
    libzip_problem = (struct library_problem){""};
    sdb__library_load("libzip.so.4", symbols, count, &libzip_problem);
}

const struct zip_functions *sdb__zip(void)
{
    return &libzip;
}

sdb_status sdb__zip_load(const char *purpose)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, load_libzip);
    if (!*libzip_problem.text) return SDB_OK;
    return FAIL(SDB_INVALID, "%s needs libzip: %s", purpose, libzip_problem.text);
}

#else

sdb_status sdb__zip_load(const char *purpose)
{
    return FAIL(SDB_INVALID, "%s needs a build with libzip", purpose);
}

#endif
