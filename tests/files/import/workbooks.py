# SPDX-License-Identifier: Apache-2.0
"""workbooks.py: writes the workbooks of xlsx.sh into the current folder."""
import datetime as dt
import zipfile

import xlsxwriter


def write_report(name, **options):
    with xlsxwriter.Workbook(name, options) as book:
        hidden, sheet = book.add_worksheet("lookup"), book.add_worksheet("Sales & more")
        hidden.write_column("A1", ["code", "x"])
        sheet.activate()
        hidden.hide()
        formats = [book.add_format({"num_format": code}) for code in
                   (14, "dd.mm.yyyy hh:mm", "[h]:mm", '[Red]0.00" days"', "@", 0, 0)]
        sheet.merge_range("B1:E1", "Sales\nin 2024")
        sheet.write_row("B3", ["day", "seen", "took", "amount", "zip", "paid", "note"])
        rows = [(dt.date(2024, 2, 29), dt.datetime(2024, 1, 5, 23, 59, 59), 1.5, 1.234, "123",
                 True, 'a "b"\n_x0041_\x01'),
                (dt.date(1999, 12, 31), dt.datetime(2024, 1, 6), None, 3, "7", False, "'=1")]
        for number, row in enumerate(rows):
            for column, value in enumerate(row):
                sheet.write(3 + number, 1 + column, value, formats[column])
        sheet.write("B7", "Total")
        sheet.write_blank("Z900", None, formats[0])


def write_rows(name, rows, prolog=""):
    """A workbook in the style of other writers: with prefixes, and without positions."""
    with zipfile.ZipFile("report.xlsx") as source, \
            zipfile.ZipFile(name, "w", zipfile.ZIP_DEFLATED) as target:
        for part in source.namelist():
            sheet = (f'{prolog}<x:worksheet xmlns:x="x"><x:sheetData>'
                     + "".join(f"<x:row>{row}</x:row>" for row in rows)
                     + "</x:sheetData></x:worksheet>")
            target.writestr(part, sheet if part.endswith("sheet2.xml") else source.read(part))


write_report("report.xlsx")
write_report("mac.xlsx", date_1904=True)
write_report("inline.xlsx", constant_memory=True)
HEADER = '<c t="inlineStr"><is><r><t>a</t></r><r><t>b</t></r><rPh><t>no</t></rPh></is></c>'
write_rows("formulas.xlsx", [
    HEADER + '<c t="str"><v>c</v></c>',
    '<c><f>1+0.1</f><v>1.1000000000000001</v></c><c t="e"><v>#N/A</v></c>',
    '<c><f>1</f></c><c><v>9007199254740993</v></c>'])
write_rows("string.xlsx", ['<c t="s"><v>999</v></c>'])
write_rows("order.xlsx", ['<c r="B1"><v>1</v></c><c r="A1"><v>1</v></c>'])
write_rows("doctype.xlsx", [HEADER], '<!DOCTYPE a [<!ENTITY b "c">]>')
write_rows("long.xlsx", [f'<c t="str"><v>{"x" * 3000000}</v></c>'])
