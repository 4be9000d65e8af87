#!/usr/bin/perl
# SPDX-License-Identifier: Apache-2.0
# lint-calls.pl SRCDIR BUILDDIR: in the SQL front end, calls follow the order of LAYERS.
#
# The front end is one library, so the linker accepts a call to a higher folder, and a prototype in
# a low header hides it from the check of includes. This reads the symbols of the objects instead.
# An object may refer to a higher folder only for the data that build-aux/callback-tables names.
# Prints "file:line: calls: what" for each finding, and then exits with 1. NM names the nm program.
use strict;
use warnings;

my ($top, $build) = @ARGV;
die "usage: lint-calls.pl SRCDIR BUILDDIR\n" unless defined $build;

# The lines of a file, without comments and empty lines.
sub entries {
    my ($path) = @_;
    open my $in, '<', "$top/$path" or die "$path: $!\n";
    return grep { /\S/ } map { s/\s*(#.*)?\n?$//r } <$in>;
}

my (%height, %source_of, %folder_of);
my @layers = entries('LAYERS');
for my $i (0 .. $#layers) {
    for my $folder (grep { m{^sql-lite-frontend/} } split ' ', $layers[$i]) {
        $height{$folder} = $i;
        opendir my $dir, "$top/$folder" or die "$folder: $!\n";
        for my $file (grep { /\.[cy]$/ } readdir $dir) {
            my $object = "$build/$folder/.libs/" . $file =~ s/.$/o/r;
            next unless -e $object;    # its feature is not built
            $source_of{$object} = "$folder/$file";
            $folder_of{$object} = $folder;
        }
        $source_of{$_} = $folder_of{$_} = $folder for glob "$build/$folder/.libs/unity-*.o";
    }
}
die "lint-calls.pl: $build has no objects of the SQL front end\n" unless %source_of;

my (%defined_in, %is_function, @references);
open my $nm, '-|', split(' ', $ENV{NM} // 'nm'), '-A', '-g', sort keys %source_of
    or die "nm: $!\n";
while (<$nm>) {
    my ($object, $type, $symbol) = /^(.*\.o):\S*\s+(\S) (\S+)$/ or next;
    if ($type eq 'U') {
        push @references, [$object, $symbol];
    } else {
        $defined_in{$symbol} = $object;
        $is_function{$symbol} = $type eq 'T';
    }
}
close $nm or die "lint-calls.pl: nm has failed\n";

my $tables = join '|', map { quotemeta =~ s/\\\*/\\w*/gr } entries('build-aux/callback-tables');
my $findings = 0;
for (@references) {
    my ($object, $symbol) = @$_;
    my $other = $defined_in{$symbol} // next;
    next if $height{$folder_of{$other}} <= $height{$folder_of{$object}};
    next if !$is_function{$symbol} && $symbol =~ /^(?:$tables)$/;
    print "$source_of{$object}:1: calls: $symbol is in a higher folder: $source_of{$other}\n";
    $findings++;
}
exit($findings ? 1 : 0);
