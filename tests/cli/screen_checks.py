# SPDX-License-Identifier: Apache-2.0
"""screen_checks.py SDB CHECK: types into the shell, and reads an emulated screen."""
import contextlib
import os
import pathlib
import pty
import select
import subprocess
import sys
import termios
import time
from collections.abc import Callable, Iterator

import pyte
from sdb_server import serve

UP, DOWN, HOME, END, CLEAR = "\033[A", "\033[B", "\033[H", "\033[F", "\f"
NUMBERS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) "


class Terminal:
    def __init__(self, command: list[str], width: int = 80, height: int = 24) -> None:
        self.screen = pyte.Screen(width, height)
        self.stream = pyte.ByteStream(self.screen)
        self.received = b""
        self.pid, self.fd = pty.fork()
        if not self.pid:
            termios.tcsetwinsize(0, (height, width))
            os.execvp(command[0], command)

    def text(self) -> str:
        return "\n".join(line.rstrip() for line in self.screen.display).rstrip()

    def wait(self, condition: Callable[[], bool]) -> None:
        deadline = time.monotonic() + 60
        while not condition():
            assert time.monotonic() < deadline, self.text()
            if select.select([self.fd], [], [], 1)[0]:
                data = os.read(self.fd, 65536)
                self.received += data
                self.stream.feed(data)

    def type(self, keys: str, ending: str) -> None:
        os.write(self.fd, keys.encode())
        self.wait(lambda: self.text().endswith(ending))

    def submit(self, keys: str) -> str:
        """Returns the screen at the next empty prompt."""
        self.received = b""
        os.write(self.fd, keys.encode())
        self.wait(lambda: self.received.endswith(b"\033[?2004hsdb> "))
        return self.text()

    def run(self, command: str) -> str:
        return self.submit(CLEAR + command + "\r")


@contextlib.contextmanager
def shell(database: str = "t.sdb", width: int = 80, height: int = 24) -> Iterator[Terminal]:
    terminal = Terminal([sys.argv[1], database], width, height)
    terminal.type("", "sdb>")
    yield terminal
    os.write(terminal.fd, b"\004")
    with contextlib.suppress(OSError):
        terminal.wait(lambda: False)
    assert os.waitpid(terminal.pid, 0)[1] == 0, terminal.text()


def piped(*arguments: str) -> str:
    return subprocess.check_output([sys.argv[1], *arguments], text=True)


def paste(text: str) -> str:
    return f"\033[200~{text}\033[201~"


def expect(screen: str, *parts: str) -> None:
    for part in parts:
        assert part in screen, f"no {part!r} in\n{screen}"


def editing() -> None:
    with shell(width=30, height=10) as t:
        t.type(CLEAR + "SELECT 6\r* 7 AS a;", "sdb> SELECT 6\n...> * 7 AS a;")
        assert [t.screen.buffer[0][x].fg for x in (0, 5, 12)] == ["default", "green", "magenta"]
        expect(t.run(UP + END + "0"), "SELECT 60\n", "│ 420 │")
        expect(t.run(UP + HOME + "\004+"), "│ 67 │")
        t.type(CLEAR + "SELECT '" + "日" * 12 + "'", "sdb> SELECT '" + "日" * 8 + "\n日日日日'")
        t.wait(lambda: (t.screen.cursor.y, t.screen.cursor.x) == (1, 9))
        t.submit("\003")
        tall = "SELECT 0" + "".join(f"\r+ {i}" for i in range(300))
        t.type(CLEAR + paste(tall + " AS a;"), "...> + 299 AS a;")
        t.type(UP * 300, "...> + 8")
        assert t.text().startswith("sdb> SELECT 0\n")
        expect(t.run(UP + DOWN), "│ 44850 │")  # the draft survives a look at the history
        expect(t.run("\022" + "T 60\005"), "│ 67 │")
    os.environ["NO_COLOR"] = "1"
    with shell() as t:
        t.run("SELECT 1;")
        assert b"m" not in t.received


def key_maps() -> None:
    pathlib.Path("editrc").write_text("bind -v\n")
    os.environ["EDITRC"] = "editrc"
    with shell() as t:
        expect(t.run("SEL\t123\033xa;"), "│ 12 │")
        expect(t.run("SELECT 6\033\r* 7 AS a;" + UP + END + "0\033"), "SELECT 60\n", "│ 420 │")
        expect(t.run(paste("SELECT hex('\t\033[\r') AS a;")), "│ 091B5B0A │")
        t.type(CLEAR + "\033" + paste("SELECT 1;\r"), "SELECT 1;\n...>")
        t.submit("\003")
    pathlib.Path("editrc").write_text("bind -e\n")
    with shell() as t:
        expect(t.run("SEL\t6\r* 7 AS a;" + UP + END + paste("\t+ 1")), "│ 13 │")
    pathlib.Path("editrc").write_text("bind ^I ed-insert\n")
    with shell() as t:
        expect(t.run("SELECT hex('\t') AS a;"), "│ 09 │")


def pasting() -> None:
    with shell() as t:
        t.run("CREATE TABLE t(a);")
        t.type(paste("INSERT INTO t VALUES(1);\r"), "VALUES(1);\n...>")
        t.submit("\003")
        screen = t.run(paste("INSERT\tINTO t VALUES('\t\r\n\003\033]0;x\a');\r.print done\r"))
        expect(screen, "^C^[]0;x^G", "\ndone\n")
        expect(t.run(paste("DELETE FROM t\0 WHERE 0;")), "contains a NUL byte")
    assert piped("t.sdb", "SELECT hex(a) FROM t") == "090A031B5D303B7807\n"


def names() -> None:
    piped("t.sdb", 'CREATE TABLE "Order Lines"("unit price", "group", Amount)',
          "CREATE TABLE orders(id, amber)")
    with shell() as t:
        for keys, line in [
                ("sel\t* fr\t", "select * from"), ("SEL\tgroup_c\t", "SELECT group_concat("),
                ('SELECT * FROM "order \t', 'FROM "Order Lines"'),
                ("SELECT unit\t", '"unit price"'),
                ("SELECT * FROM orders ORD\tBY am\t", "ORDER BY amber"),
                ("SELECT -- it's\rgro\t", '"group"'), ("PRAGMA table_x\t", "table_xinfo"),
                ("SELECT am\t", "amber   Amount\nsdb> SELECT am")]:
            t.type(CLEAR + keys, line)
            t.submit("\003")
        expect(t.run("SELECT * FROM ordres;"), "Did you mean orders?")
        expect(t.run('SELECT o.amuont FROM "Order Lines" o;'), "Did you mean Amount?")
        expect(t.run("INSERT INTO orders(ambre) VALUES(1);"), "Did you mean amber?")
        expect(t.run("selct 1;"), "did you mean 'select'?")
        assert "Did you" not in t.run("SELECT amuont FROM orders;")


def fitting() -> None:
    piped("t.sdb", "CREATE TABLE t(e VECTOR(2), b BLOB, c TEXT) STRICT",
          "INSERT INTO t VALUES('[0.5,2]', x'001b', char(27, 155, 13))")
    wide = ", ".join(f"printf('%.30c', '日') AS c{i}" for i in range(9))
    for width in (12, 41, 80):
        with shell(width=width, height=40) as t:
            t.run(".maxrows 4")
            screen = t.run(NUMBERS % 1001 + f"SELECT i, {wide} FROM n;")
            rows = screen[screen.index("┌"):screen.index("┘")].split("\n")[3:-1]
            assert [row.split("│")[1].strip(" ·") for row in rows] == ["1", "2", "", "1000", "1001"]
            assert all(row.endswith("│") for row in rows), screen
    expect(screen, "1,001 rows (4 shown), 10 columns (5 shown)")
    with shell() as t:
        expect(t.run("SELECT * FROM t;"), "│ [0.5,2] │ X'001b' │ ^[\\x9b^M │", "1 row\n")
        expect(t.run("SELECT e FROM t UNION ALL SELECT x'0000803f';"), "[0.5,2]", "X'0000803f'")
        expect(t.run("SELECT b FROM t WHERE 0;"), "│ b │", "0 rows")
        assert t.run("SELECT printf('%.500c', char(90)) AS a;").count("Z") == 500
        t.run(".once out.txt")
        t.run(NUMBERS % 100 + "SELECT i FROM n;")
        t.run(".mode line")
        expect(t.run("SELECT 1 AS v, 2 AS Größe;"), "\n    v = 1\nGröße = 2")
    assert pathlib.Path("out.txt").read_text().split()[2:] == [str(i + 1) for i in range(100)]


def interrupting() -> None:
    with shell() as t:
        t.run(".mode box")
        os.write(t.fd, (NUMBERS % 30000 + "SELECT i, hex(zeroblob(20)) FROM n;\r").encode())
        t.wait(lambda: "┌".encode() in t.received)
        t.submit("\003")
        assert b"29999" not in t.received
        expect(t.run("SELECT 6 * 7;"), "│ 42 ")


def programs() -> None:
    os.environ.update(VISUAL="sed -i s/6/8/", PAGER="cat >paged", TMPDIR=os.getcwd())
    with shell() as t:
        t.run("SELECT 6\r* 7 AS a;")
        t.type(".edit\r", "sdb> SELECT 8\n...> * 7 AS a;")
        expect(t.run(""), "│ 56 │")
        assert not list(pathlib.Path().glob("sdb-*"))
        t.run(".pager on")
        t.run("SELECT 1 AS a;")
        expect(pathlib.Path("paged").read_text("utf-8"), "│ 1 │\n└───┘\n1 row\n")
        t.run(".mode list")
        t.run(NUMBERS % 100 + "SELECT char(27) AS a FROM n;")
        assert pathlib.Path("paged").read_text() == "a\n" + "^[\n" * 100
        t.run(".pager 'head -n 2'")
        expect(t.run(NUMBERS % 10**15 + "SELECT i FROM n;"), "\ni\n1\nsdb>")
        t.run(".pager true")  # it is gone before the only write
        assert "failed" not in t.run(NUMBERS % 10**5 + "SELECT i FROM n WHERE i = 1;")
        t.run(".pager false")
        expect(t.run("SELECT 1;"), "the pager 'false' failed")


def remote() -> None:
    piped("test.sdb", "PRAGMA dialect = standard", "CREATE TABLE orders(amount INT)")
    with serve(sys.argv[1], "--no-auth") as server, shell(f"http://{server.address}") as t:
        expect(t.run("SELECT amo\tFROM ord\t;"), "│ amount │")
        expect(t.run("SELECT amuont FROM orders;"), "Did you mean amount?")
        t.run(".parameter set :a 7")
        expect(t.run("SELECT ['];'] AS a; SELECT [:a] AS b;"), '│ ["];"] │', "│ [7] │")


if __name__ == "__main__":
    os.environ.pop("NO_COLOR", None)
    globals()[sys.argv[2]]()
