# SPDX-License-Identifier: Apache-2.0
"""The TPC-DS suite of analytics.py: its queries as the user supplies them, on generated rows.

The folder has schema/TABLE.sql and queries/NN.sql, as extension/tpcds/dsdgen has in DuckDB's source.
A column is filled by a rule for its name. Keys join and most filters match, but the rows are not
those of dsdgen, so the times are not TPC-DS results. 2,880,000 rows correspond to scale 1.
"""
import re
import zlib
from pathlib import Path

FIRST_DAY, SALES_DAY, SALES_DAYS = 2415022, 2450816, 1827  # Julian days of 1900 and 1998
DAY = "(DATE '1900-01-02' + i::INTEGER)"
SIZES = {
    "store_sales": "row_total()", "catalog_sales": "row_total() // 2",
    "web_sales": "row_total() // 4", "store_returns": "row_total() // 10",
    "catalog_returns": "row_total() // 20", "web_returns": "row_total() // 40",
    "customer": "row_total() // 29", "customer_address": "row_total() // 58",
    "item": "row_total() // 160", "inventory": "row_total() // 320 * 5 * 261",
    "customer_demographics": "1920800", "household_demographics": "7200", "date_dim": "73049",
    "time_dim": "86400", "catalog_page": "11718", "promotion": "300", "web_page": "60",
    "reason": "35", "web_site": "30", "income_band": "20", "ship_mode": "20", "store": "12",
    "call_center": "6", "warehouse": "5"}
KEY_TABLES = {
    "cdemo": "customer_demographics", "hdemo": "household_demographics",
    "addr": "customer_address", "time": "time_dim", "promo": "promotion"}
WORDS = {
    "ca_state": "AR,CA,CO,CT,GA,IA,IL,IN,KY,LA,MN,MS,ND,NJ,NM,OH,OK,OR,TN,TX,VA,WA,WI",
    "ca_county": "Dona Ana County,Rush County,Toole County,Williamson County,A,B,C,D,E,F,G,H",
    "ca_city": "Edgewood,Fairview,Midway,A,B,C,D,E,F,G,H,I,J,K,L,M,N,O,P,Q",
    "ca_gmt_offset": "-5,-6,-7,-8", "gmt_offset": "-5", "state": "TN", "city": "Fairview,Midway",
    "county": "Williamson County", "country": "United States",
    "birth_country": "UNITED STATES,CHILE,GHANA,JAPAN,NORWAY", "store_name": "ese,able,ought,anti",
    "company_name": "pri,able,ought", "carrier": "BARIAN,DHL,UPS,FEDEX,USPS",
    "category": "Books,Children,Electronics,Home,Jewelry,Men,Music,Shoes,Sports,Women",
    "class": "accessories,classical,computers,dresses,football,fragrances,maternity,pants,personal,"
             "portable,reference,self-help,shirts,stereo",
    "color": "blanched,brown,burnished,cyan,forest,khaki,medium,orange,peach,powder,purple,slate",
    "size": "N/A,extra large,large,medium,petite,small", "units": "Box,Bunch,Dozen,Each,Ounce,Oz",
    "gender": "F,M", "marital_status": "D,M,S,U,W", "credit_rating": "Good,Low Risk,Unknown",
    "education_status": "2 yr Degree,4 yr Degree,Advanced Degree,College,Primary,Secondary,Unknown",
    "buy_potential": ">10000,Unknown,0-500,501-1000,1001-5000,5001-10000"}
RANGES = {
    "quantity": (1, 100), "return_quantity": (1, 50), "quantity_on_hand": (0, 1000),
    "birth_day": (1, 28), "birth_month": (1, 12), "birth_year": (1924, 1992),
    "dep_count": (0, 9), "dep_employed_count": (0, 6), "dep_college_count": (0, 6),
    "vehicle_count": (-1, 4), "purchase_estimate": (1, 20), "market_id": (7, 10),
    "number_employees": (200, 300), "char_count": (4000, 6000), "manager_id": (1, 100),
    "category_id": (1, 10), "class_id": (1, 16), "current_price": (0, 100),
    "wholesale_cost": (1, 100), "list_price": (1, 200), "sales_price": (0, 200),
    "net_profit": (-5000, 4000), "return_amt": (0, 12000), "return_amount": (0, 12000)}
FORMULAS = {
    "d_date_sk": f"{FIRST_DAY} + i", "d_date": DAY, "d_year": f"year({DAY})",
    "d_month_seq": f"(year({DAY}) - 1900) * 12 + month({DAY}) - 1", "d_week_seq": "1 + i // 7",
    "d_dow": f"dayofweek({DAY})", "d_moy": f"month({DAY})", "d_dom": f"day({DAY})",
    "d_qoy": f"quarter({DAY})", "d_day_name": f"dayname({DAY})",
    "d_quarter_name": f"year({DAY}) || 'Q' || quarter({DAY})",
    "t_time": "i", "t_hour": "i // 3600", "t_minute": "i // 60 % 60",
    "t_meal_time": "CASE i // 10800 WHEN 2 THEN 'breakfast' WHEN 6 THEN 'dinner' END",
    "ib_lower_bound": "i * 10000 + 1", "ib_upper_bound": "(i + 1) * 10000",
    "r_reason_desc": "'reason ' || i", "i_item_id": "'I' || i // 2",
    "i_brand_id": "pick(i, 1, 700)", "i_brand": "word(pick(i, 1, 700)) || ' #1'",
    "i_manufact_id": "pick(i, 2, 1000)", "i_manufact": "word(pick(i, 2, 1000))",
    "inv_date_sk": f"{SALES_DAY} + i // (row_total() // 320 * 5) * 7",
    "inv_item_sk": "1 + i % (row_total() // 320) * 2",
    "inv_warehouse_sk": "1 + i // (row_total() // 320) % 5",
    "ca_zip": "(85000 + pick(i, 3, 4000))::TEXT", "s_zip": "(85000 + i)::TEXT"}


def random_below(limit: str | int, seed: str, row: str = "i") -> str:
    return f"pick(hash({row}, {zlib.crc32(seed.encode())}) >> 8, 0, {limit})"


def foreign_key(table: str, name: str) -> str:
    """Ten sales share an order, and each tenth is returned. A third of the orders recur."""
    channel, is_return = table.split("_")[0], table.endswith("returns")
    sale = "(i * 10)" if is_return else "i"
    order = f"({sale} // 10)" if table.endswith(("sales", "returns")) else "i"
    if name.endswith("number"):
        return order
    if name.endswith("date_sk"):
        delay = "0" if name.startswith("sold") else random_below(120, name)
        orders = f"({SIZES.get(channel + '_sales', SIZES[table])} // 10)"
        return f"{SALES_DAY} + {order} * {SALES_DAYS} // {orders} % {SALES_DAYS} + {delay}"
    target = next(KEY_TABLES.get(key, key) for key in [*KEY_TABLES, *SIZES]
                  if name.endswith(f"{key}_sk"))
    row = sale if target in ("item", "warehouse", "promotion") else order
    seed = f"ship {target}" if name.startswith("ship_") else target
    return f"1 + {random_below(SIZES[target], seed, f'{row}, if({order} % 3, {len(channel)}, 0)')}"


def column_value(table: str, column: str, kind: str, is_first: bool) -> str:
    name = column.split("_", 1)[1]
    is_dimension = not table.endswith(("sales", "returns"))
    if column in FORMULAS:
        return FORMULAS[column]
    if is_first and is_dimension:
        return "1 + i"
    if name.endswith("_sk") or name in ("ticket_number", "order_number"):
        return foreign_key(table, name)
    words = WORDS.get(column) or WORDS.get(name) or ("N,Y" if kind == "varchar(1)" else "")
    if words:
        return f"{words.split(',')}[1 + {random_below(words.count(',') + 1, column)}]"
    if kind == "date":
        return f"DATE '1997-01-01' + {random_below(SALES_DAYS, column)}::INTEGER"
    if kind.startswith("varchar"):
        return "'K' || i" if name.endswith("id") else f"word({random_below(4096, column)})"
    low, high = RANGES.get(name, (0, 999 if "(5" in kind else 5000))
    if kind == "integer":
        return f"{low} + {random_below(high - low + 1, column)}"
    return f"{low} + {random_below((high - low) * 100, column)} / 100"


def tables(folder: Path) -> str:
    """Returns the suite's tables, in the format of the files *.data.sql."""
    text = ""
    for table, size in SIZES.items():
        columns = re.findall(r"(\w+_\w+)\s+(integer|date|\w+\([\d,]+\))",
                             (folder / "schema" / f"{table}.sql").read_text().split("(", 1)[1])
        types = [f"{name} {re.sub(r'varchar.*', 'text', kind).upper()}" for name, kind in columns]
        values = [column_value(table, name, kind, not i) for i, (name, kind) in enumerate(columns)]
        text += (f"-- table: {table}({', '.join(types)})\n"
                 f"SELECT {', '.join(values)} FROM range({size}) t(i);\n")
    return text


def queries(folder: Path) -> str:
    """Returns its queries, in the format of the other suites. Casts of dates become literals."""
    text = ""
    for path in sorted((folder / "queries").glob("[0-9][0-9].sql")):
        query = re.sub(r"--.*", "", path.read_text()).strip().rstrip(";")
        query = re.sub(r"cast ?\(('[-\d]+') AS date\)", r"DATE \1", query, flags=re.I)
        text += f"-- q{path.stem}: \n{query};\n"
    return text
