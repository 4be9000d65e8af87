#!/usr/bin/perl
# SPDX-License-Identifier: Apache-2.0
# known_records.pl FOLDER KNOWN: reads the output of `check_slt -v` on the files in FOLDER, and
# prints TAP in which a file passes if KNOWN names each of its failed records.
#
# A line of KNOWN is "FILE RECORD,RECORD... REASON". A record's name is the start of the MD5 of its
# SQL, as check_slt shows it. If the same SQL fails twice in a file, it is named twice.
use strict;
use warnings;
use Digest::MD5 qw(md5_hex);
use File::Basename qw(basename);

my ($folder, $list) = @ARGV;
my (%known, %reason, %unexpected);
open my $in, '<', $list or die "$list: $!\n";
for (grep { !/^#/ } <$in>) {
    my ($file, $records, $why) = /^(\S+) (\S+) (.+)/ or die "$list: malformed line: $_";
    $known{$file}{$_}++ for split /,/, $records;
    $reason{$file} = $why;
}

my $output = do { local $/; <STDIN> };
my %excused;
while ($output =~ /^# \Q$folder\E(\S+): (.*?)\n#   ([^\n]*)/gms) {
    my ($path, $sql, $why) = ($1, $2, $3);
    my $record = substr md5_hex($sql), 0, 6;
    if ($known{basename $path}{$record}) {
        $known{basename $path}{$record}--;
        $excused{$path}++;
    } elsif ($unexpected{$path}++ < 10) {
        print "# $path: record $record fails: ", $sql =~ s/\s+/ /gr, "\n#   $why\n";
    }
}

my ($passed, $failed, $bad) = (0, 0, 0);
for my $line ($output =~ /^(?:not )?ok \d+ - (.*)/gm) {
    my ($path, $good, $all) = $line =~ /^\Q$folder\E(.+): (\d+) of (\d+)$/;
    my $ok = defined $path && $all - $good == ($excused{$path} // 0);
    if (defined $path) {
        my $file = basename $path;
        my @fixed = grep { $known{$file}{$_} } sort keys %{$known{$file}};
        $line = "$path: $good of $all";
        $line .= ", known: $reason{$file}" if $ok && $good < $all;
        $line .= " (known to fail, but passing: @fixed)" if @fixed;
        $passed += $good;
        $failed += $all - $good;
    }
    print $ok ? 'ok' : 'not ok', " - $line\n";
    $bad++ unless $ok;
}
print "# sqllogictest: $passed records passed, $failed failed\n";
exit($bad ? 1 : 0);
