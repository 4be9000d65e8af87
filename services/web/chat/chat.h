/* SPDX-License-Identifier: Apache-2.0 */
/* chat.h: the state of the chat service, and what its files share. */
#ifndef SDB_SERVICES_WEB_CHAT_CHAT_H
#define SDB_SERVICES_WEB_CHAT_CHAT_H

#include <pthread.h>

#include "engine/guard/rate.h"
#include "engine/net/websocket.h"
#include "engine/text/json_fields.h"
#include "services/core/api.h"
#include "services/core/jobs.h"
#include "services/core/metrics.h"
#include "services/core/topics.h"
#include "services/web/chat/chat_store.h"

enum {
    CHAT_TEXT_MAX = 16 * 1024,
    CHAT_LABEL_MAX = 255,     /* bytes of a title, display name or file name */
    CHAT_PAGE_MAX = 1000,     /* items in a reply */
    CHAT_PAGE_BYTES = 1 << 20, /* a page of messages ends when it has reached this size */
    CHAT_QUEUE_BYTES = 64 << 20, /* of each queue of events */
    CHAT_LIMITER_SLOTS = 16384
};

/* Token buckets in fixed memory. Keys that hash to the same slot share one. */
struct chat_limiter {
    sdb_rate rate;
    const char *setting;
    struct rate_state slots[CHAT_LIMITER_SLOTS];
};

/* Last-seen times on their way to the database. A worker has `storing` while it is not empty. */
struct chat_sightings {
    struct buffer waiting, storing;
    struct job job;
};

/* The queue of chat_tasks.c. */
struct chat_tasks {
    struct chat_task *first, *last; /* that wait for the next batch */
    size_t bytes;
    struct server_read read; /* the reader has the rest while it runs */
    struct chat_task *batch, *unread;
    struct chat_store store;
};

struct chat {
    sdb_server *server;
    bool allows_registration, is_stopped;
    const char *notify_provider; /* "" turns notifications off */
    uint64_t password_cost, login_ttl_ms, quota_bytes, max_pixels;
    unsigned slow_calls;
    sdb_table *queues; /* struct account_queue, by name */

    pthread_mutex_t lock; /* for the limiters, changes to `online`, and workers that read it */
    uint64_t limiter_seed;
    struct chat_limiter requests, logins_by_name, logins_by_address;

    struct ws_options socket_options;
    sdb_table *online;      /* struct chat_presence, by name */
    struct topics watchers; /* sockets, by the names whose presence they watch */
    struct net_timer sweep_timer;
    unsigned sweeps;
    struct chat_sightings seen;

    sdb_table *changed_receipts; /* by conversation: the lowest receipt that has advanced */
    struct net_timer receipts_timer;
    /* Events from other nodes: those that wait for `barrier`, and those for the next one. */
    struct buffer confirming, arrived;
    struct durable_wait barrier;
    struct chat_tasks tasks;

    struct metric sockets, messages, frames, failed_logins, failed_notifications;
};

struct chat_name {
    char text[CHAT_NAME_MAX + 1];
};

/* ---- chat_tasks.c ------------------------------------------------------------------------- */

/* The first member of a larger struct. Tasks end in the order in which they were submitted. */
struct chat_task {
    struct chat *chat;
    /* Optional, on a reader. What it leaves in the store's arena lasts until after `done`. */
    sdb_status (*read)(struct chat_task *task, struct chat_store *store);
    /* On the loop, also after service.stop. The task is freed afterwards. */
    void (*done)(struct chat_task *task, sdb_status status);

    struct chat_task *next; /* private from here on */
    size_t size;
    sdb_status status;
    char *message;
};

/* Returns a zeroed task, which must be submitted. SDB_LIMIT: the queue is full. */
sdb_status sdb__chat_task_new(struct chat *chat, size_t size, struct chat_task **out_task);
void sdb__chat_task_submit(struct chat_task *task);

/* ---- chat_events.c ------------------------------------------------------------------------ */

/* The numbers are part of the protocol between nodes. */
enum chat_event_kind {
    CHAT_TO_MEMBERS, /* `frame` goes to the members who may read `seq` */
    CHAT_TO_USER,
    CHAT_RECEIPTS,     /* a receipt has advanced from `seq` */
    CHAT_CHECK_LOGINS, /* a login of `user` may have ended */
    CHAT_RESYNC,       /* events may have been lost */
    CHAT_ONLINE,       /* `user` has a socket on the sending node */
    CHAT_OFFLINE
};

/* In a list of a conversation's members. The record has no text. */
struct chat_member {
    struct chat_member *next;
    struct chat_record record;
    char name[];
};

struct chat_event {
    enum chat_event_kind kind;
    uint64_t conversation, seq;
    struct chat_name user;
    sdb_slice frame;
};

sdb_status sdb__chat_events_init(struct chat *chat);
void sdb__chat_events_done(struct chat *chat);
/* Sends an event to the other nodes. `publish` also applies it here. */
void sdb__chat_relay(struct chat *chat, const struct chat_event *event);
void sdb__chat_publish(struct chat *chat, const struct chat_event *event);
void sdb__chat_receive(void *state, sdb_slice header, sdb_slice frame);

/* ---- chat_sockets.c ----------------------------------------------------------------------- */

sdb_status sdb__chat_sockets_init(struct chat *chat);
void sdb__chat_sockets_done(struct chat *chat);
void sdb__chat_open_socket(struct api_request *request);
/* With WS_ABNORMAL they are aborted. */
void sdb__chat_close_sockets(struct chat *chat, int code, const char *reason);
/* Sends to the user's sockets on this node. A NULL frame, for lack of memory, closes them. */
void sdb__chat_push(struct chat *chat, const char *name, struct ws_broadcast *frame);
void sdb__chat_push_text(struct chat *chat, const char *name, sdb_slice text);
/* Queues a check of each of the user's sockets, which closes it if its login has ended. */
void sdb__chat_check_logins(struct chat *chat, const char *name);
void sdb__chat_set_remote_presence(struct chat *chat, struct chat_name name, bool is_online);
/* Any thread. */
bool sdb__chat_is_online(struct chat *chat, const char *name);

/* ---- chat_call.c: the steps of a request -------------------------------------------------- */

struct chat_call {
    struct chat *chat;
    struct api_request *request;
    struct chat_store store; /* its arena lasts for one step */
    struct text_writer out;
    int http_status; /* 0 selects the usual one */
    void *data;      /* zeroed at first; passes results from `read` to `write` */

    struct chat_name user; /* these two are set for a ROUTE_ACCOUNT */
    struct chat_record account;
    uint64_t id; /* these three are set by sdb__chat_enter */
    struct chat_record conversation, member;

    struct buffer events; /* of struct chat_event, published after the commit */
    bool sends_message;
};

typedef sdb_status chat_step(struct chat_call *call);

/*
 * The `argument` of a route. Before each step and in its transaction, the login is checked, and for
 * a path under /conversations/{id} the membership.
 */
struct chat_operation {
    chat_step *read;  /* optional; on a worker, with a read transaction */
    chat_step *write; /* optional; afterwards in a write batch, perhaps several times */
    void (*release)(void *data);
    size_t data_size;
    bool is_slow; /* it hashes a password or decodes an image */
};

void sdb__chat_handle(struct api_request *request);
/*
 * Makes those checks and runs the optional `step` on a reader, for a route without an operation.
 * `done` gets the call on the loop and must finish the request. The call's `data` is NULL at first.
 */
void sdb__chat_read(struct api_request *request, chat_step *step,
                    void (*done)(struct chat_call *call, sdb_status status));
/* Loads a conversation. SDB_NOTFOUND if the user is not in it, exactly as if it did not exist. */
sdb_status sdb__chat_enter(struct chat_call *call, uint64_t id);
/* Queues an event, and copies its frame. */
sdb_status sdb__chat_emit(struct chat_call *call, struct chat_event event);

#define CHAT_BODY(call, fields)                                                                    \
    sdb__fields_of_body((call)->request->http->body, (call)->request->http->body_size, (fields),   \
                        sizeof(fields) / sizeof *(fields))

sdb_status sdb__chat_parse_id(sdb_slice text, uint64_t *out_id);
/* Both fold the name to lower case. */
sdb_status sdb__chat_parse_name(sdb_slice text, struct chat_name *out_name);
sdb_status sdb__chat_json_name(struct json value, struct arena *arena, struct chat_name *out_name);
/* Requires 1 to `max` bytes of UTF-8 that are not all spaces, without control characters. */
sdb_status sdb__chat_check_label(const char *what, sdb_slice text, size_t max);
/* An optional member that is such a label. */
sdb_status sdb__chat_field_label(struct chat_call *call, const struct json_field *field,
                                 sdb_slice *out_text);
/* Writes a comma, unless an array has just begun. */
void sdb__chat_separate(struct text_writer *out);
/* Writes {"LIST":[...],"more":...} for the parameters `after` and `limit`. `visit` gets `call`. */
sdb_status sdb__chat_write_page(struct chat_call *call, const char *list, struct chat_key prefix,
                                chat_visitor *visit);

static inline const char *chat_flag(uint64_t value) { return value ? "true" : "false"; }

/* ---- chat_login.c ------------------------------------------------------------------------- */

/* The key of the token that a request presents. */
struct chat_key sdb__chat_login_key(const struct api_request *request);
/* SDB_DENIED if the login is unknown or has ended. */
sdb_status sdb__chat_check_login(struct chat_store *store, struct chat_key key,
                                 struct chat_name *out_name, struct chat_record *out_account);
/* Any thread. Counts a request, or fails with SDB_LIMIT. */
sdb_status sdb__chat_throttle(struct chat *chat, struct chat_limiter *limiter, sdb_slice key);
sdb_status sdb__chat_admit_user(struct api_request *request);
sdb_status sdb__chat_admit_guest(struct api_request *request);
chat_step sdb__chat_logout;
extern const struct chat_operation sdb__chat_register, sdb__chat_login, sdb__chat_change_password,
    sdb__chat_manage_user;

/* ---- chat_users.c ------------------------------------------------------------------------- */

sdb_status sdb__chat_load_user(struct chat_call *call, const char *name,
                               struct chat_record *out_user);
/* Opens an object, and writes the members name, display_name, online and last_seen_ms. */
sdb_status sdb__chat_begin_user(struct chat_call *call, const char *name);
/* SDB_DENIED if that user has blocked the caller. */
sdb_status sdb__chat_check_not_blocked(struct chat_call *call, const char *name);
chat_step sdb__chat_get_me, sdb__chat_update_me, sdb__chat_list_contacts,
    sdb__chat_put_contact, sdb__chat_remove_contact, sdb__chat_list_users;

/* ---- chat_last_seen.c --------------------------------------------------------------------- */

/* The user is online now, or was until now. */
void sdb__chat_note_seen(struct chat *chat, struct chat_name name);
/* Writes the member, after a comma, if the caller may know it. */
sdb_status sdb__chat_write_last_seen(struct chat_call *call, const char *name);
/* Applies the caller's optional member hide_last_seen. */
sdb_status sdb__chat_hide_last_seen(struct chat_call *call, const struct json_field *field);

/* ---- chat_conversations.c ----------------------------------------------------------------- */

/* SDB_DENIED if the other member of a one-to-one conversation has blocked the caller. */
sdb_status sdb__chat_check_may_send(struct chat_call *call);
/* Adds that member again after leaving. The caller then appends a message. */
sdb_status sdb__chat_restore_peer(struct chat_call *call);
/* Opens an object, and describes the call's conversation. */
sdb_status sdb__chat_begin_conversation(struct chat_call *call);
chat_step sdb__chat_create, sdb__chat_list, sdb__chat_get, sdb__chat_rename, sdb__chat_list_members,
    sdb__chat_add_members, sdb__chat_set_admin, sdb__chat_remove_member;

/* ---- chat_messages.c ---------------------------------------------------------------------- */

struct chat_draft {
    const char *kind;
    const char *details; /* optional JSON members, each after a comma */
    sdb_slice text, client_id, file_name;
    uint64_t attachment_bytes;
};

/* Appends a change, such as a new title, to the log. Saves the conversation and the member. */
sdb_status sdb__chat_append(struct chat_call *call, const struct chat_draft *draft);
/* Appends a text message unless its client id is known, and replies. Sets `sends_message`. */
sdb_status sdb__chat_post(struct chat_call *call, const struct chat_draft *draft);
/* SDB_NOTFOUND also for a message from before the user joined. */
sdb_status sdb__chat_load_message(struct chat_call *call, uint64_t seq,
                                  struct chat_record *out_message);
sdb_status sdb__chat_write_message(struct chat_call *call, uint64_t seq);
chat_step sdb__chat_send, sdb__chat_delete, sdb__chat_history, sdb__chat_sync;

/* ---- chat_receipts.c ---------------------------------------------------------------------- */

/* Writes the members "delivered_to_all" and "read_by_all", which leave out the caller. */
sdb_status sdb__chat_write_receipts(struct chat_call *call);
/* Pushes them to the members who have sent a message after `seq`. */
void sdb__chat_push_receipts(struct chat *chat, const struct chat_member *members, uint64_t id,
                             uint64_t seq);
chat_step sdb__chat_acknowledge;

/* ---- chat_search.c ------------------------------------------------------------------------ */

/* Worker thread. Does nothing if the index exists. */
sdb_status sdb__chat_create_index(sdb_db *db);
/* Indexes the conversation's last message. */
sdb_status sdb__chat_index(struct chat_call *call, const struct chat_draft *draft,
                           uint64_t *out_document);
sdb_status sdb__chat_unindex(struct chat_call *call, uint64_t document);
chat_step sdb__chat_search;

/* ---- chat_attachments.c ------------------------------------------------------------------- */

extern const struct chat_operation sdb__chat_upload;
/* The route's argument is "attachment" or "thumbnail". */
void sdb__chat_download(struct api_request *request);
sdb_status sdb__chat_remove_attachment(struct chat_call *call, uint64_t seq, const char *sender,
                                       uint64_t bytes);

/* ---- chat_notify.c and chat_routes.c ------------------------------------------------------ */

chat_step sdb__chat_notify_offline, sdb__chat_set_address;
extern const struct route sdb__chat_routes[];

#endif
