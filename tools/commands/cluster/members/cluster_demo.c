/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_demo.c: `sdb cluster demo` runs three `sdb serve` processes until it is interrupted. */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tools/commands/cluster/members/cluster_tool.h"

enum { NODES = 3, ADDRESS_TEXT = 64, POLL_MS = 100, RESTART_POLLS = 5000 / POLL_MS };
enum { HTTP, RESP, CLUSTER, PROTOCOLS };

static const char *const protocol_names[PROTOCOLS] = {"http", "resp", "cluster"};
static const uint16_t first_ports[PROTOCOLS] = {7071, 7081, 7171};

struct demo_node {
    pid_t pid;          /* 0 while it is down */
    int polls_to_start; /* 0 if it is not going to be restarted */
    char addresses[PROTOCOLS][ADDRESS_TEXT];
};

struct demo {
    char folder[PATH_MAX], program[PATH_MAX];
    struct demo_node nodes[NODES];
};

/* Returns 0, which lets the server choose, if the port is taken. */
static unsigned port_if_free(uint16_t port)
{
    const struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
    const bool is_free = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                         bind(fd, (const struct sockaddr *)&address, sizeof address) == 0;

    if (fd >= 0) (void)close(fd);
    return is_free ? port : 0;
}

/* In the child. It ends with its parent, and does not get the terminal's Ctrl-C. */
static void exec_node(const struct demo *demo, int index, int output)
{
    const struct demo_node *node = &demo->nodes[index];
    char file[16], log_name[16];
    int log;

    (void)snprintf(file, sizeof file, "node%d.sdb", index + 1);
    (void)snprintf(log_name, sizeof log_name, "node%d.log", index + 1);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || setpgid(0, 0) != 0 || chdir(demo->folder) != 0)
        _exit(1);
    log = open(log_name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log < 0 || dup2(output, STDOUT_FILENO) < 0 || dup2(log, STDERR_FILENO) < 0) _exit(1);
    (void)execl(demo->program, "sdb", "serve", file, "--no-auth", "--listen", node->addresses[HTTP],
                "--resp", node->addresses[RESP], "--cluster", node->addresses[CLUSTER],
                index ? "--join" : "--bootstrap", index ? demo->nodes[0].addresses[CLUSTER] : NULL,
                (char *)NULL);
    _exit(1);
}

static void stop_node(struct demo_node *node)
{
    if (!node->pid) return;
    (void)kill(node->pid, SIGKILL);
    while (waitpid(node->pid, NULL, 0) < 0 && errno == EINTR) continue;
    node->pid = 0;
}

/* The server prints its addresses in one piece, as lines of a name and a value. */
static bool read_addresses(struct demo_node *node, int input)
{
    char text[1024] = "\n", label[16];
    const ssize_t size = read(input, text + 1, sizeof text - 2);

    for (int i = 0; i < PROTOCOLS; i++) {
        const char *line;

        (void)snprintf(label, sizeof label, "\n%s ", protocol_names[i]);
        line = size > 0 ? strstr(text, label) : NULL;
        if (!line || sscanf(line + strlen(label), "%63s", node->addresses[i]) != 1) return false;
    }
    return true;
}

static bool start_node(struct demo *demo, int index)
{
    struct demo_node *node = &demo->nodes[index];
    int pipe_ends[2];
    bool has_started;

    if (pipe2(pipe_ends, O_CLOEXEC) != 0) return false;
    node->pid = fork();
    if (node->pid == 0) exec_node(demo, index, pipe_ends[1]);
    (void)close(pipe_ends[1]);
    if (node->pid < 0) node->pid = 0;
    has_started = node->pid && read_addresses(node, pipe_ends[0]);
    (void)close(pipe_ends[0]);
    if (!has_started) stop_node(node);
    return has_started;
}

static void copy_log(const struct demo *demo, int index)
{
    char path[PATH_MAX + 32], line[1024];
    FILE *log;

    (void)snprintf(path, sizeof path, "%s/node%d.log", demo->folder, index + 1);
    log = fopen(path, "re");
    while (log && fgets(line, sizeof line, log)) (void)fputs(line, stderr);
    if (log) (void)fclose(log);
}

static void print_instructions(const struct demo *demo)
{
    const struct demo_node *nodes = demo->nodes;

    (void)printf("A cluster of %d nodes is running. Its files and logs are in %s.\n\n", NODES,
                 demo->folder);
    for (int i = 0; i < NODES; i++)
        (void)printf("  node %d   http://%s   redis %s   pid %ld\n", i + 1,
                     nodes[i].addresses[HTTP], nodes[i].addresses[RESP], (long)nodes[i].pid);
    (void)printf("\nTry these in another terminal:\n\n"
                 "  sdb cluster status http://%s\n"
                 "  sdb http://%s \"CREATE TABLE t(a); INSERT INTO t VALUES ('hello')\"\n"
                 "  kill -9 %ld    # node 1, the leader\n"
                 "  sdb http://%s \"INSERT INTO t VALUES ('again'); SELECT * FROM t\"\n"
                 "  sdb cluster status http://%s\n\n"
                 "The console is at http://%s/#cluster. Ctrl-C stops and deletes the cluster.\n",
                 nodes[0].addresses[HTTP], nodes[1].addresses[HTTP], (long)nodes[0].pid,
                 nodes[2].addresses[HTTP], nodes[1].addresses[HTTP], nodes[1].addresses[HTTP]);
    tool_flush_output();
}

static void tend_node(struct demo *demo, int index)
{
    struct demo_node *node = &demo->nodes[index];

    if (node->pid && waitpid(node->pid, NULL, WNOHANG) == node->pid) {
        node->pid = 0;
        node->polls_to_start = RESTART_POLLS;
        (void)printf("node %d has stopped; it restarts in 5 seconds\n", index + 1);
    } else if (node->polls_to_start && !--node->polls_to_start) {
        if (start_node(demo, index))
            (void)printf("node %d is back, with pid %ld\n", index + 1, (long)node->pid);
        else
            (void)printf("node %d stays down; see node%d.log\n", index + 1, index + 1);
    }
    tool_flush_output();
}

static int run_nodes(struct tool *tool, struct demo *demo)
{
    for (int i = 0; i < NODES; i++) {
        for (int protocol = 0; protocol < PROTOCOLS; protocol++)
            (void)snprintf(demo->nodes[i].addresses[protocol], ADDRESS_TEXT, "127.0.0.1:%u",
                           port_if_free((uint16_t)(first_ports[protocol] + i)));
        if (start_node(demo, i)) continue;
        if (tool_interrupted()) return STATUS_DONE;
        copy_log(demo, i);
        return tool_fail(tool, "node %d did not start", i + 1);
    }
    print_instructions(demo);
    while (!tool_interrupted()) {
        (void)nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
        for (int i = 0; i < NODES; i++) tend_node(demo, i);
    }
    return STATUS_DONE;
}

static int remove_entry(const char *path, const struct stat *facts, int type, struct FTW *walk)
{
    (void)facts;
    (void)type;
    (void)walk;
    return remove(path);
}

static void on_interrupt(int number)
{
    (void)number;
    tool_interrupt();
}

int cmd_cluster_demo(struct tool *tool, const struct args *args)
{
    /* SIGINT is taken even in a background job, where the shell ignores it. */
    const struct sigaction action = {.sa_handler = on_interrupt};
    const char *temporary = getenv("TMPDIR");
    struct demo demo = {0};
    int done;

    (void)args;
    (void)sigaction(SIGINT, &action, NULL);
    if (readlink("/proc/self/exe", demo.program, sizeof demo.program - 1) < 0)
        return tool_fail(tool, "cannot find this program: %s", strerror(errno));
    (void)snprintf(demo.folder, sizeof demo.folder, "%s/sdb-cluster-demo.XXXXXX",
                   temporary && *temporary ? temporary : "/tmp");
    if (!mkdtemp(demo.folder))
        return tool_fail(tool, "cannot create %s: %s", demo.folder, strerror(errno));
    done = run_nodes(tool, &demo);
    for (int i = 0; i < NODES; i++) stop_node(&demo.nodes[i]);
    if (nftw(demo.folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS) != 0)
        return tool_fail(tool, "cannot remove %s: %s", demo.folder, strerror(errno));
    tool_forget_interrupt();
    return done;
}
