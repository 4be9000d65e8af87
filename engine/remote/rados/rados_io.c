/* SPDX-License-Identifier: Apache-2.0 */
/* rados_io.c: the entry points of this layer, which exist also in a build without librados. */
#include "engine/remote/rados/rados_io.h"

#include <string.h>

#include "engine/base/status.h"
#include "engine/remote/rados/rados_volume.h"

#ifndef HAVE_RADOS
static sdb_status fail_unsupported(void)
{
    return FAIL(SDB_INVALID, "rados:// needs librados, and this build of sdb was made without it "
                "or lacks the feature \"rados\"");
}

sdb_status sdb__volume_open(const char *url, enum io_access access, const sdb_allocator *allocator,
                            struct rados_volume **out_volume)
{
    (void)url, (void)access, (void)allocator, (void)out_volume;
    return fail_unsupported();
}

sdb_status sdb__volume_delete(const char *url)
{
    (void)url;
    return fail_unsupported();
}
#endif

int sdb_rados_is_url(const char *text)
{
    return text && !strncmp(text, RADOS_SCHEME, strlen(RADOS_SCHEME));
}

sdb_status sdb__io_new_for_path(const char *path, enum io_access access, sdb_backend backend,
                                const sdb_allocator *allocator, struct io **out_io)
{
    struct rados_volume *volume = NULL;

    if (!sdb_rados_is_url(path)) return sdb__io_new(backend, allocator, out_io);
    TRY(sdb__volume_open(path, access, allocator ? allocator : &sdb__mem_default, &volume));
    *out_io = (struct io *)volume;
    return SDB_OK;
}

sdb_status sdb_rados_delete(const char *url)
{
    return sdb__volume_delete(url);
}
