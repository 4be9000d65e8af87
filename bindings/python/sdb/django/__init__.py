# SPDX-License-Identifier: Apache-2.0
"""The database backend for Django: set ENGINE to "sdb.django"."""

import django

if django.VERSION < (4, 2):
    raise RuntimeError(f"sdb.django needs Django 4.2 or later, not {django.get_version()}")
