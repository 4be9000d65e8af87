# SPDX-License-Identifier: Apache-2.0
"""The options that no longer exist."""

# For each one, the values that ask for what the package always does.
_HARMLESS: dict[str, tuple[object, ...]] = {
    "compatibility": (None, "0.4"),
    "snapshot_reads": (True,),
}


def check(name: str, value: object) -> None:
    """Refuse a value that selects a removed behavior."""
    if value not in _HARMLESS[name]:
        raise ValueError(f"the option {name} has been removed; see \"Upgrading from 0.6.0\" in the "
                         "changelog (CHANGELOG.md)")
