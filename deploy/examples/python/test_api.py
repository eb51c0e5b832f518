"""Tests of tallyvault_api.py with scripted nodes. cmd/systemtest/scripts sends each command to real ones."""

from __future__ import annotations

import json
import pathlib
import unittest
from collections.abc import Sequence
from typing import Any

import tallyvault as tv
from tallyvault_api import ApiClient, Document, InvalidCommand, OutcomeUnknown

EXAMPLES = pathlib.Path(__file__).resolve().parent.parent
CASES = json.loads((EXAMPLES / "testdata/submit.json").read_text())


class Scripted(ApiClient):
    """A client whose nodes respond as a script says; see testdata/README.md."""

    def __init__(self, script: Sequence[str]):
        super().__init__(tv.Genesis.load(str(EXAMPLES / "vectors/genesis.json")), tv.Key(bytes(32)))
        self.script = list(script)
        self.sent: list[str] = []
        self.log: dict[str, Document] = {}

    def get(self, path: str, timeout: float = 30.0, **query: Any) -> Any:
        name = path.rpartition("/")[2]
        schema = EXAMPLES.parent / "schemas" / f"{name}.json"
        if name == "lanes":
            return {"index": "1", "lanes": [{"last_nonce": str(len(self.sent))}]}
        if schema.exists():
            return json.loads(schema.read_text())
        if name in self.log:
            return self.log[name]
        raise tv.Refused("NotFound")

    def post_batch(self, envelopes: Sequence[str]) -> list[Document]:
        identity = tv.Envelope.parse(envelopes[0]).identity
        self.sent.append(identity)
        outcome = {"id": identity, "entry": "1", "accepted": True}
        step = self.script.pop(0)
        if step == "lost":
            self.log[identity] = outcome
        if step in ("lost", "down"):
            raise tv.Unavailable(step)
        changes: Document = {"accepted": {}, "other": {"id": "0"}, "partly": {"refused": [{"code": "NotFound", "positions": [0]}]}}
        if step in changes:
            return [{"outcome": {**outcome, **changes[step]}}]
        return [{"problem": {"code": step}}]

    def withdraw(self, timeout: float) -> str:
        try:
            self.submit("withdraw", timeout=timeout, amount=1, payee="x")
        except OutcomeUnknown:
            return "unknown"
        except tv.Refused as refused:
            return refused.code
        return "accepted"


class Submit(unittest.TestCase):
    def test_responses(self) -> None:
        for case in CASES["responses"]:
            with self.subTest(case["name"]):
                client = Scripted(case["script"])
                for result in case["results"]:
                    self.assertEqual(client.withdraw(0 if result == "unknown" else 600), result)
                self.assertEqual(client.script, [])
                self.assertEqual(len(set(client.sent)), case["signed"])

    def test_invalid_commands(self) -> None:
        for case in CASES["invalid"]:
            with self.subTest(case):
                with self.assertRaises(InvalidCommand) as raised:
                    Scripted([]).submit(case["command"], **case["fields"])
                self.assertIn(case["error"], str(raised.exception))

    def test_a_stored_envelope_keeps_a_large_amount(self) -> None:
        stored = Scripted([]).sign("withdraw", amount=2**100, payee="x").json()
        envelope = tv.Envelope.parse(stored)
        self.assertEqual(json.loads(envelope.payload)["amount"], str(2**100))
        self.assertEqual(Scripted(["accepted"]).send(envelope)["id"], envelope.identity)
