/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_catalog.c: keeps a host's copy of the catalog current, without a read on the loop.
 *
 * The main node's apply worker checks the stored epoch after each batch of entries. It loads a
 * newer catalog, and leaves it for the loop to take. A read barrier passes only afterwards, so the
 * catalog that follows one is as current as the database.
 */
#include "index/kv/core/replicating.h"
#include "services/cluster/shard/host_state.h"

/* ---- Not on the loop ---- */

static sdb_status load_newer_catalog(struct shard_host *host, struct catalog_loader *loader)
{
    sdb_replication_info info = {.size = sizeof info};
    struct shard_catalog *catalog = NULL;
    sdb_keyspace *store = NULL;
    sdb_txn *txn = NULL;
    uint64_t epoch = 0;
    sdb_status status =
        sdb_keyspace_open(host->main->db, SHARDS_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &store);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    TRY(sdb__shard_catalog_epoch(store, &epoch));
    if (epoch <= loader->epoch) return SDB_OK;
    TRY(sdb_txn_begin(host->main->db, SDB_TXN_READ, &txn));
    status = sdb__shard_catalog_load(host->allocator, txn, store, &catalog);
    sdb_txn_abort(txn);
    if (status == SDB_OK) status = sdb__replication_read_stored(host->main->db, &info);
    if (status == SDB_OK) {
        loader->epoch = catalog->epoch;
        catalog->time_ms = info.time_ms;
        catalog = atomic_exchange(&loader->loaded, catalog);
    }
    sdb__shard_catalog_free(catalog);
    return status;
}

void sdb__shard_host_reload(void *context)
{
    struct shard_host *host = context;
    struct catalog_loader *loader = &host->loader;

    (void)pthread_mutex_lock(&loader->lock);
    const sdb_status status = load_newer_catalog(host, loader);

    if (atomic_exchange(&loader->status, status) != status && status != SDB_OK)
        sdb__shard_warn(host, 0, "cannot read the shard catalog");
    (void)pthread_mutex_unlock(&loader->lock);
}

static sdb_status reload_again(void *host)
{
    sdb__shard_host_reload(host);
    return SDB_OK;
}

/* ---- On the loop ---- */

void sdb__shard_take_catalog(struct shard_host *host, struct shard_catalog *catalog)
{
    const bool is_newer = catalog->epoch > host->catalog->epoch;

    (void)sdb__shard_advance_clock(host, catalog->time_ms);
    sdb__shard_catalog_free(is_newer ? host->catalog : catalog);
    if (is_newer) host->catalog = catalog;
}

/* An old catalog is safe, because each group checks a request against its own. */
struct shard_catalog *sdb__shard_host_catalog(struct shard_host *host)
{
    if (!host->is_stopped && atomic_load(&host->loader.loaded))
        sdb__shard_take_catalog(host, atomic_exchange(&host->loader.loaded, NULL));
    return host->catalog;
}

sdb_status sdb__shard_check_catalog(struct shard_host *host)
{
    const sdb_status status = atomic_load(&host->loader.status);

    if (host->is_stopped) return FAIL(SDB_CANCELLED, "the server is shutting down");
    (void)sdb__shard_host_catalog(host);
    return status == SDB_OK ? SDB_OK : FAIL(status, "cannot read the shard catalog");
}

static void after_reload(void *host, sdb_status status)
{
    (void)status;
    (void)sdb__shard_host_catalog(host);
}

void sdb__shard_retry_catalog(struct shard_host *host)
{
    struct catalog_loader *loader = &host->loader;

    if (atomic_load(&loader->status) == SDB_OK || loader->retry.is_active ||
        sdb__shard_start_threads(host) != SDB_OK)
        return;
    loader->retry = (struct node_job){reload_again, after_reload, .context = host};
    sdb__node_worker_submit(&host->read_worker, &loader->retry);
}
