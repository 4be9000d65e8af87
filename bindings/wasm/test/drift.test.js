// SPDX-License-Identifier: Apache-2.0
// The native and the WebAssembly build take turns in writing a file with every kind of index.
// Their math libraries differ in the last bit. SDB names the native sdb program.
'use strict';

const { doesNotMatch, equal, match } = require('node:assert/strict');
const { spawnSync } = require('node:child_process');
const { test } = require('node:test');
const Database = require('sdb');
const { newPath, scalar } = require('./helpers');

const ROUNDS = 8, ROWS = 600;
const DISTANCE = 'ST_Distance(ST_Point(lon, lat)::geography, ST_Point(-74, 40.7)::geography)';
const SCHEMA = `PRAGMA dialect = standard;
  CREATE TABLE place(id INTEGER PRIMARY KEY, name TEXT, lat DOUBLE, lon DOUBLE, seen TIMESTAMPTZ,
    embedding VECTOR(3), site GEOGRAPHY, weight DOUBLE GENERATED ALWAYS AS (exp(lat / 50)) STORED);
  CREATE TABLE hub(name TEXT PRIMARY KEY, latitude DOUBLE) WITHOUT ROWID;
  INSERT INTO hub VALUES ('south', 25), ('north', 40);
  CREATE INDEX plain ON place(name);
  CREATE INDEX generated ON place(weight);
  CREATE INDEX cosine ON place(cos(radians(lat)));
  CREATE UNIQUE INDEX growth ON place(exp(id / 700.0));
  CREATE INDEX distance ON place(${DISTANCE});
  CREATE INDEX near ON place(${DISTANCE} DESC) WHERE ${DISTANCE} < 4e6;
  CREATE INDEX letters ON place(upper(name), sin(lon));
  CREATE INDEX local_time ON place((seen AT TIME ZONE 'America/New_York'));
  CREATE INDEX words ON place USING fulltext(name) WITH (tokenize = 'english');
  CREATE INDEX sites ON place USING gist(site);
  CREATE INDEX points ON place USING gist(ST_Point(cos(lat), sin(lon)));
  CREATE INDEX likeness ON place USING hnsw(embedding vector_cosine_ops);
  CREATE MATERIALIZED VIEW by_cosine AS
    SELECT cos(radians(lat)) AS c, count(*) AS n FROM place GROUP BY 1;
  CREATE MATERIALIZED VIEW by_hub AS
    SELECT hub.name, count(*) AS n, sum(exp(lat / 9)) AS total, max(${DISTANCE}) AS farthest,
      ln(count(*)) AS size
    FROM place JOIN hub ON cos(radians(lat - latitude)) > 0 GROUP BY 1;
  CREATE INDEX hub_size ON by_hub(size)`;

// Each must count the rows of the table.
const COUNTS = [
  ...['plain', 'generated', 'cosine', 'growth', 'distance', 'letters', 'local_time'].map(name =>
    `SELECT count(lon) FROM place INDEXED BY ${name}`),
  `SELECT (SELECT count(lon) FROM place INDEXED BY near WHERE ${DISTANCE} < 4e6) + count(*)
   FROM place NOT INDEXED WHERE ${DISTANCE} >= 4e6`,
  "SELECT count(lon) FROM place WHERE place MATCH 'café AND crash'",
  'SELECT count(lon) FROM place WHERE ST_DWithin(site, ST_Point(-90, 30)::geography, 1e7)',
  `SELECT count(lon) FROM place
   WHERE ST_Point(cos(lat), sin(lon)) && ST_MakeEnvelope(-2, -2, 2, 2)`,
  'SELECT sum(n) FROM by_cosine',
  'SELECT min(n) FROM by_hub INDEXED BY hub_size',
];

const writes = round => `
  INSERT INTO place(id, name, lat, lon, seen, embedding, site)
    SELECT value, 'Café crashes ' || value, 20 + value * 0.0137 % 30, -120 + value * 0.0171 % 50,
      to_timestamp(1.7e9 + value * 9000), '[' || value || ', 7, ' || value % 11 || ']',
      ST_Point(-120 + value * 0.0171 % 50, 20 + value * 0.0137 % 30)::geography
    FROM generate_series(${round * ROWS + 1}, ${(round + 1) * ROWS}) AS series(value);
  UPDATE place SET lat = lat + 0.003, name = name || ' ß' WHERE id % 5 = ${round % 5};
  UPDATE hub SET latitude = latitude + 0.1 WHERE name = 'north' AND ${round} % 3 = 0;
  DELETE FROM place WHERE id % 7 = ${round % 7}`;

function native(...args) {
  const { status, stdout, stderr } = spawnSync(process.env.SDB, args, { encoding: 'utf8' });
  equal(status, 0, `${args}: ${stderr}`);
  return stdout.trim() + stderr;
}

function inWebAssembly(file, use) {
  const db = new Database(file);
  try {
    return use(db);
  } finally {
    db.close();
  }
}

// Returns what the native check reports, which may be drift but no damage.
function requireSound(file) {
  const rows = native(file, 'SELECT count(*) FROM place NOT INDEXED');
  const requireNoDamage = lines => {
    for (const line of lines) match(line, /^ok$|has drifted/);
  };
  equal(native(file, COUNTS.join(';')), COUNTS.map(() => rows).join('\n'));
  inWebAssembly(file, db => {
    for (const sql of COUNTS) equal(String(scalar(db, sql)), rows, sql);
    requireNoDamage(db.prepare('PRAGMA integrity_check').pluck().all());
  });
  const report = native(file, 'PRAGMA integrity_check');
  requireNoDamage(report.split('\n'));
  equal(spawnSync(process.env.SDB, ['check', file]).status, report === 'ok' ? 0 : 1);
  return report;
}

test('a file with every kind of index stays sound while the builds take turns', () => {
  const file = newPath();
  native(file, SCHEMA);
  for (let round = 0; round < ROUNDS; round++) {
    if (round % 2) inWebAssembly(file, db => db.exec(writes(round)));
    else native(file, writes(round));
    const report = requireSound(file);
    if (round) match(report, /has drifted/);
  }
  native(file, 'REINDEX');
  doesNotMatch(requireSound(file), /drifted/);
  inWebAssembly(file, db => db.exec('DELETE FROM place WHERE id > (SELECT min(id) FROM place)'));
  doesNotMatch(requireSound(file), /drifted/);
});
