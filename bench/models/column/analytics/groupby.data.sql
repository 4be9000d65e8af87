-- SPDX-License-Identifier: Apache-2.0
-- The shape of the H2O.ai group-by data: unsorted, without NULLs, with keys of 100 values and keys
-- of one value for every 100 rows.

-- table: g(id1 TEXT, id2 TEXT, id3 TEXT, id4 INTEGER, id5 INTEGER, id6 INTEGER, v1 INTEGER,
--   v2 INTEGER, v3 DOUBLE)
SELECT printf('id%03d', 1 + pick(i, 1, 100)), printf('id%03d', 1 + pick(i, 2, 100)),
  printf('id%010d', 1 + pick(i, 3, row_total() // 100)), 1 + pick(i, 4, 100), 1 + pick(i, 5, 100),
  1 + pick(i, 6, row_total() // 100), 1 + pick(i, 7, 5), 1 + pick(i, 8, 15),
  pick(i, 9, 100000000) / 1e6
FROM range(row_total()) t(i);
