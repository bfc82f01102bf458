"""The type of a JSON object: a policy, an answer of the API, a set of figures."""

from typing import Any

Json = dict[str, Any]
