/* SPDX-License-Identifier: Apache-2.0 */
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/net/net_socket.h"

bool sdb__address_from_host(const char *host, uint16_t port, struct net_address *out_address)
{
    struct net_address address = {.port = port};

    if (ascii_casecmp(host, "localhost") == 0) host = "127.0.0.1";
    address.is_v6 = strchr(host, ':') != NULL;
    if (inet_pton(address.is_v6 ? AF_INET6 : AF_INET, host, address.ip) != 1) return false;
    *out_address = address;
    return true;
}

static bool parse_address(const char *text, struct net_address *out_address)
{
    const char *colon = strrchr(text, ':'), *end = colon;
    char host[NET_ADDRESS_TEXT_MAX];
    bool has_brackets = text[0] == '[';
    uint32_t port = 0;

    if (!colon || !colon[1]) return false;
    for (const char *at = colon + 1; *at; at++) {
        if (!ascii_is_digit(*at)) return false;
        port = port * 10 + (uint32_t)(*at - '0');
        if (port > UINT16_MAX) return false;
    }
    if (has_brackets) {
        if (end[-1] != ']') return false;
        text++;
        end--;
    }
    if ((size_t)(end - text) >= sizeof host) return false;
    memcpy(host, text, (size_t)(end - text));
    host[end - text] = '\0';
    return has_brackets == (strchr(host, ':') != NULL) &&
           sdb__address_from_host(host, (uint16_t)port, out_address);
}

sdb_status sdb__address_parse(const char *text, struct net_address *out_address)
{
    if (parse_address(text, out_address)) return SDB_OK;
    return FAIL(SDB_INVALID,
                "invalid address \"%.100s\": expected IP:PORT, as in 127.0.0.1:8080 or [::1]:8080",
                text);
}

sdb_status sdb__address_resolve(const char *host, uint16_t port, struct net_address *out_addresses,
                                size_t max, size_t *out_count)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *list;
    size_t count = 0;
    int error;

    if (sdb__address_from_host(host, port, out_addresses)) {
        *out_count = 1;
        return SDB_OK;
    }
    error = getaddrinfo(host, NULL, &hints, &list);
    if (error) return FAIL(SDB_IO, "cannot resolve %s: %s", host, gai_strerror(error));
    for (const struct addrinfo *entry = list; entry && count < max; entry = entry->ai_next) {
        if (entry->ai_family != AF_INET && entry->ai_family != AF_INET6) continue;
        out_addresses[count] = sdb__address_from_socket(entry->ai_addr);
        out_addresses[count++].port = port;
    }
    freeaddrinfo(list);
    if (!count) return FAIL(SDB_IO, "cannot resolve %s: it has no IP address", host);
    *out_count = count;
    return SDB_OK;
}

char *sdb__address_format(const struct net_address *address, char out_text[NET_ADDRESS_TEXT_MAX])
{
    char host[INET6_ADDRSTRLEN] = "";

    (void)inet_ntop(address->is_v6 ? AF_INET6 : AF_INET, address->ip, host, sizeof host);
    (void)snprintf(out_text, NET_ADDRESS_TEXT_MAX, address->is_v6 ? "[%s]:%u" : "%s:%u", host,
                   (unsigned)address->port);
    return out_text;
}

bool sdb__address_is_loopback(const struct net_address *address)
{
    static const uint8_t v6_loopback[16] = {[15] = 1};
    static const uint8_t mapped_loopback[13] = {[10] = 0xff, [11] = 0xff, [12] = 127};

    if (!address->is_v6) return address->ip[0] == 127;
    return memcmp(address->ip, v6_loopback, sizeof v6_loopback) == 0 ||
           memcmp(address->ip, mapped_loopback, sizeof mapped_loopback) == 0;
}

bool sdb__address_same_host(const struct net_address *a, const struct net_address *b)
{
    return a->is_v6 == b->is_v6 && memcmp(a->ip, b->ip, sizeof a->ip) == 0;
}

socklen_t sdb__address_to_socket(const struct net_address *address, union socket_address *out)
{
    memset(out, 0, sizeof *out);
    if (address->is_v6) {
        out->v6.sin6_family = AF_INET6;
        out->v6.sin6_port = htons(address->port);
        memcpy(&out->v6.sin6_addr, address->ip, sizeof out->v6.sin6_addr);
        return sizeof out->v6;
    }
    out->v4.sin_family = AF_INET;
    out->v4.sin_port = htons(address->port);
    memcpy(&out->v4.sin_addr, address->ip, sizeof out->v4.sin_addr);
    return sizeof out->v4;
}

struct net_address sdb__address_from_socket(const struct sockaddr *address)
{
    struct net_address result = {.is_v6 = address->sa_family == AF_INET6};
    union socket_address copy;

    if (result.is_v6) {
        memcpy(&copy.v6, address, sizeof copy.v6);
        memcpy(result.ip, &copy.v6.sin6_addr, sizeof copy.v6.sin6_addr);
        result.port = ntohs(copy.v6.sin6_port);
    } else {
        memcpy(&copy.v4, address, sizeof copy.v4);
        memcpy(result.ip, &copy.v4.sin_addr, sizeof copy.v4.sin_addr);
        result.port = ntohs(copy.v4.sin_port);
    }
    return result;
}
