-- SPDX-License-Identifier: Apache-2.0
-- DuckDB macros that generate the data. Each is a function of a number i and a stream s, so the
-- data depends only on the number of rows and on DuckDB's hash function.
CREATE TEMP MACRO bits(i, s) AS hash(hash(i::BIGINT * 64 + s));
CREATE TEMP MACRO uniform(i, s) AS (bits(i, s) >> 11) / 9007199254740992.0::DOUBLE;
-- From 0 to n - 1.
CREATE TEMP MACRO pick(i, s, n) AS (bits(i, s) % n::UBIGINT)::BIGINT;
-- From 1 to n - 1, by Zipf's law.
CREATE TEMP MACRO skewed(i, s, n) AS floor(pow(n, uniform(i, s)))::BIGINT;
-- Skewed, with a long uniform tail.
CREATE TEMP MACRO tail(i, s, n) AS if(pick(i, s + 32, 2) = 0, skewed(i, s, n), pick(i, s, n));
-- A 63-bit identifier. The most frequent ones are regular, so that queries can name them.
CREATE TEMP MACRO wide(i, s) AS
  if(i < 10, 2000000000000000000 + i * 1000 + s, (bits(i, s) >> 1)::BIGINT);
CREATE TEMP MACRO syllable(n) AS substr('kalomiterusavinodepabuzehifoweya', 1 + 2 * (n % 16), 2);
CREATE TEMP MACRO word(n) AS syllable(n) || syllable(n // 16) || syllable(n // 256);
CREATE TEMP MACRO words(n) AS word(n) || ' ' || word(pick(n, 62, 4096)) || ' ' || word(n // 4096);
CREATE TEMP MACRO address(n) AS
  if(n % 3 = 0, 'https://www.', 'http://') ||
  if(pick(n, 59, 500) = 0, 'google', word(skewed(n, 60, 4096))) || '.example/' ||
  replace(words(n), ' ', '/') || '?item=' || n || repeat('&ref=' || word(n // 7), pick(n, 61, 5));
