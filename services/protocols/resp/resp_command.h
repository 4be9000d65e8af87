/* SPDX-License-Identifier: Apache-2.0 */
/* resp_command.h: what the function of a command uses: arguments, refusals and events. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_COMMAND_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_COMMAND_H

#include "services/protocols/resp/resp.h"

/* The client's mistake has been answered. It ends the command, which has not failed. */
#define RESP_REFUSED SDB_EXISTS
#define REFUSE(call, ...) ((void)sdb__reply_error((call)->reply, __VA_ARGS__), RESP_REFUSED)
/* Defines run_NAME for the command table, from a function that may refuse, or use the arena. */
#define RESP_COMMAND(name)                                                                         \
    static sdb_status run_##name(struct resp_call *call)                                           \
    {                                                                                              \
        const sdb_status status = name(call);                                                      \
        sdb__arena_reset(&call->service->arena);                                                   \
        return status == RESP_REFUSED ? call->reply->status : status;                              \
    }

/* The arguments of "%.*s". */
#define QUOTE(text) (int)((text).size < 128 ? (text).size : 128), (const char *)(text).data

#define RESP_EMPTY ((sdb_slice){"", 0})
#define RESP_NOT_FLOAT "ERR value is not a valid float"
#define RESP_NOT_POSITIVE "ERR value is out of range, must be positive"

static inline bool resp_arg_is(const struct resp_call *call, size_t at, const char *word)
{
    return at < call->count && sdb__resp_is_word(call->args[at], word);
}

static inline bool resp_is_same(sdb_slice a, sdb_slice b)
{
    return a.size == b.size && (!a.size || memcmp(a.data, b.data, a.size) == 0);
}

/* ---- resp_arguments.c --------------------------------------------------------------------- */

/* These read the argument at an index, or refuse it. */
sdb_status sdb__resp_integer_arg(struct resp_call *call, size_t at, int64_t *out_value);
/* An integer of at least `min`. `error` is the reply for anything else. */
sdb_status sdb__resp_count_arg(struct resp_call *call, size_t at, int64_t min, const char *error,
                               uint64_t *out_count);
sdb_status sdb__resp_double_arg(struct resp_call *call, size_t at, const char *error,
                                double *out_value);
/* As Redis does: infinities are allowed, but not NaN, spaces or overflow. */
bool sdb__resp_parse_double(sdb_slice text, double *out_value);

/* Reads the timeout of a blocking pop. Returns NULL, or the error to reply with. */
const char *sdb__resp_pop_timeout(const struct resp_call *call, uint64_t *out_timeout_ms);

/* The arguments of LMPOP, ZMPOP and their blocking forms. */
struct resp_multi_pop {
    size_t first, end; /* the keys */
    bool is_last;      /* RIGHT or MAX */
    uint64_t count;
};

sdb_status sdb__resp_multi_pop_args(struct resp_call *call, const char *first_word,
                                    const char *last_word, struct resp_multi_pop *out_pop);

/* The arguments that are keys: `extra` unless it is 0, and those from `first` to `end`. */
struct resp_keys {
    size_t extra, first, end, step;
};

/* For a command whose arity fits. Returns false if the arguments are malformed. */
bool sdb__resp_find_keys(struct resp_call *call, struct resp_keys *out_keys);

/* Memory until the command ends, of up to resp.max_reply bytes in all. */
sdb_status sdb__resp_alloc(struct resp_call *call, uint64_t count, size_t size, void *out_pointer);
/* Points *text at a copy in such memory. */
sdb_status sdb__resp_copy_text(struct resp_call *call, sdb_slice *text);

/* ---- resp_events.c ------------------------------------------------------------------------ */

/* Reports a change to a key. `event_class` is a letter of notify-keyspace-events. */
sdb_status sdb__resp_notify(struct resp_call *call, char event_class, const char *event,
                            sdb_slice key);

#endif
