-- shop
CREATE TABLE t(a, b);
/* old
DELETE FROM t;
*/
INSERT INTO t VALUES(1, 'Café
two'), (2.5, 'x');
.mode quote
put k a \
  1
get k a
SELECT a, hex(b) FROM t;
