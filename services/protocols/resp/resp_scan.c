/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_scan.c: SCAN and its variants, KEYS, RANDOMKEY and DBSIZE.
 *
 * A scan visits plain strings, keys with a header, and streams, each in key order. Clients expect a
 * numeric cursor, so the server remembers the position that each cursor stands for. A scan occupies
 * one slot of two positions and alternates between them, which lets a client repeat its latest
 * call. When all slots are taken, the CLOCK policy evicts a scan that has not advanced lately, and
 * its cursor becomes an error. Cursors are below 2^53, for JavaScript clients.
 *
 * All contexts share the slots under a lock, so a scan works on a copy of its position.
 */
#include "engine/base/clock.h"
#include "services/protocols/resp/resp_store.h"

enum {
    SLOTS = 4096,
    POSITIONS = 2 * SLOTS,
    POSITION_BYTES_MAX = 16 * 1024 * 1024,
    DEFAULT_COUNT = 10,
    COUNT_MAX = 100000,
    SAMPLE_KEYS = 256
};

struct position {
    uint64_t cursor; /* its remainder by POSITIONS is the index; 0 if unused */
    enum resp_type type;
    struct buffer next_name;
    uint64_t author; /* identifies the call that created it */
};

struct resp_scans {
    struct position positions[POSITIONS];
    bool has_advanced[SLOTS];
    size_t hand, bytes;
    uint64_t random_cursor; /* of RANDOMKEY */
};

struct scan {
    sdb_slice pattern;
    uint64_t budget; /* names that may still be visited */
    enum resp_type type;    /* of sdb__resp_walk_keys */
    enum resp_type wanted;  /* RESP_NONE: any */
    enum resp_type members; /* of the key whose members are visited; RESP_NONE: keys are */
    bool only_counts, counts_expiring, draws_one;
    size_t count, expiring;
    const struct position *start; /* NULL at the beginning */
    struct position loaded;       /* its name is in service->scan_start */
};

static void forget(struct resp_service *service, struct position *position)
{
    service->scans->bytes -= position->next_name.capacity;
    sdb__buffer_done(service->server->allocator, &position->next_name);
    position->cursor = 0;
}

void sdb__resp_free_scans(struct resp_service *service)
{
    for (size_t i = 0; service->scans && i < POSITIONS; i++)
        forget(service, &service->scans->positions[i]);
    sdb__mem_free(service->server->allocator, service->scans);
    service->scans = NULL;
}

/* Returns the service that has the slots. */
static struct resp_service *lock_scans(struct resp_service *service)
{
    struct resp_service *owner = service->origin ? service->origin : service;

    pthread_mutex_lock(&owner->scans_lock);
    return owner;
}

/* Sets scan->start if the cursor is known. RANDOMKEY uses its own cursor instead. */
static sdb_status load_position(struct resp_service *service, struct scan *scan, uint64_t cursor)
{
    struct resp_service *owner = lock_scans(service);
    const struct resp_scans *scans = owner->scans;
    sdb_status status = SDB_OK;

    if (scans && scan->draws_one) cursor = scans->random_cursor;
    if (scans && cursor && scans->positions[cursor % POSITIONS].cursor == cursor) {
        const struct position *saved = &scans->positions[cursor % POSITIONS];

        service->scan_start.size = 0;
        status = sdb__buffer_append(service->server->allocator, &service->scan_start,
                                    saved->next_name.data, saved->next_name.size);
        scan->loaded = (struct position){cursor, saved->type, service->scan_start, saved->author};
        scan->start = &scan->loaded;
    }
    pthread_mutex_unlock(&owner->scans_lock);
    return status == SDB_OK ? SDB_OK : FAIL(SDB_NOMEM, "out of memory for a cursor");
}

/* Empties a slot and returns the index of its first position. */
static size_t evict(struct resp_service *service)
{
    struct resp_scans *scans = service->scans;

    do {
        scans->has_advanced[scans->hand] = false;
        scans->hand = (scans->hand + 1) % SLOTS;
    } while (scans->has_advanced[scans->hand]);
    forget(service, &scans->positions[2 * scans->hand]);
    forget(service, &scans->positions[2 * scans->hand + 1]);
    return 2 * scans->hand;
}

/*
 * Another scan may have taken the slot meanwhile. And a script that advances twice must keep the
 * cursor that it was given, because it may run again.
 */
static bool may_reuse_slot(const struct resp_scans *scans, uint64_t cursor, uint64_t author)
{
    const struct position *start = &scans->positions[cursor % POSITIONS];
    const struct position *other = &scans->positions[(cursor % POSITIONS) ^ 1];

    if (!cursor || start->cursor != cursor) return false;
    return start->author != author || !other->cursor || other->author == author;
}

static sdb_status fill_slot(struct resp_service *owner, struct resp_call *call,
                            const struct scan *scan, uint64_t *out_cursor)
{
    struct resp_service *service = call->service;
    const sdb_allocator *allocator = service->server->allocator;
    const uint64_t last = scan->start ? scan->start->cursor : 0;
    struct resp_scans *scans = owner->scans;
    struct position *position;
    size_t index = last % POSITIONS;

    if (!scans) {
        scans = owner->scans = sdb__mem_zalloc(allocator, 1, sizeof *scans);
        if (!scans) return FAIL(SDB_NOMEM, "out of memory for a cursor");
    }
    if (!call->scan_author) call->scan_author = 1 + random_below(&service->random, INT64_MAX);
    /* RANDOMKEY has no cursor to keep. */
    if (may_reuse_slot(scans, last, scan->draws_one ? 0 : call->scan_author)) index ^= 1;
    else index = evict(owner);
    while (scans->bytes > POSITION_BYTES_MAX) (void)evict(owner);
    position = &scans->positions[index];
    forget(owner, position);
    if (sdb__buffer_append(allocator, &position->next_name, service->value.data,
                           service->value.size) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a cursor");
    scans->bytes += position->next_name.capacity;
    scans->has_advanced[index / 2] = scan->start != NULL;
    position->type = scan->type;
    position->author = call->scan_author;
    position->cursor = (1 + random_below(&service->random, UINT64_C(1) << 39)) * POSITIONS + index;
    *out_cursor = position->cursor;
    return SDB_OK;
}

/* After a walk that returned SDB_END, the scan continues at the name in service->value. */
static sdb_status save_position(struct resp_call *call, const struct scan *scan,
                                sdb_status walked, uint64_t *out_cursor)
{
    struct resp_service *owner;
    sdb_status status = SDB_OK;

    *out_cursor = 0;
    if (walked != SDB_END) TRY(walked);
    owner = lock_scans(call->service);
    if (walked == SDB_END) status = fill_slot(owner, call, scan, out_cursor);
    if (scan->draws_one && owner->scans) owner->scans->random_cursor = *out_cursor;
    pthread_mutex_unlock(&owner->scans_lock);
    return status;
}

static bool has_values(const struct scan *scan)
{
    return scan->members == RESP_HASH || scan->members == RESP_SORTED_SET;
}

static enum resp_type walk_type_of(const struct resp_entry *entry)
{
    return resp_is_plain_string(entry) || entry->type == RESP_STREAM ? entry->type : RESP_HASH;
}

static sdb_status visit(struct resp_call *call, sdb_slice name, sdb_slice value, void *context)
{
    struct scan *scan = context;
    char score[RESP_DOUBLE_MAX];
    struct resp_entry entry;
    uint64_t expiry_ms = 0;

    if (!scan->budget) {
        call->service->value.size = 0;
        if (sdb__buffer_append(call->service->server->allocator, &call->service->value, name.data,
                               name.size) != SDB_OK)
            return FAIL(SDB_NOMEM, "out of memory for a cursor");
        return SDB_END;
    }
    scan->budget--;
    if (!sdb__resp_glob_matches(scan->pattern, name)) return SDB_OK;
    if (scan->type > RESP_STRING || scan->counts_expiring) {
        TRY(sdb__resp_find(call, name, &entry));
        if (entry.type == RESP_NONE || walk_type_of(&entry) != scan->type ||
            (scan->wanted && entry.type != scan->wanted))
            return SDB_OK;
        if (scan->counts_expiring) TRY(sdb__resp_get_expiry(call, &entry, &expiry_ms));
    }
    scan->count += has_values(scan) ? 2 : 1;
    scan->expiring += expiry_ms != 0;
    if (scan->draws_one && !random_below(&call->service->random, scan->count))
        TRY(sdb__resp_keep(call, &call->service->name, &name));
    if (scan->only_counts) return SDB_OK;
    TRY(sdb__reply_bulk(call->reply, name));
    if (scan->members == RESP_SORTED_SET && value.size == RESP_SCORE_SIZE)
        value = (sdb_slice){score, sdb__resp_format_double(resp_get_score(value.data), score)};
    return has_values(scan) ? sdb__reply_bulk(call->reply, value) : SDB_OK;
}

static sdb_status begin_walk(struct scan *scan, struct resp_walk *out_walk)
{
    const struct position *start = scan->start;

    *out_walk = (struct resp_walk){.prefix = sdb__resp_glob_prefix(scan->pattern),
                                   .needs_values = has_values(scan),
                                   .visit = visit,
                                   .context = scan};
    if (start && start->type == scan->type)
        out_walk->from = (sdb_slice){start->next_name.data, start->next_name.size};
    if (scan->pattern.size <= RESP_NAME_MAX) return SDB_OK;
    return FAIL(SDB_LIMIT, "pattern is longer than %d bytes", RESP_NAME_MAX);
}

/* SDB_END: the budget ran out before the last key. */
static sdb_status walk_keys(struct resp_call *call, struct scan *scan)
{
    scan->type = scan->start && scan->start->type > RESP_STRING ? scan->start->type : RESP_STRING;
    for (; scan->type <= RESP_STREAM; scan->type++) {
        struct resp_walk walk;

        TRY(begin_walk(scan, &walk));
        if (!scan->wanted || scan->wanted == scan->type ||
            (scan->type == RESP_HASH && scan->wanted != RESP_STREAM))
            TRY(sdb__resp_walk_keys(call, scan->type, &walk));
    }
    return SDB_OK;
}

static struct scan scan_of(sdb_slice pattern, uint64_t budget)
{
    return (struct scan){.pattern = pattern, .budget = budget};
}

/* Reads the cursor at args[at] and the options after it. Returns NULL or an error. */
static const char *parse_scan(const struct resp_call *call, size_t at, struct scan *scan)
{
    int64_t number;

    if (!sdb__resp_parse_integer(call->args[at], &number) || number < 0)
        return "ERR invalid cursor";
    if (number) {
        if (load_position(call->service, scan, (uint64_t)number) != SDB_OK)
            return "OOM out of memory for a cursor";
        if (!scan->start)
            return "ERR invalid cursor: it is unknown or has expired; start again from 0";
    }
    for (size_t i = at + 1; i < call->count; i += 2) {
        sdb_slice option = call->args[i], value;

        if (i + 1 == call->count) return RESP_SYNTAX_ERROR;
        value = call->args[i + 1];
        if (sdb__resp_is_word(option, "match")) {
            scan->pattern = value;
        } else if (sdb__resp_is_word(option, "count")) {
            if (!sdb__resp_parse_integer(value, &number)) return RESP_NOT_INTEGER;
            if (number < 1) return RESP_SYNTAX_ERROR;
            scan->budget = number < COUNT_MAX ? (uint64_t)number : COUNT_MAX;
        } else if (sdb__resp_is_word(option, "type") && !scan->members) {
            scan->wanted = RESP_STRING;
            while (scan->wanted < RESP_TYPE_COUNT &&
                   !sdb__resp_is_word(value, resp_type_name(scan->wanted)))
                scan->wanted++;
        } else {
            return RESP_SYNTAX_ERROR;
        }
    }
    return NULL;
}

/* Puts the cursor and the headers before the names, which were written from offset `start` on. */
static sdb_status finish_scan(struct resp_call *call, const struct scan *scan, sdb_status status,
                              size_t start)
{
    size_t tail = call->reply->bytes.size;
    uint64_t cursor = 0;

    TRY(save_position(call, scan, status, &cursor));
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, 2));
    TRY(sdb__reply_decimal(call->reply, cursor));
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, scan->count));
    return sdb__reply_move_tail(call->reply, tail, start);
}

static sdb_status run_scan(struct resp_call *call)
{
    struct scan scan = scan_of((sdb_slice){"*", 1}, DEFAULT_COUNT);
    const char *error = parse_scan(call, 1, &scan);
    size_t start = call->reply->bytes.size;

    if (error) return sdb__reply_error(call->reply, "%s", error);
    return finish_scan(call, &scan, walk_keys(call, &scan), start);
}

static sdb_status scan_members(struct resp_call *call)
{
    struct scan scan = scan_of((sdb_slice){"*", 1}, DEFAULT_COUNT);
    size_t start = call->reply->bytes.size;
    struct resp_entry entry;
    struct resp_walk walk;
    const char *error;

    scan.members = (enum resp_type)call->command->variant;
    TRY(sdb__resp_open_key(call, call->args[1], scan.members, &entry));
    error = parse_scan(call, 2, &scan);
    if (error) return REFUSE(call, "%s", error);
    TRY(begin_walk(&scan, &walk));
    return finish_scan(call, &scan, sdb__resp_walk_names(call, &entry, &walk), start);
}

RESP_COMMAND(scan_members)

static sdb_status run_keys(struct resp_call *call)
{
    struct scan scan = scan_of(call->args[1], UINT64_MAX);
    size_t start = call->reply->bytes.size;

    TRY(walk_keys(call, &scan));
    return sdb__reply_end(call->reply, RESP_ARRAY, scan.count, start);
}

static sdb_status run_dbsize(struct resp_call *call)
{
    struct scan scan = scan_of((sdb_slice){"*", 1}, UINT64_MAX);
    sdb_keyspace *strings;
    uint64_t count = 0;

    TRY(sdb__resp_open(call, RESP_STRINGS, &strings));
    if (strings) TRY(sdb_count(call->txn, strings, NULL, &count));
    scan.only_counts = true;
    scan.start = &(struct position){.type = RESP_HASH};
    TRY(walk_keys(call, &scan));
    return sdb__reply_integer(call->reply, (int64_t)(count + scan.count));
}

sdb_status sdb__resp_count_keys(struct resp_call *call, struct resp_key_counts *out_counts)
{
    *out_counts = (struct resp_key_counts){0, 0};
    for (enum resp_type type = RESP_STRING; type <= RESP_STREAM; type++) {
        const sdb_range range = {.prefix = {&(char){RESP_TAG_HEADER}, type == RESP_HASH}};
        struct scan scan = {{"*", 1}, type == RESP_STREAM ? UINT64_MAX : SAMPLE_KEYS, type,
                            .only_counts = true, .counts_expiring = true};
        const sdb_status status =
            sdb__resp_walk_keys(call, type, &(struct resp_walk){.visit = visit, .context = &scan});
        uint64_t keys = scan.count;

        if (status < 0) return status;
        if (status == SDB_END)
            TRY(sdb_count_approx(call->keyspaces[type == RESP_HASH], &range, &keys));
        out_counts->keys += keys;
        if (scan.count) out_counts->expiring += keys * scan.expiring / scan.count;
    }
    return SDB_OK;
}

/* Draws from the next keys after those of the last call, so that each key has its turn. */
static sdb_status run_randomkey(struct resp_call *call)
{
    struct resp_service *service = call->service;
    struct scan scan = {{"*", 1}, SAMPLE_KEYS, .only_counts = true, .draws_one = true};
    uint64_t cursor;

    TRY(load_position(service, &scan, 0));
    for (int round = scan.start ? 0 : 1; round < 2 && !scan.count; round++, scan.start = NULL) {
        TRY(save_position(call, &scan, walk_keys(call, &scan), &cursor));
        scan.budget = SAMPLE_KEYS;
    }
    if (!scan.count) return sdb__reply_null(call->reply);
    return sdb__reply_bulk(call->reply, (sdb_slice){service->name.data, service->name.size});
}

const struct resp_command sdb__resp_scan_commands[] = {
    {"dbsize", run_dbsize, 1, RESP_READ, 0, 0, 0, 0},
    {"hscan", run_scan_members, -3, RESP_READ | RESP_CURSOR, 1, 1, 1, RESP_HASH},
    {"keys", run_keys, 2, RESP_READ, 0, 0, 0, 0},
    {"randomkey", run_randomkey, 1, RESP_READ | RESP_CURSOR, 0, 0, 0, 0},
    {"scan", run_scan, -2, RESP_READ | RESP_CURSOR, 0, 0, 0, 0},
    {"sscan", run_scan_members, -3, RESP_READ | RESP_CURSOR, 1, 1, 1, RESP_UNSORTED_SET},
    {"zscan", run_scan_members, -3, RESP_READ | RESP_CURSOR, 1, 1, 1, RESP_SORTED_SET},
    {0}};
