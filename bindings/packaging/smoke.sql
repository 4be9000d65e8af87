-- SPDX-License-Identifier: Apache-2.0
-- For minimal-root.sh: uses the stemmer, regular expressions, xlsx and the codecs of Parquet.
CREATE TABLE note(body TEXT);
INSERT INTO note VALUES ('brewing green tea'), ('roasting coffee');
COPY note TO 'snappy.parquet' (COMPRESSION snappy);
COPY note TO 'brotli.parquet' (COMPRESSION brotli);
COPY note TO 'gzip.parquet' (COMPRESSION gzip);
COPY note TO 'zstd.parquet' (COMPRESSION zstd);
COPY note TO 'note.xlsx';
DELETE FROM note;
INSERT INTO note SELECT * FROM read_xlsx('note.xlsx', header = true);
CREATE INDEX note_words ON note USING fulltext(body) WITH (tokenize = 'snowball english');
CREATE TABLE result AS
SELECT body || ': ' ||
  (SELECT count(*) FROM read_parquet('*.parquet') WHERE regexp_matches(body, '^\w+ing '))
FROM note WHERE body MATCH 'brews';
