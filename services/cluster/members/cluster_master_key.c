/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_master_key.c: carries the S3 master key over from one cluster secret to the next.
 *
 * The key is derived from the first secret. A leader that accepts a second secret stores the key in
 * the database, wrapped under both (RFC 3394). A node that has only the new secret thus finds
 * the same key, and a copy of the database does not reveal it. The cluster service does this,
 * because the leader need not serve S3 itself. docs/format/raft.md has the record.
 */
#include "services/cluster/members/cluster_master_key.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <string.h>

#include "engine/base/status.h"
#include "services/core/log.h"
#include "services/core/server_parts.h"

#define MASTER_KEY_KEYSPACE "sdb/s3-master-key"

enum { WRAPPED_SIZE = MASTER_KEY_SIZE + 8 };

static sdb_status derive_for(sdb_slice secret, const char *label, uint8_t out[MASTER_KEY_SIZE])
{
    if (HMAC(EVP_sha256(), secret.data, (int)secret.size, (const uint8_t *)label, strlen(label),
             out, NULL))
        return SDB_OK;
    return FAIL(SDB_NOMEM, "OpenSSL cannot compute an HMAC");
}

sdb_status sdb__master_key_derive(sdb_slice secret, struct master_key_source *out_source)
{
    TRY(derive_for(secret, "sdb s3 master key", out_source->initial));
    TRY(derive_for(secret, "sdb s3 record id", out_source->record_id));
    return derive_for(secret, "sdb s3 wrapping key", out_source->wrapping_key);
}

static bool run_key_wrap(const struct master_key_source *source, bool wraps, const uint8_t *from,
                         uint8_t *to)
{
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    int size = 0;
    const bool is_done =
        cipher &&
        EVP_CipherInit_ex(cipher, EVP_aes_256_wrap(), NULL, source->wrapping_key, NULL, wraps) &&
        EVP_CipherUpdate(cipher, to, &size, from, wraps ? MASTER_KEY_SIZE : WRAPPED_SIZE) == 1;

    EVP_CIPHER_CTX_free(cipher);
    return is_done && size == (wraps ? WRAPPED_SIZE : MASTER_KEY_SIZE);
}

/* SDB_NOTFOUND: the database has no record for this secret. */
static sdb_status read_key_record(sdb_db *db, const struct master_key_source *source,
                                  uint8_t out_key[MASTER_KEY_SIZE])
{
    uint8_t wrapped[WRAPPED_SIZE];
    sdb_keyspace *keys;
    size_t size = 0;
    sdb_status status;

    TRY(sdb_keyspace_open(db, MASTER_KEY_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &keys));
    status = sdb_get_copy(keys, (sdb_slice){source->record_id, MASTER_KEY_SIZE}, wrapped,
                          sizeof wrapped, &size);
    if (status != SDB_OK && status != SDB_LIMIT) return status;
    if (size == WRAPPED_SIZE && run_key_wrap(source, false, wrapped, out_key)) return SDB_OK;
    return FAIL(SDB_CORRUPT, "cannot decrypt the S3 master key in " MASTER_KEY_KEYSPACE);
}

sdb_status sdb__master_key_load(sdb_db *db, const struct master_key_source *source,
                                uint8_t out_key[MASTER_KEY_SIZE])
{
    const sdb_status status = read_key_record(db, source, out_key);

    if (status != SDB_NOTFOUND) return status;
    memcpy(out_key, source->initial, MASTER_KEY_SIZE);
    return SDB_OK;
}

/* A record may be the only copy of its key, so it is never replaced: that is SDB_EXISTS. */
static sdb_status add_key_record(sdb_server *server, sdb_txn *txn,
                                 const struct master_key_source *source,
                                 const uint8_t key[MASTER_KEY_SIZE])
{
    const sdb_slice id = {source->record_id, MASTER_KEY_SIZE};
    uint8_t wrapped[WRAPPED_SIZE];
    sdb_keyspace *keys;
    sdb_slice stored;
    sdb_status status;

    TRY(sdb__write_keyspace(server, MASTER_KEY_KEYSPACE, &keys));
    if (!run_key_wrap(source, true, key, wrapped))
        return FAIL(SDB_NOMEM, "OpenSSL cannot encrypt a key");
    status = sdb_get(txn, keys, id, &stored);
    if (status == SDB_NOTFOUND) return sdb_put(txn, keys, id, (sdb_slice){wrapped, sizeof wrapped});
    TRY(status);
    if (stored.size == sizeof wrapped && memcmp(stored.data, wrapped, sizeof wrapped) == 0)
        return SDB_OK;
    return FAIL(SDB_EXISTS, "the two cluster secrets have been used with different S3 keys; "
                            "choose a new secret that this cluster has never had");
}

/* The first secret gets a record too, so that a backup shows which of two secrets is the older. */
static sdb_status store_first_key(void *context, sdb_txn *txn)
{
    const struct master_key_keeper *keeper = context;
    sdb_keyspace *keys;
    sdb_slice stored;
    uint64_t count;
    sdb_status status;

    TRY(sdb__write_keyspace(keeper->server, MASTER_KEY_KEYSPACE, &keys));
    status = sdb_get(txn, keys, (sdb_slice){keeper->own.record_id, MASTER_KEY_SIZE}, &stored);
    if (status != SDB_NOTFOUND) return status;
    TRY(sdb_count(txn, keys, NULL, &count));
    if (!count) return add_key_record(keeper->server, txn, &keeper->own, keeper->own.initial);
    return FAIL(SDB_EXISTS, "this database had another cluster secret; to keep its S3 keys, "
                            "restart with that secret in cluster.accepted_secret_file");
}

/* If only the accepted secret has a record, it is the older one, whatever the settings say. */
static sdb_status store_master_key(void *context, sdb_txn *txn)
{
    const struct master_key_keeper *keeper = context;
    sdb_server *server = keeper->server;
    uint8_t key[MASTER_KEY_SIZE];
    sdb_status status = read_key_record(server->db, &keeper->own, key);

    if (status == SDB_NOTFOUND) status = read_key_record(server->db, &keeper->accepted, key);
    if (status == SDB_NOTFOUND) status = sdb__master_key_load(server->db, &keeper->own, key);
    if (status == SDB_OK) status = add_key_record(server, txn, &keeper->own, key);
    if (status == SDB_OK) status = add_key_record(server, txn, &keeper->accepted, key);
    OPENSSL_cleanse(key, sizeof key);
    return status;
}

static void after_key_stored(void *context, sdb_status status)
{
    struct master_key_keeper *keeper = context;

    keeper->is_writing = false;
    if (status == SDB_OK) {
        if (keeper->has_accepted)
            sdb__log(keeper->server, LEVEL_INFO, "S3 keys are valid with both cluster secrets",
                     NULL);
    } else if (status == SDB_EXISTS || status == SDB_CORRUPT) {
        SERVER_LOG(keeper->server, LEVEL_WARN, "S3 keys change with the cluster secret",
                   LOG_TEXT("error", sdb_errmsg()));
    } else if (keeper->is_leader) {
        SERVER_LOG(keeper->server, LEVEL_WARN, "cannot store the S3 master key yet",
                   LOG_TEXT("error", sdb_errmsg()));
        sdb__timer_start(keeper->server->loop, &keeper->retry, NET_SECOND);
    }
    sdb__server_release(keeper->server);
}

static void submit_master_key(void *context)
{
    struct master_key_keeper *keeper = context;

    assert(keeper->is_leader && !keeper->is_writing);
    keeper->is_writing = true;
    keeper->write =
        (struct server_write){.run = keeper->has_accepted ? store_master_key : store_first_key,
                              .done = after_key_stored, .context = keeper};
    sdb__server_hold(keeper->server);
    sdb__write_submit(keeper->server, &keeper->write);
}

/* A build without the S3 API does not declare its settings. */
static bool has_s3_setting(const sdb_server *server, const char *wanted)
{
    const char *name, *value;

    for (unsigned i = 0; (name = sdb_server_config_at(server->parts->config, i, &value, NULL)); i++)
        if (strcmp(name, wanted) == 0) return *value != '\0';
    return false;
}

sdb_status sdb__master_key_init(struct master_key_keeper *keeper, sdb_server *server,
                                const struct peer_options *secrets)
{
    keeper->has_accepted = secrets->accepted_secret_size != 0;
    if (!server->requires_auth || has_s3_setting(server, "s3.key_file") ||
        (!keeper->has_accepted && !has_s3_setting(server, "s3.listen")))
        return SDB_OK;
    keeper->server = server;
    keeper->retry = (struct net_timer){.run = submit_master_key, .context = keeper};
    TRY(sdb__master_key_derive((sdb_slice){secrets->secret, secrets->secret_size}, &keeper->own));
    if (!keeper->has_accepted) return SDB_OK;
    return sdb__master_key_derive(
        (sdb_slice){secrets->accepted_secret, secrets->accepted_secret_size}, &keeper->accepted);
}

void sdb__master_key_lead(struct master_key_keeper *keeper, bool is_leader)
{
    if (!keeper->server) return;
    keeper->is_leader = is_leader;
    sdb__timer_stop(keeper->server->loop, &keeper->retry);
    if (is_leader && !keeper->is_writing) submit_master_key(keeper);
}
