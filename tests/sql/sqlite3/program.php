<?php
/* SPDX-License-Identifier: Apache-2.0 */
/* program.php: a program written for SQLite, in PHP. Prints what tests/sql/sqlite3/programs.sh wants. */
$db = new SQLite3($argv[1]);
$db->exec("CREATE TABLE picture(id INTEGER PRIMARY KEY, name TEXT, data BLOB)");
$insert = $db->prepare("INSERT INTO picture(name, data) VALUES(:name, :data)");
foreach (["sun", "moon", "étoile"] as $name) {
    $insert->bindValue(":name", $name);
    $insert->bindValue(":data", "\0$name", SQLITE3_BLOB);
    $insert->execute();
}
$db->createFunction("twice", fn($text) => $text . $text);
$db->createCollation("length", fn($a, $b) => strlen($a) - strlen($b));
$rows = $db->query("SELECT twice(name) AS n, length(data) AS l FROM picture ORDER BY name COLLATE length");
while ($row = $rows->fetchArray(SQLITE3_ASSOC)) echo "row: $row[n] $row[l]\n";
$db->close();

$pdo = new PDO("sqlite:" . $argv[1]);
$pdo->beginTransaction();
$pdo->exec("UPDATE picture SET name = 'none'");
$pdo->rollBack();
$query = $pdo->query("SELECT name AS n FROM picture ORDER BY id");
$meta = $query->getColumnMeta(0);
echo "column: $meta[name] of $meta[table]\n";
echo "names: ", implode(" ", $query->fetchAll(PDO::FETCH_COLUMN)), "\n";
try {
    $pdo->exec("SELECT * FROM nowhere");
} catch (PDOException $error) {
    echo "error: ", $error->getMessage(), "\n";
}
