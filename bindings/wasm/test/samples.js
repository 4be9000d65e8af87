// SPDX-License-Identifier: Apache-2.0
// A database with each kind of storage, and queries that read all of them.
'use strict';

const FILL = `
  CREATE TABLE note(id INTEGER PRIMARY KEY, body TEXT, e VECTOR(3), doc JSON);
  CREATE INDEX note_words ON note USING fulltext(body) WITH (tokenize = 'english');
  CREATE INDEX note_near ON note USING hnsw(e vector_l2_ops);
  INSERT INTO note SELECT value, 'Café crashes ' || (value % 7), json_array(value, value % 5, 1),
    json_object('n', value) FROM generate_series(1, 500);
  CREATE TABLE sale(day INTEGER, price REAL, shop TEXT) ENGINE = COLUMN;
  INSERT INTO sale SELECT value / 9, value / 4.0, 'shop ' || (value % 3)
    FROM generate_series(1, 20000);`;

const QUERIES = [
  "SELECT count(*) FROM note WHERE note MATCH 'crash AND 3'",
  "SELECT id FROM note ORDER BY e <-> '[77.2,2,1]' LIMIT 1",
  "SELECT sum(doc ->> 'n') FROM note",
  "SELECT CAST(sum(price) * 4 AS INTEGER) FROM sale WHERE shop = 'shop 1' AND day > 99",
];

module.exports = { FILL, QUERIES };
