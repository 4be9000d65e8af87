/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_folder.c: the names of a database's log folder, and the search for it.
 *
 * The log is in NAME-wal. But programs written for SQLite unlink that name, and SQLite leaves a
 * plain file there. In those cases the log is *hidden* in NAME-sdblog. The numbered names are for a
 * file that is created while its deleted predecessors are still open. Every open looks under all
 * names, and knows its log by the ids in the superblock.
 *
 * Once such a program has written a file, every handle hides its log, because the program may
 * delete the file while a tool has it open. A tag in the log id passes that from log to log.
 *
 * Release 0.1.0 put the log beside the name it was given, even a symbolic link, and every version
 * does so for a hard link. The search covers the given name, the names in its folder, and the names
 * in the file's own folder. A candidate must lead to the same inode: a copy of the database has the
 * same identity, and must not take the original's log.
 */
#include "index/kv/core/log_folder.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/heap_local.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"

static const char *const log_suffixes[] = {"-wal", "-sdblog", "-sdblog2", "-sdblog3",
                                           LOG_SUFFIX_LONGEST};
enum { LOG_NAMES = sizeof log_suffixes / sizeof *log_suffixes };
enum { LOG_PATH_MAX = PATH_MAX + sizeof LOG_SUFFIX_LONGEST };
enum { HIDDEN_LOG_TAG = 0x5db106, HIDDEN_LOG_TAG_SHIFT = 40 };

static unsigned count_log_names(const struct io *io)
{
    return sdb__io_is_native(io) ? LOG_NAMES : 1;
}

static sdb_status accept_any_name(void *context, const char *name)
{
    (void)context;
    (void)name;
    return SDB_OK;
}

/* Builds a name in `folder`, and looks for it. SDB_NOTFOUND. SDB_INVALID: it is no folder. */
static sdb_status probe_log_name(struct io *io, const char *path, unsigned number,
                                 char folder[LOG_PATH_MAX])
{
    (void)snprintf(folder, LOG_PATH_MAX, "%s%s", path, log_suffixes[number]);
    return sdb__io_folder_list(io, folder, accept_any_name, NULL);
}

/* NAME-wal if that can be a folder, or else the first name that is not taken. */
static void name_absent_log(struct io *io, const char *path, char folder[LOG_PATH_MAX])
{
    if (probe_log_name(io, path, 0, folder) != SDB_INVALID) return;
    for (unsigned i = 1; i < count_log_names(io); i++)
        if (probe_log_name(io, path, i, folder) == SDB_NOTFOUND) return;
}

bool sdb__log_folder_is_hidden(const char *folder)
{
    return strcmp(strrchr(folder, '-'), log_suffixes[0]) != 0;
}

sdb_status sdb__log_folder_ignore_hidden(struct io *io, const sdb_allocator *allocator,
                                         const char *path, char **folder)
{
    char absent[LOG_PATH_MAX];

    if (!sdb__log_folder_is_hidden(*folder)) return SDB_OK;
    name_absent_log(io, path, absent);
    sdb__mem_free(allocator, *folder);
    *folder = sdb__mem_strdup(allocator, absent);
    return *folder ? SDB_OK : SDB_NOMEM;
}

static sdb_status keep_only_log(void *only, const char *folder)
{
    if (*(char *)only)
        return FAIL(SDB_INVALID, "both %s and %s are logs: name the one to use", (char *)only,
                    folder);
    (void)snprintf(only, LOG_PATH_MAX, "%s", folder);
    return SDB_OK;
}

sdb_status sdb__log_folder_resolve(struct io *io, const sdb_allocator *allocator, const char *given,
                                   char **out_folder)
{
    const char *suffix = strrchr(given, '-');
    char path[PATH_MAX], folder[LOG_PATH_MAX];

    if (suffix && strcmp(suffix, log_suffixes[0]) == 0 && sdb__io_is_native(io)) {
        (void)snprintf(path, sizeof path, "%.*s", (int)(suffix - given), given);
        if (probe_log_name(io, path, 0, folder) != SDB_OK) {
            folder[0] = '\0';
            TRY(sdb__log_folders_each(io, path, keep_only_log, folder));
            if (folder[0]) given = folder;
        }
    }
    return sdb__io_resolve(io, allocator, given, IO_RESOLVE_FOLDER, out_folder);
}

static sdb_status fail_log_exists(void *context, const char *folder)
{
    (void)context;
    return FAIL(SDB_EXISTS, "%s already exists: choose another name, or remove it", folder);
}

sdb_status sdb__log_folders_expect_none(struct io *io, const char *path)
{
    return sdb__io_is_native(io) ? sdb__log_folders_each(io, path, fail_log_exists, NULL) : SDB_OK;
}

sdb_status sdb__log_folders_each(struct io *io, const char *path, io_name_fn fn, void *context)
{
    char folder[LOG_PATH_MAX];

    for (unsigned i = 0; i < count_log_names(io); i++) {
        const sdb_status status = probe_log_name(io, path, i, folder);

        if (status == SDB_NOTFOUND || status == SDB_INVALID) continue;
        TRY(status == SDB_OK ? fn(context, folder) : status);
    }
    return SDB_OK;
}

static sdb_status note_log_folder(void *found, const char *folder)
{
    (void)folder;
    *(bool *)found = true;
    return SDB_OK;
}

sdb_status sdb__log_folders_exist(struct io *io, const char *path)
{
    bool found = false;

    TRY(sdb__log_folders_each(io, path, note_log_folder, &found));
    return found ? SDB_OK : SDB_NOTFOUND;
}

sdb_status sdb__log_folders_remove(struct io *io, const char *path, unsigned flags)
{
    char folder[LOG_PATH_MAX];

    for (unsigned i = 0; i < count_log_names(io); i++) {
        sdb_status status = probe_log_name(io, path, i, folder);

        if (status == SDB_NOTFOUND || status == SDB_INVALID) continue;
        if (status == SDB_OK) status = sdb__wal_remove(io, folder);
        if (status != SDB_BUSY || (i == 0 && !(flags & SDB_OPEN_SQLITE_NAMES))) TRY(status);
    }
    return SDB_OK;
}

static bool is_hidden_log(uint64_t id)
{
    return id >> HIDDEN_LOG_TAG_SHIFT == HIDDEN_LOG_TAG;
}

struct log_name sdb__log_folder_expected(const struct io *io, const char *folder, uint64_t log_id)
{
    const char *suffix = strrchr(folder, '-');

    if (!suffix || sdb__log_folder_is_hidden(folder) || !is_hidden_log(log_id) ||
        count_log_names(io) == 1)
        return (struct log_name){(int)strlen(folder), ""};
    return (struct log_name){(int)(suffix - folder), log_suffixes[1]};
}

uint64_t sdb__log_folder_new_id(unsigned flags, uint64_t previous)
{
    const bool hides = flags & SDB_OPEN_SQLITE_NAMES || is_hidden_log(previous);
    const uint64_t tag = (uint64_t)HIDDEN_LOG_TAG << HIDDEN_LOG_TAG_SHIFT;
    uint64_t id;

    do {
        id = sdb__random_seed();
        if (hides) id = tag | id >> (64 - HIDDEN_LOG_TAG_SHIFT);
    } while (!id || id == previous || is_hidden_log(id) != hides);
    return id;
}

sdb_status sdb__log_folder_begin(const struct wal_options *options, const char *path, char *folder,
                                 struct wal **out_wal)
{
    const unsigned count = count_log_names(options->io);
    sdb_status status = SDB_INVALID;

    assert(options->folder == folder);
    for (unsigned i = count > 1 && is_hidden_log(options->identity.log_id); i < count; i++) {
        memcpy(folder + strlen(path), log_suffixes[i], strlen(log_suffixes[i]) + 1);
        status = sdb__wal_begin(options, out_wal);
        if (status != SDB_INVALID && (status != SDB_BUSY || i == 0)) break;
    }
    return status;
}

/* ---- the search --------------------------------------------------------------------------- */

struct search {
    struct io *io;
    const struct io_file *file;
    const struct superblock *superblock;
    char folder[PATH_MAX];       /* that is being listed, with a final slash */
    char found[LOG_PATH_MAX];    /* the latest candidate */
    char fallback[LOG_PATH_MAX]; /* the first with any segment of this database */
};

/* SDB_END: the log is beside `path`. SDB_OK: it is not, or it cannot be read from there. */
static sdb_status try_suffix(struct search *search, const char *path, const char *suffix)
{
    const struct superblock *superblock = search->superblock;
    struct wal_identity identity;
    sdb_status status;

    if (!sdb__io_is_same_file(search->file, path)) return SDB_OK;
    (void)snprintf(search->found, sizeof search->found, "%s%s", path, suffix);
    status = sdb__wal_find(search->io, search->found, superblock->database_id, superblock->lsn,
                           &identity);
    if (status == SDB_OK && (!superblock->log_id || identity.log_id == superblock->log_id))
        return SDB_END;
    /* A log that ends exactly at the checkpoint has no segment that holds its LSN. */
    if (status == SDB_CORRUPT && !search->fallback[0])
        memcpy(search->fallback, search->found, sizeof search->fallback);
    return status == SDB_NOMEM || status == SDB_IO ? status : SDB_OK;
}

static sdb_status try_path(struct search *search, const char *path)
{
    for (unsigned i = 0; i < LOG_NAMES; i++) TRY(try_suffix(search, path, log_suffixes[i]));
    return SDB_OK;
}

static sdb_status try_name(void *context, const char *name)
{
    struct search *search = context;
    const char *suffix = strrchr(name, '-');
    char path[PATH_MAX];

    for (unsigned i = 0; suffix && i < LOG_NAMES; i++)
        if (strcmp(suffix, log_suffixes[i]) == 0 &&
            snprintf(path, sizeof path, "%s%.*s", search->folder, (int)(suffix - name), name) <
                (int)sizeof path)
            return try_suffix(search, path, suffix);
    return SDB_OK;
}

static sdb_status try_neighbours(struct search *search, const char *path)
{
    const char *slash = strrchr(path, '/');
    sdb_status status;

    (void)snprintf(search->folder, sizeof search->folder, "%.*s",
                   slash ? (int)(slash - path) + 1 : 2, slash ? path : "./");
    status = sdb__io_folder_list(search->io, search->folder, try_name, search);
    return status == SDB_READONLY || status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__log_folder_find(struct io *io, const sdb_allocator *allocator,
                                const struct io_file *file, const char *given_path,
                                const struct superblock *superblock, char **out_folder)
{
    HEAP_LOCAL(struct search, search, 1, allocator);
    const char *path = sdb__io_path(file);
    sdb_status status;

    if (!search) return SDB_NOMEM;
    *search = (struct search){.io = io, .file = file, .superblock = superblock};
    status = try_path(search, path);
    if (status == SDB_OK) status = try_path(search, given_path);
    if (status == SDB_OK && superblock->log_id && sdb__io_is_native(io)) {
        status = try_neighbours(search, given_path);
        if (status == SDB_OK) status = try_neighbours(search, path);
    }
    if (status == SDB_OK && search->fallback[0])
        memcpy(search->found, search->fallback, sizeof search->found);
    else if (status == SDB_OK)
        name_absent_log(io, path, search->found);
    else if (status != SDB_END)
        return status;
    return sdb__io_resolve(io, allocator, search->found, 0, out_folder);
}
