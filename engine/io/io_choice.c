/* SPDX-License-Identifier: Apache-2.0 */
/* io_choice.c: see io_choice.h. */
#include "engine/io/io_choice.h"

#include <stdlib.h>

#include "engine/base/status.h"

static _Thread_local bool may_use_rings;

sdb_status sdb__io_backend_from_environment(sdb_backend *backend)
{
    const char *name = *backend == SDB_BACKEND_AUTO ? secure_getenv("SDB_BACKEND") : NULL;

    if (!name || !*name || io_parse_backend(name, backend)) return SDB_OK;
    return FAIL(SDB_INVALID, "SDB_BACKEND must be " IO_BACKEND_NAMES ", got \"%.40s\"", name);
}

void sdb__io_allow_rings(void)
{
    may_use_rings = true;
}

bool sdb__io_may_use_rings(void)
{
    return may_use_rings;
}
