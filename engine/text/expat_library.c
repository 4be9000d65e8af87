/* SPDX-License-Identifier: Apache-2.0 */
/* expat_library.c: loads expat at first use. */
#include "engine/text/expat_library.h"

#include <pthread.h>

#include "engine/base/dynamic_library.h"
#include "engine/base/status.h"

#ifdef HAVE_EXPAT

static struct expat_functions expat;
static struct library_problem expat_problem;

const struct expat_functions *sdb__expat(void)
{
    return &expat;
}

static void load_expat(void)
{
#define X(name) {"XML_" #name, (void *)&expat.name, false},
    static const struct library_symbol symbols[] = {EXPAT_FUNCTIONS(X)};
#undef X

    sdb__library_load("libexpat.so.1", symbols, sizeof symbols / sizeof *symbols, &expat_problem);
}

sdb_status sdb__expat_load(const char *purpose)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, load_expat);
    if (!*expat_problem.text) return SDB_OK;
    return FAIL(SDB_INVALID, "%s needs expat: %s", purpose, expat_problem.text);
}

#else

sdb_status sdb__expat_load(const char *purpose)
{
    return FAIL(SDB_INVALID, "%s needs expat, and this build of sdb was made without it", purpose);
}

#endif
