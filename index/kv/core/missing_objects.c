/* SPDX-License-Identifier: Apache-2.0 */
/* missing_objects.c: see missing_objects.h. */
#include "index/kv/core/missing_objects.h"

#include <string.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/handle_state.h"

sdb_status sdb__missing_add(struct missing_object **list, struct missing_object object)
{
    const size_t table_size = strlen(object.table) + 1, message_size = strlen(object.message) + 1;
    struct missing_object *copy =
        sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *copy + table_size + message_size);

    if (!copy) return SDB_NOMEM;
    char *texts = (char *)(copy + 1);

    copy->table = memcpy(texts, object.table, table_size);
    copy->message = memcpy(texts + table_size, object.message, message_size);
    copy->lacks_rows = object.lacks_rows;
    copy->next = *list;
    *list = copy;
    return SDB_OK;
}

void sdb__missing_free(struct missing_object *list)
{
    for (struct missing_object *next; list; list = next) {
        next = list->next;
        sdb__mem_free(&sdb__mem_default, list);
    }
}

static void free_missing_state(void *state, const sdb_allocator *allocator)
{
    (void)allocator;
    sdb__missing_free(*(struct missing_object **)state);
}

static const struct handle_state_type missing_state = {.size = sizeof(struct missing_object *),
                                                       .done = free_missing_state};

sdb_status sdb__db_set_missing(sdb_db *db, struct missing_object **list)
{
    void *state;

    assert(db->readonly && !sdb__db_missing(db));
    TRY(sdb__handle_state(db, &missing_state, &state));
    /* Reversed, so that the first to be added is reported. It is the cause of those on it. */
    for (struct missing_object **first = state, *object; (object = *list); *first = object) {
        *list = object->next;
        object->next = *first;
    }
    return SDB_OK;
}

const struct missing_object *sdb__db_missing(sdb_db *db)
{
    struct missing_object *const *first = db ? sdb__handle_state_find(db, &missing_state) : NULL;

    return first ? *first : NULL;
}

sdb_status sdb__db_require_whole(sdb_db *db)
{
    const struct missing_object *object = sdb__db_missing(db);

    return object ? FAIL(SDB_INVALID, "%s", object->message) : SDB_OK;
}
