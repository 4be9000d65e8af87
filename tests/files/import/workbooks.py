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
write_rows("iso.xlsx", [HEADER] + [f'<c t="d"><v>{text}</v></c>' for text in (
    "2024-02-29T23:59:59.99999979045242400", "12:29:59.9999999999968050", "PT36H0M1.500S",
    "-P1DT2M", "P1M")])
for stem, text in ("stray", " "), ("wide", "x"):
    write_rows(f"{stem}.xlsx", [HEADER, f'<c><v>1</v></c><c r="XFD2" t="str"><v>{text}</v></c>'])


def write_edited(name: str, old: str = "", new: str = "", slash: str = "/", omit: str = "") -> None:
    """A copy of inline.xlsx, with one replacement in its XML."""
    with zipfile.ZipFile("inline.xlsx") as source, zipfile.ZipFile(name, "w") as target:
        parts = {part: source.read(part).decode() for part in source.namelist() if part != omit}
        assert any(old in xml for xml in parts.values())
        for part, xml in parts.items():
            target.writestr(part.replace("/", slash), xml.replace(old, new))


PLAIN = '<xf numFmtId="0" fontId="0" fillId="0" borderId="0" xfId="0"/>'
write_edited("alternate.xlsx", PLAIN, f'<m:AlternateContent><m:Choice Requires="e">{PLAIN}'
             f"</m:Choice><m:Fallback>{PLAIN}</m:Fallback></m:AlternateContent>")
write_edited("dots.xlsx", 'Target="worksheets', 'Target="./../xl/worksheets')
write_edited("backslash.xlsx", slash="\\")
write_edited("unused.xlsx", '/theme" Target="', '/sharedStrings" Target="missing')
write_edited("unstyled.xlsx", omit="xl/styles.xml")
with xlsxwriter.Workbook("negative.xlsx", {"date_1904": True}) as negative:
    cells = negative.add_worksheet()
    cells.write_row("A1", ["took", "day"])
    cells.write("A2", -0.25, negative.add_format({"num_format": "[h]:mm"}))
    cells.write("B2", -400.25, negative.add_format({"num_format": 22}))
with xlsxwriter.Workbook("repeated.xlsx") as repeated:
    repeated.add_worksheet().write_column("A1", ["note"] + ["x" * 32000] * 2200)
