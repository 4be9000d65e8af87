/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_source_id.c: sqlite3_sourceid, by which programs recognize sdb.
 *
 * SQLite's own shell exits unless the first 60 characters are those of the release that it was
 * built with. That ID is a string in its executable, so a program named sqlite3 gets the one that
 * is found there. Without one it gets that of 3.40.1, Debian 12's shell.
 */
#include <fcntl.h>
#include <limits.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/ascii.h"
#include "engine/platform/os.h"
#include "sql-lite-frontend/sqlite3/shim.h"

enum { COMPARED_BYTES = 60 };

static char shell_id[] =
    "2022-12-28 14:03:47 df5c253c0b3dd24916e4ec7cf77d3db5294cc9fd-" SDB_SQL_SOURCE;

/* Do the COMPARED_BYTES at `text` have a date, a time and then hexadecimal digits? */
static bool is_source_id(const char *text)
{
    static const char stamp[] = "0000-00-00 00:00:00 ";
    size_t i = 0;

    for (; stamp[i]; i++)
        if (stamp[i] == '0' ? !ascii_is_digit(text[i]) : text[i] != stamp[i]) return false;
    for (; i < COMPARED_BYTES; i++)
        if (!ascii_is_digit(text[i]) && (text[i] < 'a' || text[i] > 'f')) return false;
    return true;
}

static void find_shell_id(void)
{
    char path[PATH_MAX];
    const int file = sdb__os_program_path(path) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    struct stat about;
    size_t size, at = 0;
    char *image;

    if (file < 0) return;
    size = fstat(file, &about) == 0 ? (size_t)about.st_size : 0;
    image = mmap(NULL, size, PROT_READ, MAP_PRIVATE, file, 0);
    (void)close(file);
    if (image == MAP_FAILED) return;
    while (at + COMPARED_BYTES <= size && !is_source_id(image + at)) at++;
    if (at + COMPARED_BYTES <= size) memcpy(shell_id, image + at, COMPARED_BYTES);
    (void)munmap(image, size);
}

const char *sqlite3_sourceid(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    if (strcmp(sdb__os_program_name(), "sqlite3") != 0) return SDB_SQL_SOURCE;
    (void)pthread_once(&once, find_shell_id);
    return shell_id;
}
