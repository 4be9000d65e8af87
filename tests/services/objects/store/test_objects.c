/* SPDX-License-Identifier: Apache-2.0 */
/* test_objects.c: the object store through C and SQL, on a simulated disk and clock. */
#include <sdb/sql.h>

#include "engine/text/hex.h"
#include "services/objects/store/obj_shards.h"
#include "tests/index/kv/kv_fixture.h"

#define NAME(text) (&(sdb_object_name){"box", .key = (text)})
#define VERSION_OF(key, id) (&(sdb_object_name){"box", key, .version = (id)})
#define OPTIONS(...) (&(sdb_object_options){sizeof(sdb_object_options), __VA_ARGS__})
#define PUT(txn, key, size, options)                                                               \
    sdb_object_put(db, txn, NAME(key), (sdb_slice){data, size}, options, &result)
#define ROWS_ARE(text, wanted) ck_assert_str_eq(query(text), wanted)
#define LISTS(wanted, ...)                                                                         \
    ck_assert_str_eq(list((sdb_list_options){sizeof(sdb_list_options), __VA_ARGS__}), wanted)
#define VERSIONS_ARE(wanted) LISTS(wanted, .what = SDB_LIST_VERSIONS)
#define SET_RULES(json) sdb_bucket_config_set(db, NULL, "box", SDB_BUCKET_LIFECYCLE, TEXT(json))

enum { MEDIUM = SDB_OBJECT_INLINE_MAX + 1, LARGE = OBJ_BLOCK_BYTES + 1001, DRIVES = 12 };

static const char *const drives[DRIVES] = {"d0", "d1", "d2", "d3", "d4",  "d5",
                                           "d6", "d7", "d8", "d9", "d10", "d11"};
static struct kv_ledger ledger;
static sdb_allocator allocator;
static sdb_options options;
static struct io *disk;
static sdb_db *db;
static sdb_object_result result;
static sdb_storage_class best; /* erasure coding, if ISA-L is there */
static uint8_t data[2 * LARGE];
static char output[512], shard[64];

static void set_up(void)
{
    kv_clock_ms = UINT64_C(1) << 42;
    ledger = (struct kv_ledger){.left = -1};
    allocator = kv_ledger_allocator(&ledger);
    options = kv_options(4096);
    options.allocator = &allocator;
    disk = kv_disk(1);
    db = kv_open(disk, &options);
    sdb__db_set_clock(db, kv_tell_time);
    OK(sdb_bucket_create(db, NULL, "box", 0));
    OK(sdb_objects_set_drives(db, drives, OBJ_SHARDS));
}

static void tear_down(void)
{
    OK(sdb_close(db));
    sdb__io_free(disk);
    ck_assert_int_eq(ledger.out, 0);
}

static void append(const char *separator, sdb_slice text)
{
    const size_t used = strlen(output);

    (void)snprintf(output + used, sizeof output - used, "%s%.*s", used ? separator : "",
                   (int)text.size, text.size ? (const char *)text.data : "");
}

static int append_row(void *context, sdb_stmt *row)
{
    (void)context;
    append(" ", sdb_stmt_text(row, 0));
    return 0;
}

static const char *query(const char *text)
{
    sdb_sql *sql;

    *output = 0;
    OK(sdb_sql_open(db, NULL, &sql));
    if (sdb_sql_exec(sql, text, append_row, NULL) != SDB_OK) append(" ", TEXT("error"));
    sdb_sql_close(sql);
    return output;
}

struct list_position {
    char key[32], version[SDB_OBJECT_ID_SIZE];
};

static sdb_status take_one(void *context, const sdb_object *entry)
{
    struct list_position *position = context;
    char size[24];

    (void)snprintf(size, sizeof size, "%zu", (size_t)entry->size);
    append(" ", kv_slice(entry->key));
    if (!entry->is_prefix) append(":", kv_slice(entry->is_delete_marker ? "x" : size));
    (void)snprintf(position->key, sizeof position->key, "%s", entry->key);
    memcpy(position->version, entry->version, sizeof entry->version);
    return SDB_END;
}

/* Lists with pages of one entry, to continue from every position. */
static const char *list(sdb_list_options how)
{
    struct list_position position = {0};
    size_t before;

    *output = 0;
    how.after = position.key;
    how.after_version = position.version;
    do {
        before = strlen(output);
        OK(sdb_object_list(db, NULL, "box", &how, take_one, &position));
    } while (strlen(output) > before);
    return output;
}

/* Compares the object with the start of `data`, and closes the reader. */
static sdb_status compare(sdb_object_reader *reader, size_t size)
{
    sdb_status status;
    size_t offset = 0;
    sdb_slice block;

    while ((status = sdb_object_read(reader, offset, &block)) == SDB_OK) {
        ck_assert(block.size && memcmp(block.data, data + offset, block.size) == 0);
        offset += block.size > 100000 ? block.size - 777 : block.size;
    }
    sdb_object_close(reader);
    ck_assert(status != SDB_END || offset == size);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status read_back(const sdb_object_name *name, size_t size)
{
    sdb_object_reader *reader;

    TRY(sdb_object_open(db, NULL, name, 0, &reader));
    return compare(reader, size);
}

static sdb_objects_task run_task(sdb_status (*fn)(sdb_db *, sdb_objects_task *))
{
    sdb_objects_task task = {.size = sizeof task};

    OK(fn(db, &task));
    return task;
}

static sdb_status note_shard(void *drive, const char *name)
{
    (void)snprintf(shard, sizeof shard, "%s/%s", drives[*(size_t *)drive], name);
    return SDB_OK;
}

/* Returns the path of a file on the drive, or NULL. */
static const char *shard_on(size_t drive)
{
    *shard = 0;
    ck_assert(sdb__io_folder_list(disk, drives[drive], note_shard, &drive) >= SDB_OK);
    return *shard ? shard : NULL;
}

static void remove_drives(unsigned mask)
{
    for (size_t i = 0; i < DRIVES; i++) {
        if (!(mask >> i & 1)) continue;
        while (shard_on(i)) MUST(sdb__io_remove(disk, shard));
        MUST(sdb__io_folder_remove(disk, drives[i]));
    }
}

/* Deletes everything, and checks that no key and no shard is left behind. */
static void expect_no_leak(void)
{
    uint64_t count;
    sdb_txn *txn;

    (void)query("SELECT object_delete('box', key, version) FROM object_versions('box')");
    ROWS_ARE("SELECT objects || '/' || bytes FROM bucket_list()", "0/0");
    OK(sdb_bucket_drop(db, NULL, "box"));
    kv_clock_ms += OBJ_STAGING_LEASE_MS;
    (void)run_task(sdb_objects_collect);
    (void)run_task(sdb_objects_scrub);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_count(txn, kv_keyspace(db, OBJ_KEYSPACE), NULL, &count));
    sdb_txn_abort(txn);
    ck_assert_uint_eq(count, 3); /* the drives, their owner and the time of the scrub */
    for (size_t i = 0; i < DRIVES; i++) ck_assert_msg(!shard_on(i), "%s is left", shard);
}

static sdb_object_writer *stage(sdb_storage_class storage, size_t from, size_t size)
{
    sdb_object_writer *writer;

    OK(sdb_object_writer_open(db, storage, &writer));
    OK(sdb_object_write(writer, data + from, size / 3));
    OK(sdb_object_write(writer, data + from + size / 3, size - size / 3));
    OK(sdb_object_writer_finish(writer, NULL));
    return writer;
}

static sdb_status put_part(sdb_txn *txn, const sdb_object_name *upload, unsigned number,
                           size_t from, size_t size)
{
    sdb_object_writer *writer = stage(0, from, size);
    const sdb_status status = sdb_multipart_put(writer, txn, upload, number, NULL, NULL);

    sdb_object_writer_close(writer);
    return status;
}

START_TEST(sizes_at_each_boundary_round_trip)
{
    const size_t sizes[] = {0, 1, MEDIUM - 1, MEDIUM, OBJ_BLOCK_BYTES, OBJ_BLOCK_BYTES + 1};
    char etag[SDB_OBJECT_ID_SIZE];
    uint8_t md5[MD5_SIZE];

    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        OK(PUT(NULL, "a", sizes[i], OPTIONS(.storage = (sdb_storage_class)_i)));
        OK(read_back(NAME("a"), sizes[i]));
        sdb__md5(data, sizes[i], "", 0, md5);
        hex_encode(md5, sizeof md5, etag);
        ck_assert_str_eq(result.etag, etag);
    }
    expect_no_leak();
}
END_TEST

START_TEST(readers_and_copies_outlive_an_overwrite)
{
    const sdb_object_pair pair = {"author", "Zoë"};
    sdb_objects_task patient = {sizeof patient, .grace_ms = 1};
    sdb_object_reader *reader;

    OK(PUT(NULL, "a", LARGE, OPTIONS(.attributes = {.metadata = &pair, 1})));
    OK(sdb_object_copy(db, NULL, NAME("a"), NAME("b"), NULL, NULL));
    OK(sdb_object_copy(db, NULL, NAME("b"), NAME("b"), NULL, NULL));
    OK(sdb_object_copy(db, NULL, NAME("a"), NAME("a"), OPTIONS(.storage = best), NULL));
    ck_assert(shard_on(0) || best != SDB_STORAGE_ERASURE);
    ck_assert(run_task(sdb_objects_collect).collected_blobs == 0);
    OK(sdb_object_open(db, NULL, NAME("b"), 0, &reader));
    OK(PUT(NULL, "b", 1, NULL));
    ck_assert(run_task(sdb_objects_collect).collected_blobs == 0);
    ck_assert_str_eq(sdb_object_info(reader)->attributes.metadata->value, "Zoë");
    OK(compare(reader, LARGE));
    OK(sdb_objects_collect(db, &patient));
    ck_assert(!patient.collected_blobs && run_task(sdb_objects_collect).collected_blobs == 1);
    OK(read_back(NAME("a"), LARGE));
    expect_no_leak();
}
END_TEST

START_TEST(conditions_and_drops_are_atomic)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(PUT(txn, "a", 1, NULL));
    OK(sdb_bucket_drop(db, NULL, "box"));
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    OK(sdb_bucket_create(db, NULL, "box", 0));
    txn = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_bucket_drop(db, txn, "box"));
    OK(PUT(NULL, "b", 1, NULL));
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    txn = kv_begin(db, SDB_TXN_WRITE);
    OK(PUT(txn, "a", MEDIUM, OPTIONS(.if_absent = true)));
    OK(read_back(NAME("b"), 1));
    OK(PUT(NULL, "a", 2, OPTIONS(.if_absent = true)));
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    txn = kv_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    IS(PUT(txn, "a", MEDIUM, OPTIONS(.if_absent = true)), SDB_CONSTRAINT);
    IS(sdb_object_delete(db, txn, NAME("a"), OPTIONS(.if_match = "0"), NULL), SDB_CONSTRAINT);
    IS(PUT(txn, "c", 1, OPTIONS(.if_match = "*")), SDB_NOTFOUND);
    OK(PUT(txn, "a", MEDIUM, OPTIONS(.if_match = result.etag)));
    OK(PUT(NULL, "b", 3, NULL)); /* other keys do not conflict */
    OK(sdb_txn_commit(txn));
    VERSIONS_ARE("a:65537 b:3");
    expect_no_leak();
}
END_TEST

START_TEST(versions_follow_s3)
{
    OK(PUT(NULL, "a", 1, NULL));
    OK(sdb_bucket_update(db, NULL, "box", SDB_VERSIONING_ENABLED, 0));
    OK(PUT(NULL, "a", 2, NULL));
    kv_clock_ms -= 5000;
    OK(sdb_object_delete(db, NULL, NAME("a"), NULL, &result));
    VERSIONS_ARE("a:x a:2 a:1");
    IS(read_back(NAME("a"), 0), SDB_NOTFOUND);
    IS(sdb_bucket_drop(db, NULL, "box"), SDB_CONSTRAINT);
    OK(sdb_object_delete(db, NULL, VERSION_OF("a", result.version), NULL, NULL));
    OK(read_back(NAME("a"), 2));
    OK(read_back(VERSION_OF("a", "null"), 1));
    OK(sdb_bucket_update(db, NULL, "box", SDB_VERSIONING_SUSPENDED, 0));
    OK(PUT(NULL, "a", 3, NULL));
    VERSIONS_ARE("a:3 a:2");
    OK(sdb_object_delete(db, NULL, NAME("a"), NULL, NULL));
    VERSIONS_ARE("a:x a:2");
    OK(sdb_object_delete(db, NULL, VERSION_OF("a", "null"), NULL, NULL));
    IS(read_back(VERSION_OF("a", "null"), 0), SDB_NOTFOUND);
    VERSIONS_ARE("a:2");
    expect_no_leak();
}
END_TEST

START_TEST(listings_group_by_delimiter_and_hide_private_buckets)
{
    const char *const keys[] = {"a", "a/", "a/b/c", "a/b/d", "a/é", "a0", "gone/x", "z/1"};

    OK(sdb_bucket_update(db, NULL, "box", SDB_VERSIONING_ENABLED, 0));
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) OK(PUT(NULL, keys[i], i, NULL));
    OK(sdb_object_delete(db, NULL, NAME("gone/x"), NULL, NULL));
    OK(sdb_object_put(db, NULL, &(sdb_object_name){"box", "p", NULL, true}, TEXT("1"), NULL, NULL));
    LISTS("a:0 a/ a0:5 z/", .delimiter = "/");
    LISTS("a:0 a/ a0:5 gone/ z/", SDB_LIST_VERSIONS, .delimiter = "/");
    LISTS("a/:1 a/b/ a/é:4", .prefix = "a/", "/");
    LISTS("p:1", .is_private = true);
    ROWS_ARE("SELECT object_get('box', 'p') IS NULL; SELECT object_get('/box', 'p')", "1 error");
}
END_TEST

START_TEST(multipart_joins_the_chosen_parts)
{
    sdb_object_part parts[] = {{1, NULL}, {3, NULL}, {4, NULL}, {9, "wrong"}};
    sdb_object_result begun;
    const sdb_object_name *upload = VERSION_OF("a", begun.version);
    sdb_object_reader *reader;
    uint64_t offset, size;
    sdb_txn *late;

    OK(sdb_multipart_begin(db, NULL, NAME("a"), NULL, &begun));
    OK(put_part(NULL, upload, 1, 0, MEDIUM)); /* left for the drop of the bucket */
    OK(sdb_multipart_begin(db, NULL, NAME("a"), OPTIONS(.attributes.tags = "t=1"), &begun));
    LISTS("a:0 a:0", .what = SDB_LIST_UPLOADS);
    for (unsigned i = 1; i <= 2; i++) OK(put_part(NULL, upload, i, 5, MEDIUM));
    OK(put_part(NULL, upload, 9, MEDIUM + LARGE, 7));
    OK(put_part(NULL, upload, 1, 0, MEDIUM));
    OK(put_part(NULL, upload, 3, 0, 0));
    SAYS(sdb_multipart_complete(db, NULL, upload, parts, 4, 0, NULL, NULL), SDB_INVALID, "part 4");
    OK(put_part(NULL, upload, 4, MEDIUM, LARGE));
    SAYS(sdb_multipart_complete(db, NULL, upload, parts, 4, 0, NULL, NULL), SDB_INVALID, "ETag");
    parts[3].etag = NULL;
    IS(sdb_multipart_complete(db, NULL, upload, parts, 4, 1, NULL, NULL), SDB_LIMIT);
    late = kv_begin(db, SDB_TXN_WRITE);
    OK(put_part(late, upload, 5, 0, 1));
    OK(sdb_multipart_complete(db, NULL, upload, parts, 4, 0, NULL, &result));
    IS(sdb_txn_commit(late), SDB_CONFLICT);
    IS(sdb_multipart_abort(db, NULL, upload), SDB_NOTFOUND);
    ck_assert(run_task(sdb_objects_collect).collected_blobs == 2);
    OK(read_back(NAME("a"), MEDIUM + LARGE + 7));

    OK(SET_RULES("[{\"tags\":\"t=1\",\"transitions\":[{\"at_ms\":0,\"storage\":\"replicated\"}]}"
                 "]"));
    ck_assert(run_task(sdb_objects_apply_lifecycle).transitioned == 1);
    ck_assert(run_task(sdb_objects_apply_lifecycle).transitioned == 0);
    ck_assert(run_task(sdb_objects_collect).collected_blobs == 4);
    OK(sdb_object_open(db, NULL, NAME("a"), 0, &reader));
    ck_assert_str_eq(sdb_object_info(reader)->etag, result.etag);
    OK(sdb_object_part_range(reader, 3, &offset, &size));
    ck_assert(offset == MEDIUM && size == LARGE);
    OK(compare(reader, MEDIUM + LARGE + 7));
    expect_no_leak();
}
END_TEST

static void apply_rules_after(uint64_t delay_ms)
{
    kv_clock_ms += delay_ms;
    (void)run_task(sdb_objects_apply_lifecycle);
}

START_TEST(lifecycle_expires_only_what_is_due)
{
    OK(SET_RULES("[{\"prefix\":\"a\",\"expire_after_ms\":100,\"noncurrent_expire_after_ms\":50,"
                 "\"abort_uploads_after_ms\":100},{\"enabled\":false,\"expire_after_ms\":0},"
                 "{\"prefix\":\"k\",\"noncurrent_expire_after_ms\":0,\"keep_noncurrent\":1},"
                 "{\"tags\":\"t=1\",\"expire_at_ms\":1},{\"min_size\":4,\"expire_at_ms\":1}]"));
    OK(PUT(NULL, "a", 1, NULL));
    OK(sdb_bucket_update(db, NULL, "box", SDB_VERSIONING_ENABLED, 0));
    for (size_t i = 1; i <= 3; i++) OK(PUT(NULL, "k", i, OPTIONS(.attributes.tags = "t=10")));
    OK(sdb_multipart_begin(db, NULL, NAME("a"), NULL, NULL));
    apply_rules_after(99);
    VERSIONS_ARE("a:1 k:3 k:2");
    LISTS("a:0", .what = SDB_LIST_UPLOADS);
    apply_rules_after(1);
    LISTS("", .what = SDB_LIST_UPLOADS);
    apply_rules_after(49);
    VERSIONS_ARE("a:x a:1 k:3 k:2");
    apply_rules_after(100);
    VERSIONS_ARE("a:x k:3 k:2");
    apply_rules_after(0);
    VERSIONS_ARE("k:3 k:2");
}
END_TEST

START_TEST(any_three_of_nine_drives_may_be_lost)
{
    OK(sdb_bucket_update(db, NULL, "box", 0, SDB_STORAGE_ERASURE));
    OK(PUT(NULL, "a", suite_count(MEDIUM, LARGE), NULL));
    for (unsigned mask = 0; mask < 1 << OBJ_SHARDS; mask++) {
        if (obj_mask_size(mask) != 3) continue;
        remove_drives(mask);
        OK(read_back(NAME("a"), result.size));
        ck_assert(run_task(sdb_objects_scrub).repaired_shards == 3);
    }
    remove_drives(03);
    OK(PUT(NULL, "b", LARGE, NULL));
    remove_drives(04);
    OK(read_back(NAME("b"), LARGE));
    SAYS(PUT(NULL, "c", MEDIUM, NULL), SDB_IO, "a write needs 7");
    remove_drives(010);
    SAYS(read_back(NAME("b"), LARGE), SDB_CORRUPT, "only 5 of 9");
    ck_assert(run_task(sdb_objects_scrub).lost_blobs == 2);
    expect_no_leak();
}
END_TEST

START_TEST(bit_rot_is_detected_and_repaired)
{
    OK(sdb_objects_set_drives(db, drives, OBJ_COPIES));
    OK(PUT(NULL, "a", LARGE, OPTIONS(.storage = SDB_STORAGE_REPLICATED)));
    for (size_t i = 0; i < OBJ_COPIES; i++) OK(sdb__sim_flip(disk, shard_on(i), i ? 5 : LARGE, 0));
    OK(read_back(NAME("a"), LARGE));
    ck_assert(sdb__obj_shard_errors(db) && run_task(sdb_objects_scrub).repaired_shards == 3);
    ck_assert(run_task(sdb_objects_scrub).repaired_shards == 0);
}
END_TEST

static bool is_scrub_due_after_restart(void)
{
    OK(sdb_close(db));
    kv_clock_ms += UINT64_C(3600000);
    db = kv_open(disk, &options);
    sdb__db_set_clock(db, kv_tell_time);
    return sdb__obj_is_scrub_due(db, UINT32_MAX);
}

START_TEST(pending_repairs_survive_a_restart)
{
    OK(sdb_objects_set_drives(db, drives, OBJ_COPIES));
    (void)run_task(sdb_objects_scrub);
    remove_drives(01);
    OK(PUT(NULL, "a", MEDIUM, OPTIONS(.storage = SDB_STORAGE_REPLICATED)));
    ck_assert(is_scrub_due_after_restart());
    ck_assert(run_task(sdb_objects_scrub).repaired_shards == 1);
    ck_assert(!is_scrub_due_after_restart());
    remove_drives(07);
    ck_assert(run_task(sdb_objects_scrub).lost_blobs == 1);
    ck_assert(is_scrub_due_after_restart());
}
END_TEST

START_TEST(shards_follow_a_change_of_drives)
{
    sdb_object_reader *reader;

    OK(sdb_objects_set_drives(db, drives, OBJ_COPIES));
    OK(PUT(NULL, "a", MEDIUM, OPTIONS(.storage = SDB_STORAGE_REPLICATED)));
    OK(sdb_object_open(db, NULL, NAME("a"), 0, &reader));
    OK(sdb_objects_set_drives(db, drives + 1, OBJ_COPIES - 1)); /* too few to empty drive 0 */
    ck_assert(run_task(sdb_objects_scrub).degraded_blobs == 1 && shard_on(0));
    OK(sdb_objects_set_drives(db, drives + 1, OBJ_COPIES));
    ck_assert(run_task(sdb_objects_scrub).moved_shards == 1 && !shard_on(0));
    OK(sdb_objects_set_drives(db, drives + 4, DRIVES - 4));
    ck_assert(run_task(sdb_objects_scrub).moved_shards == 3);
    OK(compare(reader, MEDIUM));
    expect_no_leak();
}
END_TEST

START_TEST(power_failure_leaves_the_old_or_the_new_object)
{
    bool is_cut = true;

    for (uint64_t step = 1; is_cut; step += suite_count(3, 1)) {
        sdb_objects_task task = {.size = sizeof task};
        sdb_object_reader *reader;
        bool is_new;

        OK(sdb_bucket_update(db, NULL, "box", 0, _i ? best : SDB_STORAGE_DATABASE));
        OK(PUT(NULL, "a", MEDIUM, NULL));
        sdb__sim_power_off_at(disk, sdb__sim_steps(disk) + step);
        is_new = PUT(NULL, "a", MEDIUM + 1, NULL) == SDB_OK;
        (void)!sdb_objects_collect(db, &task);
        is_cut = sdb__sim_is_off(disk);
        (void)!sdb_close(db);
        OK(sdb__sim_restart(disk, step % 2 ? 0 : step));
        sdb__sim_power_off_at(disk, 0);
        db = kv_open(disk, &options);
        sdb__db_set_clock(db, kv_tell_time);
        OK(sdb_object_open(db, NULL, NAME("a"), 0, &reader));
        OK(compare(reader, is_new ? MEDIUM + 1 : sdb_object_info(reader)->size));
        ck_assert(run_task(sdb_objects_scrub).repaired_shards == 0);
    }
    expect_no_leak();
}
END_TEST

START_TEST(collector_never_takes_data_that_commits)
{
    sdb_object_writer *writer = stage(best, 0, MEDIUM);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(PUT(txn, "late", MEDIUM, NULL));
    ck_assert(run_task(sdb_objects_collect).collected_blobs == 0);
    kv_clock_ms += OBJ_STAGING_LEASE_MS;
    ck_assert(run_task(sdb_objects_collect).collected_blobs == 1);
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    OK(sdb_object_writer_commit(writer, NULL, NAME("slow"), NULL, NULL));
    sdb_object_writer_close(writer);
    ck_assert(run_task(sdb_objects_collect).collected_blobs == 0);
    OK(read_back(NAME("slow"), MEDIUM));
    expect_no_leak();
}
END_TEST

START_TEST(sql_commits_rows_and_files_together)
{
    ROWS_ARE("CREATE TABLE t(k UNIQUE, etag); BEGIN;"
             "INSERT INTO t VALUES ('a', object_put('box', 'a', zeroblob(70000)));"
             "SELECT length(object_get('box', 'a', 1)); COMMIT;"
             "INSERT INTO t VALUES ('a', object_put('box', 'b', 'x'))", "69999 error");
    ROWS_ARE("SELECT key FROM object_list('box') LEFT JOIN t USING (etag)", "a");
    (void)query("SELECT object_put('box', 'k' || value, 'hello') FROM generate_series(1, 511);"
                "SELECT object_put('box', 'z' || key, '') FROM object_list('box')");
    ROWS_ARE("SELECT count(*) FROM object_list('box'); SELECT object_get('box', 'k1', 1, 3);"
             "SELECT typeof(object_get('box', 'za'))", "1024 ell blob");
}
END_TEST

START_TEST(bad_input_and_failed_allocations_change_nothing)
{
    sdb_status status = SDB_NOMEM;

    SAYS(sdb_bucket_create(db, NULL, "Box", 0), SDB_INVALID, "lower-case");
    SAYS(PUT(NULL, "\xff", 1, NULL), SDB_INVALID, "UTF-8");
    SAYS(PUT(NULL, "a", 1, OPTIONS(.attributes.content_type = "a\r\nb")), SDB_INVALID, "control");
    SAYS(SET_RULES("[{},{\"prefx\":\"a\"}]"), SDB_INVALID, "rule 2");
    SAYS(sdb_objects_set_drives(db, (const char *[]){"d0", "d0"}, 2), SDB_INVALID, "twice");
    OK(sdb_objects_set_drives(db, drives, OBJ_COPIES));
    SAYS(PUT(NULL, "a", MEDIUM, OPTIONS(.storage = SDB_STORAGE_ERASURE)), SDB_INVALID, "needs 9");
    OK(PUT(NULL, "a", 1, NULL));
    for (long allowed = 0; status == SDB_NOMEM; allowed++) {
        sdb_object_writer *writer = stage(0, 0, MEDIUM);
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

        VERSIONS_ARE("a:1");
        ledger.left = allowed;
        status = sdb_object_writer_commit(writer, txn, NAME("a"), NULL, NULL);
        ledger.left = -1;
        OK(sdb_txn_commit(txn));
        sdb_object_writer_close(writer);
    }
    OK(read_back(NAME("a"), MEDIUM));
    expect_no_leak();
}
END_TEST

START_TEST(stored_format_is_stable)
{
    sdb_keyspace *keyspace = kv_keyspace(db, OBJ_KEYSPACE);
    uint8_t pieces[OBJ_SHARDS] = {1};

#define U64(low) low "\0\0\0\0\0\0\0"
#define ID "0123456789abcdef"
    OK(sdb_put(NULL, keyspace, TEXT("Bold\0"), TEXT("\1\1\1" U64("\1"))));
    OK(sdb_put(NULL, keyspace, TEXT("Oold\0k\0"),
               TEXT("\1\0\1\1\0" U64("\2") U64("\3") U64("\4") U64("\0") ID ID "a/b\0\0\0\0\0\0")));
    OK(sdb_put(NULL, keyspace, TEXT("c" ID), TEXT(ID U64("\1") U64("\2"))));
    OK(sdb_put(NULL, keyspace, TEXT("b" ID),
               TEXT("\1\1" U64("\3") U64("\1") U64("\0") U64("\0\0"))));
    OK(sdb_put(NULL, keyspace, TEXT("d" ID U64("\0")), TEXT("xyz")));
    ROWS_ARE("SELECT printf('%s %s %d %s %s', object_get('old', key), etag, modified_ms, version, "
             "content_type) FROM object_list('old')",
             "yz 30313233343536373839616263646566-1 3 0000000000000004 a/b");
    if (best != SDB_STORAGE_ERASURE) return;
    sdb__obj_erasure_encode(pieces, 1);
    ck_assert_mem_eq(pieces + OBJ_DATA_SHARDS, "\x7a\xba\xad", 3); /* the inverses of 6, 7 and 8 */
}
END_TEST

static void *overwrite_and_collect(void *context)
{
    for (size_t i = 0; i < suite_count(10, 200); i++) {
        sdb_objects_task task = {sizeof task, .grace_ms = 1};

        MUST(sdb_object_put(db, NULL, NAME("a"), (sdb_slice){data, MEDIUM}, NULL, NULL));
        MUST(sdb_object_copy(db, NULL, NAME("a"), NAME("b"), NULL, NULL));
        MUST(read_back(NAME("b"), MEDIUM));
        MUST(sdb_objects_collect(db, &task));
    }
    return context;
}

START_TEST(threads_keep_reference_counts_exact)
{
    pthread_t threads[3];

    for (size_t i = 0; i < 3; i++)
        ck_assert(pthread_create(&threads[i], NULL, overwrite_and_collect, NULL) == 0);
    for (size_t i = 0; i < 3; i++) pthread_join(threads[i], NULL);
    expect_no_leak();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("objects");
    TCase *cases = tcase_create("objects");

    kv_fill(data, sizeof data, 3);
    best = sdb__obj_erasure_load() == SDB_OK ? SDB_STORAGE_ERASURE : SDB_STORAGE_REPLICATED;
    if (best != SDB_STORAGE_ERASURE) printf("skipped: %s\n", sdb_errmsg());
    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, threads_keep_reference_counts_exact);
    if (!suite_is_quick_tsan()) {
        tcase_add_loop_test(cases, sizes_at_each_boundary_round_trip, 1, (int)best + 1);
        tcase_add_test(cases, readers_and_copies_outlive_an_overwrite);
        tcase_add_test(cases, conditions_and_drops_are_atomic);
        tcase_add_test(cases, versions_follow_s3);
        tcase_add_test(cases, listings_group_by_delimiter_and_hide_private_buckets);
        tcase_add_test(cases, multipart_joins_the_chosen_parts);
        tcase_add_test(cases, lifecycle_expires_only_what_is_due);
        if (best == SDB_STORAGE_ERASURE)
            tcase_add_test(cases, any_three_of_nine_drives_may_be_lost);
        tcase_add_test(cases, bit_rot_is_detected_and_repaired);
        tcase_add_test(cases, pending_repairs_survive_a_restart);
        tcase_add_test(cases, shards_follow_a_change_of_drives);
        tcase_add_loop_test(cases, power_failure_leaves_the_old_or_the_new_object, 0, 2);
        tcase_add_test(cases, collector_never_takes_data_that_commits);
        tcase_add_test(cases, sql_commits_rows_and_files_together);
        tcase_add_test(cases, bad_input_and_failed_allocations_change_nothing);
        tcase_add_test(cases, stored_format_is_stable);
    }
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
