# SPDX-License-Identifier: Apache-2.0
"""The database backend for Django (set ENGINE to "sdb.django"), and the classes for search."""

import django

if django.VERSION < (4, 2):
    raise RuntimeError(f"sdb.django needs Django 4.2 or later, not {django.get_version()}")

from .fields import BitField, HalfVectorField, Int8VectorField, VectorField
from .functions import (
    CosineDistance, HammingDistance, JaccardDistance, L1Distance, L2Distance, Match,
    MaxInnerProduct, Rank,
)
from .indexes import FullTextIndex, VectorIndex

__all__ = [
    "BitField", "CosineDistance", "FullTextIndex", "HalfVectorField", "HammingDistance",
    "Int8VectorField", "JaccardDistance", "L1Distance", "L2Distance", "Match", "MaxInnerProduct",
    "Rank", "VectorField", "VectorIndex",
]
