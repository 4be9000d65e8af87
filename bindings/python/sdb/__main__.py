# SPDX-License-Identifier: Apache-2.0
"""`python -m sdb` runs the sdb command."""

from ._program import main

if __name__ == "__main__":
    main()
