/* SPDX-License-Identifier: Apache-2.0 */
/* byte_search.c: see byte_search.h. */
#include "tests/index/kv/admin/byte_search.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"

static uint8_t *contents;
static size_t contents_size;

void make_marker(unsigned number, char out[MARKER_SIZE + 1])
{
    uint64_t state = number * UINT64_C(1000003) + 1;

    for (unsigned i = 0; i < MARKER_SIZE; i++) out[i] = (char)('a' + random_next(&state) % 26);
    out[MARKER_SIZE] = '\0';
}

/*
 * A background thread may have removed the file. On the POSIX platform, close() keeps the process's
 * locks on it, and fclose() would not.
 */
static void append_file(const char *path, size_t size)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0) return;
    uint8_t *grown = realloc(contents, contents_size + size + 1);

    ck_assert_ptr_nonnull(grown);
    contents = grown;
    for (ssize_t got; size && (got = read(fd, contents + contents_size, size)) > 0;) {
        contents_size += (size_t)got;
        size -= (size_t)got;
    }
    ck_assert_int_eq(close(fd), 0);
}

static void write_contents(const char *path, size_t from)
{
    FILE *file = fopen(path, "wb");

    ck_assert_ptr_nonnull(file);
    ck_assert_uint_eq(fwrite(contents + from, 1, contents_size - from, file), contents_size - from);
    ck_assert_int_eq(fclose(file), 0);
}

/* `copy` may be NULL. */
static void read_tree(const char *folder, const char *copy)
{
    DIR *list = opendir(folder);

    ck_assert_ptr_nonnull(list);
    for (const struct dirent *entry; (entry = readdir(list)) != NULL;) {
        const size_t from = contents_size;
        char path[PATH_MAX], target[PATH_MAX];
        struct stat about;

        (void)snprintf(path, sizeof path, "%s/%s", folder, entry->d_name);
        (void)snprintf(target, sizeof target, "%s/%s", copy ? copy : "", entry->d_name);
        if (entry->d_name[0] == '.' || stat(path, &about) != 0) continue;
        if (S_ISDIR(about.st_mode)) {
            if (copy) ck_assert_int_eq(mkdir(target, 0700), 0);
            read_tree(path, copy ? target : NULL);
        } else if (S_ISREG(about.st_mode)) {
            append_file(path, (size_t)about.st_size);
            if (copy) write_contents(target, from);
        }
    }
    ck_assert_int_eq(closedir(list), 0);
}

void read_folder(const struct kv_folder *folder)
{
    contents_size = 0;
    read_tree(folder->path, NULL);
}

void copy_folder(const struct kv_folder *from, const struct kv_folder *to)
{
    contents_size = 0;
    read_tree(from->path, to->path);
}

bool folder_has(const void *bytes, size_t size)
{
    return memmem(contents, contents_size, bytes, size) != NULL;
}

bool folder_has_marker(unsigned number)
{
    char marker[MARKER_SIZE + 1];

    make_marker(number, marker);
    return folder_has(marker + MARKER_SIZE / 2, MARKER_SIZE / 2);
}
