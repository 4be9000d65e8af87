/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_tool.c: runs operations of the S3 client for the Python tests.
 *
 *     s3_tool URL COMMAND [ARGUMENT...] [, COMMAND [ARGUMENT...]]...
 *
 * The commands run in order on one store. Each prints its output, then a line with its status and
 * its message. `s3_tool sign` prints the SigV4 results for a request in its arguments.
 */
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/clock.h"
#include "engine/remote/s3/s3_request.h"

static struct object_store *store;
static uint64_t cancel_at_ns = UINT64_MAX;

static sdb_status check_cancelled(void *context)
{
    (void)context;
    return sdb__clock_now_ns() < cancel_at_ns ? SDB_OK : SDB_CANCELLED;
}

static const struct object_cancel cancel = {check_cancelled, NULL};

static size_t number(const char *text)
{
    return (size_t)strtoull(text, NULL, 10);
}

/* KEY OFFSET SIZE */
static sdb_status get(char **argv)
{
    struct buffer data = {0};
    struct object_read read = {.offset = number(argv[1]), .size = number(argv[2]), .buffer = &data};
    const sdb_status status = store->ops->get(store, argv[0], &read, &cancel);

    if (status == SDB_OK)
        printf("%llu:%.*s\n", (unsigned long long)read.info.size, (int)read.done,
               read.done ? (const char *)data.data : "");
    sdb__buffer_done(store->allocator, &data);
    return status;
}

static sdb_status print_entry(void *context, const char *key, const struct object_info *info)
{
    (void)context;
    printf("%s %llu %llu %s\n", key, (unsigned long long)info->size,
           (unsigned long long)info->modified_ms / 1000, info->etag.text);
    return SDB_OK;
}

static sdb_status head(const char *key)
{
    struct object_info info;
    const sdb_status status = store->ops->head(store, key, &info, &cancel);

    return status == SDB_OK ? print_entry(NULL, key, &info) : status;
}

/* PREFIX AFTER PAGE_SIZE */
static sdb_status list(char **argv, bool groups_folders)
{
    const struct object_list request = {.prefix = argv[0], .after = argv[1], .visit = print_entry,
                                        .page_size = (unsigned)number(argv[2]),
                                        .groups_folders = groups_folders};

    return store->ops->list(store, &request, &cancel);
}

/* KEY LINES PART_SIZE commit|create|abort|exit. Line i is i in seven digits. */
static sdb_status upload(char **argv)
{
    struct object_writer writer = {.store = store, .key = argv[0], .cancel = &cancel,
                                   .part_size = number(argv[2])};
    sdb_status status = SDB_OK;

    for (size_t i = 0, count = number(argv[1]); status == SDB_OK && i < count; i++) {
        char line[32];

        status = sdb__object_writer_write(&writer, line,
                                          (size_t)snprintf(line, sizeof line, "%07zu\n", i));
    }
    if (!strcmp(argv[3], "exit")) _Exit(0);
    if (!strcmp(argv[3], "create")) writer.mode = OBJECT_CREATE;
    if (status == SDB_OK && strcmp(argv[3], "abort") != 0)
        status = sdb__object_writer_commit(&writer);
    sdb__object_writer_done(&writer);
    return status;
}

static void *put_one(void *key)
{
    return store->ops->put(store, key, "1", 1, OBJECT_REPLACE, &cancel) == SDB_OK ? NULL : key;
}

/* KEY THREADS */
static sdb_status put_in_threads(char **argv)
{
    pthread_t threads[16];
    sdb_status status = SDB_OK;
    const size_t count = number(argv[1]);

    for (size_t i = 0; i < count; i++)
        if (i == 16 || pthread_create(&threads[i], NULL, put_one, argv[0]) != 0) abort();
    for (size_t i = 0; i < count; i++) {
        void *failed;

        if (pthread_join(threads[i], &failed) != 0 || failed) status = SDB_PEER;
    }
    return status;
}

static sdb_status run(const char *command, char **argv, int count)
{
#define IS(name, arguments) (!strcmp(command, name) && count == (arguments))
    if (IS("get", 3)) return get(argv);
    if (IS("head", 1)) return head(argv[0]);
    if (IS("put", 2) || IS("create", 2))
        return store->ops->put(store, argv[0], argv[1], strlen(argv[1]),
                               *command == 'c' ? OBJECT_CREATE : OBJECT_REPLACE, &cancel);
    if (IS("remove", 1)) return store->ops->remove(store, argv[0], &cancel);
    if (IS("list", 3) || IS("folders", 3)) return list(argv, *command == 'f');
    if (IS("upload", 4)) return upload(argv);
    if (IS("abort-uploads", 1)) return store->ops->abort_uploads(store, argv[0], &cancel);
    if (IS("probe", 0)) return sdb__object_store_probe(store, &cancel);
    if (IS("put-in-threads", 2)) return put_in_threads(argv);
    if (IS("provider", 0))
        printf("%d %zu\n", (int)((struct s3_store *)store)->config.provider,
               store->equal_part_size);
    else if (IS("hosts", 0))
        printf("%s %s\n", ((struct s3_store *)store)->config.endpoint.host,
               ((struct s3_store *)store)->config.source.endpoint.host);
    else if (IS("sleep-ms", 1))
        sdb__clock_sleep_ns(number(argv[0]) * 1000000);
    else if (IS("cancel-after-ms", 1))
        cancel_at_ns = sdb__clock_now_ns() + number(argv[0]) * 1000000;
    else
        abort();
    return SDB_OK;
}

/* SECRET METHOD PATH PAYLOAD_HASH TIMESTAMP REGION SERVICE, then "q" or "h", NAME, VALUE, ... */
static int sign(char **argv, int count)
{
    struct sigv4_pair query[SIGV4_PAIRS_MAX], headers[SIGV4_PAIRS_MAX];
    struct sigv4_request request = {.method = argv[1], .path = argv[2], .query = query,
                                    .headers = headers, .payload_hash = argv[3],
                                    .timestamp = argv[4], .region = argv[5], .service = argv[6]};
    struct arena arena = {.allocator = &sdb__mem_default};
    struct sigv4_result result;
    sdb_status status;

    for (int i = 7; i + 2 < count && i < 7 + 3 * SIGV4_PAIRS_MAX; i += 3)
        *(*argv[i] == 'q' ? &query[request.query_count++] : &headers[request.header_count++]) =
            (struct sigv4_pair){argv[i + 1], argv[i + 2]};
    status = sdb__sigv4_sign(&arena, &request, argv[0], &result);
    if (status == SDB_OK)
        printf("%s\n--\n%s\n--\n%s", result.canonical_request, result.string_to_sign,
               result.signature);
    sdb__arena_done(&arena);
    return status != SDB_OK;
}

static void report(sdb_status status)
{
    printf("= %s %s\n", sdb_status_name(status), status == SDB_OK ? "" : sdb_errmsg());
}

int main(int argc, char **argv)
{
    sdb_status status;

    if (argc < 2) return 2;
    if (argc >= 9 && !strcmp(argv[1], "sign")) return sign(argv + 2, argc - 2);
    status = sdb__s3_open(argv[1], NULL, &store);
    if (status != SDB_OK) {
        report(status);
        return 0;
    }
    for (int first = 2, end; first < argc; first = end + 1) {
        for (end = first; end < argc && strcmp(argv[end], ",") != 0;) end++;
        report(run(argv[first], argv + first + 1, end - first - 1));
    }
    store->ops->close(store);
    return 0;
}
