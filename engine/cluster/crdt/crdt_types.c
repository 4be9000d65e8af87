/* SPDX-License-Identifier: Apache-2.0 */
/* crdt_types.c: the paths, actions and entries that each CRDT type allows. */
#include "engine/cluster/crdt/crdt_operator.h"
#include "engine/cluster/crdt/crdt_state.h"
#include "engine/text/utf8.h"

#define ALLOWS(action) (1u << SDB_CRDT_##action)

static const struct {
    const char *name;
    unsigned actions;
} types[] = {
    [SDB_CRDT_G_COUNTER] = {"g-counter", ALLOWS(INCREMENT)},
    [SDB_CRDT_PN_COUNTER] = {"pn-counter", ALLOWS(INCREMENT)},
    [SDB_CRDT_G_SET] = {"g-set", ALLOWS(ADD)},
    [SDB_CRDT_2P_SET] = {"2p-set", ALLOWS(ADD) | ALLOWS(REMOVE)},
    [SDB_CRDT_OR_SET] = {"or-set", ALLOWS(ADD) | ALLOWS(REMOVE) | ALLOWS(CLEAR)},
    [SDB_CRDT_LWW_REGISTER] = {"lww-register", ALLOWS(ASSIGN)},
    [SDB_CRDT_MV_REGISTER] = {"mv-register", ALLOWS(ASSIGN) | ALLOWS(CLEAR)},
    [SDB_CRDT_MAP] = {"map", ALLOWS(CLEAR)},
    [SDB_CRDT_TEXT] = {"text", ALLOWS(SPLICE)},
};

const char *sdb_crdt_type_name(sdb_crdt_type type)
{
    return (unsigned)type <= SDB_CRDT_TEXT ? types[type].name : NULL;
}

const char *sdb__crdt_action_name(sdb_crdt_action action)
{
    static const char *const names[] = {NULL,     "increment", "add",   "remove",
                                        "assign", "clear",     "splice"};

    return (unsigned)action <= SDB_CRDT_SPLICE ? names[action] : NULL;
}

sdb_status sdb__crdt_check_type(sdb_crdt_type type)
{
    return sdb_crdt_type_name(type) ? SDB_OK : FAIL(SDB_INVALID, "unknown CRDT type %d", (int)type);
}

sdb_status sdb__crdt_expect_type(sdb_crdt_type actual, sdb_crdt_type expected)
{
    if (actual == expected) return SDB_OK;
    return FAIL(SDB_INVALID, "the CRDT has type %s, not %s", sdb_crdt_type_name(actual),
                sdb_crdt_type_name(expected));
}

static bool is_field_name(const char *name, size_t size)
{
    return size && size <= SDB_CRDT_NAME_MAX && utf8_is_valid(name, size);
}

sdb_status sdb__crdt_resolve(sdb_crdt_type root, const sdb_crdt_path *path,
                             struct crdt_target *out_target)
{
    out_target->type = root;
    out_target->size = 0;
    if (path && path->depth > SDB_CRDT_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "a path has at most %d fields", SDB_CRDT_DEPTH_MAX);
    for (size_t i = 0; path && i < path->depth; i++) {
        sdb_crdt_field field = path->fields[i];
        size_t size = strlen(field.name);

        TRY(sdb__crdt_expect_type(out_target->type, SDB_CRDT_MAP));
        TRY(sdb__crdt_check_type(field.type));
        if (field.type == SDB_CRDT_TEXT)
            return FAIL(SDB_INVALID, "a map cannot hold text: store it under a key of its own");
        if (!is_field_name(field.name, size))
            return FAIL(SDB_INVALID, "a field name must be 1 to %d bytes of UTF-8",
                        SDB_CRDT_NAME_MAX);
        memcpy(out_target->prefix + out_target->size, field.name, size + 1);
        out_target->size += size + 1;
        out_target->prefix[out_target->size++] = (uint8_t)field.type;
        out_target->type = field.type;
    }
    return SDB_OK;
}

sdb_status sdb__crdt_check_update(sdb_crdt_type root, const sdb_crdt_update *update,
                                  struct crdt_target *out_target)
{
    unsigned allowed;

    if (update->size < sizeof *update)
        return FAIL(SDB_INVALID, "update.size must be sizeof(sdb_crdt_update)");
    if (!sdb__crdt_action_name(update->action))
        return FAIL(SDB_INVALID, "unknown CRDT action %d", (int)update->action);
    TRY(sdb__crdt_resolve(root, &update->path, out_target));
    allowed = types[out_target->type].actions | (update->path.depth ? ALLOWS(CLEAR) : 0);
    if (!(allowed & 1u << update->action))
        return FAIL(SDB_INVALID, "type %s does not support %s", types[out_target->type].name,
                    sdb__crdt_action_name(update->action));
    if (out_target->type == SDB_CRDT_G_COUNTER && update->amount < 0)
        return FAIL(SDB_INVALID, "a g-counter cannot decrease: use a pn-counter");
    if (update->value.size > SDB_CRDT_BYTES_MAX)
        return FAIL(SDB_LIMIT, "a CRDT takes at most %d bytes", SDB_CRDT_BYTES_MAX);
    return SDB_OK;
}

bool sdb__crdt_take_field(sdb_slice *path, sdb_crdt_field *out_field)
{
    const char *name = path->data;
    size_t size = strnlen(name, path->size);

    if (size + 2 > path->size || !is_field_name(name, size)) return false;
    *out_field = (sdb_crdt_field){name, (sdb_crdt_type)(uint8_t)name[size + 1]};
    *path = (sdb_slice){name + size + 2, path->size - size - 2};
    return true;
}

bool sdb__crdt_entry_is_valid(sdb_crdt_type root, const struct crdt_entry *entry)
{
    sdb_crdt_field field = {.type = root};
    sdb_slice rest = entry->key;

    for (int depth = 0; field.type == SDB_CRDT_MAP; depth++)
        if (depth == SDB_CRDT_DEPTH_MAX || !sdb__crdt_take_field(&rest, &field)) return false;
    switch (field.type) {
    case SDB_CRDT_G_COUNTER: return !rest.size && varint_to_signed(entry->number) >= 0;
    case SDB_CRDT_PN_COUNTER: return !rest.size;
    case SDB_CRDT_2P_SET: return entry->number <= 1;
    case SDB_CRDT_LWW_REGISTER: return true;
    case SDB_CRDT_G_SET:
    case SDB_CRDT_OR_SET:
    case SDB_CRDT_MV_REGISTER: return !entry->number;
    default: return false;
    }
}
