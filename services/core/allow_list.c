/* SPDX-License-Identifier: Apache-2.0 */
/* allow_list.c: parses and applies the setting outbound.allow. */
#include <netinet/in.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "services/core/outbound_curl.h"

enum { V4_BITS = 96, MAX_ITEM_BYTES = 80 };

#define V4(a, b, c, prefix_bits) {{[10] = 255, 255, a, b, c}, .bits = V4_BITS + (prefix_bits)}
#define V6(a, b, c, d, prefix_bits) {{a, b, c, d}, .bits = (prefix_bits)}

static const struct allow_rule all_v4 = V4(0, 0, 0, 0), global_v6 = V6(0x20, 0, 0, 0, 3);
static const struct allow_rule loopback[] = {V4(127, 0, 0, 8), {{[15] = 1}, .bits = 128}};
static const struct allow_rule link_local[] = {V4(169, 254, 0, 16), V6(0xfe, 0x80, 0, 0, 10)};
/* Connecting to an unspecified address reaches the local host. */
static const struct allow_rule forbidden[] = {V4(0, 0, 0, 8), V4(224, 0, 0, 3),
                                              V6(0, 0, 0, 0, 128), V6(0xff, 0, 0, 0, 8)};
/* Private and special-purpose ranges (RFC 6890), and the IPv6 ranges that tunnel to IPv4. */
static const struct allow_rule not_public[] = {
    V4(10, 0, 0, 8),      V4(100, 64, 0, 10),   V4(127, 0, 0, 8),
    V4(172, 16, 0, 12),   V4(192, 0, 0, 24),    V4(192, 0, 2, 24),
    V4(192, 88, 99, 24),  V4(192, 168, 0, 16),  V4(198, 18, 0, 15),
    V4(198, 51, 100, 24), V4(203, 0, 113, 24),  V6(0x20, 0x01, 0, 0, 23),
    V6(0x20, 0x01, 0x0d, 0xb8, 32),             V6(0x20, 0x02, 0, 0, 16)};

static void map_address(const struct net_address *address, uint8_t out_ip[16])
{
    memcpy(out_ip, address->is_v6 ? address->ip : all_v4.prefix, 16);
    if (!address->is_v6) memcpy(out_ip + V4_BITS / 8, address->ip, 4);
}

static bool has_prefix(const uint8_t ip[16], const struct allow_rule *rule)
{
    const unsigned bytes = rule->bits / 8, rest = rule->bits % 8;

    return memcmp(ip, rule->prefix, bytes) == 0 &&
           (!rest || (ip[bytes] ^ rule->prefix[bytes]) >> (8 - rest) == 0);
}

static const struct allow_rule *find_range(const uint8_t ip[16], const struct allow_rule *ranges,
                                           size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (has_prefix(ip, &ranges[i])) return &ranges[i];
    return NULL;
}

#define FIND_RANGE(ip, ranges) find_range(ip, ranges, sizeof(ranges) / sizeof *(ranges))

static bool covers(const struct allow_rule *rule, const uint8_t ip[16])
{
    const struct allow_rule *local = FIND_RANGE(ip, link_local);
    const bool is_v4 = has_prefix(ip, &all_v4);

    if (rule->is_public)
        return !local && !FIND_RANGE(ip, not_public) && (is_v4 || has_prefix(ip, &global_v6));
    if (is_v4 && rule->bits < V4_BITS) return false;
    return has_prefix(ip, rule) && (!local || rule->bits >= local->bits);
}

bool sdb__allow_list_permits(const struct allow_list *list, const struct net_address *address)
{
    uint8_t ip[16];

    map_address(address, ip);
    if (FIND_RANGE(ip, forbidden)) return false;
    for (size_t i = 0; i < list->count; i++) {
        const struct allow_rule *rule = &list->rules[i];

        if (address->port >= rule->first_port && address->port <= rule->last_port &&
            covers(rule, ip))
            return true;
    }
    return false;
}

/* ---- parsing ------------------------------------------------------------------------------ */

/* If the text at *at starts with `mark`, a number up to `max` must follow. */
static bool read_suffix(const char **at, char mark, unsigned max, unsigned *number)
{
    if (**at != mark) return true;
    if (!ascii_is_digit(*++*at)) return false;
    for (*number = 0; ascii_is_digit(**at) && *number <= max; ++*at)
        *number = *number * 10 + (unsigned)(**at - '0');
    return *number <= max;
}

static bool read_ports(const char *at, struct allow_rule *rule)
{
    const bool has_port = *at == ':';
    unsigned first = 1, last = UINT16_MAX;

    if (!read_suffix(&at, ':', UINT16_MAX, &first)) return false;
    if (has_port) last = first;
    if (has_port && !read_suffix(&at, '-', UINT16_MAX, &last)) return false;
    rule->first_port = (uint16_t)first;
    rule->last_port = (uint16_t)last;
    return !*at && first && first <= last;
}

static bool read_prefix(const char *host, bool is_v6, const char **at, struct allow_rule *rule)
{
    struct net_address address;
    unsigned bits = is_v6 ? 128 : 32;

    if ((!is_v6 && !ascii_is_digit(*host)) || !sdb__address_from_host(host, 0, &address) ||
        is_v6 != (strchr(host, ':') != NULL) || !read_suffix(at, '/', bits, &bits))
        return false;
    map_address(&address, rule->prefix);
    rule->bits = is_v6 ? bits : V4_BITS + bits;
    return true;
}

static bool add_item(struct allow_list *list, const char *item)
{
    const bool is_v6 = *item == '[';
    const size_t size = strcspn(item + is_v6, is_v6 ? "]" : "/:");
    const char *rest = item + is_v6 + size;
    struct allow_rule *rule = &list->rules[list->count];
    char host[MAX_ITEM_BYTES] = "";

    if (strcmp(item, "none") == 0) return true;
    if (is_v6 && *rest++ != ']') return false;
    memcpy(host, item + is_v6, size);
    list->count++;
    if (!is_v6 && strcmp(host, "loopback") == 0) {
        list->count++;
        memcpy(rule, loopback, sizeof loopback);
        return read_ports(rest, &rule[0]) && read_ports(rest, &rule[1]);
    }
    rule->is_public = !is_v6 && strcmp(host, "public") == 0;
    return (rule->is_public || read_prefix(host, is_v6, &rest, rule)) && read_ports(rest, rule);
}

sdb_status sdb__allow_list_parse(const char *text, struct allow_list *out_list)
{
    static const char separators[] = ", \t";

    memset(out_list, 0, sizeof *out_list);
    while (*(text += strspn(text, separators))) {
        const size_t size = strcspn(text, separators);
        char item[MAX_ITEM_BYTES] = "";

        if (out_list->count >= ALLOW_LIST_MAX_RULES)
            return FAIL(SDB_INVALID, "outbound.allow may have at most %d items",
                        ALLOW_LIST_MAX_RULES);
        memcpy(item, text, size < sizeof item ? size : sizeof item - 1);
        if (size >= sizeof item || !add_item(out_list, item))
            return FAIL(SDB_INVALID, "outbound.allow: '%s' is not loopback, public or none, or "
                        "like 10.0.0.5, 10.0.0.0/8:8080 or [fd00::]/8:8000-8999", item);
        text += size;
    }
    return SDB_OK;
}

#if defined(HAVE_CURL)

/* ---- for libcurl -------------------------------------------------------------------------- */

static curl_socket_t open_allowed_socket(void *context, curlsocktype purpose,
                                         struct curl_sockaddr *peer)
{
    struct outbound_guard *guard = context;
    struct net_address address = {.is_v6 = peer->family == AF_INET6};
    union {
        struct sockaddr_in6 v6;
        struct sockaddr_in v4;
    } copy = {0};

    (void)purpose;
    if ((!address.is_v6 && peer->family != AF_INET) || peer->addrlen > sizeof copy)
        return CURL_SOCKET_BAD;
    memcpy(&copy, &peer->addr, peer->addrlen);
    if (address.is_v6) memcpy(address.ip, &copy.v6.sin6_addr, sizeof copy.v6.sin6_addr);
    else memcpy(address.ip, &copy.v4.sin_addr, sizeof copy.v4.sin_addr);
    address.port = ntohs(address.is_v6 ? copy.v6.sin6_port : copy.v4.sin_port);
    if (!sdb__allow_list_permits(guard->allowed, &address)) {
        (void)sdb__address_format(&address, guard->denied);
        return CURL_SOCKET_BAD;
    }
    guard->was_allowed = true;
    guard->is_loopback = sdb__address_is_loopback(&address);
    return socket(peer->family, peer->socktype | SOCK_CLOEXEC, peer->protocol);
}

bool sdb__outbound_guard_curl(CURL *easy, struct outbound_guard *guard, const char *ca_file)
{
    __typeof__(sdb__curl.easy_setopt) set = sdb__curl.easy_setopt;

    return set(easy, CURLOPT_PROXY, "") == CURLE_OK &&
           set(easy, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
           set(easy, CURLOPT_OPENSOCKETFUNCTION, open_allowed_socket) == CURLE_OK &&
           set(easy, CURLOPT_OPENSOCKETDATA, guard) == CURLE_OK &&
           sdb__curl_trust(easy, ca_file);
}

sdb_status sdb__outbound_guard_status(const struct outbound_guard *guard)
{
    if (!*guard->denied || guard->was_allowed) return SDB_OK;
    return FAIL(SDB_DENIED, "%s is not allowed by the setting outbound.allow", guard->denied);
}

#endif
