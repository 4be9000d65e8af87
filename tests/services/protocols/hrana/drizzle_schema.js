// SPDX-License-Identifier: Apache-2.0
// Version 2 alters a default, a type and a foreign key. Version 3 alters more, and adds a column.
const {blob, integer, real, sqliteTable, text} = require("drizzle-orm/sqlite-core");

const version = Number(process.env.SCHEMA_VERSION);

const users = sqliteTable("users", {
  id: integer().primaryKey({autoIncrement: true}),
  name: text().notNull().unique(),
  balance: integer().notNull().default(version * 100),
  active: integer({mode: "boolean"}),
  score: [text, integer, real][version - 1](),
  photo: blob({mode: "buffer"}),
  ...(version >= 3 && {city: text().default("Oslo")}),
});

const posts = sqliteTable("posts", {
  id: integer().primaryKey(),
  author: integer().references(() => users.id, version >= 2 ? {onDelete: "cascade"} : {}),
  tags: version >= 3 ? text({mode: "json"}).default([]) : text({mode: "json"}),
});

module.exports = {users, posts};
