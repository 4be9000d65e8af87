-- SPDX-License-Identifier: Apache-2.0
-- The work of the 5 join questions of H2O.ai's db-benchmark. There, each answer is stored. Here its
-- values are summed, and one text column of each side is read.

-- q01: small, on an integer
SELECT count(*), sum(v1), sum(v2), max(x.id6), max(small.id4) FROM x JOIN small USING (id1);
-- q02: medium, on an integer
SELECT count(*), sum(v1), sum(v2), max(x.id6), max(medium.id5) FROM x JOIN medium USING (id2);
-- q03: medium, outer
SELECT count(*), sum(v1), sum(v2), max(x.id6), max(medium.id5) FROM x LEFT JOIN medium USING (id2);
-- q04: medium, on text
SELECT count(*), sum(v1), sum(v2), max(x.id6), max(medium.id4) FROM x JOIN medium USING (id5);
-- q05: big, on an integer
SELECT count(*), sum(v1), sum(v2), max(x.id6), max(big.id5) FROM x JOIN big USING (id3);
