# SPDX-License-Identifier: Apache-2.0
# Renamer.pm: gives each file-scope name one meaning in the whole amalgamation.
#
# A name becomes NAME__FILE. A C file's own names are all renamed, so that they cannot clash with
# the system headers of other files either. A name in a header is renamed only if it clashes with
# another of sdb's.
#
# Each file is a result of Scanner::scan, with `visible`: itself and all headers that it includes.
package Renamer;
use strict;
use warnings;
use List::Util qw(any first);
use Scanner;

sub is_source {
    my ($file) = @_;
    return scalar $file->{path} =~ /\.c$/;
}

sub new_name {
    my ($name, $definer) = @_;
    my ($stem) = $definer->{path} =~ m{(\w+)\.[ch]$};
    return "${name}__$stem" . (is_source($definer) ? '' : '_h');
}

# Maps each name in the sets @kinds to the files that have it there.
sub index_by {
    my ($files, @kinds) = @_;
    my %index;
    for my $file (@$files) {
        my %names = map { %{$file->{$_}} } @kinds;
        push @{$index{$_}}, $file for keys %names;
    }
    return \%index;
}

sub sees {
    my ($file, $other) = @_;
    return exists $file->{visible}{$other->{path}};
}

# Changing the text of a name fails if a macro pastes it together, or pastes or quotes it as an
# argument. Such a name is renamed by a #define. An argument keeps its name if it can, because a
# macro that passes it on would expand it.
sub plan_source {
    my ($file, $is_taken) = @_;
    my %macros = map { %{$_->{spelling_macros}} } values %{$file->{visible}};
    my @bodies = @macros{grep { $_ ne 'MUTANT' && exists $file->{words}{$_} } keys %macros};
    my @patterns = map { map { s/\w+##(?=_)|(?<=_)##\w+/\\w+/gr } /\w+##\w+/g } @bodies;
    my $pasted = join '|', @patterns;
    my %is_argument = map { $_ => 1 } @bodies ? Scanner::macro_arguments($file) : ();

    for my $name (sort keys %{$file->{internal}}) {
        my $is_pasted = $name =~ /^(?:$pasted)$/;
        next if $is_argument{$name} && !$is_pasted && !$is_taken->{$name}++;
        my $method = $is_argument{$name} || $is_pasted ? 'aliases' : 'new_names';
        $file->{$method}{$name} = new_name($name, $file);
    }
    return;
}

sub rename_for_readers {
    my ($files, $name, $definer) = @_;
    for my $file (grep { exists $_->{words}{$name} && sees($_, $definer) } @$files) {
        $file->{new_names}{$name} = new_name($name, $definer);
    }
    return;
}

sub plan_identifiers {
    my ($files) = @_;
    my @headers = grep { !is_source($_) } @$files;
    my @fixed = grep { $_->{is_fixed} } @headers;
    my %is_taken = ((map { %{$_->{external}} } @$files), map { %{$_->{macros}} } @fixed);
    my $mentions = index_by($files, 'words');

    # Even two public headers may give a type the same name.
    for my $header (@fixed) {
        rename_for_readers($mentions->{$_}, $_, $header)
            for grep { $is_taken{$_}++ } sort keys %{$header->{internal}};
    }
    # A header's macro stays defined, so it would also replace the words of unrelated files.
    for my $header (grep { !$_->{is_fixed} } @headers) {
        for my $name (sort keys %{{%{$header->{internal}}, %{$header->{macros}}}}) {
            next if $header->{undefined}{$name} || $header->{external}{$name};
            next if $header->{text} =~ /^#define $name\b.*\n#include </m;    # a library's option
            my $leaks = $header->{macros}{$name} &&
                any { !sees($_, $header) } @{$mentions->{$name}};
            next if !$leaks && !$is_taken{$name}++;
            rename_for_readers($mentions->{$name}, $name, $header);
        }
    }
    plan_source($_, \%is_taken) for grep { is_source($_) } @$files;
    return;
}

# Which of the definitions a file means by a tag. One that sees none shares an opaque type.
sub definer_of_tag {
    my ($file, $tag, $definers, $mentions) = @_;
    my $definer = first { sees($file, $_) } @$definers;
    return $definer if $definer;

    my @declarers = grep { sees($file, $_) } @$mentions;
    for my $reader (@$mentions) {
        next if !any { sees($reader, $_) } @declarers;
        $definer = first { sees($reader, $_) } @$definers;
        return $definer if $definer;
    }
    return;
}

sub plan_tags {
    my ($files) = @_;
    my ($definers, $mentions) = (index_by($files, 'defined_tags'), index_by($files, 'tags'));

    for my $tag (keys %$definers) {
        my ($all, $users) = ($definers->{$tag}, $mentions->{$tag});
        my @shared = grep {
            my $definer = $_;
            !is_source($definer) || any { $_ != $definer && sees($definer, $_) } @$users;
        } @$all;
        my %is_shared = map { $_->{path} => 1 } @shared;
        my $keeper = (first { $_->{is_fixed} } @shared) // $shared[0];

        for my $file (@$users) {
            my $definer = $file->{defined_tags}{$tag} ? $file :
                @shared > 1 ? definer_of_tag($file, $tag, \@shared, $users) : $keeper;
            next if !$definer || $keeper && $definer == $keeper;
            $file->{new_tags}{$tag} = new_name($tag, $definer);
        }
    }
    return;
}

# Sets `new_names`, `new_tags` and `aliases` (the names to #define) in each file.
# A header with `is_fixed` keeps its macros.
sub plan {
    my ($files) = @_;
    @$_{qw(new_names new_tags aliases)} = ({}, {}, {}) for @$files;
    plan_identifiers($files);
    plan_tags($files);
    return;
}

sub member_offsets {
    my ($file) = @_;
    my %offsets = %{$file->{members}};
    my %macros = map { %{$_->{member_parameters}} } values %{$file->{visible}};

    for my $macro (grep { exists $file->{words}{$_} } keys %macros) {
        for my $call (Scanner::argument_offsets($file, $macro)) {
            $offsets{$_} = 1 for grep {defined} @$call[@{$macros{$macro}}];
        }
    }
    return \%offsets;
}

# Returns the planned changes of a file, each as [OFFSET, LENGTH, REPLACEMENT].
sub edits {
    my ($file) = @_;
    my ($names, $tags, $code) = @$file{qw(new_names new_tags code)};
    my $members = member_offsets($file);
    my @edits;

    while ($code =~ /(?:($Scanner::BEFORE_TAG)|((?<!\.)\.|(?<!-)->)\s*)?\b(\w+)/go) {
        my $new = $1 ? $tags->{$3} : $2 ? undef : $names->{$3};
        push @edits, [$-[3], length $3, $new] if $new && ($1 || !$members->{$-[3]});
    }
    return @edits;
}

1;
