# SPDX-License-Identifier: Apache-2.0
# Scanner.pm: finds what a C file declares at file scope, without running the preprocessor.
#
# Every branch of an #if is read, and names that a macro declares are not found. Parts of the text
# are masked with spaces instead of being removed, so that an offset is valid in every copy.
package Scanner;
use strict;
use warnings;

my $PARENS = qr/(\((?:[^()]++|(?-1))*+\))/;
my $BRACES = qr/(\{(?:[^{}]++|(?-1))*+\})/;
my $BRACKETS = qr/(\[(?:[^][]++|(?-1))*+\])/;
my $DIRECTIVE = qr/^[ \t]*#(?:[^\n\\]++|\\.)*/ms;
my $ATTRIBUTE = qr/\b(?:__attribute__|_Alignas|alignas|__asm__|_Atomic|__typeof__)\s*$PARENS/;
# A macro with the single argument sdb__NAME is a prototype instead.
my $MACRO_STATEMENT =
    qr/(?:[A-Z_][A-Z_0-9]+|_?[Ss]tatic_assert)(?!\(sdb__\w+\))$PARENS(?= *[;\n])/;
our $BEFORE_TAG = qr/\b(?:struct|union|enum)\s+/;

sub mask {
    my ($text, $pattern) = @_;
    return $text =~ s/$pattern/' ' x ($+[0] - $-[0])/ger;
}

# Masks the inside of the first group of each match.
sub mask_inside {
    my ($text, $pattern) = @_;
    return $text =~ s/$pattern/substr($1, 0, 1) . ' ' x (length($1) - 2) . substr($1, -1)/ger;
}

# The name in a declarator without braces, brackets, attributes, initializer and tagged types.
sub declared_name {
    my ($declarator) = @_;
    return $1 if $declarator =~ /^(?:static )?[A-Z_]+\((\w+)\)\s*\z/;    # a macro for a prototype
    $declarator =~ s/\((\w+)\)(?=\()/$1/;
    return $1 if $declarator =~ /^[^(]*\(\s*\*[\s*]*(?:(?:const|_Atomic)\s+)*(\w+)/;
    return $declarator =~ /^[^(]*?(\w+)\s*(?:\(|\z)/ && $1 ne 'int' ? $1 : ();
}

# Records the names of one declaration or function head, which starts at $offset.
sub scan_declaration {
    my ($file, $text, $offset) = @_;
    $text = mask($text, $ATTRIBUTE);
    while ($text =~ /\benum\b[\w\s]*$BRACES/g) {
        my $body = mask("$1", qr/\w*$PARENS/);
        $file->{internal}{$_} = 1 for $body =~ /[{,]\s*(\w+)/g;
    }
    $file->{defined_tags}{$_} = 1 for $text =~ /\b(?:struct|union|enum)\s+(\w+)\s*\{/g;
    $text =~ s/\b(?:struct|union|enum)\b\s*\w*\s*$BRACES?/ int /g;
    $text = mask(mask($text, $BRACES), $BRACKETS);

    my @declarators = $text =~ s/$PARENS/$1 =~ tr{,}{ }r/ger =~ /[^,;]+/g;
    my @names = map { declared_name(s/=.*//sr) } @declarators;
    if ($text =~ /\b(?:static|typedef)\b/ || $text =~ /^(\w+)/ && $file->{static_macros}{$1}) {
        $file->{internal}{$_} = 1 for @names;
    } elsif (@names) {
        $file->{external}{$_} = 1 for @names;
        my $is_definition = $text !~ /\bextern\b/ && $text !~ /\)\s*;\z/;
        push @{$file->{linked}}, {offset => $offset, names => \@names,
                                  is_extern => scalar($text =~ /^extern\b/),
                                  is_definition => $is_definition};
    }
    return;
}

# A function's body, whose brace starts a line, is first replaced by "@".
sub scan_declarations {
    my ($file, $code) = @_;
    $code = mask_inside($code, qr/(?<=\n)$BRACES/) =~ s/\n\{( *)\}/\n\@$1 /gr;
    while ($code =~ /\G[\s;@]*+(?=\S)/gc) {
        my $offset = pos $code;
        next if $code =~ /\G$MACRO_STATEMENT/gc;
        $code =~ /\G(?:[^;@(){}]++|$PARENS(?!\s*\{)|$BRACES|(?<==)$PARENS)*+(?:;|(?=@)|$PARENS)/gc
            or die "amalgamation: $file->{path}: cannot parse the declaration at byte $offset\n";
        scan_declaration($file, substr($code, $offset, pos($code) - $offset), $offset);
        $code =~ /\G\s*$BRACES/gc;
    }
    return;
}

# Records the offsets at which a member is declared, or is named by offsetof.
sub scan_members {
    my ($file, $code) = @_;
    while ($code =~ /\b(?:struct|union)\b(?:[\w\s]|$ATTRIBUTE)*?(?=(?<body>$BRACES))/g) {
        my ($body, $start) = ($+{body}, pos $code);
        $body = mask(mask(mask($body, $ATTRIBUTE), $BRACKETS), qr/\benum\b[\w\s]*$BRACES/);
        $body = mask($body, qr/(?<=\))\s*$PARENS|:[^;,]*/);
        $file->{members}{$start + $-[0]} = 1 while $body =~ /\b\w+(?=\s*[;,)])/g;
    }
    $file->{members}{$-[1]} = 1 while $code =~ /\boffsetof\([^,]*,\s*(\w+)/g;
    return;
}

sub scan_macros {
    my ($file, $code) = @_;
    my $depth = 0;
    for my $directive ($code =~ /$DIRECTIVE/g) {
        $depth += $1 ? -1 : 1 if $directive =~ /^\s*#\s*(end)?if/;
        $file->{undefined}{$1} = 1 if $directive =~ /^\s*#\s*undef (\w+)/;
        if ($directive =~ /^\s*#\s*(?:el)?if/) { $file->{tested}{$_} = 1 for $directive =~ /\w+/g }
        my ($name, $parameters, $body) =
            $directive =~ /^\s*#\s*define (\w+)(\([^)]*\))?(.*)/s or next;
        my @parameters = ($parameters // '') =~ /\w+/g;

        $file->{macros}{$name} = 1;
        $file->{plain_macros}{$name} = 1 if !$depth;
        $file->{static_macros}{$name} = 1 if $body =~ /^[\s\\]*static\b/;
        $file->{spelling_macros}{$name} = $body if $body =~ /#/;
        for my $i (0 .. $#parameters) {
            next if $body !~ /(?:\.|->|\boffsetof\([^,]*,\s*)$parameters[$i]\b/;
            push @{$file->{member_parameters}{$name}}, $i;
        }
    }
    return;
}

# Returns a hash with these keys, of which most are sets of names:
#   text, code          the file, and the same with comments and literals masked
#   internal, external  its ordinary identifiers at file scope, without and with external linkage
#   linked              the declarations with external linkage
#   tags, defined_tags  the tags that it mentions, and those that it defines
#   members             the offsets of the names of members, apart from those after . and ->
#   words               all its identifiers
#   macros, undefined, tested   the names in its #define, #undef and #if lines
#   plain_macros        the macros that it defines outside any #if
#   spelling_macros     the bodies of its macros that use # or ##
#   member_parameters   for each macro, the positions of the parameters that name a member
sub scan {
    my ($path, $text) = @_;
    my $code = mask($text, qr{/\*.*?\*/|//[^\n]*|"(?:[^"\\\n]++|\\.)*"|'(?:[^'\\\n]++|\\.)*'}s);
    $code = mask($code, qr/^[ \t]*#\s*(?:include|pragma|error)\b.*/m);
    my $file = {path => $path, text => $text, code => $code, linked => [], map { $_ => {} } qw(
        internal external tags defined_tags members words macros undefined tested
        spelling_macros member_parameters)};

    @{$file->{words}}{$code =~ /\w+/g} = ();
    $file->{tags}{$_} = 1 for $code =~ /$BEFORE_TAG(\w+)/g;
    scan_macros($file, $code);
    scan_members($file, $code);
    $code = mask($code, qr/^#ifdef __cplusplus\n.*?^#endif/ms);
    scan_declarations($file, mask($code, $DIRECTIVE));
    return $file;
}

# Returns the offsets of the arguments of the calls of $macro, as one list for each call.
sub argument_offsets {
    my ($file, $macro) = @_;
    my @calls;
    while ($file->{code} =~ /(?<!#define )\b$macro(?=$PARENS)/g) {
        my ($start, $arguments, @offsets) = ($+[0], "$1");
        $arguments = '(' . mask(mask(substr($arguments, 1, -1), $PARENS), $BRACES);
        push @offsets, $start + $+[0] while $arguments =~ /[(,][\s\\]*/g;
        push @calls, \@offsets;
    }
    return @calls;
}

# Returns the identifiers that are a whole argument of a macro with an upper-case name.
sub macro_arguments {
    my ($file) = @_;
    return map { /(?:^|,)[\s\\]*(\w+)\s*(?=,|\z)/g } map { mask_inside(substr($_, 1, -1), $PARENS) }
        $file->{code} =~ /\b[A-Z][A-Z_0-9]*(?=$PARENS)/g;
}

1;
