/* SPDX-License-Identifier: Apache-2.0 */
/* record_version.h: tells a record of a newer release from a damaged one, by its first byte. */
#ifndef SDB_ENGINE_BASE_RECORD_VERSION_H
#define SDB_ENGINE_BASE_RECORD_VERSION_H

#include <stddef.h>
#include <stdint.h>

#include "engine/base/status.h"

enum { RECORD_VERSION_MAX = 15 }; /* no release will write more, so a higher byte is damage */

/* SDB_INVALID if the version is later than `newest`. Any other fault is left to the decoder. */
static inline sdb_status record_check_version(const void *record, size_t size, unsigned newest,
                                              const char *what)
{
    const unsigned version = size ? *(const uint8_t *)record : 0;

    if (version <= newest || version > RECORD_VERSION_MAX) return SDB_OK;
    return FAIL(SDB_INVALID, "%s has format version %u, which needs a newer sdb", what, version);
}

#endif
