/* SPDX-License-Identifier: Apache-2.0 */
/* topic_replies.c: messages, topics and groups as JSON. */
#include <inttypes.h>

#include "services/messaging/topic/http/topic_service.h"

enum { PAGE_BYTES = 1024 * 1024, MAX_LIST = 1000 };

static void write_part(struct text_writer *out, const char *name, sdb_slice bytes)
{
    if (!bytes.data) return;
    write_text(out, ",");
    sdb__write_bytes_member(out, name, bytes);
}

sdb_status sdb__topic_write_message(void *context, const sdb_topic_message *message)
{
    struct message_page *page = context;
    struct text_writer *out = page->out;

    if (page->count++) write_text(out, ",");
    write_text(out, "\n{\"partition\":");
    sdb__write_int(out, message->partition);
    write_text(out, ",\"offset\":");
    sdb__write_int(out, (int64_t)message->offset);
    write_text(out, ",\"time_ms\":");
    sdb__write_int(out, (int64_t)message->time_ms);
    write_part(out, "key", message->key);
    write_part(out, "value", message->value);
    for (size_t i = 0; i < message->header_count; i++) {
        write_text(out, i ? "," : ",\"headers\":{");
        sdb__write_string(out, message->headers[i].name.data, message->headers[i].name.size);
        write_text(out, ":");
        sdb__write_string(out, message->headers[i].value.data, message->headers[i].value.size);
    }
    write_text(out, message->header_count ? "}}" : "}");
    if (!page->range_count || page->ranges[page->range_count - 1].partition != message->partition)
        page->ranges[page->range_count++] =
            (struct offset_range){message->partition, .first = message->offset};
    page->ranges[page->range_count - 1].last = message->offset;
    if (out->failed) return SDB_NOMEM;
    return page->count < page->limit && out->buffer.size < PAGE_BYTES ? SDB_OK : SDB_END;
}

/* ---- topics and groups; their names need no escaping -------------------------------------- */

struct description {
    struct api_job *job;
    const char *topic; /* whose groups are described; NULL for topics */
    const char *name;  /* NULL for a list */
    struct topic_store *store;
    uint64_t count, limit;
    bool has_more;
    struct token_scope scope;
};

static sdb_status write_partition(void *context, const sdb_topic_partition *partition)
{
    const struct description *description = context;
    struct text_writer *out = &description->job->out;

    sdb__write_format(out, "%s{\"partition\":%u", partition->partition ? "," : "",
                      partition->partition);
    if (description->topic)
        sdb__write_format(out, ",\"offset\":%" PRIu64 ",\"lag\":%" PRIu64, partition->group_offset,
                          partition->next_offset - partition->group_offset);
    else
        sdb__write_format(out, ",\"first_offset\":%" PRIu64 ",\"next_offset\":%" PRIu64
                          ",\"messages\":%" PRIu64 ",\"bytes\":%" PRIu64, partition->first_offset,
                          partition->next_offset, partition->messages, partition->bytes);
    if (partition->member) sdb__write_format(out, ",\"member\":\"%s\"", partition->member);
    write_text(out, "}");
    return SDB_OK;
}

static sdb_status write_item(struct description *description, const char *name)
{
    const char *topic = description->topic ? description->topic : name;
    const char *group = description->topic ? name : NULL;
    const struct topic_store *store = description->store;
    struct text_writer *out = &description->job->out;
    struct topic_log log;
    struct topic_key key;
    sdb_slice value;
    sdb_status status;

    TRY(sdb__topic_open(description->store, topic, &log));
    sdb__write_format(out, "{\"name\":\"%s\",\"partitions\":[", name);
    TRY(sdb_topic_partitions(description->job->server->db, store->txn, topic, group,
                             write_partition, description));
    if (group) {
        status = sdb_get(store->txn, store->keyspace,
                         sdb__topic_push_key(&key, log.topic.id, group), &value);
        write_text(out, status == SDB_OK ? "],\"push\":true}" : "],\"push\":false}");
        return topic_errors_only(status);
    }
    sdb__write_format(out, "],\"options\":{\"partitions\":%" PRIu64 ",\"max_message_bytes\":%"
                      PRIu64 ",\"retention_ms\":%" PRIu64 ",\"retention_messages\":%" PRIu64
                      ",\"retention_bytes\":%" PRIu64 ",\"compact_after_ms\":%" PRIu64
                      ",\"tombstone_ms\":%" PRIu64 "}}", log.topic.partitions,
                      log.topic.max_message_bytes, log.topic.retention_ms,
                      log.topic.retention_messages, log.topic.retention_bytes,
                      log.topic.compact_after_ms, log.topic.tombstone_ms);
    return SDB_OK;
}

static sdb_status add_item(void *context, const char *name)
{
    struct description *list = context;

    if (!list->topic && !sdb__scope_lists(&list->scope, SCOPE_TOPIC, name)) return SDB_OK;
    list->has_more = list->count == list->limit || api_job_is_full(list->job);
    if (list->has_more) return SDB_END;
    write_text(&list->job->out, list->count++ ? ",\n" : "\n");
    return write_item(list, name);
}

static sdb_status describe(struct topic_store *store, void *context)
{
    struct description *description = context;
    struct api_job *job = description->job;
    sdb_slice after = {0};

    description->store = store;
    if (description->name) {
        TRY(write_item(description, description->name));
        write_text(&job->out, "\n");
        return SDB_END;
    }
    TRY(sdb__auth_scope(job->server, job->request->credential, &description->scope));
    TRY(sdb__api_query_bytes(job->request, "after", &job->arena, &after));
    TRY(sdb__api_query_number(job->request, "limit", 1, MAX_LIST, &description->limit));
    write_text(&job->out, description->topic ? "{\"groups\":[" : "{\"topics\":[");
    TRY(sdb_topic_list(job->server->db, store->txn, description->topic, after.data, add_item,
                       description));
    write_text(&job->out, description->has_more ? "],\"more\":true}\n" : "],\"more\":false}\n");
    return SDB_END;
}

sdb_status sdb__topic_list_step(struct api_job *job)
{
    struct description list = {job, topic_capture(job->request, 0), .limit = TOPIC_DEFAULT_PAGE};

    return sdb__topic_transact(job->server->db, NULL, SDB_TXN_READ, describe, &list);
}

sdb_status sdb__topic_show_step(struct api_job *job)
{
    const char *topic = topic_capture(job->request, 0), *group = topic_capture(job->request, 1);
    struct description one = {job, group ? topic : NULL, .name = group ? group : topic};

    return sdb__topic_transact(job->server->db, NULL, SDB_TXN_READ, describe, &one);
}
