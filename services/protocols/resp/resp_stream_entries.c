/* SPDX-License-Identifier: Apache-2.0 */
/* resp_stream_entries.c: XADD, XTRIM, XDEL, XSETID, XLEN, XRANGE and XREVRANGE. */
#include <assert.h>

#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_stream.h"

enum { APPROXIMATE_TRIM_LIMIT = 10000 };

/* ---- adding and trimming ------------------------------------------------------------------ */

struct add_options {
    struct trim_rule rule;
    uint64_t limit;
    bool has_rule, has_limit, is_approximate, must_exist;
    size_t at; /* the next argument */
};

static sdb_status read_size(struct resp_call *call, size_t at, const char *name, uint64_t *out_size)
{
    TRY(sdb__xstream_count_arg(call, at, RESP_NOT_INTEGER, out_size));
    if (*(const char *)call->args[at].data != '-') return SDB_OK;
    return REFUSE(call, "ERR The %s argument must be >= 0.", name);
}

static sdb_status read_trim_rule(struct resp_call *call, struct add_options *options)
{
    const bool is_length = sdb__resp_is_word(call->args[options->at++], "maxlen");

    if (options->has_rule)
        return REFUSE(call, RESP_SYNTAX_ERROR
                      ", MAXLEN and MINID options at the same time are not compatible");
    options->has_rule = true;
    if (options->at + 1 < call->count) {
        options->is_approximate = topic_text_is(call->args[options->at], "~");
        options->at += options->is_approximate || topic_text_is(call->args[options->at], "=");
    }
    return is_length ? read_size(call, options->at, "MAXLEN", &options->rule.max_messages)
                     : sdb__xstream_id_arg(call, options->at, &options->rule.min_id);
}

/* Stops at the first argument that is no option. */
static sdb_status read_add_options(struct resp_call *call, struct add_options *options)
{
    *options = (struct add_options){{UINT64_MAX, UINT64_MAX, {0, 0}}, .at = 2};
    for (; options->at < call->count && call->args[options->at].size > 1; options->at++) {
        const sdb_slice word = call->args[options->at];
        const bool has_value = options->at + 1 < call->count;

        if (has_value && (sdb__resp_is_word(word, "maxlen") || sdb__resp_is_word(word, "minid"))) {
            TRY(read_trim_rule(call, options));
        } else if (has_value && sdb__resp_is_word(word, "limit")) {
            TRY(read_size(call, ++options->at, "LIMIT", &options->limit));
            options->has_limit = true;
        } else if (sdb__resp_is_word(word, "nomkstream")) {
            options->must_exist = true;
        } else {
            break;
        }
    }
    return SDB_OK;
}

static sdb_status settle_limit(struct resp_call *call, struct add_options *options, bool needs_rule)
{
    if (options->limit && !options->has_rule)
        return REFUSE(call, RESP_SYNTAX_ERROR
                      ", LIMIT cannot be used without specifying a trimming strategy");
    if (needs_rule && !options->has_rule)
        return REFUSE(call, RESP_SYNTAX_ERROR ", XTRIM must be called with a trimming strategy");
    if (options->has_limit && !options->is_approximate)
        return REFUSE(call, RESP_SYNTAX_ERROR
                      ", LIMIT cannot be used without the special ~ option");
    if (options->is_approximate && !options->has_limit) options->limit = APPROXIMATE_TRIM_LIMIT;
    if (!options->limit) options->limit = UINT64_MAX;
    return SDB_OK;
}

static sdb_status trim_stream(struct topic_log *log, const struct add_options *options)
{
    uint64_t budget = options->limit;

    assert(budget);
    return sdb__topic_trim(log, options->rule, &budget);
}

enum id_form { ID_AUTOMATIC, ID_WITHOUT_SEQUENCE, ID_COMPLETE };

static sdb_status read_new_id(struct resp_call *call, sdb_slice text, enum id_form *out_form,
                              struct entry_id *out_id)
{
    const char *end = (const char *)text.data + text.size;

    if (topic_text_is(text, "*")) return SDB_OK;
    *out_form = ID_COMPLETE;
    if (text.size > 2 && end[-1] == '*' && memchr(text.data, '-', text.size) == end - 2) {
        *out_form = ID_WITHOUT_SEQUENCE;
        text.size -= 2;
    }
    return sdb__xstream_parse_id(text, 0, out_id) ? SDB_OK : REFUSE(call, STREAM_BAD_ID);
}

static sdb_status complete_id(struct resp_call *call, const struct topic_log *log,
                              enum id_form form, struct entry_id *id)
{
    const struct entry_id last = log->head.last_id;

    if (!entry_id_less(last, LAST_ENTRY_ID))
        return REFUSE(call, "ERR The stream has exhausted the last possible ID, unable to add "
                            "more items");
    if (form == ID_AUTOMATIC) return sdb__topic_next_id(log, id);
    if (form == ID_WITHOUT_SEQUENCE && id->ms == last.ms) id->sequence = last.sequence + 1;
    if (entry_id_less(last, *id)) return SDB_OK;
    return REFUSE(call, "ERR The ID specified in XADD is equal or smaller than the target stream "
                        "top item");
}

/* Loads call->appended, unless it has this stream already. */
static sdb_status open_to_append(struct resp_call *call, sdb_slice key)
{
    const bool is_loaded = call->has_topics && key.size && key.size == call->appended_key_size &&
                           !memcmp(key.data, call->appended_key, key.size);

    call->appended_key_size = 0; /* until this command has succeeded */
    return is_loaded ? SDB_OK : sdb__xstream_open(call, key, &call->appended);
}

static sdb_status xadd(struct resp_call *call)
{
    enum id_form form = ID_AUTOMATIC;
    struct entry_id id = {0, 0};
    struct add_options options;
    struct topic_log *log = &call->appended;
    const sdb_slice key = call->args[1];
    uint64_t length;
    size_t at;

    TRY(read_add_options(call, &options));
    at = options.at + 1;
    if (at <= call->count) TRY(read_new_id(call, call->args[options.at], &form, &id));
    TRY(settle_limit(call, &options, false));
    if (at >= call->count || (call->count - at) % 2) return sdb__resp_wrong_arity(call);
    if (form == ID_COMPLETE && !id.ms && !id.sequence)
        return REFUSE(call, "ERR The ID specified in XADD must be greater than 0-0");
    TRY(open_to_append(call, key));
    if (!log->topic.id && options.must_exist) return sdb__reply_null(call->reply);
    if (!log->topic.id || log->topic.is_redis_key) TRY(resp_check_room(call));
    if (!log->topic.id) TRY(sdb__xstream_create(call, key, log));
    TRY(complete_id(call, log, form, &id));
    TRY(sdb__topic_append(log, id, call->args + at, (call->count - at) / 2,
                          &call->service->value));
    length = log->head.messages;
    if (options.has_rule) TRY(trim_stream(log, &options));
    TRY(sdb__topic_clean_after_append(log, 1));
    TRY(sdb__topic_save_head(log));
    sdb__resp_touch(call, key);
    TRY(sdb__resp_notify(call, 't', "xadd", key));
    if (log->head.messages < length) TRY(sdb__resp_notify(call, 't', "xtrim", key));
    TRY(sdb__reply_entry_id(call->reply, id));
    if (key.size <= sizeof call->appended_key) {
        memcpy(call->appended_key, key.data, key.size);
        call->appended_key_size = key.size;
    }
    return SDB_OK;
}

static sdb_status reply_deleted(struct resp_call *call, const struct topic_log *log,
                                uint64_t old_length)
{
    if (log->head.messages != old_length) {
        TRY(sdb__topic_save_head(log));
        sdb__resp_touch(call, call->args[1]);
        TRY(sdb__resp_notify(call, 't', call->command->name, call->args[1]));
    }
    return sdb__reply_integer(call->reply, (int64_t)(old_length - log->head.messages));
}

static sdb_status xtrim(struct resp_call *call)
{
    struct add_options options;
    struct topic_log log;
    uint64_t length;

    TRY(read_add_options(call, &options));
    if (options.at < call->count || options.must_exist) return REFUSE(call, RESP_SYNTAX_ERROR);
    TRY(settle_limit(call, &options, true));
    TRY(sdb__xstream_open(call, call->args[1], &log));
    length = log.head.messages;
    TRY(trim_stream(&log, &options));
    return reply_deleted(call, &log, length);
}

sdb_status sdb__xstream_find_entry(const struct topic_log *log, struct entry_id id,
                                   struct topic_entry *out_entry)
{
    uint64_t offset = 0;

    TRY(sdb__topic_find_id(log, id, &offset));
    TRY(sdb__topic_peek(log, offset, false, out_entry));
    return entry_id_less(id, out_entry->id) ? SDB_END : SDB_OK;
}

static sdb_status xdel(struct resp_call *call)
{
    struct topic_log log;
    struct entry_id id;
    uint64_t length;

    TRY(sdb__xstream_open(call, call->args[1], &log));
    if (!log.topic.id) return sdb__reply_integer(call->reply, 0);
    length = log.head.messages;
    for (size_t i = 2; i < call->count; i++) TRY(sdb__xstream_id_arg(call, i, &id));
    for (size_t i = 2; i < call->count; i++) {
        struct topic_entry entry;
        sdb_status status;

        TRY(sdb__xstream_id_arg(call, i, &id));
        status = sdb__xstream_find_entry(&log, id, &entry);
        if (status != SDB_END)
            TRY(status == SDB_OK ? sdb__topic_delete_entry(&log, &entry) : status);
    }
    return reply_deleted(call, &log, length);
}

/* The record has the difference to the next offset, so that an append need not update it. */
sdb_status sdb__xstream_get_added(const struct topic_log *log, uint64_t *out_count)
{
    struct topic_key key;
    const sdb_status status = sdb__topic_get(
        log->store, sdb__topic_log_key(&key, log, TOPIC_REDIS_ADDED), out_count, sizeof *out_count);

    *out_count += log->head.next_offset;
    return topic_errors_only(status);
}

sdb_status sdb__xstream_set_added(const struct topic_log *log, uint64_t count)
{
    const uint64_t difference = count - log->head.next_offset;
    struct topic_key key;

    return sdb__topic_put(log->store, sdb__topic_log_key(&key, log, TOPIC_REDIS_ADDED), &difference,
                          sizeof difference);
}

static sdb_status read_setid_options(struct resp_call *call, uint64_t *added,
                                     struct entry_id *max_deleted)
{
    if (call->count % 2 == 0) return REFUSE(call, RESP_SYNTAX_ERROR);
    for (size_t i = 3; i < call->count; i += 2) {
        if (resp_arg_is(call, i, "entriesadded"))
            TRY(sdb__resp_count_arg(call, i + 1, 0, "ERR entries_added must be positive", added));
        else if (resp_arg_is(call, i, "maxdeletedid"))
            TRY(sdb__xstream_id_arg(call, i + 1, max_deleted));
        else return REFUSE(call, RESP_SYNTAX_ERROR);
    }
    return SDB_OK;
}

/* Ids never go back here, because readers and groups rely on their order. */
static sdb_status xsetid(struct resp_call *call)
{
    struct topic_log log;
    struct entry_id id, max_deleted = {0, 0};
    uint64_t added = UINT64_MAX;

    TRY(sdb__xstream_id_arg(call, 2, &id));
    TRY(read_setid_options(call, &added, &max_deleted));
    if (entry_id_less(id, max_deleted))
        return REFUSE(call, "ERR The ID specified in XSETID is smaller than the provided "
                            "max_deleted_entry_id");
    TRY(sdb__xstream_open(call, call->args[1], &log));
    if (!log.topic.id) return REFUSE(call, "ERR no such key");
    if (entry_id_less(id, log.head.last_id))
        return REFUSE(call, "ERR The ID specified in XSETID is smaller than the target stream top "
                            "item");
    if (added < log.head.messages)
        return REFUSE(call, "ERR The entries_added specified in XSETID is smaller than the target "
                            "stream length");
    if (added != UINT64_MAX) TRY(sdb__xstream_set_added(&log, added));
    if (max_deleted.ms || max_deleted.sequence) log.head.max_deleted_id = max_deleted;
    log.head.last_id = id;
    TRY(sdb__topic_save_head(&log));
    sdb__resp_touch(call, call->args[1]);
    TRY(sdb__resp_notify(call, 't', "xsetid", call->args[1]));
    return sdb__reply_simple(call->reply, "OK");
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status xlen(struct resp_call *call)
{
    struct topic_log log;

    TRY(sdb__xstream_open(call, call->args[1], &log));
    return sdb__reply_integer(call->reply, (int64_t)log.head.messages);
}

struct range_writer {
    struct resp_reply *reply;
    struct entry_range range;
    size_t *count;
};

static sdb_status write_in_range(void *context, const struct topic_entry *entry)
{
    const struct range_writer *writer = context;

    if (entry_id_less(entry->id, writer->range.first) ||
        entry_id_less(writer->range.last, entry->id))
        return SDB_END;
    TRY(sdb__reply_entry(writer->reply, entry));
    return ++*writer->count < writer->range.limit ? SDB_OK : SDB_END;
}

sdb_status sdb__xstream_write_range(struct resp_reply *reply, const struct topic_log *log,
                                    struct entry_range range, size_t *out_count)
{
    struct entry_id start = range.is_reverse ? range.last : range.first;
    uint64_t offset = 0;

    *out_count = 0;
    if (range.is_reverse && !entry_id_increment(&start)) offset = UINT64_MAX;
    else TRY(sdb__topic_find_id(log, start, &offset));
    return sdb__topic_walk(log, offset, range.is_reverse, write_in_range,
                           &(struct range_writer){reply, range, out_count});
}

static sdb_status xrange(struct resp_call *call)
{
    struct entry_range range = {.limit = UINT64_MAX, .is_reverse = call->command->variant};
    const size_t start = call->reply->bytes.size;
    struct topic_log log;
    size_t count;

    TRY(sdb__xstream_bound_arg(call, range.is_reverse ? 3 : 2, false, &range.first));
    TRY(sdb__xstream_bound_arg(call, range.is_reverse ? 2 : 3, true, &range.last));
    for (size_t i = 4; i < call->count; i += 2) {
        if (i + 1 == call->count || !sdb__resp_is_word(call->args[i], "count"))
            return REFUSE(call, RESP_SYNTAX_ERROR);
        TRY(sdb__xstream_count_arg(call, i + 1, RESP_NOT_INTEGER, &range.limit));
    }
    TRY(sdb__xstream_open(call, call->args[1], &log));
    if (log.topic.id && !range.limit) return sdb__reply_null_array(call->reply);
    TRY(sdb__xstream_write_range(call->reply, &log, range, &count));
    return sdb__reply_end(call->reply, RESP_ARRAY, count, start);
}

RESP_COMMAND(xadd)
RESP_COMMAND(xdel)
RESP_COMMAND(xlen)
RESP_COMMAND(xrange)
RESP_COMMAND(xsetid)
RESP_COMMAND(xtrim)

const struct resp_command sdb__resp_entry_commands[] = {
    {"xadd", run_xadd, -5, RESP_WRITE, 1, 1, 1, 0},
    {"xdel", run_xdel, -3, RESP_WRITE, 1, 1, 1, 0},
    {"xlen", run_xlen, 2, RESP_READ, 1, 1, 1, 0},
    {"xrange", run_xrange, -4, RESP_READ, 1, 1, 1, false},
    {"xrevrange", run_xrange, -4, RESP_READ, 1, 1, 1, true},
    {"xsetid", run_xsetid, -3, RESP_WRITE, 1, 1, 1, 0},
    {"xtrim", run_xtrim, -4, RESP_WRITE, 1, 1, 1, 0},
    {0}};
