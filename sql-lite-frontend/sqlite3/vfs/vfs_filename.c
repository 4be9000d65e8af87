/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vfs_filename.c: the file names that sqlite3_db_filename returns and a VFS receives.
 *
 * A program gets from any of a database's three names to the others, and to the URI's options. One
 * allocation holds all three. Each is followed by the options (shim_uri.c), and then by the three
 * addresses, unaligned.
 */
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/shim.h"

enum { NAME_OF_DATABASE, NAME_OF_JOURNAL, NAME_OF_WAL, NAME_COUNT };

/* Includes the empty key at their end. */
static size_t size_of_options(const char *options)
{
    const char *end = options;

    while (*end) end = shim_behind(shim_behind(end));
    return (size_t)(end - options) + 1;
}

/* Each name is `prefix` and one of `suffixes`. */
static char *build_filename(const char *prefix, const char *const suffixes[NAME_COUNT],
                            const char *options)
{
    const size_t options_size = size_of_options(options);
    size_t offsets[NAME_COUNT], size = 0;
    char *names[NAME_COUNT], *memory;

    for (int i = 0; i < NAME_COUNT; i++) {
        offsets[i] = size;
        size += strlen(prefix) + strlen(suffixes[i]) + 1 + options_size + sizeof names;
    }
    memory = shim_new(size);
    if (!memory) return NULL;
    for (int i = 0; i < NAME_COUNT; i++) names[i] = memory + offsets[i];
    for (int i = 0; i < NAME_COUNT; i++) {
        char *to = stpcpy(stpcpy(names[i], prefix), suffixes[i]) + 1;

        memcpy(to, options, options_size);
        memcpy(to + options_size, (const void *)names, sizeof names);
    }
    return memory;
}

char *shim_uri_name(const char *path, const char *with)
{
    static const char *const suffixes[NAME_COUNT] = {"", "-journal", "-wal"};

    return build_filename(path, suffixes, with ? shim_behind(with) : "");
}

const char *sqlite3_create_filename(const char *database, const char *journal, const char *wal,
                                    int count, const char **parameters)
{
    const char *const names[NAME_COUNT] = {database, journal, wal};
    char *options, *to, *filename;
    size_t size = 1;

    for (int i = 0; i < 2 * count; i++) size += strlen(parameters[i]) + 1;
    options = to = shim_new(size);
    if (!options) return NULL;
    for (int i = 0; i < 2 * count; i++) to = stpcpy(to, parameters[i]) + 1;
    filename = build_filename("", names, options);
    free(options);
    return filename;
}

static const char *related_name(const char *name, int which)
{
    const char *names[NAME_COUNT];

    if (!name || !*name) return name; /* a database in memory has no files */
    name = shim_behind(name);
    memcpy((void *)names, name + size_of_options(name), sizeof names);
    return names[which];
}

const char *sqlite3_filename_database(const char *name)
{
    return related_name(name, NAME_OF_DATABASE);
}

const char *sqlite3_filename_journal(const char *name)
{
    return related_name(name, NAME_OF_JOURNAL);
}

const char *sqlite3_filename_wal(const char *name)
{
    return related_name(name, NAME_OF_WAL);
}

void sqlite3_free_filename(const char *name)
{
    free((void *)related_name(name, NAME_OF_DATABASE));
}

/* This is defined only while a VFS opens a journal or WAL, which sdb never asks for. */
sqlite3_file *sqlite3_database_file_object(const char *name)
{
    sqlite3_log(SQLITE_MISUSE, "sqlite3_database_file_object: %s was not opened by a VFS", name);
    return NULL;
}
