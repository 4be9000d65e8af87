/* SPDX-License-Identifier: Apache-2.0 */
/* golden_file.h: a golden file is read, and put on a simulated disk. */
#ifndef SDB_TESTS_GOLDEN_GOLDEN_FILE_H
#define SDB_TESTS_GOLDEN_GOLDEN_FILE_H

#include <stdio.h>
#include <stdlib.h>

#include "tests/index/kv/kv_fixture.h"

enum { ROOM = 256 * 1024 };

/* Reads a golden file whole; its size. */
static size_t read_golden(const char *name, uint8_t *to)
{
    const char *top = getenv("srcdir");
    char path[512];
    size_t size;
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/tests/golden/%s", top ? top : ".", name);
    file = fopen(path, "rb");
    ck_assert_msg(file != NULL, "%s is missing", path);
    size = fread(to, 1, ROOM, file);
    (void)fclose(file);
    ck_assert_uint_gt(size, 0);
    ck_assert_uint_lt(size, ROOM);
    return size;
}

/* Writes a file on a disk. */
static void place(struct io *io, const char *name, const uint8_t *bytes, size_t size)
{
    struct io_file *file;
    struct io_queue *queue;

    OK(sdb__io_open(io, name, IO_OPEN_WRITE | IO_OPEN_CREATE, &file));
    OK(sdb__io_queue_new(io, 1, &queue));
    OK(sdb__io_write(queue, file, bytes, size, 0));
    sdb__io_queue_free(queue);
    sdb__io_close(file);
}

#endif
