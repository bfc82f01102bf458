"""Builds a JSON Schema of the node's configuration from the Rust types that decode it, and from their doc comments.

Reading the source keeps the code of a schema out of every build. It relies on rustfmt's layout, and fails on a line that it does not
understand, on a key without a doc comment, and on a type that it cannot find.
"""

import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from keys import TYPE_NAMES, Schema

SOURCES = (
    "node/config/src/**/*.rs", "protocol/model/src/connection/*.rs", "protocol/ledger/src/access/tables.rs",
    "protocol/api/src/messages/mod.rs", "node/cluster/src/host/outbound.rs", "node/agent/src/model/client.rs",
)
# The node first reads these fields as plain YAML, because they have several forms.
DECODED_LATER = {"connections": "ConnectionRules", "tls": "TlsSection"}
SCALARS = {
    **dict.fromkeys(("String", "char", "Secret", "Zone", "HiveVersion"), "string"),
    **dict.fromkeys(("u8", "u16", "u32", "u64", "usize", "NonZeroU32"), "integer"),
    "f64": "number", "bool": "boolean",
}
DECLARATION = re.compile(r"(?P<attributes>(?:^#\[.*\n)+)(?:pub(?:\(.*\))? )?(?P<kind>struct|enum) (?P<name>\w+) \{\n(?P<body>(?:.*\n)*?)\}", re.MULTILINE)
MEMBER = re.compile(
    r"(?P<doc>(?: +///.*\n)+)(?P<attributes>(?: +#\[.*\n)*) +(?:pub )?(?P<name>\w+)"
    r"(?:: (?P<type>.+)|\((?P<wrapped>\w+)\)| \{\}| \{\n(?P<fields>(?:.*\n)*?) +\})?,\n"
)


@dataclass
class Member:
    """A field of a struct, or a variant of an enum."""

    key: str
    doc: str
    rust_type: str
    fields: str
    has_default: bool


def members(body: str, outer_attributes: str) -> Iterator[Member]:
    if unread := MEMBER.sub("", body).strip():
        raise ValueError(f"expected a configuration key with a doc comment, but found: {unread.splitlines()[0]}")
    for match in MEMBER.finditer(body):
        words = re.sub(r"(?<=.)([A-Z])", r"_\1", match["name"]).lower().split("_")
        if renamed := re.search(r'rename = "(.*?)"', match["attributes"]):
            key = renamed[1]
        elif "camelCase" in outer_attributes:
            key = words[0] + "".join(word.capitalize() for word in words[1:])
        elif "kebab-case" in outer_attributes:
            key = "-".join(words)
        else:
            key = match["name"].lower() if "lowercase" in outer_attributes else match["name"]
        rust_type = re.sub(r"\w+::", "", match["type"] or match["wrapped"] or "")
        yield Member(
            key=key,
            doc=re.sub(r"(?m)^ +///", "", match["doc"]),
            rust_type=re.sub(r"\bValue\b", DECODED_LATER.get(match["name"], "Value"), rust_type),
            fields=match["fields"] or "",
            has_default="default" in match["attributes"] + outer_attributes,
        )


def plain_source(file: Path) -> str:
    """The file's text, in which each `named_enum!` is written as an ordinary enum."""

    def expanded(macro: re.Match[str]) -> str:
        lines = re.sub(r'(?m)^( +)(\w+) = (".*"),$', r"\1#[serde(rename = \3)]\n\1\2,", textwrap.dedent(macro[1]))
        return lines.replace("pub enum", "#[derive(Deserialize)]\npub enum")

    return re.sub(r"(?ms)^named_enum! \{\n(.*?)^\}", expanded, file.read_text(encoding="utf-8"))


class Configuration:
    def __init__(self, root: Path) -> None:
        files = [file for pattern in SOURCES for file in sorted(root.glob(pattern))]
        self.declarations = {match["name"]: match for file in files for match in DECLARATION.finditer(plain_source(file))}
        self.definitions: dict[str, Schema] = {}
        self.sections: dict[str, Schema] = self.definitions[self.schema("Sections")["$ref"]]["properties"]
        connection = self.declarations["Connection"]
        self.connection_kinds: dict[str, Schema] = self.struct(connection["body"], connection["attributes"])["properties"]

    def schema(self, rust_type: str) -> Schema:
        name, _, inner = rust_type.removesuffix(">").partition("<")
        if name == "Option":
            return {key: value for key, value in self.schema(inner).items() if key != "default"}
        if name in ("Vec", "BTreeSet"):
            return {"items": self.schema(inner)}
        if name == "BTreeMap":
            return {"additionalProperties": self.schema(inner.partition(", ")[2])}
        if name == "StorageOptions":
            return self.schema("BTreeMap<String, String>")
        if name in SCALARS:
            return {"type": SCALARS[name]}
        if name not in TYPE_NAMES:
            if name not in self.declarations:
                raise ValueError(f"the type {name} is unknown; add it to SOURCES, SCALARS or DECODED_LATER in docs/tools/configuration.py")
            declaration = self.declarations[name]
            if declaration["kind"] == "enum":
                return self.enum(declaration["body"], declaration["attributes"])
            self.definitions[name] = self.struct(declaration["body"], declaration["attributes"])
        return {"$ref": name}

    def struct(self, body: str, attributes: str) -> Schema:
        fields = list(members(body, attributes))
        return {
            "type": "object",
            "properties": {field.key: {**self.schema(field.rust_type), "description": field.doc} for field in fields},
            "required": [field.key for field in fields if not field.has_default and not field.rust_type.startswith("Option<")],
        }

    def enum(self, body: str, attributes: str) -> Schema:
        variants = list(members(body, attributes))
        choice: Schema = {
            "oneOf": [{"const": variant.key, "description": variant.doc} for variant in variants],
            "default": next((variant.key for variant in variants if variant.has_default), None),
        }
        if 'tag = "kind"' not in attributes:
            return choice
        properties = {"kind": {**choice, "description": ""}}
        for variant in variants:
            fields = self.definitions[self.schema(variant.rust_type)["$ref"]] if variant.rust_type else self.struct(variant.fields, "")
            for key, field in fields["properties"].items():
                need = "Required" if key in fields["required"] else "Optional"
                properties[key] = {**field, "description": f"{need} for `{variant.key}`. {field['description']}"}
        return {"type": "object", "properties": properties, "required": ["kind"]}
