/* SPDX-License-Identifier: Apache-2.0 */
/*
 * service_watch.c: answers reads of the catalog, and holds those that wait for a change.
 *
 * While there are watches, a timer reads the catalog's index from the local database. Followers and
 * replicas therefore serve watches as the leader does, and a change of leader does not end them.
 *
 * Requests with the same filter form a group, which has one read at a time and writes one reply.
 * Only a read that began after a request has arrived may answer it. A request that is not to wait,
 * or no longer, is a watch for index 0, which is always out of date.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/list.h"
#include "engine/base/status.h"
#include "services/cluster/discovery/discovery.h"

#define POLL_NS (20 * NET_MS)

struct watch_query {
    char service[CATALOG_NAME_MAX + 1], tag[CATALOG_NAME_MAX + 1]; /* padded with NULs */
    bool includes_unhealthy;
};

struct watch_group {
    struct watch_query query; /* its key */
    struct discovery *discovery;
    struct list_link watches;
    bool needs_read; /* another one, after the one that is running */

    struct server_read read;       /* owns the rest */
    uint64_t min_seen, max_seen;   /* the indexes of the watches that it covers */
    uint64_t index, catalog_index; /* that it has found */
    struct text_writer answer;     /* only if one of those watches is out of date */
};

struct watch {
    struct api_request *request;
    struct watch_group *group;
    struct list_link link;
    struct net_timer timer;
    uint64_t index;
    bool is_covered; /* by its group's read */
};

/* ---- replies ------------------------------------------------------------------------------ */

static void begin_item(struct text_writer *out)
{
    const bool is_first = out->buffer.size && out->buffer.data[out->buffer.size - 1] == '[';

    write_text(out, is_first ? "\n" : ",\n");
}

static sdb_status write_instance(void *out, const char *id, const struct catalog_instance *instance)
{
    begin_item(out);
    sdb__instance_write(out, id, instance);
    return SDB_OK;
}

static sdb_status write_service(void *out, const char *name, const struct catalog_service *service)
{
    begin_item(out);
    sdb__write_format(out, "{\"name\":\"%s\",\"instances\":%" PRIu64 ",\"healthy\":%" PRIu64 "}",
                      name, service->instances, service->healthy);
    return SDB_OK;
}

static sdb_status read_index(const struct catalog *catalog, const struct watch_query *query,
                             uint64_t *out_index)
{
    struct catalog_service service = {.index = catalog->index};

    if (*query->service) TRY(sdb__catalog_service(catalog, query->service, &service));
    *out_index = service.index;
    return SDB_OK;
}

/* An index from the future belongs to a database that was replaced, and is out of date too. */
static bool is_outdated(uint64_t seen_index, const struct watch_group *group)
{
    return !seen_index || seen_index < group->index || seen_index > group->catalog_index;
}

static sdb_status write_answer(const struct catalog *catalog, struct watch_group *group)
{
    const struct watch_query *query = &group->query;
    const struct catalog_filter filter = {query->service, NULL, *query->tag ? query->tag : NULL,
                                          query->includes_unhealthy};
    struct text_writer *out = &group->answer;

    group->catalog_index = catalog->index;
    TRY(read_index(catalog, query, &group->index));
    if (!is_outdated(group->min_seen, group) && !is_outdated(group->max_seen, group)) return SDB_OK;
    sdb__write_format(out, "{\"index\":%" PRIu64 ",\"%s\":[", group->index,
                      *query->service ? "instances" : "services");
    TRY(*query->service ? sdb__catalog_scan_instances(catalog, &filter, write_instance, out)
                        : sdb__catalog_scan_services(catalog, write_service, out));
    write_text(out, "]}\n");
    return out->failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status read_answer(void *context)
{
    struct watch_group *group = context;
    struct catalog catalog;
    sdb_status status = sdb__catalog_open(group->discovery->server->db, &catalog);

    if (status == SDB_OK) status = write_answer(&catalog, group);
    sdb__catalog_close(&catalog);
    return status;
}

/* ---- watches ------------------------------------------------------------------------------ */

static sdb_slice key_of(const struct watch_query *query)
{
    return (sdb_slice){query, sizeof *query};
}

static void free_if_empty(struct watch_group *group)
{
    if (!link_is_alone(&group->watches) || read_is_running(&group->read)) return;
    (void)sdb_table_del(group->discovery->watch_groups, key_of(&group->query));
    sdb__mem_free(group->discovery->server->allocator, group);
}

/* Returns the request, which the caller must finish. */
static struct api_request *remove_watch(struct watch *watch)
{
    struct api_request *request = watch->request;

    ((struct discovery *)request->state)->watch_count--;
    sdb__timer_stop(request->server->loop, &watch->timer);
    link_remove(&watch->link);
    sdb__mem_free(request->server->allocator, watch);
    return request;
}

static void refresh_group(struct watch_group *group)
{
    sdb_server *server = group->discovery->server;

    group->needs_read = read_is_running(&group->read);
    if (group->needs_read) return;
    group->min_seen = UINT64_MAX;
    group->max_seen = 0;
    for (struct list_link *link = group->watches.next; link != &group->watches; link = link->next) {
        struct watch *watch = CONTAINER_OF(link, struct watch, link);

        watch->is_covered = true;
        if (server->is_draining) watch->index = 0;
        if (watch->index < group->min_seen) group->min_seen = watch->index;
        if (watch->index > group->max_seen) group->max_seen = watch->index;
    }
    group->answer = (struct text_writer){.allocator = server->allocator};
    sdb__read_submit(server, &group->read);
}

static void answer_group(void *context, sdb_status status)
{
    struct watch_group *group = context;
    const struct buffer *answer = &group->answer.buffer;

    for (struct list_link *link = group->watches.next, *next; link != &group->watches;
         link = next) {
        struct watch *watch = CONTAINER_OF(link, struct watch, link);

        next = link->next;
        if (!watch->is_covered) continue;
        if (status != SDB_OK) {
            sdb__api_fail(remove_watch(watch), status);
        } else if (is_outdated(watch->index, group)) {
            sdb__api_mark_stale(watch->request);
            sdb__http_reply(remove_watch(watch)->http, 200, CONTENT_JSON, answer->data,
                            answer->size);
        }
    }
    writer_done(&group->answer);
    if (group->needs_read && !link_is_alone(&group->watches)) refresh_group(group);
    else free_if_empty(group);
}

static void end_watch(void *context)
{
    struct watch *watch = context;

    if (!watch->index) return;
    watch->index = 0;
    watch->is_covered = false;
    refresh_group(watch->group);
}

static void on_revoked(struct api_request *request)
{
    struct watch *watch = request->user;
    struct watch_group *group = watch->group;

    sdb__api_error(remove_watch(watch), 401, SDB_DENIED, "the token was revoked");
    free_if_empty(group);
}

static void on_http_event(struct http_request *http, enum http_event event)
{
    if (event != HTTP_WRITABLE) end_watch(((struct api_request *)http->user)->user);
}

static struct watch_group *find_or_add_group(struct discovery *discovery,
                                             const struct watch_query *query)
{
    struct watch_group *group = sdb_table_get(discovery->watch_groups, key_of(query));

    if (group) return group;
    group = sdb__mem_alloc(discovery->server->allocator, sizeof *group);
    if (!group || sdb_table_put(discovery->watch_groups, key_of(query), group, NULL) != SDB_OK) {
        sdb__mem_free(discovery->server->allocator, group);
        return NULL;
    }
    *group = (struct watch_group){
        *query, discovery, .read = {.run = read_answer, .done = answer_group, .context = group}};
    link_init(&group->watches);
    return group;
}

void sdb__watch_reply(struct api_request *request, const struct catalog_filter *filter,
                      uint64_t index, uint64_t wait_ms)
{
    struct watch_query query = {.includes_unhealthy = filter->includes_unhealthy};
    struct discovery *discovery = request->state;
    sdb_server *server = request->server;
    struct watch *watch = sdb__mem_alloc(server->allocator, sizeof *watch);
    struct watch_group *group;

    memcpy(query.service, filter->service, strlen(filter->service));
    if (filter->tag) memcpy(query.tag, filter->tag, strlen(filter->tag));
    group = watch ? find_or_add_group(discovery, &query) : NULL;
    if (!group) {
        sdb__mem_free(server->allocator, watch);
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    if (!wait_ms || server->is_draining || sdb__http_has_hung_up(request->http)) index = 0;
    *watch = (struct watch){request, group, .timer = {.run = end_watch, .context = watch},
                            .index = index};
    link_append(&group->watches, &watch->link);
    discovery->watch_count++;
    if (index) sdb__timer_start(server->loop, &watch->timer, wait_ms * NET_MS);
    if (index && !discovery->watch_timer.active)
        sdb__timer_start(server->loop, &discovery->watch_timer, POLL_NS);
    request->user = watch;
    request->revoked = on_revoked;
    sdb__http_watch(request->http, on_http_event);
    refresh_group(group);
}

/* ---- polling ------------------------------------------------------------------------------ */

static void refresh_groups(const struct discovery *discovery)
{
    sdb_table_walk walk = {0};
    void *group;

    while (sdb_table_next(discovery->watch_groups, &walk, NULL, &group)) refresh_group(group);
}

static sdb_status read_catalog_index(void *context)
{
    struct discovery *discovery = context;
    struct catalog catalog;
    const sdb_status status = sdb__catalog_open(discovery->server->db, &catalog);

    discovery->polled_index = catalog.index;
    sdb__catalog_close(&catalog);
    return status;
}

static void after_index_poll(void *context, sdb_status status)
{
    struct discovery *discovery = context;

    if (status != SDB_OK || discovery->polled_index != discovery->watched_index)
        refresh_groups(discovery);
    discovery->watched_index = discovery->polled_index;
    if (discovery->watch_count && !discovery->server->is_draining)
        sdb__timer_start(discovery->server->loop, &discovery->watch_timer, POLL_NS);
}

static void poll_index(void *context)
{
    struct discovery *discovery = context;

    sdb__read_submit(discovery->server, &discovery->poll);
}

void sdb__watches_init(struct discovery *discovery)
{
    discovery->watch_timer = (struct net_timer){.run = poll_index, .context = discovery};
    discovery->poll = (struct server_read){.run = read_catalog_index, .done = after_index_poll,
                                           .context = discovery};
}

/* The client's next request then fails, or reaches another node. */
void sdb__watches_answer(void *state)
{
    const struct discovery *discovery = state;
    sdb_table_walk walk = {0};
    void *item;

    while (sdb_table_next(discovery->watch_groups, &walk, NULL, &item)) {
        struct list_link *watches = &((struct watch_group *)item)->watches;

        for (struct list_link *link = watches->next; link != watches; link = link->next)
            sdb__timer_start(discovery->server->loop,
                             &CONTAINER_OF(link, struct watch, link)->timer, 0);
    }
}

void sdb__watches_end(struct discovery *discovery)
{
    sdb__timer_stop(discovery->server->loop, &discovery->watch_timer);
    refresh_groups(discovery);
}
