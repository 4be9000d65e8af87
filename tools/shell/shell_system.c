/* SPDX-License-Identifier: Apache-2.0 */
/* shell_system.c: the dot commands that work on files and processes: .cd .shell .save .restore. */
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <sdb/backup.h>
#include <sdb/rados.h>

#include "engine/platform/os.h"
#include "tools/common/keys.h"
#include "tools/commands/commands.h"
#include "tools/common/files.h"
#include "tools/shell/shell.h"

static bool is_memory(const struct shell *shell)
{
    return strcmp(shell->path, ":memory:") == 0;
}

/* Replaces a relative path by an absolute one. */
static bool make_absolute(char **path)
{
    char *folder, *absolute;
    bool succeeded;

    if (os_is_absolute(*path) || sdb_rados_is_url(*path)) return true;
    folder = getcwd(NULL, 0);
    succeeded = folder && asprintf(&absolute, "%s/%s", folder, *path) >= 0;
    free(folder);
    if (!succeeded) return false;
    free(*path);
    *path = absolute;
    return true;
}

int shell_cd_run(struct shell *shell, const struct args *args)
{
    const char *folder = args->operand[0].text;
    struct shell_output *output = &shell->output;
    bool is_ready = (is_memory(shell) || make_absolute(&shell->path)) &&
                    (!output->redirected || output->pipe || make_absolute(&output->target));

    shell->tool->path = shell->path;
    if (is_ready && chdir(folder) == 0) return STATUS_DONE;
    return tool_fail(shell->tool, "cannot change to directory \"%s\": %s", folder, strerror(errno));
}

/* ---- .shell ------------------------------------------------------------------------------- */

int shell_spawn(char *command, char *argument, int *out_status)
{
    char sh[] = "sh", option[] = "-c";
    char *const argv[] = {sh, option, command, sh, argument, NULL};
    posix_spawnattr_t attributes;
    sigset_t defaults;
    pid_t child = 0;
    int error = posix_spawnattr_init(&attributes);

    if (error) return error;
    /* The shell ignores these, and a child would inherit that. */
    (void)sigemptyset(&defaults);
    (void)sigaddset(&defaults, SIGPIPE);
    (void)sigaddset(&defaults, SIGXFSZ);
    (void)posix_spawnattr_setsigdefault(&attributes, &defaults);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
    error = posix_spawn(&child, "/bin/sh", NULL, &attributes, argv, environ);
    (void)posix_spawnattr_destroy(&attributes);
    while (!error && waitpid(child, out_status, 0) < 0)
        if (errno != EINTR) error = errno;
    return error;
}

int shell_system_run(struct shell *shell, const struct args *args)
{
    struct bytebuf command = {0};
    int status = 0, error;

    if (!args->count) return tool_misuse(shell->tool, "%s requires a command", args->command->name);
    /* One word is a whole command line. Among several, a quoted word stays one argument. */
    for (size_t i = 0; i < args->count; i++) {
        const struct word *word = &args->rest[i];
        bool needs_quotes = word->quoted && args->count > 1;

        if (i) bytebuf_add_byte(&command, ' ');
        if (needs_quotes) bytebuf_add_byte(&command, OS_QUOTE);
        for (const char *at = word->text; *at; at++) {
            if (needs_quotes && *at == OS_QUOTE) bytebuf_add_text(&command, OS_QUOTE_ESCAPE);
            bytebuf_add_byte(&command, *at);
        }
        if (needs_quotes) bytebuf_add_byte(&command, OS_QUOTE);
    }
    bytebuf_add_byte(&command, '\n');
    tool_flush_output();
    error = command.failed ? ENOMEM : shell_spawn(command.data, NULL, &status);
    bytebuf_done(&command);
    if (error) return tool_fail(shell->tool, "cannot run the command: %s", strerror(error));
    /* As in sqlite3, a failed command does not stop a script. */
    if (WIFSIGNALED(status))
        tool_note("sdb: the command was ended by signal %d", WTERMSIG(status));
    else if (WEXITSTATUS(status))
        tool_note("sdb: the command exited with status %d", WEXITSTATUS(status));
    return STATUS_DONE;
}

/* ---- .save and .restore ------------------------------------------------------------------- */

/* The FILE of "[main] FILE", or NULL after a message. */
static const char *file_operand(const struct shell *shell, const struct args *args)
{
    const char *file = args->operand[args->count - 1].text;

    if (args->count == 2 && strcmp(args->operand[0].text, "main") != 0) {
        (void)tool_fail(shell->tool, "%s works on the main database only", args->command->name);
        return NULL;
    }
    if (keys_refuse_in_uri(shell->tool, file)) return NULL;
    if (tool_is_database(shell->tool, file)) {
        (void)tool_fail(shell->tool, "%s is the database itself; choose another file", file);
        return NULL;
    }
    return shell_needs_no_transaction(shell) ? NULL : file;
}

/* .save replaces only an empty file or a database, so a mistyped name destroys nothing else. */
static int check_replaceable(const struct shell *shell, const char *file, const struct stat *about)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status;
    sdb_db *db;

    if (S_ISREG(about->st_mode) && !about->st_size) return STATUS_DONE;
    options.flags = SDB_OPEN_READONLY | SDB_OPEN_MUST_EXIST;
    options.backend = SDB_BACKEND_POSIX;
    if (sdb_file_is_encrypted(file)) options.encryption_key = shell->tool->options.encryption_key;
    status = sdb_open(file, &options, &db);
    if (status == SDB_OK) status = sdb_close(db);
    if (status == SDB_OK) return STATUS_DONE;
    return tool_fail(shell->tool, "cannot replace %s: %s", file, sdb_errmsg());
}

int shell_save_run(struct shell *shell, const struct args *args)
{
    const char *file = file_operand(shell, args);
    struct stat about;
    struct progress progress;
    sdb_status status;
    bool exists;
    char *copy;
    int done;

    if (!file || kinds_require_whole(shell->tool, shell->db, args)) return STATUS_FAILED;
    exists = stat(file, &about) == 0;
    if (exists && check_replaceable(shell, file, &about)) return STATUS_FAILED;
    if (asprintf(&copy, "%s.save-%ld", file, (long)getpid()) < 0)
        return tool_fail(shell->tool, "out of memory");
    progress_begin(&progress, "saving", PROGRESS_BYTES);
    status = sdb_backup(shell->db, exists ? copy : file, progress_report, &progress);
    (void)progress_end(&progress);
    done = status == SDB_OK ? STATUS_DONE : tool_fail_status(shell->tool, status);
    if (!done && exists) {
        done = restore_file(shell->tool, copy, file, true);
        (void)unlink(copy);
    }
    free(copy);
    return done ? done : kinds_report_omitted(shell->tool, shell->db, SDB_COPY_BACKUP);
}

char *shell_temporary_path(const struct shell *shell, const char *name)
{
    const char *temporary = getenv("TMPDIR");
    char *path, *slash;

    if (asprintf(&path, "%s/sdb-XXXXXX/%s",
                 temporary && os_is_absolute(temporary) ? temporary : "/tmp",
                 name) < 0) {
        (void)tool_fail(shell->tool, "out of memory");
        return NULL;
    }
    slash = strrchr(path, '/');
    *slash = '\0';
    if (!mkdtemp(path)) {
        (void)tool_fail(shell->tool, "cannot create %s: %s", path, strerror(errno));
        free(path);
        return NULL;
    }
    *slash = '/';
    return path;
}

void shell_temporary_remove(char *path)
{
    (void)unlink(path);
    *strrchr(path, '/') = '\0';
    (void)rmdir(path);
    free(path);
}

void shell_scratch_remove(struct shell *shell)
{
    if (shell->scratch) shell_temporary_remove(shell->scratch);
    shell->scratch = NULL;
}

/* A backup remembers the archive of its original, and would refuse every commit. */
static int forget_archive(const struct tool *tool, const char *path)
{
    const sdb_status status = sdb_log_archive_forget(path, &tool->options);

    return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
}

/* An in-memory database is replaced by a private temporary file, which is removed on close. */
static int restore_to_scratch(struct shell *shell, const char *backup)
{
    char *path = shell_temporary_path(shell, "restored.sdb");
    int done;

    if (!path) return STATUS_FAILED;
    done = restore_file(shell->tool, backup, path, false);
    if (!done) done = forget_archive(shell->tool, path);
    if (!done) done = shell_open(shell, path);
    shell->scratch = path;
    if (done) shell_scratch_remove(shell);
    return done;
}

int shell_restore_run(struct shell *shell, const struct args *args)
{
    const char *backup = file_operand(shell, args);
    char *scratch = shell->scratch;
    int done;

    if (!backup) return STATUS_FAILED;
    if (sdb_is_readonly(shell->db)) return tool_fail(shell->tool, "the database is read-only");
    if (is_memory(shell)) return restore_to_scratch(shell, backup);
    shell->scratch = NULL;
    done = shell_close(shell, STATUS_DONE);
    if (!done) done = restore_file(shell->tool, backup, shell->path, true);
    if (shell_open(shell, shell->path)) {
        shell->leave = true;
        done = STATUS_FAILED;
    }
    shell->scratch = scratch;
    return done;
}
