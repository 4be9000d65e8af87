/* SPDX-License-Identifier: Apache-2.0 */
/* notify_preferences.c: opt-outs, which are strings "CATEGORY/PROVIDER", and quiet hours. */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/time_zone.h"
#include "services/messaging/notify/store/notify_store.h"

enum { MAX_OPT_OUTS = 256, DAY_S = 86400, MAX_TRANSITIONS = 8 };

struct opt_out {
    const char *user, *category, *provider;
    bool is_out;
};

static bool part_matches(const char *pattern, const char *name)
{
    const size_t size = strcspn(pattern, "/");

    return *pattern == '*' || (size == strlen(name) && !memcmp(pattern, name, size));
}

sdb_status sdb__notify_has_opted_out(struct notify_store *store, const char *user,
                                     const char *category, const char *provider, bool *out_has)
{
    struct json_steps each = {0};

    *out_has = false;
    if (!*category) return SDB_OK; /* a mandatory message */
    TRY(sdb__notify_find(store, NOTIFY_OPT_OUTS, user, &each.of));
    while (!*out_has && sdb__notify_next(&each)) {
        const char *entry = sdb__notify_decode(store->pool, each.value);
        const char *slash = strchr(entry, '/');

        *out_has = slash && part_matches(entry, category) && part_matches(slash + 1, provider);
    }
    return SDB_OK;
}

static sdb_status store_opt_out(struct notify_store *store, const struct opt_out *change)
{
    const char *entry =
        sdb__notify_format(store->pool, "%s/%s", change->category, change->provider);
    struct notify_text list = {.pool = store->pool};
    struct json_steps each = {0};
    size_t count = change->is_out;

    TRY(sdb__notify_find(store, NOTIFY_OPT_OUTS, change->user, &each.of));
    notify_add(&list, "[");
    while (sdb__notify_next(&each)) {
        const char *other = sdb__notify_decode(store->pool, each.value);

        if (!strcmp(other, entry)) continue;
        sdb__notify_add_item(&list, sdb__notify_quote(store->pool, other));
        count++;
    }
    if (count > MAX_OPT_OUTS)
        return FAIL(SDB_LIMIT, "a user may have at most %d opt-outs", MAX_OPT_OUTS);
    if (change->is_out) sdb__notify_add_item(&list, sdb__notify_quote(store->pool, entry));
    notify_add(&list, "]");
    return sdb__notify_save(store, NOTIFY_OPT_OUTS, change->user,
                            count ? notify_string(&list) : NULL, 0);
}

static sdb_status change_opt_out(struct notify_store *store, void *context)
{
    const struct opt_out *change = context;
    struct json record;

    TRY(sdb__notify_load(store, SDB_NOTIFY_USER, change->user, &record));
    if (strcmp(change->category, "*") != 0)
        TRY(sdb__notify_check_name("category", change->category));
    if (change->is_out && strcmp(change->provider, "*") != 0)
        TRY(sdb__notify_load(store, SDB_NOTIFY_PROVIDER, change->provider, &record));
    return store_opt_out(store, change);
}

sdb_status sdb_notify_opt_out(sdb_db *db, sdb_txn *txn, const char *user, const char *category,
                              const char *provider, int is_out)
{
    struct opt_out change = {user, category ? category : "*", provider ? provider : "*", is_out};

    return sdb__notify_transact(db, txn, SDB_TXN_WRITE, change_opt_out, &change);
}

static sdb_status follow_link(struct notify_store *store, void *token)
{
    struct json link;

    TRY(sdb__notify_find(store, NOTIFY_LINKS, *(const char **)token, &link));
    if (!link.from) return FAIL(SDB_DENIED, "the link is not valid, or has expired");
    return store_opt_out(store, &(struct opt_out){notify_field(store->pool, link, "user"),
                                                  notify_field(store->pool, link, "category"),
                                                  notify_field(store->pool, link, "provider"),
                                                  true});
}

sdb_status sdb__notify_unsubscribe(sdb_db *db, sdb_txn *txn, const char *token)
{
    return sdb__notify_transact(db, txn, SDB_TXN_WRITE, follow_link, (void *)&token);
}

/* ---- quiet hours -------------------------------------------------------------------------- */

/* Returns the seconds after midnight of the HH:MM in the first five bytes, or -1. */
static int read_clock(const char *text)
{
    const int hour = (text[0] - '0') * 10 + text[1] - '0';
    const int minute = (text[3] - '0') * 10 + text[4] - '0';

    for (int i = 0; i < 5; i++)
        if (i == 2 ? text[i] != ':' : !ascii_is_digit(text[i])) return -1;
    return hour < 24 && minute < 60 ? hour * 3600 + minute * 60 : -1;
}

static int64_t within_day(int64_t seconds)
{
    return (seconds % DAY_S + DAY_S) % DAY_S;
}

sdb_status sdb__notify_quiet_end(struct notify_pool *pool, struct json user, uint64_t now_ms,
                                 uint64_t *out_ms)
{
    const char *hours = notify_field(pool, user, "quiet_hours");
    const char *name = notify_field(pool, user, "time_zone");
    const bool has_hours = strlen(hours) == strlen("22:00-07:00") && hours[5] == '-';
    const int start_s = has_hours ? read_clock(hours) : 0;
    const int end_s = has_hours ? read_clock(hours + 6) : 0;
    struct time_zone *zone;

    if (*hours && (start_s < 0 || end_s < 0 || start_s == end_s))
        return FAIL(SDB_INVALID, "\"quiet_hours\" must be two different times, like 22:00-07:00");
    TRY(sdb__time_zone_load(pool->arena.allocator, *name ? name : "UTC", &zone));
    *out_ms = now_ms;
    /* A change of the offset can end the quiet hours or extend them, so stop at each. */
    for (int i = 0; i < MAX_TRANSITIONS; i++) {
        int64_t time_s = (int64_t)(*out_ms / 1000), change_s = INT64_MAX;
        const int64_t local_s = time_s + sdb__time_zone_offset(zone, time_s, &change_s);

        if (within_day(local_s - start_s) >= within_day(end_s - start_s)) break;
        time_s += within_day(end_s - local_s);
        *out_ms = (uint64_t)(time_s < change_s ? time_s : change_s) * 1000;
    }
    sdb__time_zone_free(zone);
    return SDB_OK;
}
