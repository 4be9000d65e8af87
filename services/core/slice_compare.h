/* SPDX-License-Identifier: Apache-2.0 */
/* slice_compare.h: bytewise prefix and equality tests. */
#ifndef SDB_SERVICES_CORE_SLICE_COMPARE_H
#define SDB_SERVICES_CORE_SLICE_COMPARE_H

#include <sdb/kv.h>
#include <stdbool.h>
#include <string.h>

static inline bool slice_starts_with(sdb_slice text, sdb_slice prefix)
{
    return text.size >= prefix.size &&
           (!prefix.size || memcmp(text.data, prefix.data, prefix.size) == 0);
}

static inline bool slices_equal(sdb_slice a, sdb_slice b)
{
    return a.size == b.size && slice_starts_with(a, b);
}

#endif
