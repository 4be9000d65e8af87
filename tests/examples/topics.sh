#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# topics.sh: docs/design/roadmap-coverage.md names code, tests and a benchmark for all 52 topics,
# and they exist.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

# problems PAGE: prints what the rows of the page lack, or name in vain.
problems()
{
    perl - "$top" "$1" <<'END'
use strict;
my ($top, $page) = @ARGV;
open my $rows, '<', $page or die "$page: $!";
chdir $top or die "$top: $!";
open my $makefile, '<', 'Makefile.in' or die "Makefile.in: $!";
my %targets = map { /^(?:@\w+@)*([\w-]+):/ ? ($1 => 1) : () } <$makefile>;

sub check {
    my ($topic, $cell, $pattern, $required) = @_;
    my @names = $cell =~ /`([^`]+)`/g;
    print "$topic: no $required\n" if $required && !@names;
    for my $name (@names) {
        my @files = grep { -e } glob sprintf $pattern, $name;
        print "$topic: missing $name\n" unless $name =~ /^make (\S+)/ ? $targets{$1} : @files;
    }
}

for (grep { /^\| \d/ } <$rows>) {
    my (undef, $topic, undef, $code, undef, $headers, $tests, $bench, $examples) = split / *\| */;
    check($topic, $code, '%s', 'code');
    check($topic, $headers, 'include/sdb/%s');
    check($topic, $tests, '%s{,.c}', 'test');
    check($topic, $bench, '%s', 'benchmark');
    check($topic, $examples, 'examples/{,server/}%s{,[-_]*}.c');
}
END
}

page=$top/docs/design/roadmap-coverage.md
is "$(awk '/^\| [0-9]/ { print $2 }' "$page" | uniq)" "$(seq 52)" "the topics are 1 to 52"
is "$(problems "$page" 2>&1)" "" "each has code, tests and a benchmark that exist"

cat >bad.md <<'END'
| 1 | cache | `engine/gone*` | | `cache.h` | | `make bench-gone` | |
END
is "$(problems bad.md)" "1: missing engine/gone*
1: no test
1: missing make bench-gone" "a missing path, test or target is reported"
done_testing
