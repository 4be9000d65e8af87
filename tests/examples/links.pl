#!/usr/bin/perl
# SPDX-License-Identifier: Apache-2.0
# links.pl ROOT PAGE...: prints the broken references of Markdown pages, given relative to ROOT.
#
# A relative link must name a file or folder, and its fragment a heading. A word in backquotes is a
# repository path if it starts with a top-level source folder. It can be relative to ROOT or to the
# page, and can name a program by its source file without ".c".
use strict;
use warnings;
use File::Basename qw(dirname);

my $folders = qr{\.ci|bench|build-aux|debian|docs|engine|examples|include|index|m4|sql-lite-frontend
                 |services|tests|tools|wal}x;

# The text of a page, with fenced blocks blanked.
sub prose {
    my ($page) = @_;
    open my $in, '<:encoding(UTF-8)', $page or die "$page: $!\n";
    my $text = do { local $/; <$in> };
    $text =~ s/^```.*?^```$//gms;
    return $text;
}

sub has_heading {
    my ($page, $fragment) = @_;
    for my $heading (prose($page) =~ /^#+ (.*)$/gm) {
        return 1 if lc($heading) =~ s/[^\w -]//gr =~ tr/ /-/r eq $fragment;
    }
    return 0;
}

sub link_resolves {
    my ($page, $link) = @_;
    my ($path, $fragment) = split /#/, $link, 2;
    my $target = $path eq '' ? $page : dirname($page) . "/$path";
    return -e $target && (!defined $fragment || has_heading($target, $fragment));
}

sub path_resolves {
    my ($page, $path) = @_;
    return scalar grep { -e } map { glob "$_ $_.c" } $path, dirname($page) . "/$path";
}

my $root = shift or die "usage: links.pl ROOT PAGE...\n";
chdir $root or die "$root: $!\n";
for my $page (@ARGV) {
    my $text = prose($page);
    for my $link (($text =~ s/`[^`]*`//gr) =~ /\]\(([^)\s]+)\)/g) {
        print "$page: broken link $link\n" unless $link =~ /^\w+:/ || link_resolves($page, $link);
    }
    for my $word (map { split ' ' } $text =~ /`([^`]*)`/g) {
        # Words in capitals are placeholders.
        next if $word !~ m{^(?:$folders)/[\w.*/-]*$} || $word =~ m{/[A-Z]+(/|$)};
        print "$page: missing path $word\n" unless path_resolves($page, $word);
    }
}
