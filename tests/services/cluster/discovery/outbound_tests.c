/* SPDX-License-Identifier: Apache-2.0 */
/* outbound_tests.c: the allow list, as a function of text. Nothing here opens a socket. */
#include <string.h>

#include "services/core/outbound.h"
#include "tests/services/cluster/discovery/discovery_tests.h"

static void expect_all(const char *setting, bool is_allowed, const char *addresses)
{
    struct allow_list list;
    struct net_address address;
    char text[NET_ADDRESS_TEXT_MAX];

    OK(sdb__allow_list_parse(setting, &list));
    for (int size; sscanf(addresses, "%55s%n", text, &size) == 1; addresses += size) {
        OK(sdb__address_parse(text, &address));
        ck_assert_msg(sdb__allow_list_permits(&list, &address) == is_allowed, "%s with %s", text,
                      setting);
    }
}

START_TEST(rules_match_ranges_and_ports)
{
    static const char mixed[] = "10.0.0.0/9:8000-8999, 192.168.1.5 [fd00::]/8:443,loopback:80";

    expect_all("loopback", true, "127.0.0.1:1 127.9.9.9:65535 [::1]:80 [::ffff:127.0.0.1]:80");
    expect_all("loopback", false, "128.0.0.1:80 10.0.0.1:80 [::2]:80 0.0.0.0:80 127.0.0.1:0");
    expect_all("none", false, "127.0.0.1:80");
    expect_all("", false, "127.0.0.1:80");
    expect_all(mixed, true, "10.127.0.1:8000 [::ffff:10.0.0.1]:8999 192.168.1.5:22 [fd12::1]:443 "
                            "[::1]:80");
    expect_all(mixed, false, "10.128.0.1:8000 10.0.0.1:9000 192.168.1.6:22 [fc00::1]:443 "
                             "[fd12::1]:80 127.0.0.1:81");
}
END_TEST

START_TEST(wide_rules_leave_out_special_addresses)
{
    static const char special[] = "0.0.0.0:80 0.1.2.3:80 [::]:80 224.0.0.1:80 255.255.255.255:80 "
                                  "[ff02::1]:80 169.254.1.1:80 [::ffff:169.254.1.1]:80 "
                                  "[fe80::1]:80";

    expect_all("0.0.0.0/0, [::]/0, public", false, special);
    expect_all("0.0.0.0/0, [::]/0", true, "10.0.0.1:80 [fd00::1]:80");
    expect_all("[::]/0", false, "10.0.0.1:80");
    expect_all("169.254.1.0/24", true, "169.254.1.1:80");
    expect_all("public", true, "11.0.0.1:443 172.32.0.1:80 [2400::1]:443");
    expect_all("public", false, "127.0.0.1:80 10.0.0.1:80 172.31.0.1:80 100.64.0.1:80 [::1]:80 "
                                "[fd00::1]:80 [::ffff:10.0.0.1]:80 [64:ff9b::a00:1]:80 "
                                "[2002:a00:1::]:80");
}
END_TEST

START_TEST(a_mistyped_rule_is_an_error)
{
    static const char *const items[] = {
        "all",         "localhost",    "10.0.0",       "10.0.0.0/33", "10.0.0.0/", "10.0.0.1:0",
        "10.0.0.1:9-8", "10.0.0.1:65536", "10.0.0.1:8x", "::1",       "[::1",      "[10.0.0.1]",
        "loopback/8",  "public:",      "10.0.0.1:80-"};
    struct allow_list list;
    char many[1000] = "";

    for (size_t i = 0; i < sizeof items / sizeof *items; i++)
        SAYS(sdb__allow_list_parse(items[i], &list), SDB_INVALID, items[i]);
    for (size_t i = 0; i < 65; i++) memcpy(many + 9 * i, "loopback,", 10);
    SAYS(sdb__allow_list_parse(many, &list), SDB_INVALID, "at most 64");
}
END_TEST

void add_outbound_tests(Suite *suite)
{
    TCase *allow = tcase_create("allow");

    tcase_add_test(allow, rules_match_ranges_and_ports);
    tcase_add_test(allow, wide_rules_leave_out_special_addresses);
    tcase_add_test(allow, a_mistyped_rule_is_an_error);
    suite_add_tcase(suite, allow);
}
