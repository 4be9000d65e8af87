# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""With "sdb.django" in INSTALLED_APPS, inspectdb knows vector columns."""

from django.apps import AppConfig


class Config(AppConfig):
    name = "sdb.django"
    label = "sdb"
