#!/usr/bin/perl
# SPDX-License-Identifier: Apache-2.0
# unity.pl SRCDIR [--by-callers]: plans a unity build in the current directory.
#
# Reads "UNITY_EXCLUDED= SOURCE..." and then any number of "VARIABLE= OBJECT...". Writes C files
# that each include several sources of a folder, and prints each make VARIABLE with its new objects.
# A source or header may stand for an object; its units are then listed as sources too.
# Two sources share a unit only if they, and the project headers that they include, define no name
# twice. A unit is rewritten only if it changes, so that make rebuilds no more than it must.
#
# A static program links whole objects. With --by-callers, two sources therefore share a unit only
# if the same public functions need them, so that the program links little that it does not use.
use strict;
use warnings;
use File::Basename qw(dirname);
use File::Path qw(make_path);
use List::Util qw(first none uniq);

# Larger units save little more, and leave processors idle at the end of the build.
my $UNIT_SOURCES_MAX = 20;
my $srcdir = shift // die "usage: unity.pl SRCDIR [--by-callers] <LISTS\n";
my $by_callers = (shift // '') eq '--by-callers';
my (%excluded, %scans, %unit_counts, %callers);

# Returns undef if the file does not exist.
sub read_file {
    my ($path) = @_;
    return unless -e $path;
    open my $in, '<', $path or die "unity.pl: cannot read $path: $!\n";
    local $/;
    return scalar <$in>;
}

# The file-scope names in C code without comments, strings and directives, except those of external
# definitions, which are unique. It relies on the project's layout, and misses names from macros.
sub defined_names {
    my ($code) = @_;
    $code =~ s/^\{\n.*?^\}/;/msg;
    $code =~ s/\b(?:__attribute__|_Alignas|_Atomic)\s*(\((?:[^()]++|(?1))*\))//g;
    my @names = map {"tag $_"} $code =~ /\b(?:struct|union|enum)\s+(\w+)\s*\{/g;
    push @names, map {/(?:^|,)\s*(\w+)/g} $code =~ /\benum\b[\w\s]*\{([^}]*)\}/g;
    $code =~ s/(\{(?:[^{}]++|(?1))*\})/ /g;
    for my $declaration ($code =~ /^(?=((?:static|typedef)\b[^;]*))/mg) {
        $declaration =~ s/\(\*(?:const )?(\w+)(?:\[[^]]*\])?\)/ $1/;
        $declaration =~ s/(\((?:[^()]++|(?1))*\))|\[[^]]*\]/,/g;
        $declaration =~ s/=[^,]*//g;
        push @names, $declaration =~ /(\w+)\s*(?:,|\z)/g;
    }
    return @names;
}

# A file is compiled alone if it is generated, or could change the meaning of the files after it.
sub scan {
    my ($path) = @_;
    my $text = read_file("$srcdir/$path") // return {is_alone => 1};
    return {is_alone => 1} if $excluded{$path} ||
        $path =~ /\.c$/ && $text =~ /^#(?:pragma|(?:define|undef)\b.*^#include)/ms;

    my @includes = $text =~ /^#include "([^"]+)"/mg;
    push @includes, map {"include/$_"} $text =~ m{^#include <(sdb/[^>]+)>}mg;
    $text =~ s{/\*.*?\*/|"(?:[^"\\]++|\\.)*"|'(?:[^'\\]++|\\.)*'}{}sg;
    $text =~ s/\\\n//g;
    my @macros = $text =~ /^#\s*define (\w+)/mg;
    $text =~ s/^#.*//mg;
    return {includes => \@includes, macros => \@macros, names => [@macros, defined_names($text)]};
}

# Maps each name that a source can see to the file that defines it. Returns undef if the source
# must be compiled alone.
sub visible_names {
    my @pending = @_;
    my (%seen, %files);
    while (my $path = pop @pending) {
        next if $seen{$path}++;
        my $scan = $scans{$path} //= scan($path);
        return if $scan->{is_alone};
        $files{$_} = $path for @{$scan->{names}};
        push @pending, @{$scan->{includes}};
    }
    return \%files;
}

# Sets $callers{SOURCE} to a list of the sources with public functions from which calls lead to it.
# A call that only a header or a macro spells out is missed, which can make a unit too large.
sub find_callers {
    my (%definer, %uses, @entries);
    for my $source (@_) {
        my $text = read_file("$srcdir/$source") // next;
        my @defined = $text =~ /^(?!static|extern)(?=\w)[\w *]*?\b(sdb_\w+)(?:[(\[;]| =)/mg;
        $definer{$_} = $source for @defined;
        push @entries, $source if grep { !/^sdb__/ } @defined;
        $text =~ s{/\*.*?\*/}{}sg;
        $uses{$source} = [$text =~ /\b(sdb_\w+)/g];
    }
    $_ = [uniq grep {defined} @definer{@$_}] for values %uses;
    for my $entry (@entries) {
        my @pending = ($entry);
        my %seen = ($entry => 1);
        push @pending, grep { !$seen{$_}++ } @{$uses{pop @pending}} while @pending;
        $callers{$_} .= " $entry" for keys %seen;
    }
}

sub fits {
    my ($unit, $group, $names) = @_;
    return $unit->{group} eq $group && @{$unit->{sources}} < $UNIT_SOURCES_MAX &&
        none { ($unit->{names}{$_} // $names->{$_}) ne $names->{$_} } keys %$names;
}

# Returns its object. The name repeats the folder, because an archive keeps only base names.
sub write_unit {
    my ($unit) = @_;
    my $folder = $unit->{folder};
    my $stem = "$folder/unity-" . ($folder =~ tr{/}{-}r) . '-' . ++$unit_counts{$folder};
    my $text = '';

    for my $source (@{$unit->{sources}}) {
        $text .= qq{#include "$source"\n};
        $text .= "#undef $_\n" for $source =~ /\.c$/ ? @{$scans{$source}{macros}} : ();
    }
    if ((read_file("$stem.c") // '') ne $text) {
        make_path($folder);
        open my $out, '>', "$stem.c" or die "unity.pl: cannot create $stem.c: $!\n";
        print {$out} $text and close $out or die "unity.pl: cannot write $stem.c: $!\n";
    }
    return "$stem.$unit->{suffix}";
}

sub combine {
    my (@units, @alone);
    for my $object (@_) {
        my ($stem, $suffix) = $object =~ /^(.+)\.(l?o|[ch])$/ or die "unity.pl: bad file $object\n";
        my ($source, $folder) = ("$stem.c", dirname($object));
        ($source, $suffix) = ($object, 'c') if $suffix =~ /^[ch]$/;
        my $names = visible_names($source);
        if (!$names) {
            push @alone, $object;
            next;
        }
        my $group = $folder . ($callers{$source} // '');
        my $unit = first { fits($_, $group, $names) } @units;
        push @units, $unit = {folder => $folder, group => $group, suffix => $suffix} if !$unit;
        push @{$unit->{sources}}, $source;
        @{$unit->{names}}{keys %$names} = values %$names;
    }
    return ((map { write_unit($_) } @units), @alone);
}

my ($exclusions, @lists) = map { [split ' '] } split /\s+(?=\S+=)/, join '', <STDIN>;
%excluded = map { $_ => 1 } @$exclusions;
find_callers(map { /^(.+)\.lo$/ ? "$1.c" : () } map {@$_} @lists) if $by_callers;
for my $list (@lists) {
    my ($assignment, @objects) = @$list;
    print join(' ', $assignment, combine(@objects)), "\n";
}
