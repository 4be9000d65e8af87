# SPDX-License-Identifier: Apache-2.0
"""A removed option is refused, unless its value asks for what the package always does."""

import importlib
import os
import unittest

import sdb
import sdb.asyncio
from support import DatabaseTest, needs

REFUSAL = "has been removed.*changelog"


class RemovedOptionsTest(DatabaseTest, unittest.IsolatedAsyncioTestCase):
    async def test_old_behavior_is_refused_before_the_file_is_created(self) -> None:
        path = self.path + "2"
        for value in "0.3", "0.4.0", "0.5.0", "ordered_reads", 0.4:
            for connect in sdb.connect, sdb.Connection:
                self.assertRaisesRegex(ValueError, REFUSAL, connect, path, compatibility=value)
        for options in {"compatibility": "0.3"}, {"snapshot_reads": False}:
            with self.assertRaisesRegex(ValueError, REFUSAL):
                await sdb.asyncio.connect(path, **options)
        self.assertFalse(os.path.exists(path))

    async def test_value_that_is_now_the_only_one_is_accepted(self) -> None:
        for value in None, "0.4":
            self.assertEqual(self.connect(compatibility=value).execute("SELECT 1").fetchone(), (1,))
        async with sdb.asyncio.connect(self.path, snapshot_reads=True) as db:
            self.assertEqual(await (await db.execute("SELECT 1")).fetchone(), (1,))

    @needs("sqlalchemy")
    def test_sqlalchemy_url(self) -> None:
        import sqlalchemy

        importlib.import_module("sdb.sqlalchemy")  # without an installed entry point
        engine = sqlalchemy.create_engine(f"sdb:///{self.path}?compatibility=0.3")
        self.addCleanup(engine.dispose)
        self.assertRaisesRegex(ValueError, REFUSAL, engine.connect)

    @needs("django")
    def test_django_options(self) -> None:
        self.assertRegex(self.python("""
            from django.conf import settings
            from django.db import connection
            settings.configure(DATABASES={"default": {
                "ENGINE": "sdb.django", "NAME": "site.sdb", "OPTIONS": {"compatibility": "0.3"}}})
            import django
            django.setup()
            try:
                connection.cursor()
            except ValueError as error:
                print(error)"""), REFUSAL)
