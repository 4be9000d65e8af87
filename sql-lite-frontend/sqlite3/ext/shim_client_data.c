/* SPDX-License-Identifier: Apache-2.0 */
/* shim_client_data.c: the named pointers that a program keeps with a connection. */
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/shim.h"

struct client_data {
    struct client_data *next;
    void *data; /* never NULL */
    sqlite3_free_fn done;
    char name[];
};

/* Returns the link that points to the entry, or the one that ends the list. */
static struct client_data **find_client_data(sqlite3 *db, const char *name)
{
    struct client_data **at = &db->client_data;

    while (*at && strcmp((*at)->name, name) != 0) at = &(*at)->next;
    return at;
}

/* The destructor may use the list, so the entry leaves it first. */
static void remove_client_data(struct client_data **at)
{
    struct client_data *entry = *at;

    *at = entry->next;
    if (entry->done) entry->done(entry->data);
    free(entry);
}

void shim_free_client_data(sqlite3 *db)
{
    while (db->client_data) remove_client_data(&db->client_data);
}

void *sqlite3_get_clientdata(sqlite3 *db, const char *name)
{
    const struct client_data *entry;
    void *data;

    if (!db || !name) return NULL;
    shim_lock(db);
    entry = *find_client_data(db, name);
    data = entry ? entry->data : NULL;
    shim_unlock(db);
    return data;
}

int sqlite3_set_clientdata(sqlite3 *db, const char *name, void *data, sqlite3_free_fn done)
{
    struct client_data *entry = NULL, **at;

    if (!db || !name) return SQLITE_MISUSE;
    if (data) {
        entry = shim_new(sizeof *entry + strlen(name) + 1);
        if (!entry) {
            if (done) done(data);
            return SQLITE_NOMEM;
        }
        *entry = (struct client_data){.data = data, .done = done};
        memcpy(entry->name, name, strlen(name) + 1);
    }
    shim_lock(db);
    at = find_client_data(db, name);
    if (entry) {
        entry->next = *at;
        *at = entry;
        at = &entry->next;
    }
    if (*at) remove_client_data(at);
    shim_unlock(db);
    return SQLITE_OK;
}
