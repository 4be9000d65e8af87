# SPDX-License-Identifier: Apache-2.0
import pathlib
import re

from support import DatabaseTest, has


class ReadmeTest(DatabaseTest):
    def test_examples_print_their_output(self):
        top = pathlib.Path(__file__).parent.parent
        for page in top / "README.md", *top.glob("docs/*.md"):
            with self.subTest(page.name):
                self.check_page(page.read_text("utf-8"))

    def check_page(self, text):
        blocks = re.findall(r"```python(.*?)\n(.*?)```\n\n```output\n(.*?)```", text, re.S)
        self.assertEqual(len(blocks), text.count("```python"))
        blocks = [block for block in blocks if has(*block[0].split())]
        self.assertEqual(self.python("".join(program for _, program, _ in blocks)),
                         "".join(output for _, _, output in blocks))
