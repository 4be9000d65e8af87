-- SPDX-License-Identifier: Apache-2.0
-- The first use of feature bit 17. It comes after the backup, so the archived log gets version 3.
CREATE INDEX typed_month_end ON typed(date(day, 'end of month'));
