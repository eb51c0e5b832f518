"""Tests that no way into the gateway truncates a register."""

from __future__ import annotations

import contextlib
import decimal
import io
import os
import tempfile
import unittest
from typing import Any
from unittest import mock

import tallyvault as tv

HEADER: dict[str, Any] = {
    "cluster": "c", "era": "e", "lane": "0", "nonce": 1, "issued_at": 1, "expires_at": 2, "signer": "s", "market": "energy",
}


class RegisterTest(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.path = os.path.join(directory.name, "outbox.db")
        self.outbox = tv.Outbox(self.path)
        self.addCleanup(self.outbox.close)

    def add_lines(self, *registers: str) -> tuple[int, str]:
        lines = "".join(f'{{"meter": "m{i}", "register": {text}}}\n' for i, text in enumerate(registers))
        with mock.patch("sys.stdin", io.StringIO(lines)), contextlib.redirect_stderr(io.StringIO()) as log:
            return tv.main(["add", "--outbox", self.path]), log.getvalue()

    def test_a_line_with_a_fraction_stores_nothing(self) -> None:
        for text in ("412.637", '"412.637"', '"412.000"', "-0.5", "1e-3", "9007199254740992.5", "true", "null"):
            with self.subTest(text):
                status, log = self.add_lines("7", text)
                self.assertEqual(status, 1)
                self.assertRegex(log, "line 2: register .* smallest unit")
                self.assertEqual(self.outbox.readings(), [])

    def test_whole_values_are_exact(self) -> None:
        status, _ = self.add_lines("412", '"412"', "412.0", "4.12e2", "18446744073709551615.0")
        self.assertEqual(status, 0)
        self.assertEqual([row.register for row in self.outbox.readings()], ["412"] * 4 + ["18446744073709551615"])

    def test_the_flag_refuses_a_fraction(self) -> None:
        with self.assertRaises(SystemExit), contextlib.redirect_stderr(io.StringIO()):
            tv.main(["add", "--outbox", self.path, "--meter", "m", "--register", "412.637"])

    def test_the_library_refuses_a_fraction(self) -> None:
        values: list[Any] = [412.637, decimal.Decimal("412.637"), "412.637", float("nan"), float("inf"), -1, 1 << 64]
        for value in values:
            with self.subTest(value):
                with self.assertRaises(tv.Error):
                    self.outbox.add("energy", "m", value)
                with self.assertRaises(tv.Error):
                    tv.reading_payload(**HEADER, meter="m", register=value, measured_at=1)
                with self.assertRaises(tv.Error):
                    tv.readings_payload(**HEADER, salt="00", readings=[("m", value, 1, "ntp", "ok")])
