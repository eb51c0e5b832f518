"""Tests of tallyvault_api.py with scripted nodes. cmd/systemtest/scripts sends each command to real ones."""

from __future__ import annotations

import json
import pathlib
import socket
import time
import unittest
from collections.abc import Sequence
from typing import Any
from unittest import mock

import tallyvault as tv
from tallyvault_api import ApiClient, CommandPending, Document, InvalidCommand, OutcomeUnknown, connect

EXAMPLES = pathlib.Path(__file__).resolve().parent.parent
CASES = json.loads((EXAMPLES / "testdata/submit.json").read_text())
GENESIS = tv.Genesis.load(str(EXAMPLES / "vectors/genesis.json"))
KEY = tv.Key(bytes(32))
PAYMENT = {"amount": 1, "payee": "x"}


class Scripted(ApiClient):
    """A client whose nodes respond as a script says; see testdata/README.md."""

    def __init__(self, script: Sequence[str], **options: Any):
        super().__init__(GENESIS, KEY, **options)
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

    def post_batch(self, envelopes: Sequence[str], **_: float) -> list[Document]:
        identity = tv.Envelope.parse(envelopes[0]).identity
        self.sent.append(identity)
        outcome = {"id": identity, "entry": "1", "accepted": True}
        step = self.script.pop(0)
        if step == "busy":
            raise tv.Unavailable(step, retry_after=3600)
        if step == "limit":
            return [{"outcome": {**outcome, "accepted": False, "code": "LimitExceeded", "cause": "A limit.", "fields": {"max": "64"}}}]
        if step == "lost":
            self.log[identity] = outcome
        if step in ("lost", "down"):
            raise tv.Unavailable(step)
        changes: Document = {"accepted": {}, "other": {"id": "0"}, "partly": {"refused": [{"code": "NotFound", "positions": [0]}]}}
        if step in changes:
            return [{"outcome": {**outcome, **changes[step]}}]
        return [{"problem": {"code": step}}]

    def withdraw(self) -> str:
        try:
            self.submit("withdraw", **PAYMENT)
        except OutcomeUnknown:
            return "unknown"
        except CommandPending:
            return "pending"
        except tv.Refused as refused:
            return refused.code
        return "accepted"


class Submit(unittest.TestCase):
    def test_responses(self) -> None:
        for case in CASES["responses"]:
            with self.subTest(case["name"]):
                client = Scripted(case["script"])
                for result in case["results"]:
                    self.assertEqual(client.withdraw(), result)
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

    def test_an_equal_call_is_refused_until_the_outcome_is_known(self) -> None:
        first = Scripted([]).sign("withdraw", **PAYMENT)  # before a restart
        client = Scripted(["busy", "accepted", "accepted", "accepted"])
        self.assertRaises(OutcomeUnknown, client.send, first.json())
        for call in (client.submit, client.sign):
            with self.assertRaisesRegex(CommandPending, first.identity + ".*To retry.*To add a second") as raised:
                call("withdraw", payee="x", amount="1")
        client.submit("withdraw", amount=2, payee="x")
        self.assertEqual(client.send(raised.exception.pending)["id"], first.identity)
        self.assertNotEqual(client.submit("withdraw", **PAYMENT)["id"], first.identity)

    def test_a_refusal_states_its_fields(self) -> None:
        with self.assertRaisesRegex(tv.Refused, r"A limit\. \(max 64\)"):
            Scripted(["limit", "limit"]).submit("withdraw", **PAYMENT)

    def test_nothing_is_signed_after_the_timeout(self) -> None:
        client = Scripted([])  # its reads succeed also after the timeout
        for call in (client.submit, client.sign):
            with self.assertRaisesRegex(tv.Unavailable, "before withdraw was signed"):
                call("withdraw", timeout=0, **PAYMENT)

    def test_wrong_arguments(self) -> None:
        for error, call in {
            "the lane is '16'": lambda: Scripted([], lane=16).sign("withdraw", **PAYMENT),
            "a list of URLs": lambda: Scripted([], urls="https://127.0.0.1"),
            "a number of seconds": lambda: Scripted([]).submit("withdraw", timeout="3", **PAYMENT),
            "give an Envelope": lambda: Scripted([]).send(PAYMENT),
            "give the genesis first": lambda: connect(__file__, "genesis.json"),
        }.items():
            self.assertRaisesRegex(tv.Error, error, call)


class Read(unittest.TestCase):
    def test_targets(self) -> None:
        for client in (tv.Client(GENESIS, KEY), ApiClient(GENESIS, KEY)):
            for case in CASES["targets"]:
                with mock.patch.object(client, "_read") as read:
                    client.get_bytes(case["path"], **case["query"])
                self.assertEqual(read.call_args.args[0], case["target"])

    def test_invalid_reads(self) -> None:
        for case in CASES["invalid_reads"]:
            with self.assertRaisesRegex(tv.Error, case["error"]):
                ApiClient(GENESIS, KEY).get(case["path"], 0, **case["query"])

    def test_the_timeout_interrupts_a_silent_node(self) -> None:
        envelope = Scripted([]).sign("withdraw", **PAYMENT)
        with socket.create_server(("127.0.0.1", 0)) as silent:
            client = ApiClient(GENESIS, KEY, [f"https://127.0.0.1:{silent.getsockname()[1]}"])
            began = time.monotonic()
            self.assertRaises(tv.Unavailable, client.get, "/v1/meters", 0.05)
            self.assertRaises(tv.Unavailable, client.receipt, 1, 0.05)
            self.assertRaises(tv.Unavailable, next, client.events(0.05))
            self.assertRaises(tv.Unavailable, client.submit, "withdraw", timeout=0.05, **PAYMENT)
            self.assertRaises(OutcomeUnknown, client.send, envelope, 0.05)
            self.assertLess(time.monotonic() - began, 10, "a call waited for the timeout of a connection")
