/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_keys.c: derives the access key of a token.
 *
 * SigV4 needs the secret itself on the server, so it cannot be stored as a hash. It is instead an
 * HMAC of the token's stored hash, under a master key that the database alone does not reveal.
 */
#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <sdb/rados.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/text/hex.h"
#include "services/cluster/members/cluster.h"
#include "services/core/secret_file.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/core/token_store.h"
#include "services/objects/s3/s3_api.h"

struct key_text {
    char bytes[SECRET_FILE_MAX];
    size_t size;
};

static sdb_status generate_key(struct key_text *out_key)
{
    uint8_t random[MASTER_KEY_SIZE];

    if (RAND_bytes(random, sizeof random) != 1)
        return FAIL(SDB_IO, "OpenSSL cannot generate random bytes");
    hex_encode(random, SHA256_SIZE, out_key->bytes);
    out_key->size = SIGV4_HEX_SIZE - 1;
    OPENSSL_cleanse(random, sizeof random);
    return SDB_OK;
}

/* With a key of its own, such a server would reject all clients after a failover. */
static bool needs_shared_key(const sdb_server *server)
{
    return server->node || *sdb__setting_text(server, "replica.of") ||
           (*sdb__setting_text(server, "archive.url") && !sdb__server_is_leader(server));
}

static sdb_status open_key_file(sdb_server *server, const char *path, struct key_text *out_key)
{
    sdb_status status =
        sdb__secret_file_read(server, path, "S3 master key", out_key->bytes, &out_key->size);

    if (status != SDB_NOTFOUND) return status;
    if (needs_shared_key(server))
        return FAIL(SDB_INVALID, "%s is missing, and all servers of a database need the same S3 "
                    "master key; copy the primary's FILE.s3key or, if there is none, create it "
                    "with 'openssl rand -hex 32'", path);
    TRY(generate_key(out_key));
    status = sdb__secret_file_create(path, out_key->bytes);
    if (status == SDB_EXISTS) /* another server has just created it */
        return sdb__secret_file_read(server, path, "S3 master key", out_key->bytes, &out_key->size);
    TRY(status);
    SERVER_LOG(server, LEVEL_INFO, "created the S3 master key", LOG_TEXT("file", path));
    return SDB_OK;
}

static sdb_status find_key(sdb_server *server, struct key_text *out_key)
{
    const char *setting = sdb__setting_text(server, "s3.key_file");
    const char *database = sdb_path(server->db);
    char path[PATH_MAX + sizeof ".s3key"];

    if (*setting) return open_key_file(server, setting, out_key);
    if (server->node)
        return sdb__cluster_load_secret(server, sdb__setting_text(server, "cluster.secret_file"),
                                        false, out_key->bytes, &out_key->size);
    if (s3_equals(database, ":memory:"))
        return needs_shared_key(server) ? FAIL(SDB_INVALID, "name a copy of the primary's key")
                                        : generate_key(out_key);
    /* A database in Ceph has no folder, so its key goes to the working directory. */
    if (sdb_rados_is_url(database)) database = strrchr(database, '/') + 1;
    (void)snprintf(path, sizeof path, "%s.s3key", database);
    return open_key_file(server, path, out_key);
}

sdb_status sdb__s3api_load_master_key(struct s3_service *service)
{
    struct key_text key = {0};
    sdb_status status = find_key(service->server, &key);

    service->has_key_file = *sdb__setting_text(service->server, "s3.key_file") != '\0';
    if (status == SDB_OK)
        status = sdb__master_key_derive((sdb_slice){key.bytes, key.size}, &service->master_key);
    OPENSSL_cleanse(&key, sizeof key);
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "s3.key_file");
}

sdb_status sdb__s3api_load_key(const struct s3_service *service, const char *access_key,
                               struct credential *out_credential, char out_secret[SIGV4_HEX_SIZE])
{
    struct sigv4_result signer; /* its HMAC does not allocate, unlike OpenSSL's */
    struct token_record record;
    char hash[SIGV4_HEX_SIZE];
    sdb_status status;

    if (strlen(access_key) != TOKEN_ID_DIGITS) return SDB_NOTFOUND;
    status = sdb__token_find(service->server->db, false, access_key, &record);
    if (status == SDB_NOTFOUND)
        status = sdb__token_find(service->server->db, true, access_key, &record);
    TRY(status);
    *out_credential = (struct credential){record.info.role, strtoull(access_key, NULL, 16),
                                          *record.scope.text != '\0'};
    hex_encode(record.hash, SHA256_SIZE, hash);
    if (service->has_key_file) memcpy(signer.key, service->master_key.initial, sizeof signer.key);
    else TRY(sdb__master_key_load(service->server->db, &service->master_key, signer.key));
    sdb__sigv4_sign_next(&signer, hash);
    memcpy(out_secret, signer.signature, SIGV4_HEX_SIZE);
    return SDB_OK;
}
