# SPDX-License-Identifier: Apache-2.0
# program.rb: a program written for SQLite, in Ruby. Prints what tests/sql/sqlite3/programs.sh wants to see.
require "sqlite3"

db = SQLite3::Database.new(ARGV[0])
db.execute("CREATE TABLE word(id INTEGER PRIMARY KEY, text TEXT UNIQUE, data BLOB)")
db.transaction do
  %w[pear Äpfel fig].each { |w| db.execute("INSERT INTO word VALUES(NULL, ?, ?)", [w, w.b]) }
end
puts "last: #{db.last_insert_row_id} #{db.get_first_value('SELECT typeof(data) FROM word')}"
db.create_function("backwards", 1) { |f, w| f.result = w.dup.force_encoding("UTF-8").reverse }
puts "function: #{db.get_first_value('SELECT backwards(text) FROM word WHERE id = :id', id: 2)}"
db.create_aggregate("product", 1) do
  step { |f, n| f[:all] = (f[:all] || 1) * n }
  finalize { |f| f.result = f[:all] }
end
puts "aggregate: #{db.get_first_value('SELECT product(id + 1) FROM word')}"
db.collation("short", Class.new { def compare(a, b) = a.size <=> b.size }.new)
puts "own order: #{db.execute('SELECT text FROM word ORDER BY text COLLATE short').join(' ')}"
copy = SQLite3::Database.new(":memory:")
SQLite3::Backup.new(copy, "main", db, "main").tap { |b| b.step(-1) }.finish
puts "copy: #{copy.get_first_value('SELECT id FROM word WHERE text = ?', 'fig'.encode('UTF-16LE'))}"
begin
  db.execute("INSERT INTO word(text) VALUES('fig')")
rescue SQLite3::ConstraintException => e
  puts "error: #{e.message}"
end
db.close
