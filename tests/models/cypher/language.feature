# SPDX-License-Identifier: Apache-2.0
Feature: the language, in the format of the openCypher TCK

  Background:
    Given an empty graph
    And having executed:
      """
      CREATE (ann:Person {name: 'Ann', age: 30}), (bob:Person {name: 'Bob', age: 25}),
             (cy:Person:Admin {name: 'Cy'}), (ann)-[:KNOWS {w: 1}]->(bob)-[:KNOWS {w: 1}]->(cy),
             (ann)-[:KNOWS {w: 9}]->(cy);
      CREATE INDEX FOR (p:Person) ON (p.name)
      """

  Scenario Outline: an expression
    When executing query:
      """
      RETURN <expression> AS v
      """
    Then the result should be, in order:
      | v       |
      | <value> |

    Examples:
      | expression                                            | value                          |
      | [7 / 2, -7 % 2, 7 / 2.0, -3 ^ 2, 2 ^ 3 ^ 2]           | [3, -1, 3.5, 9.0, 64.0]        |
      | [-9223372036854775808 % -1, 0x1F, 0o17, .5e1]         | [0, 31, 15, 5.0]               |
      | [null AND false, null OR false, true XOR true]        | [false, null, false]           |
      | [1 = 1.0, [1, null] = [2, null], 1 < 'a', 1 < 2 < 2]  | [true, false, null, false]     |
      | 9007199254740993 = 9007199254740992.0                 | false                          |
      | [0.0 / 0.0 = 0.0 / 0.0, 0.0 / 0.0 >= 1]               | [false, false]                 |
      | [[1, 0] > [1], [1, 2] >= [1, null]]                   | [true, null]                   |
      | [2 IN [1, null], null IN [], [1] IN [[1.0]]]          | [null, false, true]            |
      | [[1, 2, 3][-2..], [1, 2][5], [1] + 2, 'a' + 1.5]      | [[2, 3], null, [1, 2], 'a1.5'] |
      | {b: 1, a: 2, b: 3}                                    | {a: 2, b: 3}                   |
      | [x IN range(9, 1, -4) WHERE x > 1 \| x * 2]           | [18, 10]                       |
      | single(x IN [1, null] WHERE x = 1)                    | null                           |
      | reduce(s = '', w IN split('a,b,', ',') \| w + s)      | 'ba'                           |
      | CASE null WHEN null THEN 1 ELSE 2 END                 | 2                              |
      | [size('día'), reverse('día'), right('día', 2)]        | [3, 'aíd', 'ía']               |
      | [replace('aba', 'a', ''), substring('abc', 9)]        | ['b', '']                      |
      | ['\u00e9\uD83D\uDE00' = 'é😀', 1 CONTAINS 1]          | [true, null]                   |
      | [toInteger('2.9'), toFloat('x'), toString(1e21)]      | [2, null, '1.0e21']            |
      | [round(-2.5), round(1.25, 1), sign(-0.5), abs(-2)]    | [-2.0, 1.3, -1, 2]             |
      | [coalesce(null, 1), nullIf(1, 1), isEmpty({})]        | [1, null, true]                |
      | COUNT { (:Person)-->(:Admin) }                        | 2                              |
      | COLLECT { MATCH (p) RETURN p.age ORDER BY p.age }     | [25, 30, null]                 |
      | [(a {age: 25})-->(b) \| a{.name, b}]                  | [{name: 'Bob', b: (:Admin:Person {name: 'Cy'})}] |

  Scenario Outline: a query
    When executing query:
      """
      <query> AS v
      """
    Then the result should be, in order:
      | v       |
      | <value> |
    And no side effects

    Examples:
      | query | value |
      | UNWIND [null, 1, 'a', [], 0.0 / 0.0, true, {}] AS x WITH x ORDER BY x RETURN collect([x]) | [[{}], [[]], ['a'], [true], [1], [NaN], [null]] |
      | UNWIND [[[1], 2], [[1, 2]], 1, 1.0, true] AS x RETURN count(DISTINCT x) | 4 |
      | MATCH (p) RETURN [count(p.age), sum(p.age), avg(p.age), min(p.name), stDevP(p.age)] | [2, 55, 27.5, 'Ann', 2.5] |
      | MATCH (p) RETURN [percentileDisc(p.age, 0.5), percentileCont(p.age, 0.5)] | [25, 27.5] |
      | MATCH (p)-->() WITH p, count(*) AS n ORDER BY count(*) DESC LIMIT 1 RETURN p.name + n | 'Ann2' |
      | MATCH (p) OPTIONAL MATCH (p)-->(q:Admin) WITH p WHERE q IS NULL RETURN p.name | 'Cy' |
      | MATCH (p:Person) WHERE p.name STARTS WITH 'B' AND (p)<--() RETURN p.age | 25 |
      | MATCH (p:Admin\|Nobody WHERE NOT EXISTS { (p)-->() }) RETURN p.name | 'Cy' |
      | MATCH (p {age: 30}) CALL { WITH p MATCH (p)-[r]->() RETURN max(r.w) AS w } RETURN w | 9 |
      | RETURN 1 AS v UNION RETURN 1.0 | 1 |
      | MATCH p = shortestPath(({age: 30})-[*]->(:Admin)) WHERE all(r IN relationships(p) WHERE r.w < 5) RETURN length(p) | 2 |
      | MATCH (a {age: 25}), (b:Admin) RETURN shortestPath((b)-[*]-(a)) | <(:Admin:Person {name: 'Cy'})<-[:KNOWS {w: 1}]-(:Person {name: 'Bob', age: 25})> |

  Scenario: a clause sees none of its own changes, and all of the clause before it
    When executing query:
      """
      UNWIND range(1, 100) AS i MATCH (:Person) CREATE (:Person)
      WITH count(*) AS created MATCH (p:Person) RETURN created, count(p) AS total
      """
    Then the result should be, in order:
      | created | total |
      | 300     | 303   |
    And the side effects should be:
      | +nodes | 300 |

  Scenario: MERGE sees what earlier rows created, and LIMIT 0 keeps the changes
    And parameters are:
      | names | ['Ann', 'Di', 'Di'] |
    When executing query:
      """
      UNWIND $names AS name
      MERGE (p:Person {name: name}) ON CREATE SET p:New ON MATCH SET p += {age: null, seen: true}
      RETURN p LIMIT 0
      """
    Then the result should be empty
    And the side effects should be:
      | +nodes      | 1 |
      | +labels     | 1 |
      | +properties | 3 |
      | -properties | 1 |

  Scenario: a node may be deleted before its relationships
    When executing query:
      """
      MATCH (p:Admin)-[r]-(q) DELETE p WITH collect(r) AS rs
      FOREACH (r IN rs | DELETE r) RETURN type(rs[0]) AS type
      """
    Then the result should be, in order:
      | type    |
      | 'KNOWS' |
    And the side effects should be:
      | -nodes         | 1 |
      | -relationships | 2 |
      | -labels        | 1 |
      | -properties    | 3 |

  Scenario Outline: an error
    When executing query:
      """
      <query>
      """
    Then a <type> should be raised at <phase>: <detail>

    Examples:
      | query                                  | type            | phase        | detail                         |
      | RETURN 'a                              | SyntaxError     | compile time | UnexpectedSyntax               |
      | RETURN 9223372036854775808             | SyntaxError     | compile time | IntegerOverflow                |
      | RETURN 4 – 1                           | SyntaxError     | compile time | InvalidUnicodeCharacter        |
      | RETURN nothing(1)                      | SyntaxError     | compile time | UnknownFunction                |
      | MATCH (p)                              | SyntaxError     | compile time | InvalidClauseComposition       |
      | MATCH (p) RETURN p.age + count(*)      | SyntaxError     | compile time | AmbiguousAggregationExpression |
      | MATCH (p) RETURN DISTINCT 1 ORDER BY p | SyntaxError     | compile time | UndefinedVariable              |
      | MATCH (p) MATCH ()-[p]-() RETURN p     | SyntaxError     | compile time | VariableTypeConflict           |
      | CREATE ()-[:R]-()                      | SyntaxError     | compile time | RequiresDirectedRelationship   |
      | RETURN 9223372036854775807 + 1         | ArithmeticError | runtime      | IntegerOverflow                |
      | MATCH (p) SET p.m = {}                 | TypeError       | runtime      | InvalidPropertyType            |
      | MATCH (p) RETURN toUpper(p.age)        | TypeError       | runtime      | InvalidArgumentValue           |
      | MERGE (:Person {name: null})           | SemanticError   | runtime      | MergeReadOwnWrites             |
      | MATCH ()-[r]->() DELETE r RETURN r.w   | EntityNotFound  | runtime      | DeletedEntityAccess            |
