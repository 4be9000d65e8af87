/* SPDX-License-Identifier: Apache-2.0 */
/*
 * outbox.h: work that must happen after a transaction commits, at least once.
 *
 * The outbox is a set of work queues, one for each kind of work, whose names begin with "sdb.".
 * They need not be created. Users can list them and redrive their dead letters, but cannot send to
 * them or receive from them. services/messaging/queue/http/dispatcher.h hands the messages to
 * handlers.
 */
#ifndef SDB_SERVICES_MESSAGING_QUEUE_STORE_OUTBOX_H
#define SDB_SERVICES_MESSAGING_QUEUE_STORE_OUTBOX_H

#include <sdb/message_queue.h>

/* The first send creates it, with a commit. In a write batch, call sdb__write_keyspace before. */
#define MQ_KEYSPACE "sdb/queues"
#define OUTBOX_PREFIX "sdb."

/*
 * Like sdb_mq_send. `kind` is the whole name, such as "sdb.jobs". sdb_mq_delete cancels it.
 * A TXN_BEFORE_COMMIT hook must not send, because such a hook stores the last id.
 */
sdb_status sdb__outbox_send(sdb_db *db, sdb_txn *txn, const char *kind, sdb_slice body,
                            const sdb_mq_send_options *options, uint64_t *out_id);

#endif
