/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_copy.c: databases copied: into another connection's (sqlite3_backup_init), and as bytes.
 *
 * A copy into another database is made by SQL, in one transaction: the first of its two "pages" is
 * all rows, the second its COMMIT; if somebody wrote to the source between them it is made anew. As
 * bytes a database is a file of sdb's, made by sdb_backup.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "sql-lite-frontend/sqlite3/shim.h"

struct sqlite3_backup {
    sqlite3 *to, *from;
    char *schema;      /* of the source's databases, the one that is copied */
    int left;          /* pages */
    uint64_t commits;  /* of the source's database, when it was copied */
    bool references;   /* PRAGMA foreign_keys of the other one, while it is off */
    int code;
};

/* ---- rows --------------------------------------------------------------------------------- */

/* Runs a text made of a format with names in it. */
static int run(sqlite3 *db, const char *format, const char *name)
{
    char *text = sqlite3_mprintf(format, name);
    int code = text ? sqlite3_exec(db, text, NULL, NULL, NULL) : shim_note(db, SDB_NOMEM);

    sqlite3_free(text);
    return code;
}

static int copy_value(sqlite3_stmt *from, int column, sqlite3_stmt *to)
{
    const void *data = sqlite3_column_blob(from, column);
    int size = sqlite3_column_bytes(from, column), number = column + 1;

    switch (sqlite3_column_type(from, column)) {
    case SQLITE_INTEGER: return sqlite3_bind_int64(to, number, sqlite3_column_int64(from, column));
    case SQLITE_FLOAT: return sqlite3_bind_double(to, number, sqlite3_column_double(from, column));
    case SQLITE_TEXT: return sqlite3_bind_text(to, number, data ? data : "", size, SQLITE_STATIC);
    case SQLITE_BLOB: return sqlite3_bind_blob(to, number, data ? data : "", size, SQLITE_STATIC);
    default: return sqlite3_bind_null(to, number);
    }
}

/* Adds to a text, which is freed if there is no memory for more. */
static void append(char **text, const char *format, const char *name)
{
    char *more = *text ? sqlite3_mprintf(format, name) : NULL;
    char *whole = more ? sqlite3_mprintf("%s%s", *text, more) : NULL;

    sqlite3_free(more);
    sqlite3_free(*text);
    *text = whole;
}

/* The columns of a table, and in front of them its rows' numbers, if no column has them. */
static int list_columns(sqlite3 *db, const char *schema, const char *table, char **out_names,
                        char **out_marks)
{
    sqlite3_stmt *s = NULL;
    char *text = sqlite3_mprintf("PRAGMA \"%w\".table_info(\"%w\")", schema, table);
    char *names = sqlite3_mprintf("");
    bool has_number = true, has_integer_key = false;
    int keys = 0;
    int code = text ? sqlite3_prepare_v2(db, text, -1, &s, NULL) : shim_note(db, SDB_NOMEM);

    sqlite3_free(text);
    *out_marks = sqlite3_mprintf("?");
    while (code == SQLITE_OK && sqlite3_step(s) == SQLITE_ROW) {
        const char *name = (const char *)sqlite3_column_text(s, 1);

        append(&names, ", \"%w\"", name);
        append(out_marks, "%s", ", ?");
        if (sqlite3_stricmp(name, "rowid") == 0) has_number = false;
        if (!sqlite3_column_int(s, 5)) continue;
        keys++;
        has_integer_key = sqlite3_stricmp((const char *)sqlite3_column_text(s, 2), "integer") == 0;
    }
    if (keys == 1 && has_integer_key) has_number = false; /* that column is the row's number */
    (void)sqlite3_finalize(s);
    if (code == SQLITE_OK && has_number) { /* WITHOUT ROWID: there are none */
        text = sqlite3_mprintf("SELECT rowid FROM \"%w\".\"%w\"", schema, table);
        has_number = text && sqlite3_prepare_v2(db, text, -1, &s, NULL) == SQLITE_OK;
        if (has_number) (void)sqlite3_finalize(s);
        sqlite3_free(text);
    }
    *out_names = names ? sqlite3_mprintf("%s%s", has_number ? "rowid" : "", names + !has_number)
                       : NULL;
    if (!has_number && *out_marks) memmove(*out_marks, *out_marks + 2, strlen(*out_marks + 2) + 1);
    sqlite3_free(names);
    if (code != SQLITE_OK || (*out_names && *out_marks)) return code;
    return shim_note(db, SDB_NOMEM);
}

static int copy_rows(sqlite3_backup *b, const char *table)
{
    char *names = NULL, *marks = NULL, *select = NULL, *insert = NULL;
    sqlite3_stmt *from = NULL, *to = NULL;
    int code = list_columns(b->from, b->schema, table, &names, &marks), count;

    if (code == SQLITE_OK) {
        select = sqlite3_mprintf("SELECT %s FROM \"%w\".\"%w\"", names, b->schema, table);
        insert = sqlite3_mprintf("INSERT INTO \"%w\"(%s) VALUES(%s)", table, names, marks);
        code = select && insert ? SQLITE_OK : shim_note(b->to, SDB_NOMEM);
    }
    if (code == SQLITE_OK) code = sqlite3_prepare_v2(b->from, select, -1, &from, NULL);
    if (code == SQLITE_OK) code = sqlite3_prepare_v2(b->to, insert, -1, &to, NULL);
    count = sqlite3_column_count(from);
    while (code == SQLITE_OK && (code = sqlite3_step(from)) == SQLITE_ROW) {
        code = SQLITE_OK;
        for (int i = 0; i < count && code == SQLITE_OK; i++) code = copy_value(from, i, to);
        if (code == SQLITE_OK) code = sqlite3_step(to);
        if (code == SQLITE_DONE) code = SQLITE_OK;
    }
    (void)sqlite3_finalize(from);
    (void)sqlite3_finalize(to);
    sqlite3_free(names);
    sqlite3_free(marks);
    sqlite3_free(select);
    sqlite3_free(insert);
    return code == SQLITE_DONE ? SQLITE_OK : code;
}

/* ---- tables ------------------------------------------------------------------------------- */

/* The one table that others make, and that cannot be dropped. */
static bool is_made(const char *name)
{
    return strcmp(name, "sqlite_sequence") == 0;
}

static int drop_one(void *context, int count, char **values, char **names)
{
    (void)count;
    (void)names;
    if (is_made(values[1])) return SQLITE_OK;
    return run(context, strcmp(values[0], "view") == 0 ? "DROP VIEW \"%w\"" : "DROP TABLE \"%w\"",
               values[1]);
}

/* What leaves it there and empty: CREATE does not take the names of the database's own tables. */
static const char *text_for(const char *name, const char *text)
{
    if (is_made(name)) return "DELETE FROM sqlite_sequence";
    return strcmp(name, "sqlite_stat1") == 0 ? "ANALYZE main.sqlite_schema" : text;
}

static int make_one(void *context, int count, char **values, char **names)
{
    sqlite3_backup *b = context;
    int code = sqlite3_exec(b->to, text_for(values[2], values[1]), NULL, NULL, NULL);

    (void)count;
    (void)names;
    if (code != SQLITE_OK && is_made(values[2])) return SQLITE_OK; /* nothing there needs it */
    if (code == SQLITE_OK && strcmp(values[0], "table") == 0) code = copy_rows(b, values[2]);
    return code;
}

static uint64_t commits_of(const sqlite3_backup *b)
{
    struct database *d = b->from->database;
    uint64_t commits;

    (void)pthread_mutex_lock(&d->mutex);
    commits = d->commits;
    (void)pthread_mutex_unlock(&d->mutex);
    return commits;
}

/* Ends what is left of it. */
static void end_copy(sqlite3_backup *b)
{
    if (!sqlite3_get_autocommit(b->to)) shim_tidy(b->to, b->to->code, "ROLLBACK");
    if (b->references) shim_tidy(b->to, b->to->code, "PRAGMA foreign_keys = ON");
    b->references = false;
}

/* A number that the database keeps for programs: the column has the name of its PRAGMA. */
static int set_one(void *context, int count, char **values, char **names)
{
    char text[80];

    (void)count;
    (void)sqlite3_snprintf(sizeof text, text, "PRAGMA %s = %s", names[0], values[0]);
    return sqlite3_exec(context, text, NULL, NULL, NULL);
}

static int copy_numbers(sqlite3_backup *b)
{
    char *text = sqlite3_mprintf("PRAGMA \"%w\".user_version; PRAGMA \"%w\".application_id",
                                 b->schema, b->schema);
    int code = text ? sqlite3_exec(b->from, text, set_one, b->to, NULL)
                    : shim_note(b->to, SDB_NOMEM);

    sqlite3_free(text);
    return code;
}

/* Makes what a query lists. Each table has a statement of its own; all read one instant. */
static int make_all(sqlite3_backup *b, const char *query)
{
    bool begins;
    int code;

    shim_lock(b->from); /* no other thread is to find itself in that transaction */
    begins = sqlite3_get_autocommit(b->from);
    code = begins ? sqlite3_exec(b->from, "BEGIN", NULL, NULL, NULL) : SQLITE_OK;
    if (code == SQLITE_OK) code = sqlite3_exec(b->from, query, make_one, b, NULL);
    if (code == SQLITE_OK) code = copy_numbers(b);
    if (begins && !sqlite3_get_autocommit(b->from)) shim_tidy(b->from, b->from->code, "COMMIT");
    shim_unlock(b->from);
    return code;
}

/* All rows, in a transaction that stays open. */
static int copy_all(sqlite3_backup *b)
{
    sqlite3_stmt *s;
    char *text;
    int code;

    /* tables may refer to others that come later */
    if (sqlite3_prepare_v2(b->to, "PRAGMA foreign_keys", -1, &s, NULL) == SQLITE_OK) {
        b->references = sqlite3_step(s) == SQLITE_ROW && sqlite3_column_int(s, 0);
        (void)sqlite3_finalize(s);
    }
    b->commits = commits_of(b);
    code = sqlite3_exec(b->to, "PRAGMA foreign_keys = OFF; BEGIN IMMEDIATE", NULL, NULL, NULL);
    if (code != SQLITE_OK) return code;
    code = sqlite3_exec(b->to, "SELECT type, name FROM sqlite_schema WHERE type IN ('view', "
                        "'table') ORDER BY type DESC", drop_one, b->to, NULL);
    if (code != SQLITE_OK) return code;
    /* rows come before what would look at them */
    text = sqlite3_mprintf("SELECT type, sql, name FROM \"%w\".sqlite_schema WHERE sql NOT NULL "
                           "ORDER BY instr('table index view trigger', type), "
                           "name = 'sqlite_sequence'", b->schema);
    code = text ? make_all(b, text) : shim_note(b->to, SDB_NOMEM);
    sqlite3_free(text);
    return code;
}

/* ---- the interface ------------------------------------------------------------------------ */

/* "temp" is there before it has a table. */
static bool is_database(sqlite3 *db, const char *name)
{
    bool found = strcmp(name, "temp") == 0;
    sqlite3_stmt *s;

    if (sqlite3_prepare_v2(db, "PRAGMA database_list", -1, &s, NULL) != SQLITE_OK) return found;
    while (!found && sqlite3_step(s) == SQLITE_ROW)
        found = sqlite3_stricmp((const char *)sqlite3_column_text(s, 1), name) == 0;
    (void)sqlite3_finalize(s);
    return found;
}

sqlite3_backup *sqlite3_backup_init(sqlite3 *to, const char *to_schema, sqlite3 *from,
                                    const char *from_schema)
{
    sqlite3_backup *b;

    if (!to || !from || to == from) {
        if (to) (void)shim_fail(to, SQLITE_ERROR, "source and destination must be distinct");
        return NULL;
    }
    if (strcmp(to_schema, "main") != 0 || !is_database(from, from_schema)) {
        char message[200];

        (void)sqlite3_snprintf(sizeof message, message, "unknown database %s",
                               strcmp(to_schema, "main") != 0 ? to_schema : from_schema);
        (void)shim_fail(to, SQLITE_ERROR, message);
        return NULL;
    }
    if (!sqlite3_get_autocommit(to)) {
        (void)shim_fail(to, SQLITE_ERROR, "destination database is in use");
        return NULL;
    }
    b = shim_new(sizeof *b);
    if (b) *b = (sqlite3_backup){.to = to, .from = from, .left = 2, .schema = strdup(from_schema)};
    if (b && b->schema) {
        shim_lock(from);
        from->backups++;
        shim_unlock(from);
        return b;
    }
    free(b);
    (void)shim_note(to, SDB_NOMEM);
    return NULL;
}

int sqlite3_backup_step(sqlite3_backup *backup, int pages)
{
    sqlite3_backup *b = backup;

    if (!b) return SQLITE_MISUSE;
    if (b->left == 1 && b->commits != commits_of(b)) {
        end_copy(b);
        b->left = 2;
    }
    if (b->code == SQLITE_OK && b->left == 2 && pages) {
        b->code = copy_all(b);
        if ((b->code & 0xff) == SQLITE_BUSY) { /* the next step tries again */
            int busy = b->code;

            end_copy(b);
            b->code = SQLITE_OK;
            return busy;
        }
        b->left--;
        /* of others it is not known whether somebody writes between the steps */
        if (pages == 1 && strcmp(b->schema, "main") == 0) return b->code;
    }
    if (b->code == SQLITE_OK && b->left == 1 && pages) {
        b->code = sqlite3_exec(b->to, "COMMIT", NULL, NULL, NULL);
        end_copy(b);
        b->left--;
    }
    return b->code == SQLITE_OK && !b->left ? SQLITE_DONE : b->code;
}

int sqlite3_backup_finish(sqlite3_backup *backup)
{
    int code = backup ? backup->code : SQLITE_OK;

    if (!backup) return code;
    if (backup->left == 1) end_copy(backup);
    shim_lock(backup->from);
    backup->from->backups--;
    shim_let_go(backup->from);
    free(backup->schema);
    free(backup);
    return code;
}

int sqlite3_backup_remaining(sqlite3_backup *backup)
{
    return backup->left;
}

int sqlite3_backup_pagecount(sqlite3_backup *backup)
{
    (void)backup;
    return 2;
}

/* ---- as bytes ----------------------------------------------------------------------------- */

static char *temporary_name(const char *what)
{
    const char *folder = getenv("TMPDIR");

    return sqlite3_mprintf("%s/sdb-%s-XXXXXX", folder && *folder ? folder : "/tmp", what);
}

static unsigned char *read_whole(const char *path, sqlite3_int64 *out_size)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    unsigned char *data = NULL;
    struct stat about;
    ssize_t got = 1;
    off_t size = 0;

    if (file < 0) return NULL;
    if (fstat(file, &about) == 0) data = sqlite3_malloc64((sqlite3_uint64)about.st_size);
    while (data && got > 0 && size < about.st_size) {
        got = pread(file, data + size, (size_t)(about.st_size - size), size);
        if (got > 0) size += got;
    }
    (void)close(file);
    if (data && size == about.st_size) {
        *out_size = size;
        return data;
    }
    sqlite3_free(data);
    return NULL;
}

unsigned char *sqlite3_serialize(sqlite3 *db, const char *schema, sqlite3_int64 *out_size,
                                 unsigned flags)
{
    char *folder, *path = NULL;
    unsigned char *data = NULL;
    sqlite3_int64 ignored;

    if (!db || (schema && strcmp(schema, "main") != 0) || flags & SQLITE_SERIALIZE_NOCOPY)
        return NULL;
    shim_lock(db);
    folder = temporary_name("copy");
    if (folder && mkdtemp(folder)) {
        path = sqlite3_mprintf("%s/copy", folder);
        if (path && shim_note(db, sdb_backup(db->database->db, path, NULL, NULL)) == SQLITE_OK)
            data = read_whole(path, out_size ? out_size : &ignored);
        if (path) (void)unlink(path);
        (void)rmdir(folder);
    }
    sqlite3_free(path);
    sqlite3_free(folder);
    shim_unlock(db);
    return data;
}

static char *write_temporary(const unsigned char *data, sqlite3_int64 size)
{
    char *path = temporary_name("image");
    int file = path ? mkstemp(path) : -1;
    sqlite3_int64 written = 0;

    while (file >= 0 && written < size) {
        ssize_t got = write(file, data + written, (size_t)(size - written));

        if (got <= 0) break;
        written += got;
    }
    if (file >= 0 && close(file) == 0 && written == size) return path;
    if (file >= 0) (void)unlink(path);
    sqlite3_free(path);
    return NULL;
}

int sqlite3_deserialize(sqlite3 *db, const char *schema, unsigned char *data, sqlite3_int64 size,
                        sqlite3_int64 capacity, unsigned flags)
{
    char *path;
    int code;

    (void)capacity;
    if (!db) return SQLITE_MISUSE;
    shim_lock(db);
    if (schema && strcmp(schema, "main") != 0) {
        code = shim_fail(db, SQLITE_ERROR, "unknown database: only \"main\" is there");
    } else if (!sqlite3_get_autocommit(db) || shim_is_reading(db) || db->blobs) {
        code = shim_fail(db, SQLITE_BUSY, "database is locked: a statement or transaction is open");
    } else {
        path = write_temporary(data, size);
        code = path ? shim_replace(db, path)
                    : shim_fail(db, SQLITE_IOERR, "no temporary file could be written");
        if (path && code != SQLITE_OK) {
            (void)unlink(path);
            sqlite3_free(path);
        }
    }
    if (flags & SQLITE_DESERIALIZE_FREEONCLOSE) sqlite3_free(data); /* it is in the file now */
    shim_unlock(db);
    return code;
}
