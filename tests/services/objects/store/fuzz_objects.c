/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_objects.c: stored records of the object store, and bucket settings with lifecycle rules. */
#include <stdlib.h>

#include "services/objects/store/obj_json.h"
#include "services/objects/store/obj_rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const sdb_object_name name = {.bucket = "box", .key = "a"};
static sdb_object_result upload;
static sdb_db *db;

static void fill_database(void)
{
    static const char large[SDB_OBJECT_INLINE_MAX + 1];
    sdb_object_writer *writer;

    if (sdb_open(":memory:", NULL, &db) || sdb_bucket_create(db, NULL, "box", 0) ||
        sdb_object_put(db, NULL, &name, (sdb_slice){large, 3}, NULL, NULL) ||
        sdb_bucket_update(db, NULL, "box", SDB_VERSIONING_ENABLED, 0) ||
        sdb_object_put(db, NULL, &name, (sdb_slice){large, sizeof large}, NULL, NULL) ||
        sdb_multipart_begin(db, NULL, &name, NULL, &upload) ||
        sdb_object_writer_open(db, 0, &writer) ||
        sdb_multipart_put(writer, NULL, &(sdb_object_name){"box", "a", upload.version, false}, 1,
                          NULL, NULL))
        abort();
    sdb_object_writer_close(writer);
}

static sdb_status evaluate(void *rules, const sdb_object *entry)
{
    (void)sdb__obj_evaluate(*(const struct obj_rule **)rules,
                            &(struct obj_candidate){.entry = entry}, 1000);
    return SDB_OK;
}

/* The first byte selects a key, the second shortens its value, and the rest is XORed into it. */
static sdb_status damage_record(struct obj_store *store, void *context)
{
    const sdb_slice *input = context;
    const uint8_t *data = input->data;
    struct buffer *value = &store->value;
    struct obj_key key = {0};

    for (size_t i = 0; i <= data[0]; i++) {
        (void)obj_key_add(&key, "", 1);
        TRY(sdb__obj_seek(store, &key, 0));
    }
    if (data[1] <= value->size) value->size -= data[1];
    for (size_t i = 0; i + 2 < input->size && i < value->size; i++) value->data[i] ^= data[i + 2];
    return obj_put(store, (sdb_slice){key.bytes, key.size}, obj_value(store));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const sdb_list_options options = {sizeof options, SDB_LIST_VERSIONS, .delimiter = "/"};
    struct arena arena = {.allocator = &sdb__mem_default};
    const struct obj_rule *rules = NULL;
    sdb_slice bytes = {data, size};
    sdb_object_reader *reader;
    struct json settings;
    sdb_txn *txn;

    if (size < 2) return 0;
    if (!db) fill_database();
    if (sdb_txn_begin(db, SDB_TXN_WRITE, &txn)) abort();
    if (sdb__fields_parse(data, size, &settings) != SDB_OK)
        (void)sdb__obj_with(db, txn, NULL, OBJ_WRITE, damage_record, &bytes);
    else if (sdb__obj_configure(db, txn, "box", 0, settings, &arena) == SDB_OK &&
             (sdb_bucket_config_get(db, txn, "box", SDB_BUCKET_LIFECYCLE, &bytes) ||
              sdb__obj_parse_rules(&arena, bytes, &rules)))
        abort(); /* rules that were accepted must read back */
    (void)!sdb_object_list(db, txn, "box", &options, evaluate, &rules);
    if (sdb_object_open(db, txn, &name, 0, &reader) == SDB_OK) {
        if (sdb_object_read(reader, 1, &bytes) == SDB_OK && !bytes.size) abort();
        sdb_object_close(reader);
    }
    (void)!sdb_object_delete(db, txn, &(sdb_object_name){"box", "a", "null", false}, NULL, NULL);
    (void)!sdb_multipart_complete(db, txn, &(sdb_object_name){"box", "a", upload.version, false},
                                  &(sdb_object_part){1, NULL}, 1, 0, NULL, NULL);
    sdb_txn_abort(txn);
    sdb__arena_done(&arena);
    return 0;
}
