/* SPDX-License-Identifier: Apache-2.0 */
/* request_read.c: HTTP requests that are answered by one read. */
#include "engine/base/status.h"
#include "services/core/api.h"

struct request_read {
    struct api_request *request;
    sdb_status (*fn)(struct api_request *request, sdb_txn *txn, struct text_writer *out);
    struct text_writer out;
};

static sdb_status read_for_request(void *context)
{
    struct request_read *read = context;
    sdb_txn *txn = NULL;
    sdb_status status;

    TRY(sdb_txn_begin(read->request->server->db, SDB_TXN_READ, &txn));
    status = read->fn(read->request, txn, &read->out);
    sdb_txn_abort(txn);
    return status == SDB_OK && read->out.failed ? SDB_NOMEM : status;
}

static void reply_after_read(void *context, sdb_status status)
{
    struct request_read *read = context;
    struct api_request *request = read->request;
    const sdb_allocator *allocator = request->server->allocator;
    const struct route *route = request->route;
    const int chosen = request->http_status, usual = route->status ? route->status : 200;

    if (status == SDB_OK)
        sdb__http_reply(request->http, chosen ? chosen : usual, route->reply.type,
                        read->out.buffer.data, read->out.buffer.size);
    else if (chosen >= 400)
        sdb__api_error(request, chosen, status, "%s", sdb_errmsg());
    else
        sdb__api_fail(request, status);
    writer_done(&read->out);
    sdb__mem_free(allocator, read);
}

void sdb__api_read(struct api_request *request,
                   sdb_status (*fn)(struct api_request *request, sdb_txn *txn,
                                    struct text_writer *out))
{
    struct request_read *read = sdb__mem_alloc(request->server->allocator, sizeof *read);

    if (!read) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    *read = (struct request_read){request, fn, {.allocator = request->server->allocator}};
    request->http_status = 0;
    request->read =
        (struct server_read){.run = read_for_request, .done = reply_after_read, .context = read};
    sdb__read_submit(request->server, &request->read);
}
