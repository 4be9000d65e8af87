/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_objects.c: the subcommands of `sdb objects`. Files are streamed; the rest is SQL. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/common/progress.h"
#include "tools/commands/objects/objects_tool.h"
#include "tools/commands/server/remote.h"
#include "tools/commands/server/sql_command.h"
#include "tools/common/tool_feature.h"

#define MAINTENANCE_PATH "/v1/object-maintenance"

enum { PART_BYTES = 8 << 20, GRACE_MS = 15 * 60 * 1000, POLL_US = 50000, MEMBER_BYTES = 400 };

static const struct sql_verb verbs[] = {
    {"create", TOOL_MAKE, 2, "SELECT bucket_create(?, ?)", true},
    {"buckets", TOOL_READ, 0, "SELECT name, objects, bytes, storage, versioning FROM bucket_list()",
     false},
    {"list", TOOL_READ, 4,
     "SELECT key, size, etag, storage FROM object_list(?, ?, ?) LIMIT coalesce(?, -1)", false},
    {"versions", TOOL_READ, 3,
     "SELECT key, version, size, is_delete_marker FROM object_versions(?, ?) LIMIT coalesce(?, -1)",
     false},
    {"delete", TOOL_WRITE, 3, "SELECT object_delete(?, ?, ?)", true},
    {"drop", TOOL_WRITE, 1, "SELECT bucket_drop(?)", true}};

struct objects_command {
    const struct args *args;
    sdb_db *db;         /* for a file */
    sdb_client *client; /* for a URL */
    sdb_object_name name;
    struct progress progress;
    FILE *input;
    char *part;
    size_t part_size;
    uint64_t done, total;
    sdb_slice reply;
    char etag[MEMBER_BYTES];
    char error[MEMBER_BYTES]; /* replaces sdb_errmsg() */
};

static const char *operand(const struct objects_command *command, size_t index)
{
    return index < command->args->count ? command->args->operand[index].text : NULL;
}

static sdb_status fail(struct objects_command *command, const char *what, const char *reason)
{
    if (!*command->error)
        (void)snprintf(command->error, sizeof command->error, "%.100s: %.290s", what, reason);
    return SDB_IO;
}

static sdb_status advance(struct objects_command *command, size_t size)
{
    command->done += size;
    if (!progress_report(&command->progress, command->done, command->total)) return SDB_OK;
    return fail(command, command->name.key, "interrupted");
}

/* ---- requests to a server ----------------------------------------------------------------- */

static void write_escaped(FILE *out, const char *before, const char *text)
{
    if (text) (void)fputs(before, out);
    for (; text && *text; text++)
        if (*text >= 'a' && *text <= 'z') (void)fputc(*text, out);
        else (void)fprintf(out, "%%%02X", (unsigned char)*text);
}

/* Calls the route of the bucket or object. The last parameter is left out if `value` is NULL. */
static sdb_status call(struct objects_command *command, const char *method, const char *query,
                       const char *parameter, const char *value)
{
    const sdb_slice body = {command->part, strcmp(method, "PUT") == 0 ? command->part_size : 0};
    char *target = NULL;
    size_t size;
    FILE *out = open_memstream(&target, &size);
    sdb_status status;

    if (!out) return fail(command, method, strerror(errno));
    write_escaped(out, "/v1/objects/", command->name.bucket);
    write_escaped(out, "/", command->name.key);
    (void)fputs(query, out);
    write_escaped(out, parameter, value);
    status = fclose(out) ? fail(command, method, strerror(errno))
                         : sdb_client_call(command->client, method, target, body, &command->reply);
    free(target);
    return status;
}

static int copy_member(void *text, sdb_stmt *row)
{
    remote_copy_column(text, MEMBER_BYTES, row, 0);
    return 0;
}

static sdb_status read_member(const struct objects_command *command, const char *name,
                              char out_text[MEMBER_BYTES])
{
    char select[80];

    *out_text = 0;
    (void)snprintf(select, sizeof select, "SELECT json_extract(?, '$.%s')", name);
    return remote_query_reply(command->reply, select, copy_member, out_text);
}

/* The route applies the server's default storage class, which SQL does not know. */
static sdb_status create_remote(struct objects_command *command)
{
    command->part = strdup(operand(command, 2) ? operand(command, 2) : "");
    if (!command->part) return fail(command, command->name.bucket, strerror(errno));
    command->part_size = strlen(command->part);
    command->name.key = NULL;
    return call(command, "PUT", "", "", NULL);
}

/* ---- put ---------------------------------------------------------------------------------- */

static sdb_status read_part(struct objects_command *command)
{
    command->part_size = feof(command->input) ? 0
                                              : fread(command->part, 1, PART_BYTES, command->input);
    if (ferror(command->input)) return fail(command, operand(command, 3), strerror(errno));
    return advance(command, command->part_size);
}

static sdb_status put_local(struct objects_command *command)
{
    const sdb_object_options options = {sizeof options,
                                        .attributes.content_type = operand(command, 4)};
    sdb_object_writer *writer = NULL;
    sdb_object_result result = {0};
    sdb_bucket bucket;
    sdb_status status = sdb_bucket_get(command->db, NULL, command->name.bucket, &bucket);

    if (status == SDB_OK) status = sdb_object_writer_open(command->db, bucket.storage, &writer);
    while (status == SDB_OK && command->part_size) {
        status = sdb_object_write(writer, command->part, command->part_size);
        if (status == SDB_OK) status = read_part(command);
    }
    if (status == SDB_OK)
        status = sdb_object_writer_commit(writer, NULL, &command->name, &options, &result);
    sdb_object_writer_close(writer);
    memcpy(command->etag, result.etag, sizeof result.etag);
    return status;
}

static sdb_status put_parts(struct objects_command *command)
{
    char upload[MEMBER_BYTES], query[40];
    sdb_status status = read_member(command, "upload", upload);
    unsigned parts = 0;

    while (status == SDB_OK && command->part_size) {
        (void)snprintf(query, sizeof query, "?part=%u", ++parts);
        status = call(command, "PUT", query, "&upload=", upload);
        if (status == SDB_OK) status = read_part(command);
    }
    (void)snprintf(query, sizeof query, "?parts=%u", parts);
    if (status == SDB_OK) status = call(command, "POST", query, "&upload=", upload);
    if (status == SDB_OK) return SDB_OK;
    (void)fail(command, command->name.key, sdb_errmsg());
    tool_forget_interrupt();
    (void)call(command, "DELETE", "", "?upload=", upload);
    return status;
}

static sdb_status put_remote(struct objects_command *command)
{
    const bool is_whole = command->part_size < PART_BYTES;
    sdb_status status =
        call(command, is_whole ? "PUT" : "POST", "", "?content_type=", operand(command, 4));

    if (status == SDB_OK && !is_whole) status = put_parts(command);
    return status == SDB_OK ? read_member(command, "etag", command->etag) : status;
}

static sdb_status put_file(struct objects_command *command)
{
    const char *path = command->args->operand[3].text;
    sdb_status status;
    struct stat file;

    command->input = strcmp(path, "-") == 0 ? stdin : fopen(path, "rb");
    command->part = command->input ? malloc(PART_BYTES) : NULL;
    if (!command->part) return fail(command, path, strerror(errno));
    if (fstat(fileno(command->input), &file) == 0) command->total = (uint64_t)file.st_size;
    status = read_part(command);
    if (status == SDB_OK) status = command->db ? put_local(command) : put_remote(command);
    (void)progress_end(&command->progress);
    if (status == SDB_OK) (void)puts(command->etag);
    return status;
}

/* ---- get ---------------------------------------------------------------------------------- */

static sdb_status print_data(struct objects_command *command, sdb_slice data)
{
    if (!data.size) return fail(command, command->name.key, "the data ends early");
    if (fwrite(data.data, 1, data.size, stdout) == data.size) return advance(command, data.size);
    return fail(command, "standard output", strerror(errno));
}

static sdb_status get_local(struct objects_command *command)
{
    sdb_object_reader *reader = NULL;
    sdb_status status = sdb_object_open(command->db, NULL, &command->name, 0, &reader);
    sdb_slice data;

    if (status == SDB_OK) command->total = sdb_object_info(reader)->size;
    while (status == SDB_OK && command->done < command->total) {
        status = sdb_object_read(reader, command->done, &data);
        if (status == SDB_OK) status = print_data(command, data);
    }
    sdb_object_close(reader);
    return status;
}

/* Each range names the ETag, so that an overwrite cannot mix two objects. */
static sdb_status get_remote(struct objects_command *command)
{
    char size[MEMBER_BYTES] = "", version[MEMBER_BYTES], query[160];
    sdb_status status = call(command, "GET", "?info=true", "&version=", command->name.version);

    if (status == SDB_OK) status = read_member(command, "size", size);
    if (status == SDB_OK) status = read_member(command, "version", version);
    if (status == SDB_OK) status = read_member(command, "etag", command->etag);
    command->total = strtoull(size, NULL, 10);
    while (status == SDB_OK && command->done < command->total) {
        (void)snprintf(query, sizeof query, "?offset=%" PRIu64 "&length=%d&if_match=%.40s",
                       command->done, PART_BYTES, command->etag);
        status = call(command, "GET", query, "&version=", version);
        if (status == SDB_OK) status = print_data(command, command->reply);
    }
    return status;
}

static sdb_status get_file(struct objects_command *command)
{
    command->name.version = operand(command, 3);
    return command->db ? get_local(command) : get_remote(command);
}

/* ---- drives and maintenance --------------------------------------------------------------- */

static sdb_status set_drives(struct objects_command *command)
{
    const char *drives[SDB_OBJECT_DRIVES_MAX];

    for (size_t i = 1; i < command->args->count; i++) drives[i - 1] = operand(command, i);
    return sdb_objects_set_drives(command->db, drives, command->args->count - 1);
}

static bool is_claim(const struct args *args)
{
    return strcmp(args->command->name, "objects claim") == 0;
}

static sdb_status maintain_local(struct objects_command *command, sdb_objects_task *task)
{
    if (is_claim(command->args) && sdb_objects_claim_drives(command->db))
        return fail(command, "claim", sdb_errmsg());
    if (sdb_objects_scrub(command->db, task)) (void)fail(command, "scrub", sdb_errmsg());
    if (sdb_objects_apply_lifecycle(command->db, task))
        (void)fail(command, "lifecycle", sdb_errmsg());
    return sdb_objects_collect(command->db, task);
}

static sdb_status maintain_remote(struct objects_command *command)
{
    const char *path = is_claim(command->args) ? MAINTENANCE_PATH "?claim=true" : MAINTENANCE_PATH;
    char running[MEMBER_BYTES];

    for (const char *method = "POST";; method = "GET", path = MAINTENANCE_PATH) {
        sdb_status status =
            sdb_client_call(command->client, method, path, (sdb_slice){0}, &command->reply);

        if (status == SDB_OK) status = read_member(command, "running", running);
        if (status != SDB_OK) return status;
        if (*running != '1') return read_member(command, "last_error", command->error);
        (void)usleep(POLL_US);
    }
}

#define COUNT(field) {#field, &task.field}

static sdb_status maintain(struct objects_command *command)
{
    sdb_objects_task task = {sizeof task, .grace_ms = GRACE_MS, .progress = progress_report,
                             .context = &command->progress};
    const struct {
        const char *name;
        uint64_t *value;
    } counts[] = {COUNT(expired),         COUNT(transitioned),   COUNT(aborted_uploads),
                  COUNT(collected_blobs), COUNT(scrubbed_bytes), COUNT(repaired_shards),
                  COUNT(moved_shards),    COUNT(degraded_blobs), COUNT(lost_blobs)};
    const bool is_json = args_has(command->args, OPTION_JSON);
    sdb_status status = command->db ? maintain_local(command, &task) : maintain_remote(command);
    char text[MEMBER_BYTES];

    (void)progress_end(&command->progress);
    for (size_t i = 0; status == SDB_OK && i < sizeof counts / sizeof *counts; i++) {
        if (command->client) {
            status = read_member(command, counts[i].name, text);
            *counts[i].value = strtoull(text, NULL, 10);
        }
        if (is_json) printf("%c\"%s\":%" PRIu64, i ? ',' : '{', counts[i].name, *counts[i].value);
        else printf("%s\t%" PRIu64 "\n", counts[i].name, *counts[i].value);
    }
    if (status == SDB_OK && is_json) (void)puts("}");
    if (task.lost_blobs) return fail(command, "scrub", "some objects are unreadable");
    if (!task.degraded_blobs) return status;
    return fail(command, "scrub", "some shards cannot be written, or too few drives are active");
}

static int run(struct tool *tool, const struct args *args, enum tool_access access,
               const char *activity, sdb_status (*fn)(struct objects_command *command))
{
    struct objects_command command = {.args = args};
    const char *place = args->operand[0].text;
    int done = tool_is_url(place) ? remote_connect(tool, args, &command.client)
                                   : tool_open(tool, place, access, &command.db);
    sdb_status status;

    if (done) return done;
    command.name = (sdb_object_name){operand(&command, 1), .key = operand(&command, 2)};
    progress_begin(&command.progress, activity, PROGRESS_BYTES);
    status = fn(&command);
    (void)progress_end(&command.progress);
    if (*command.error) done = tool_fail(tool, "%s", command.error);
    else if (status != SDB_OK) done = tool_fail(tool, "%s", sdb_errmsg());
    if (command.input && command.input != stdin) (void)fclose(command.input);
    free(command.part);
    sdb_client_close(command.client);
    return tool_close(tool, command.db, done);
}

int cmd_objects(struct tool *tool, const struct args *args)
{
    const char *verb = args->command->name + strlen("objects ");
    const bool is_remote = tool_is_url(args->operand[0].text);

    if (strcmp(verb, "put") == 0) return run(tool, args, TOOL_WRITE, "storing", put_file);
    if (strcmp(verb, "get") == 0) return run(tool, args, TOOL_READ, "reading", get_file);
    if (strcmp(verb, "maintain") == 0 || is_claim(args))
        return run(tool, args, TOOL_WRITE, "scrubbing", maintain);
    if (strcmp(verb, "create") == 0 && is_remote)
        return run(tool, args, TOOL_MAKE, verb, create_remote);
    if (strcmp(verb, "drives") != 0) return sql_command_dispatch(tool, args, verbs);
    return is_remote ? tool_misuse(tool, "a server takes its drives from --set objects.drives")
                     : run(tool, args, TOOL_MAKE, verb, set_drives);
}

static const struct command objects_subcommands[] = {
    {"objects create", "DATABASE BUCKET [JSON]",
     "Create a bucket, or change its settings",
     OBJECTS_CREATE_DETAILS, ACCEPT_DATABASE, 2, 3, cmd_objects},
    {"objects buckets", "DATABASE",
     "List buckets: name, objects, bytes, storage class and versioning",
     OBJECTS_DETAILS, ACCEPT_OBJECTS, 1, 1, cmd_objects},
    {"objects put", "DATABASE BUCKET KEY FILE [CONTENT_TYPE]",
     "Store a file, or standard input for -, and print its ETag",
     OBJECTS_DETAILS, ACCEPT_DATABASE, 4, 5, cmd_objects},
    {"objects get", "DATABASE BUCKET KEY [VERSION]",
     "Write an object to standard output",
     OBJECTS_DETAILS, ACCEPT_DATABASE, 3, 4, cmd_objects},
    {"objects list", "DATABASE BUCKET [PREFIX [DELIMITER]]",
     "List objects: key, size, ETag and storage class",
     OBJECTS_DETAILS, ACCEPT_OBJECTS | ACCEPT(LIMIT), 2, 4, cmd_objects},
    {"objects versions", "DATABASE BUCKET [PREFIX]",
     "List versions: key, version, size, and 1 for a delete marker",
     OBJECTS_DETAILS, ACCEPT_OBJECTS | ACCEPT(LIMIT), 2, 3, cmd_objects},
    {"objects delete", "DATABASE BUCKET KEY [VERSION]",
     "Delete an object, or one version of it",
     OBJECTS_DETAILS, ACCEPT_DATABASE, 3, 4, cmd_objects},
    {"objects drop", "DATABASE BUCKET",
     "Delete an empty bucket",
     OBJECTS_DETAILS, ACCEPT_DATABASE, 2, 2, cmd_objects},
    {"objects drives", "FILE DRIVE...",
     "Set the folders that hold replicated and erasure-coded objects",
     OBJECTS_DRIVES_DETAILS, ACCEPT_FILE, 2, 1 + SDB_OBJECT_DRIVES_MAX, cmd_objects},
    {"objects claim", "DATABASE",
     "Make this copy of a database the owner of its drives, and run maintenance",
     OBJECTS_CLAIM_DETAILS, ACCEPT_OBJECTS, 1, 1, cmd_objects},
    {"objects maintain", "DATABASE",
     "Apply lifecycle rules, reclaim space, and check and repair all shards",
     OBJECTS_MAINTAIN_DETAILS, ACCEPT_OBJECTS, 1, 1, cmd_objects},
    {0},
};

static const struct tool_option objects_tool_options[] = {
    {"s3", "HOST:PORT", "also serve the S3 API at this address",
     .commands = "serve", .setting = "s3.listen", .rank = 60},
    {0},
};

const struct tool_feature tool_feature_objects = {
    .options = objects_tool_options,
    .commands = objects_subcommands,
    .group = HELP_DATA,
};
