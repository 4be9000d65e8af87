/* SPDX-License-Identifier: Apache-2.0 */
/* nibble.h: an input as a row of choices, taken from its front. Behind its end all are 0. */
#ifndef SDB_TESTS_FUZZ_NIBBLE_H
#define SDB_TESTS_FUZZ_NIBBLE_H

#include <stdint.h>
#include <string.h>

struct input {
    const uint8_t *data;
    size_t size;
};

/* A byte, as a number below `limit`. */
static inline unsigned nibble(struct input *in, size_t limit)
{
    if (!in->size) return 0;
    in->size--;
    return (unsigned)(*in->data++ % limit);
}

/* The bytes up to the next newline, which goes with them. */
static inline struct input nibble_line(struct input *in)
{
    struct input line = {in->data, 0};

    while (in->size && nibble(in, 256) != '\n') line.size++;
    return line;
}

#endif
