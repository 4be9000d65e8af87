# SPDX-License-Identifier: Apache-2.0
import pathlib
import re

from support import DatabaseTest, has


class ReadmeTest(DatabaseTest):
    def test_examples_print_their_output(self):
        text = (pathlib.Path(__file__).parent.parent / "README.md").read_text("utf-8")
        blocks = re.findall(r"```python(.*?)\n(.*?)```\n\n```output\n(.*?)```", text, re.S)
        self.assertEqual(len(blocks), text.count("```python"))
        _, programs, outputs = zip(*(block for block in blocks if has(*block[0].split())))
        self.assertEqual(self.python("".join(programs)), "".join(outputs))
