/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tuple_text.h: the notation of tuple keys (sdb/tuple.h), such as ("ann", 42 desc, 0x00ff, null).
 *
 * Text and numbers are written as in JSON, and bytes as 0x and hex digits. Both functions append to
 * a bytebuf, whose `failed` reports a lack of memory.
 */
#ifndef SDB_TOOLS_COMMON_TUPLE_TEXT_H
#define SDB_TOOLS_COMMON_TUPLE_TEXT_H

#include <sdb/tuple.h>

#include "tools/common/bytebuf.h"

/*
 * Appends the key that `text` stands for; a NUL must follow its `size` bytes. Returns NULL, or what
 * is wrong, which is valid until the next call into the library.
 */
const char *tuple_text_parse(struct bytebuf *out, const char *text, size_t size);
/* Appends the notation of a key. Returns false, and appends nothing, if it is not a tuple. */
bool tuple_text_format(struct bytebuf *out, sdb_slice key);

#endif
