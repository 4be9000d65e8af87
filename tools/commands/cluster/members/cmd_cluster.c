/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_cluster.c: `sdb cluster status`, `remove` and `transfer`, through any node's HTTP routes. */
#include "tools/commands/cluster/members/cluster_backup_tool.h"
#include "tools/commands/cluster/members/cluster_tool.h"
#include "tools/commands/cluster/members/shard_tool.h"
#include "tools/common/encode.h"
#include "tools/common/escape.h"
#include "tools/output/render.h"
#include "tools/commands/server/remote.h"
#include "tools/common/tool_feature.h"

enum { ID_TEXT = 17, MEMBER_COLUMNS = 7 };

/* The node at URL, and its reply to GET /v1/cluster, which lasts until the next call. */
struct contact {
    sdb_client *client;
    sdb_slice status;
    char id[ID_TEXT], leader[ID_TEXT], cluster[ID_TEXT], state[16], format[16];
    char reason[32], message[512]; /* why it is not ready; "" if it is, or does not say */
    int64_t term, age_ms;          /* -1: the leader's own view, or no age is known */
};

static int read_summary(void *context, sdb_stmt *row)
{
    struct contact *contact = context;

    remote_copy_column(contact->id, sizeof contact->id, row, 0);
    remote_copy_column(contact->leader, sizeof contact->leader, row, 1);
    remote_copy_column(contact->cluster, sizeof contact->cluster, row, 2);
    remote_copy_column(contact->state, sizeof contact->state, row, 3);
    contact->term = sdb_stmt_int(row, 4);
    remote_copy_column(contact->format, sizeof contact->format, row, 5);
    remote_copy_column(contact->reason, sizeof contact->reason, row, 6);
    remote_copy_column(contact->message, sizeof contact->message, row, 7);
    contact->age_ms = sdb_stmt_int(row, 8);
    return 0;
}

static int finish(struct tool *tool, struct contact *contact, sdb_status status)
{
    const int done = status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);

    sdb_client_close(contact->client);
    return done;
}

int cluster_connect(struct tool *tool, const struct args *args, sdb_client **out_client)
{
    if (!tool_is_url(args->operand[0].text))
        return tool_misuse(tool, "URL must be a node's --listen address, such as "
                                 "http://127.0.0.1:7070");
    return remote_connect(tool, args, out_client) ? STATUS_FAILED : STATUS_DONE;
}

static int open_contact(struct tool *tool, const struct args *args, struct contact *out_contact)
{
    sdb_status status;
    int done;

    *out_contact = (struct contact){0};
    done = cluster_connect(tool, args, &out_contact->client);
    if (done) return done;
    status = sdb_client_call(out_contact->client, "GET", "/v1/cluster", (sdb_slice){NULL, 0},
                             &out_contact->status);
    if (status == SDB_NOTFOUND) {
        sdb_client_close(out_contact->client);
        return tool_fail(tool, "this server is not a member of a cluster");
    }
    if (status == SDB_OK)
        status = remote_query_reply(out_contact->status,
                                    "SELECT ?1 ->> 'id', ?1 ->> 'leader', ?1 ->> 'cluster', "
                                    "?1 ->> 'state', ?1 ->> 'term', ?1 ->> 'format', "
                                    "?1 ->> 'reason', ?1 ->> 'message', iif(?1 ->> 'role' = "
                                    "'leader', -1, ifnull(?1 ->> 'age_ms', -1))",
                                    read_summary, out_contact);
    return status == SDB_OK ? STATUS_DONE : finish(tool, out_contact, status);
}

/* The text comes from the server, so it must not reach the terminal as it is. */
static void print_text(const char *before, const char *text)
{
    (void)fputs(before, stdout);
    (void)escape_write(stdout, text, strlen(text));
}

/* ---- status ------------------------------------------------------------------------------- */

static int print_member(void *render, sdb_stmt *row)
{
    sdb_slice cells[MEMBER_COLUMNS];

    for (unsigned i = 0; i < MEMBER_COLUMNS; i++) cells[i] = sdb_stmt_text(row, i);
    return !render_row(render, cells);
}

static sdb_status print_members(const struct contact *contact)
{
    static const struct render_column columns[MEMBER_COLUMNS] = {
        {"id", false},  {"role", false},    {"health", false},
        {"lag", true},  {"cluster", false}, {"url", false}, {"format", false}};
    struct render render;
    sdb_status status;

    print_text("cluster ", *contact->cluster ? contact->cluster : "unknown");
    (void)printf(", term %lld", (long long)contact->term);
    print_text(", as seen by ", contact->id);
    if (*contact->format) print_text(", format ", contact->format);
    if (contact->age_ms >= 0) (void)printf(", %lld ms old", (long long)contact->age_ms);
    (void)putchar('\n');
    render_begin(&render, RENDER_TABLE, columns, MEMBER_COLUMNS, NULL, stdout);
    status = remote_query_reply(contact->status,
                                "SELECT value ->> 'id', value ->> 'role', value ->> 'health', "
                                "ifnull(value ->> 'lag', '?') || '', value ->> 'address', "
                                "value ->> 'url', ifnull(value ->> 'format', '?') "
                                "FROM json_each(?, '$.members')",
                                print_member, &render);
    (void)render_end(&render, false);
    return status;
}

int cluster_print_json(void *context, sdb_stmt *row)
{
    const sdb_slice text = sdb_stmt_text(row, 0);

    (void)context;
    (void)fwrite(text.data, 1, text.size, stdout);
    (void)putchar('\n');
    return 0;
}

int cmd_cluster_status(struct tool *tool, const struct args *args)
{
    struct contact contact;
    int done = open_contact(tool, args, &contact);

    if (done) return done;
    done = finish(tool, &contact,
                  args_has(args, OPTION_JSON)
                      ? remote_query_reply(contact.status, "SELECT json(?)", cluster_print_json,
                                           NULL)
                      : print_members(&contact));
    if (done) return done;
    tool_flush_output();
    if (*contact.leader) {
        if (*contact.reason)
            tool_note("this node is not ready (%s)%s%s", contact.reason,
                      *contact.message ? ": " : "", contact.message);
        return STATUS_DONE;
    }
    if (strcmp(contact.state, "joining") == 0) return tool_fail(tool, "this node is still joining");
    return tool_fail(tool, "this node knows no leader: an election is running, or it cannot reach "
                           "a majority");
}

/* ---- changes ------------------------------------------------------------------------------ */

static int copy_id(void *out_id, sdb_stmt *row)
{
    remote_copy_column(out_id, ID_TEXT, row, 0);
    return 0;
}

/* Sends the change, and prints the id in its reply. */
static int change(struct tool *tool, struct contact *contact, const char *method,
                  struct bytebuf *target, struct bytebuf *body, const char *label)
{
    sdb_status status = SDB_NOMEM;
    char id[ID_TEXT] = "";
    sdb_slice reply;

    if (!target->failed && !body->failed)
        status = sdb_client_call(contact->client, method, bytebuf_text(target),
                                 (sdb_slice){body->data, body->size}, &reply);
    if (status == SDB_OK)
        status = remote_query_reply(reply, "SELECT value FROM json_each(?)", copy_id, id);
    if (status == SDB_OK) {
        print_text(label, id);
        (void)putchar('\n');
    }
    bytebuf_done(target);
    bytebuf_done(body);
    return finish(tool, contact, status);
}

int cmd_cluster_remove(struct tool *tool, const struct args *args)
{
    struct bytebuf target = {0}, body = {0};
    struct contact contact;
    const char *member = args->count > 1 ? args->operand[1].text : contact.id;
    int done;

    if (args->count > 1 && !*member) return tool_misuse(tool, "MEMBER is empty");
    done = open_contact(tool, args, &contact);
    if (done) return done;
    bytebuf_add_text(&target, "/v1/cluster/members/");
    encode_percent(&target, member, strlen(member), "");
    return change(tool, &contact, "DELETE", &target, &body, "removed ");
}

int cmd_cluster_transfer(struct tool *tool, const struct args *args)
{
    struct bytebuf target = {0}, body = {0};
    struct contact contact;
    const char *member = args->count > 1 ? args->operand[1].text : contact.id;
    const int done = open_contact(tool, args, &contact);

    if (done) return done;
    bytebuf_add_text(&target, "/v1/cluster/transfer");
    if (args->count > 1 || strcmp(contact.id, contact.leader) != 0) {
        bytebuf_add_byte(&body, '{');
        encode_json_member(&body, "to", member, strlen(member));
        bytebuf_add_byte(&body, '}');
    }
    return change(tool, &contact, "POST", &target, &body, "the leader is ");
}

static const struct command cluster_subcommands[] = {
    {"cluster status", "URL",
     "Show the members of a cluster, with their roles and lag",
     CLUSTER_STATUS_DETAILS, ACCEPT(JSON) | ACCEPT_CLIENT, 1, 1, cmd_cluster_status},
    {"cluster remove", "URL [MEMBER]",
     "Remove a member from its cluster",
     CLUSTER_REMOVE_DETAILS, ACCEPT_CLIENT, 1, 2, cmd_cluster_remove},
    {"cluster transfer", "URL [MEMBER]",
     "Hand the leadership to another member",
     CLUSTER_TRANSFER_DETAILS, ACCEPT_CLIENT, 1, 2, cmd_cluster_transfer},
    {"cluster backup", "URL TARGET",
     "Back up a whole cluster to a file or to S3",
     CLUSTER_BACKUP_DETAILS, ACCEPT(JSON) | ACCEPT_DATABASE, 2, 2, cmd_cluster_backup},
    {"cluster restore", "SOURCE FILE",
     "Create a new cluster's file from a backup or an archive",
     CLUSTER_RESTORE_DETAILS, ACCEPT(JSON) | ACCEPT(UNTIL) | ACCEPT_FILE, 2, 2,
     cmd_cluster_restore},
    {"cluster recover", "FILE SURVIVOR...",
     "Create a new cluster's file from surviving members",
     CLUSTER_RECOVER_DETAILS, ACCEPT(JSON) | ACCEPT(FORCE) | ACCEPT_FILE, 2, 33,
     cmd_cluster_recover},
    {"cluster shards", "URL [KEYSPACE]",
     "Show the shard groups, or the shards of a keyspace",
     SHARD_LIST_DETAILS, ACCEPT(JSON) | ACCEPT_CLIENT, 1, 2, cmd_cluster_sharding},
    {"cluster create-keyspace", "URL KEYSPACE [STRATEGY]",
     "Create a sharded keyspace",
     SHARD_CREATE_DETAILS, ACCEPT_SHARD_CHANGE, 2, 3, cmd_cluster_sharding},
    {"cluster drop-keyspace", "URL KEYSPACE",
     "Drop a sharded keyspace with its data",
     SHARD_DROP_DETAILS, ACCEPT_SHARD_CHANGE, 2, 2, cmd_cluster_sharding},
    {"cluster split", "URL KEYSPACE SHARD|KEY",
     "Split a shard in two",
     SHARD_SPLIT_DETAILS, ACCEPT_CLIENT, 3, 3, cmd_cluster_sharding},
    {"cluster move", "URL KEYSPACE SHARD GROUP",
     "Move a shard or a directory to another group",
     SHARD_MOVE_DETAILS, ACCEPT_SHARD_CHANGE, 4, 4, cmd_cluster_sharding},
    {"cluster place", "URL GROUP MEMBER...",
     "Choose the nodes of a shard group",
     SHARD_PLACE_DETAILS, ACCEPT_SHARD_CHANGE, 3, 9, cmd_cluster_sharding},
    {"cluster rebalance", "URL",
     "Spread groups over nodes, and shards over groups",
     SHARD_REBALANCE_DETAILS, ACCEPT_SHARD_CHANGE, 1, 1, cmd_cluster_sharding},
    {"cluster demo", "",
     "Run a cluster of three nodes on this machine",
     CLUSTER_DEMO_DETAILS, 0, 0, 0, cmd_cluster_demo},
    {0},
};

static const struct tool_option cluster_tool_options[] = {
    {"cluster", "HOST:PORT", "address for the other nodes of a cluster",
     .commands = "serve", .setting = "cluster.listen", .rank = 90},
    {"bootstrap", NULL, "start a new cluster, unless FILE is a member",
     .commands = "serve", .setting = "cluster.bootstrap", .rank = 90},
    {"join", "HOST:PORT", "join the cluster of the node with this --cluster",
     .commands = "serve", .setting = "cluster.join", .rank = 90},
    {"secret-file", "FILE", "file with the secret that the nodes share",
     .commands = "serve", .setting = "cluster.secret_file", .rank = 90},
    {"groups", "N", "add shard groups until the cluster has this many",
     .commands = "cluster create-keyspace,cluster rebalance"},
    {"replicas", "N", "nodes of each shard group; by default up to 3",
     .commands = "cluster create-keyspace,cluster rebalance"},
    {"shards", "N", "shards of a hash keyspace; by default 8 for each group",
     .commands = "cluster create-keyspace"},
    {0},
};

const struct tool_feature tool_feature_cluster = {
    .options = cluster_tool_options,
    .commands = cluster_subcommands,
    .group = HELP_REPLICATION,
};
