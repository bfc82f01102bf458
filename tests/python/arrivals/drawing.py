"""Draws files and rules from a seed, and evaluates the rules on the drawn values, without any of Skein's types."""

import hashlib
from dataclasses import dataclass, replace
from decimal import Decimal
from pathlib import Path
from random import Random

import pyarrow as pa
import pyarrow.parquet as pq

COLUMNS = ("k", "a", "b")
# As strings, 10 and 100 come before 9.
INTEGERS = [Decimal(number) for number in (-3, 5, 9, 10, 100)]
FRACTIONS = [Decimal(number) for number in ("2.1", "5.5", "9.5", "19.99")]
# A double would round it to its neighbour.
LARGE = Decimal(2**53 + 1)
TEXT_STYLES = ("integer", "integer", "shortest", "float", "places", "empty")
PARQUET_STYLES = ("integer", "integer", "float", "float", "places", "empty")
PARQUET_TYPES = {"integer": pa.int64(), "float": pa.float64(), "places": pa.decimal128(9, 2), "empty": pa.float64()}

FILTERS = {
    "a < b": lambda a, b: None not in (a, b) and a < b,
    "a is null or a >= 9": lambda a, b: a is None or a >= 9,
    "a <> b": lambda a, b: None not in (a, b) and a != b,
    "greatest(a, b) > 9": lambda a, b: None not in (a, b) and max(a, b) > 9,
    "coalesce(a, 0) between 5 and 10": lambda a, b: 5 <= (a or 0) <= 10,
}


@dataclass(frozen=True)
class Cell:
    value: Decimal | None
    text: str | None


def draw_cell(random, style, is_key):
    if style == "empty" or not is_key and random.random() < 0.1:
        return Cell(None, None)
    pool = INTEGERS[1:4] if is_key else INTEGERS if style == "integer" else INTEGERS + FRACTIONS
    value = LARGE if style == "integer" and not is_key and random.random() < 0.02 else random.choice(pool)
    return Cell(value, {"float": str(float(value)), "places": f"{value:.2f}"}.get(style, str(value)))


@dataclass(frozen=True)
class File:
    day: int
    styles: dict
    rows: list  # Each has the number `n`, which only its duplicates share, and a cell for each column.
    separator: str = ","

    def write(self, path: Path, kind):
        path = path.with_suffix(f".{kind}")
        path.parent.mkdir(parents=True, exist_ok=True)
        if kind == "csv":
            lines = [",".join([str(row["n"]), *(row[name].text or "" for name in COLUMNS)]) for row in self.rows]
            path.write_text("\n".join(["n,k,a,b", *lines, ""]).replace(",", self.separator))
        elif kind == "json":
            members = [[f'"n":{row["n"]}', *(f'"{name}":{row[name].text or "null"}' for name in COLUMNS)] for row in self.rows]
            path.write_text("".join("{" + ",".join(one) + "}\n" for one in members))
        else:
            arrays = {"n": [row["n"] for row in self.rows]}
            for name, style in self.styles.items():
                convert = {"integer": int, "float": float}.get(style, Decimal)
                values = [row[name].text and convert(row[name].text) for row in self.rows]
                arrays[name] = pa.array(values, PARQUET_TYPES[style])
            pq.write_table(pa.table(arrays), path)


class Drawing:
    def __init__(self, seed):
        random = Random(seed)
        self.kind = random.choice(["csv", "json", "parquet"])
        styles = PARQUET_STYLES if self.kind == "parquet" else TEXT_STYLES
        self.files = []
        for number, day in enumerate(random.choice([(1, 2), (1, 2), (1, 1, 2)])):
            own = {name: random.choice(styles[:-1] if name == "k" else styles) for name in COLUMNS}
            if self.files and random.random() < 0.6:
                own["k"] = self.files[0].styles["k"]
            rows = [{"n": number * 10 + n} | {name: draw_cell(random, own[name], name == "k") for name in COLUMNS} for n in range(4)]
            self.files.append(File(day, own, [*rows, random.choice(rows)]))
        self.filter = random.choice([None, None, *FILTERS])
        self.clean = random.choice([None, "dropDuplicates", "keepOne"])
        self.cast = random.choice([(), (), ("a", "b"), COLUMNS] if self.kind != "parquet" else [(), ("a", "b"), COLUMNS, COLUMNS])
        self.computes_most = random.random() < 0.3
        self.text_rule = random.choice([None, None, "compute", "cast", "mask"]) if not self.cast else None
        self.drops_a = not self.cast and random.random() < 0.2
        self.may_group_thousands = False
        needs_numbers = self.cast or self.computes_most or "b" in (self.filter or "").replace("between", "")
        # A rule that needs these numbers is refused, so few such drawings are enough.
        if self.kind == "csv" and random.random() < (0.05 if needs_numbers else 0.7):
            self.write_like_thousands(random.randrange(len(self.files)))

    def write_like_thousands(self, number):
        """Gives one file semicolons, and values of `b` such as 5.000, which may mean 5000 whatever the other files have."""
        file = self.files[number] = replace(self.files[number], separator=";")
        for row in file.rows:
            if (value := row["b"].value) not in (None, LARGE):
                row["b"] = Cell(value, f"{value:.3f}")
                self.may_group_thousands = True

    def rules(self):
        schema = {"cast": [{"column": name, "type": "decimal(20,2)"} for name in self.cast], "compute": []}
        if self.computes_most:
            schema["compute"].append({"name": "most", "sql": "greatest(a, b)"})
        if self.text_rule == "compute":
            schema["compute"].append({"name": "text", "sql": "cast(b as string)"})
        elif self.text_rule == "cast":
            schema["cast"].append({"column": "b", "type": "string"})
        elif self.text_rule == "mask":
            schema["mask"] = [{"column": "b", "with": "hash"}]
            if self.computes_most:
                schema["mask"].append({"column": "most", "with": "none"})
        if self.drops_a:
            schema["drop"] = ["a"]
        rules = {"schema": schema} | ({"filter": self.filter} if self.filter else {})
        if self.text_rule == "mask":
            rules["accept"] = ["unkeyedHashes"]
        if self.clean == "dropDuplicates":
            rules["clean"] = [{"dropDuplicates": "exact"}]
        elif self.clean == "keepOne":
            order = [{"column": "a", "direction": "desc", "nulls": "last"}, {"column": "n", "direction": "desc"}]
            rules["clean"] = [{"keepOne": {"key": ["k"], "orderBy": order}}]
        return rules

    def is_spelled(self, name):
        """Whether two spellings of a number are two values, as 2.1 and 2.10 are in a text file."""
        return self.kind != "parquet" and name not in self.cast

    def kept_rows(self):
        rows = [row for file in self.files for row in file.rows]
        if self.filter:
            rows = [row for row in rows if FILTERS[self.filter](row["a"].value, row["b"].value)]
        if self.clean == "dropDuplicates":
            rows = list({row["n"]: row for row in rows}.values())
        elif self.clean == "keepOne":
            rows.sort(key=lambda row: (row["a"].value is not None, row["a"].value or 0, row["n"]))
            rows = list({row["k"].text if self.is_spelled("k") else row["k"].value: row for row in rows}.values())
        return rows

    def expected(self):
        """The rows, with a number as a Decimal, and as a string only where its text matters."""
        spellings = {name: {row[name] for file in self.files for row in file.rows} for name in COLUMNS}
        collides = {name: len({cell.value for cell in cells}) < len(cells) for name, cells in spellings.items()}
        collides["b"] |= self.may_group_thousands
        result = []
        for row in self.kept_rows():
            one = {name: row[name].text if self.is_spelled(name) and collides[name] else row[name].value for name in COLUMNS}
            a, b = row["a"].value, row["b"].value
            text = row["b"].text
            if self.computes_most:
                one["most"] = None if None in (a, b) else max(a, b)
            if self.text_rule == "mask":
                one["b"] = text and hashlib.sha256(text.encode()).hexdigest()
            elif self.text_rule:
                one["text" if self.text_rule == "compute" else "b"] = text
            if self.drops_a:
                del one["a"]
            result.append({"n": Decimal(row["n"])} | one)
        return sorted(result, key=lambda row: row["n"])
