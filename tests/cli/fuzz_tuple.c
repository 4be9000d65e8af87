/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_tuple.c: any bytes as a tuple key, and as the shell's notation of one. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "tools/common/tuple_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/*
 * Returns whether the key is a tuple. If so, decoding, formatting, parsing and encoding it must
 * give the same bytes, so the decoder accepts only canonical keys.
 */
static bool survives_round_trip(sdb_slice key)
{
    struct bytebuf text = {0}, again = {0};
    const bool is_tuple = tuple_text_format(&text, key);

    if (is_tuple && (tuple_text_parse(&again, text.data, text.size) || again.size != key.size ||
                     (key.size && memcmp(again.data, key.data, key.size) != 0)))
        abort();
    bytebuf_done(&text);
    bytebuf_done(&again);
    return is_tuple;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytebuf text = {0}, key = {0};

    (void)survives_round_trip((sdb_slice){data, size});
    bytebuf_add(&text, data, size);
    if (!tuple_text_parse(&key, bytebuf_text(&text), text.size) &&
        !survives_round_trip((sdb_slice){key.data, key.size}))
        abort();
    bytebuf_done(&text);
    bytebuf_done(&key);
    return 0;
}
