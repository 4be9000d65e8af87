# SPDX-License-Identifier: Apache-2.0
"""check_metadata.py FOLDER [GLIBC]: compares an installed package's metadata with its files.

FOLDER contains `sdb.libs`. GLIBC is the newest version that the package may need.
"""
import email
import json
import platform
import re
import subprocess
import sys
from pathlib import Path

LGPL_LIBRARIES = ("libgnutls", "libgmp", "libidn2", "libkeyutils", "libnettle", "libunistring")


def needed_glibc(folder: Path) -> int:
    """Returns the minor version."""
    patterns = ("sdb.libs/*", "sdb.node", "sdb/*.so", "sdb/bin/**/sdb*")
    files = [path for pattern in patterns for path in folder.glob(pattern) if path.is_file()]
    versions = subprocess.check_output(["readelf", "-V", *files], text=True)
    return max(map(int, re.findall(r"Name: GLIBC_2\.(\d+)", versions)))


def check_licenses(folder: Path, licenses: Path, expression: str) -> None:
    rows = [line.split("\t") for line in (licenses / "INDEX").read_text().splitlines()[1:]]
    bundled = {path.name.removeprefix("sdb-") for path in folder.glob("sdb.libs/*")}
    assert bundled and bundled <= {row[0] for row in rows}, bundled
    terms = {"Apache-2.0"}
    for name, text, _, spdx in rows:
        assert (licenses / text).stat().st_size, name
        assert "LGPL" in spdx or not name.startswith(LGPL_LIBRARIES), name
        terms.update(spdx.split(" AND "))
    assert sorted(expression.split(" AND ")) == sorted(terms), expression


def check_wheel(folder: Path, glibc: int) -> None:
    [info] = folder.glob("sdb-*.dist-info")
    tag = email.message_from_bytes((info / "WHEEL").read_bytes())["Tag"]
    assert tag == f"cp311-abi3-manylinux_2_{glibc}_{platform.machine()}", tag
    metadata = email.message_from_bytes((info / "METADATA").read_bytes())
    assert set(metadata.get_all("License-File", [])) == {p.name for p in info.glob("licenses/*")}
    check_licenses(folder, info / "licenses", metadata["License-Expression"])


def check_tarball(folder: Path, glibc: int) -> None:
    manifest = json.loads((folder / "package.json").read_bytes())
    cpu = subprocess.check_output(["node", "-p", "process.arch"], text=True).strip()
    assert [manifest[key] for key in ("os", "cpu", "libc")] == [["linux"], [cpu], ["glibc"]]
    assert manifest["engines"]["glibc"] == f">=2.{glibc}", manifest
    check_licenses(folder, folder / "licenses", manifest["license"])


def main(folder: Path, limit: str | None = None) -> None:
    glibc = needed_glibc(folder)
    if not limit and platform.libc_ver()[1] == "2.36":
        limit = "2.34"  # a build on Debian 12 must load on RHEL 9
    assert not limit or glibc <= int(limit.removeprefix("2.")), f"it needs glibc 2.{glibc}"
    (check_tarball if (folder / "package.json").exists() else check_wheel)(folder, glibc)


main(Path(sys.argv[1]), *sys.argv[2:])
