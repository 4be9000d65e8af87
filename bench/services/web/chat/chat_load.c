/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chat_load.c: the members of conversation 1, on one thread, with one read for each delivery.
 *
 *     chat_load PORT MESSAGES RECEIPTS <TOKENS
 *
 * The first member sends on a fixed schedule. For each message, the program prints the milliseconds
 * from its scheduled time until the last member has it. It fails if one arrives out of order. With
 * RECEIPTS 1, each member sends a read receipt 300 ms after a message, so all arrive together.
 */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

enum { MAX_MEMBERS = 2000, MAX_MESSAGES = 100000, INTERVAL_MS = 40, RECEIPT_DELAY_MS = 300 };
enum { EVENTS = 128, IS_HTTP = 1 << 16, GIVE_UP_MS = 30000 };

static struct member {
    int socket, http;
    long received, seq;
    double receipt_due_ms; /* 0: none */
    size_t size;
    char token[80], input[2048];
} members[MAX_MEMBERS];

static unsigned member_count, arrivals[MAX_MESSAGES];
static long port, message_count, completed;
static bool sends_receipts;
static double start_ms;
static int poller;

static void require(bool holds, const char *problem)
{
    if (holds) return;
    (void)fprintf(stderr, "chat_load: %s\n", problem);
    exit(1);
}

static double now_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

static double scheduled_ms(long message) { return start_ms + (double)message * INTERVAL_MS; }

static int open_connection(uint32_t tag)
{
    const struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct epoll_event event = {EPOLLIN, .data.u32 = tag};
    const int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;

    require(fd >= 0 && !connect(fd, (const struct sockaddr *)&address, sizeof address) &&
            !setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) &&
            !epoll_ctl(poller, EPOLL_CTL_ADD, fd, &event), "cannot connect");
    return fd;
}

static void expect_reply(int fd, const char *start)
{
    static char reply[1 << 20];
    const ssize_t size = read(fd, reply, sizeof reply - 1);

    require(size > 0, "the server has closed a connection");
    reply[size] = '\0';
    require(!strncmp(reply, start, strlen(start)) && !strstr(reply, "\"error\""), reply);
}

static void join(struct member *member, uint32_t number)
{
    member->http = open_connection(number | IS_HTTP);
    member->socket = open_connection(number);
    (void)dprintf(member->socket, "GET /v1/chat/ws HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: "
                  "Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key:"
                  " AAAAAAAAAAAAAAAAAAAAAA==\r\nAuthorization: Bearer %s\r\n\r\n", member->token);
    expect_reply(member->socket, "HTTP/1.1 101");
}

static void post(const struct member *member, const char *what, const char *body)
{
    char request[512];
    const int size = snprintf(request, sizeof request, "POST /v1/chat/conversations/1/%s HTTP/1.1"
                              "\r\nHost: 127.0.0.1\r\nAuthorization: Bearer %s\r\nContent-Length: "
                              "%zu\r\n\r\n%s", what, member->token, strlen(body), body);

    require(write(member->http, request, (size_t)size) == size, "cannot send a request");
}

static void take_event(struct member *member, const char *json, size_t size)
{
    const char *text = memmem(json, size, "\"text\":\"", 8);
    const char *seq = memmem(json, size, "\"seq\":", 6);
    const long number = member->received;

    if (!text || !seq) return;
    require(strtol(text + 8, NULL, 10) == number, "a message is lost, repeated or out of order");
    member->received++;
    member->seq = strtol(seq + 6, NULL, 10);
    if (sends_receipts && member->receipt_due_ms == 0)
        member->receipt_due_ms = now_ms() + RECEIPT_DELAY_MS;
    if (++arrivals[number] < member_count) return;
    (void)printf("%.3f\n", now_ms() - scheduled_ms(number));
    completed++;
}

static void read_frames(struct member *member)
{
    const unsigned char *bytes = (const unsigned char *)member->input;
    const ssize_t added =
        read(member->socket, member->input + member->size, sizeof member->input - member->size);

    require(added > 0, "the server has closed a WebSocket");
    for (member->size += (size_t)added; member->size >= 4;) {
        const size_t head = bytes[1] == 126 ? 4 : 2;
        const size_t size = head == 4 ? (size_t)bytes[2] << 8 | bytes[3] : bytes[1];

        if (head + size > member->size) break;
        take_event(member, member->input + head, size);
        member->size -= head + size;
        memmove(member->input, member->input + head + size, member->size);
    }
}

static void send_due_requests(void)
{
    static long sent;
    const double now = now_ms();
    char body[200];

    require(now < scheduled_ms(completed) + GIVE_UP_MS, "a message has not arrived");
    for (; sent < message_count && scheduled_ms(sent) <= now; sent++) {
        (void)snprintf(body, sizeof body, "{\"client_id\":\"%.0f-%ld\",\"text\":\"%ld is a message "
                       "of about the length that people write in a group\"}", start_ms, sent, sent);
        post(&members[0], "messages", body);
    }
    for (unsigned i = 1; sends_receipts && i < member_count; i++) {
        if (members[i].receipt_due_ms == 0 || members[i].receipt_due_ms > now) continue;
        members[i].receipt_due_ms = 0;
        (void)snprintf(body, sizeof body, "{\"read\":%ld}", members[i].seq);
        post(&members[i], "receipts", body);
    }
}

int main(int argc, char **argv)
{
    require(argc == 4, "usage: chat_load PORT MESSAGES RECEIPTS <TOKENS");
    port = strtol(argv[1], NULL, 10);
    message_count = strtol(argv[2], NULL, 10);
    sends_receipts = *argv[3] == '1';
    require(message_count <= MAX_MESSAGES, "too many messages");
    poller = epoll_create1(0);
    for (; member_count < MAX_MEMBERS && scanf("%79s", members[member_count].token) == 1;
         member_count++)
        join(&members[member_count], member_count);
    start_ms = now_ms();
    while (completed < message_count) {
        struct epoll_event events[EVENTS];

        send_due_requests();
        for (int i = 0, count = epoll_wait(poller, events, EVENTS, 1); i < count; i++) {
            struct member *member = &members[events[i].data.u32 % IS_HTTP];

            if (events[i].data.u32 & IS_HTTP) expect_reply(member->http, "");
            else read_frames(member);
        }
    }
    return 0;
}
