/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rados_files_check.c: tests the RADOS back end below the database, on a running cluster.
 *
 *     rados_files_check model URL SEED   compares random operations with the RAM disk
 *     rados_files_check fence URL        tries each kind of write after a take-over
 *
 * Both delete the volume at the end.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/remote/rados/rados_io.h"

#define REQUIRE(condition) require(condition, #condition, __LINE__)
#define OK(call) REQUIRE((call) == SDB_OK)

enum { MIB = 1 << 20, OBJECT = 4 * MIB, PIECE_MAX = 5 * MIB, BATCH = 6, STEPS = 200, FILES = 3 };

static const char *url;

static void require(bool holds, const char *text, int line)
{
    if (holds) return;
    (void)fprintf(stderr, "line %d: %s failed; the last error: %s\n", line, text, sdb_errmsg());
    _Exit(1);
}

/* The result stays valid for the next three calls. */
static const char *path_of(const char *suffix)
{
    static char paths[4][256];
    static unsigned next;
    char *path = paths[next++ % 4];

    (void)snprintf(path, sizeof *paths, "%s%s", url, suffix);
    return path;
}

struct disk {
    struct io *io;
    struct io_queue *queue;
    struct io_file *files[FILES];
    const char *paths[FILES];
};

static void open_files(struct disk *disk)
{
    for (int i = 0; i < FILES; i++)
        OK(sdb__io_open(disk->io, disk->paths[i], IO_OPEN_WRITE | IO_OPEN_CREATE, &disk->files[i]));
    OK(sdb__io_queue_new(disk->io, 2, &disk->queue));
}

static void close_files(struct disk *disk)
{
    for (int i = 0; i < FILES; i++) sdb__io_close(disk->files[i]);
    sdb__io_queue_free(disk->queue);
}

static void open_volume(struct disk *disk, const char *options)
{
    static char paths[FILES][256];

    OK(sdb__io_new_for_path(path_of(options), IO_ACCESS_CREATE, SDB_BACKEND_AUTO, NULL, &disk->io));
    for (int i = 0; i < FILES; i++) {
        (void)snprintf(paths[i], sizeof *paths, "%s-%d", url, i);
        disk->paths[i] = paths[i];
    }
    open_files(disk);
}

static void close_volume(struct disk *disk)
{
    close_files(disk);
    sdb__io_free(disk->io);
}

/* ---- the model ---------------------------------------------------------------------------- */

static uint64_t state;

/* Mostly near the boundary between two objects. */
static uint64_t random_offset(void)
{
    const uint64_t boundary = (1 + random_below(&state, 3)) * OBJECT;

    return random_below(&state, 4) ? boundary - 3000 + 1000 * random_below(&state, 7)
                                   : random_below(&state, boundary);
}

static size_t random_size(void)
{
    return random_below(&state, 20) ? 1000 * random_below(&state, 9)
                                    : random_below(&state, PIECE_MAX);
}

/* Changes are linked, since they may overlap, except in a batch of adjacent ranges. */
static void run_batch(struct disk disks[2])
{
    static const enum io_kind kinds[] = {IO_WRITE, IO_WRITE, IO_WRITE, IO_SYNC, IO_PUNCH,
                                         IO_ALLOCATE, IO_READ};
    const bool only_reads = random_below(&state, 2), are_adjacent = !random_below(&state, 3);
    struct io_op ops[2][BATCH];

    for (int i = 0; i < BATCH; i++) {
        const uint64_t kind = random_below(&state, are_adjacent ? 1 : 7);
        const struct io_op op = {
            .kind = only_reads ? IO_READ : kinds[kind], .size = random_size(),
            .flags = only_reads || are_adjacent || i == BATCH - 1 ? 0 : IO_LINK,
            .offset = are_adjacent && i ? ops[0][i - 1].offset + ops[0][i - 1].size
                                        : random_offset()};
        const uint64_t file = are_adjacent ? 0 : random_below(&state, FILES);
        const uint64_t byte = random_below(&state, 4);

        for (int d = 0; d < 2; d++) {
            ops[d][i] = op;
            ops[d][i].file = disks[d].files[file];
            ops[d][i].memory = memset(malloc(op.size + 1), (int)byte, op.size);
        }
    }
    for (int d = 0; d < 2; d++) OK(sdb__io_run(disks[d].queue, ops[d], BATCH));
    for (int i = 0; i < BATCH; i++) {
        REQUIRE(ops[0][i].kind != IO_READ || ops[0][i].done == ops[1][i].done);
        REQUIRE(!memcmp(ops[0][i].memory, ops[1][i].memory, ops[0][i].size));
        free(ops[0][i].memory);
        free(ops[1][i].memory);
    }
}

/* Replaces or removes a file that is open, then opens all again. */
static void change_names(struct disk disks[2])
{
    const uint64_t from = random_below(&state, FILES), to = random_below(&state, FILES);

    for (struct disk *d = disks; d < disks + 2; d++)
        OK(from == to ? sdb__io_remove(d->io, d->paths[from])
                      : sdb__io_rename(d->io, d->paths[from], d->paths[to]));
    run_batch(disks);
    close_files(&disks[1]);
    open_files(&disks[1]);
    close_volume(&disks[0]);
    open_volume(&disks[0], "");
}

static void compare_with_model(void)
{
    struct disk disks[2] = {[1].paths = {"a", "b", "c"}};

    open_volume(&disks[0], "");
    OK(sdb__io_new_memory(NULL, &disks[1].io));
    open_files(&disks[1]);
    for (int step = 0; step < STEPS; step++) {
        const uint64_t choice = random_below(&state, 30), file = random_below(&state, FILES);
        const uint64_t bytes = choice == 1 ? 0 : random_offset();
        uint64_t sizes[2];

        if (choice == 0) change_names(disks);
        for (int d = 0; d < 2 && choice < 5; d++) OK(sdb__io_truncate(disks[d].files[file], bytes));
        run_batch(disks);
        for (int d = 0; d < 2; d++) OK(sdb__io_size(disks[d].files[file], &sizes[d]));
        REQUIRE(sizes[0] == sizes[1]);
    }
    close_volume(&disks[0]);
    close_volume(&disks[1]);
}

/* ---- fencing ------------------------------------------------------------------------------ */

enum { WRITE_KINDS = 11, FENCED_SIZE = OBJECT + 4 };

static sdb_status try_write(struct disk *old, int kind)
{
    struct io_op punch = {.file = old->files[0], .kind = IO_PUNCH, .size = 4};
    struct io_file *file;

    switch (kind) {
    case 0: return sdb__io_write(old->queue, old->files[0], "lost", 4, 0);
    case 1: return sdb__io_write(old->queue, old->files[0], "lost", 4, OBJECT);
    /* Objects that do not exist yet, one that the new owner has created, and one it has removed. */
    case 2: return sdb__io_write(old->queue, old->files[0], "lost", 4, 5 * (uint64_t)OBJECT);
    case 3: return sdb__io_write(old->queue, old->files[1], "lost", 4, 0);
    case 4: return sdb__io_write(old->queue, old->files[2], "lost", 4, 0);
    case 5: return sdb__io_run(old->queue, &punch, 1);
    case 6: return sdb__io_truncate(old->files[0], 2);
    case 7: return sdb__io_remove(old->io, old->paths[0]);
    case 8: return sdb__io_rename(old->io, old->paths[2], old->paths[0]);
    case 9: return sdb__io_folder_make(old->io, path_of("-folder"));
    default: return sdb__io_open(old->io, path_of("-new"), IO_OPEN_WRITE | IO_OPEN_CREATE, &file);
    }
}

static void expect_text(struct disk *disk, int file, uint64_t offset, const char *text)
{
    char read[4];

    OK(sdb__io_read(disk->queue, disk->files[file], read, sizeof read, offset));
    REQUIRE(!memcmp(read, text, sizeof read));
}

/* The long lease keeps the old owner from noticing by itself, so each write reaches the OSD. */
static void check_fence(int kind)
{
    struct disk old, successor;
    struct io *third;
    uint64_t size;

    open_volume(&old, "?lease=3600");
    OK(sdb__io_truncate(old.files[1], 0));
    OK(sdb__io_write(old.queue, old.files[2], "gone", 4, 0));
    OK(sdb__io_write(old.queue, old.files[0], "kept", 4, 0));
    OK(sdb__io_write(old.queue, old.files[0], "kept", 4, OBJECT));
    OK(sdb__io_sync(old.queue, old.files[0]));
    REQUIRE(sdb__io_new_for_path(url, IO_ACCESS_READ, SDB_BACKEND_AUTO, NULL, &third) == SDB_BUSY);

    open_volume(&successor, "?takeover=1");
    OK(sdb__io_write(successor.queue, successor.files[1], "mine", 4, 0));
    OK(sdb__io_sync(successor.queue, successor.files[1]));
    OK(sdb__io_truncate(successor.files[2], 0));
    REQUIRE(try_write(&old, kind) == SDB_IO && strstr(sdb_errmsg(), "taken the database over"));
    close_volume(&old);
    close_volume(&successor);

    open_volume(&successor, "");
    OK(sdb__io_size(successor.files[0], &size));
    REQUIRE(size == FENCED_SIZE);
    expect_text(&successor, 0, 0, "kept");
    expect_text(&successor, 0, OBJECT, "kept");
    expect_text(&successor, 1, 0, "mine");
    close_volume(&successor);
}

int main(int argc, char **argv)
{
    REQUIRE(argc >= 3);
    url = argv[2];
    state = argc > 3 ? strtoull(argv[3], NULL, 10) : 0;
    if (!strcmp(argv[1], "model"))
        compare_with_model();
    else
        for (int kind = 0; kind < WRITE_KINDS; kind++) check_fence(kind);
    OK(sdb_rados_delete(url));
    return 0;
}
