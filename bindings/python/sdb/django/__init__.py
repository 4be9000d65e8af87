# SPDX-License-Identifier: Apache-2.0
"""The database backend for Django: set ENGINE to "sdb.django"."""
