/* SPDX-License-Identifier: Apache-2.0 */
/*
 * live_rooms.c: rooms. A message goes to the clients that are members now, and is not stored.
 *
 * In a cluster, the finished text of each message also goes to all other nodes.
 */
#include "services/protocols/live/live.h"

enum { ROOM_NAME_MAX = 256, ROOMS_MAX = 1000 };

static sdb_status read_room(struct live_request *request, sdb_slice *out_name)
{
    const char *name = "";

    TRY(sdb__field_require(&request->fields[LIVE_ROOM]));
    TRY(sdb__field_text(&request->fields[LIVE_ROOM], &request->arena, &name));
    *out_name = (sdb_slice){name, strlen(name)};
    if (out_name->size && out_name->size <= ROOM_NAME_MAX) return SDB_OK;
    return FAIL(SDB_INVALID, "\"room\" must have 1 to %d bytes", ROOM_NAME_MAX);
}

static void write_head(struct text_writer *out, const char *type, sdb_slice room)
{
    sdb__write_format(out, "{\"type\":\"%s\",\"room\":", type);
    sdb__write_string(out, room.data, room.size);
}

/* Clients are numbered by each node, so in a cluster the node is part of a client's name. */
static void write_client(struct text_writer *out, const char *name,
                         const struct live_client *client)
{
    const sdb_server *server = client->service->server;

    sdb__write_format(out, ",\"%s\":%llu", name, (unsigned long long)client->id);
    if (server->fanout)
        sdb__write_format(out, ",\"node\":\"%016llx\"",
                          (unsigned long long)sdb__peer_self(server->peers)->id);
}

sdb_status sdb__live_join(struct live_request *request)
{
    struct live_client *client = request->client;
    struct topics *rooms = &client->service->rooms;
    sdb_slice name;

    TRY(read_room(request, &name));
    if (client->rooms.count == ROOMS_MAX && !sdb__topics_subscription(rooms, name, &client->rooms))
        return FAIL(SDB_LIMIT, "a client can join %d rooms", ROOMS_MAX);
    TRY(sdb__topics_subscribe(rooms, name, &client->rooms));
    write_head(&request->reply, "joined", name);
    write_client(&request->reply, "client", client);
    sdb__write_format(&request->reply, ",\"members\":%zu", sdb__topics_find(rooms, name)->count);
    return SDB_OK;
}

sdb_status sdb__live_leave(struct live_request *request)
{
    struct topics *rooms = &request->client->service->rooms;
    struct subscription *membership;
    sdb_slice name;

    TRY(read_room(request, &name));
    membership = sdb__topics_subscription(rooms, name, &request->client->rooms);
    if (membership) sdb__topics_unsubscribe(rooms, membership);
    write_head(&request->reply, "left", name);
    return SDB_OK;
}

/* Sends the text to each member but `skipped`, and counts those for which it was queued. */
static sdb_status send_to_members(const struct topic *room, const struct live_client *skipped,
                                  struct net_loop *loop, sdb_slice text, size_t *out_count)
{
    struct ws_broadcast *broadcast = sdb__ws_broadcast_new(loop, WS_TEXT, text.data, text.size);

    if (!broadcast) return FAIL(SDB_NOMEM, "out of memory for a message");
    for (const struct subscription *s = room->first; s; s = s->next_in_topic) {
        const struct live_client *member = s->subscriber->context;

        if (member != skipped) *out_count += sdb__ws_broadcast_send(broadcast, member->ws);
    }
    sdb__ws_broadcast_free(broadcast);
    return SDB_OK;
}

/* A member that would miss a message is disconnected, so that it knows. */
void sdb__live_relay(void *context, sdb_slice name, sdb_slice text)
{
    const struct live_service *service = context;
    const struct topic *room = sdb__topics_find(&service->rooms, name);
    size_t count = 0;

    if (!room || send_to_members(room, NULL, service->server->loop, text, &count) == SDB_OK) return;
    for (const struct subscription *s = room->first; s; s = s->next_in_topic)
        sdb__ws_close(((struct live_client *)s->subscriber->context)->ws, WS_INTERNAL_ERROR,
                      "out of memory");
}

sdb_status sdb__live_broadcast(struct live_request *request)
{
    struct live_client *client = request->client;
    const sdb_server *server = client->service->server;
    const struct json data = request->fields[LIVE_DATA].value;
    struct text_writer *out = &request->reply;
    const struct topic *room;
    bool echoes = false;
    size_t count = 0;
    sdb_slice name, text;

    TRY(read_room(request, &name));
    TRY(sdb__field_require(&request->fields[LIVE_DATA]));
    TRY(sdb__field_flag(&request->fields[LIVE_ECHO], &echoes));
    room = sdb__topics_find(&client->service->rooms, name);
    if (room || server->fanout) {
        write_head(out, "message", name);
        write_client(out, "from", client);
        write_text(out, ",\"data\":");
        sdb__write_bytes(out, data.from, json_size(data));
        write_text(out, "}");
        if (out->failed) return FAIL(SDB_NOMEM, "out of memory for a message");
        text = (sdb_slice){out->buffer.data, out->buffer.size};
        if (server->fanout) {
            TRY(sdb__fanout_admit(server->fanout, name.size + text.size));
            TRY(sdb__fanout_publish(server->fanout, FANOUT_ROOM, name, text));
        }
        if (room) TRY(send_to_members(room, echoes ? NULL : client, server->loop, text, &count));
        out->buffer.size = 0;
    }
    if (!request->fields[LIVE_ID].value.from) return SDB_OK;
    write_head(out, "sent", name);
    sdb__write_format(out, ",\"receivers\":%zu", count);
    return SDB_OK;
}
