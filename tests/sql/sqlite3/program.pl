# SPDX-License-Identifier: Apache-2.0
# program.pl: a program written for SQLite, in Perl. Prints what tests/sql/sqlite3/programs.sh
# wants to see.
use strict;
use warnings;
use DBI;

my $db = DBI->connect("dbi:SQLite:dbname=$ARGV[0]", "", "",
                      {RaiseError => 1, PrintError => 0, sqlite_unicode => 1});
my @told;
$db->do("CREATE TABLE word(id INTEGER PRIMARY KEY AUTOINCREMENT, " .
        "text TEXT COLLATE NOCASE NOT NULL)");
$db->sqlite_update_hook(sub { push @told, "$_[0] $_[2] $_[3]" });
$db->sqlite_commit_hook(sub { push @told, "commit"; 0 });
$db->begin_work;
$db->do("INSERT INTO word(text) VALUES(?)", undef, $_) for qw(pear Apple fig);
$db->commit;
print "told: @told\n";
print "rows: @{$db->selectcol_arrayref('SELECT text FROM word ORDER BY text')}\n";
print "own order: @{$db->selectcol_arrayref('SELECT text FROM word ORDER BY text COLLATE perl')}\n";
$db->sqlite_create_function("backwards", 1, sub { scalar reverse $_[0] });
print "function: ", $db->selectrow_array("SELECT backwards(text) FROM word WHERE id = 1"), "\n";
my $facts = $db->sqlite_table_column_metadata(undef, "word", "text");
print "column: $facts->{data_type} $facts->{collation_name} $facts->{not_null}\n";
eval { $db->do("INSERT INTO word(text) VALUES(NULL)") };
print "error: ", $db->errstr, "\n";
$db->disconnect;
