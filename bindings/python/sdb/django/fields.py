# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""Model fields for vector columns."""

import json
import math
from typing import Any

from django import forms
from django.core.exceptions import ValidationError
from django.db import models
from django.db.models.query_utils import DeferredAttribute

from .. import _vector_columns as columns


def public_path(path: str) -> str:
    """Return the name by which a migration imports a class of this package, or any other class."""
    return f"sdb.django.{path.rpartition('.')[2]}" if path.startswith("sdb.django.") else path


class _ListAttribute(DeferredAttribute):
    """Django compares a field's value with None and [], which a NumPy array cannot answer."""

    def __set__(self, instance: Any, value: Any) -> None:
        instance.__dict__[self.field.attname] = columns.as_list(value)


class VectorField(models.Field):
    """A list of 32-bit floats."""

    description = "Vector"
    descriptor_class = _ListAttribute
    empty_strings_allowed = False
    format = "float32"
    size_argument = "dimensions"

    def __init__(self, *arguments: Any, dimensions: int | None = None, **keywords: Any) -> None:
        self.dimensions = columns.check_dimensions(dimensions)
        super().__init__(*arguments, **keywords)

    def deconstruct(self) -> Any:
        name, path, arguments, keywords = super().deconstruct()
        if self.dimensions is not None:
            keywords[self.size_argument] = self.dimensions
        return name, public_path(path), arguments, keywords

    def db_type(self, connection: Any) -> str:
        return columns.declare(self.format, self.dimensions)

    def from_db_value(self, value: Any, expression: Any, connection: Any) -> Any:
        return columns.decode(value, self.format)

    def get_prep_value(self, value: Any) -> Any:
        return columns.encode(super().get_prep_value(value), self.format)

    def to_python(self, value: Any) -> Any:
        try:
            return columns.decode(columns.encode(value, self.format), self.format)
        except ValueError as error:
            raise ValidationError(str(error), code="invalid") from None

    def validate(self, value: Any, instance: Any) -> None:
        super().validate(value, instance)
        if value is None:
            return
        if self.dimensions not in (None, len(value)):
            raise ValidationError(f"expected {self.dimensions} dimensions, got {len(value)}",
                                  code="invalid")
        if isinstance(value, list) and not all(map(math.isfinite, value)):
            raise ValidationError("a vector cannot have NaN or infinity", code="invalid")

    def value_to_string(self, instance: Any) -> str:
        value = self.to_python(self.value_from_object(instance))
        return value if isinstance(value, str) else json.dumps(value)

    def formfield(self, **keywords: Any) -> Any:
        return super().formfield(**{"form_class": forms.JSONField, **keywords})


class HalfVectorField(VectorField):
    """A list of 16-bit floats."""

    format = "float16"


class Int8VectorField(VectorField):
    """A list of integers from -128 to 127."""

    format = "int8"


class BitField(VectorField):
    """A string of bits, such as "0110"."""

    format = "bit"
    size_argument = "length"

    def __init__(self, *arguments: Any, length: int | None = None, **keywords: Any) -> None:
        super().__init__(*arguments, dimensions=length, **keywords)

    def formfield(self, **keywords: Any) -> Any:
        return super().formfield(**{"form_class": forms.CharField, "empty_value": None, **keywords})
