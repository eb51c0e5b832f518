"""Tests of the end of a clock's correction."""

from __future__ import annotations

import os
import tempfile
import time
import unittest
from unittest import mock

import tallyvault as tv

HOUR = 3600


class SetClocks(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.path = os.path.join(directory.name, "outbox.db")
        self.wall, self.monotonic = 1_764_000_000, 50

    def clock(self) -> tv.Clock:
        return tv.Clock(lambda: self.wall, monotonic=lambda: self.monotonic)

    def open(self, clock: tv.Clock | None = None) -> tv.Outbox:
        outbox = tv.Outbox(self.path, clock or self.clock())
        self.addCleanup(outbox.close)
        return outbox

    def test_a_correction_ends_when_the_clocks_move_apart(self) -> None:
        for wall, monotonic, want in [(HOUR, HOUR, HOUR), (HOUR + 1, HOUR, HOUR), (HOUR + 2, HOUR, 0), (HOUR, 0, 0), (-HOUR, 0, 0)]:
            with self.subTest(wall=wall, monotonic=monotonic):
                clock = self.clock()
                clock.correct((self.wall + HOUR) * 1000)
                self.wall += wall
                self.monotonic += monotonic
                self.assertEqual((self.wall + want) * 1000, clock.now_ms())
                clock.correct(self.wall * 1000 + 7)
                self.assertEqual(7, clock.correction_ms)

    def test_only_the_machines_clock_has_a_monotonic_part_by_default(self) -> None:
        with mock.patch.object(time, "monotonic", lambda: self.monotonic):
            machine, own = tv.Clock(correction_ms=5000), tv.Clock(lambda: self.wall, 5000)
            self.monotonic += HOUR
            self.assertEqual((0, 5000), (machine.correction_ms, own.correction_ms))

    def test_a_stored_correction_ends_for_every_program(self) -> None:
        sender, adder = self.open(), self.open()
        sender.correct_clock((self.wall - HOUR) * 1000)
        self.assertEqual(-HOUR * 1000, self.open().clock.correction_ms)
        self.wall -= HOUR
        self.assertEqual(0, self.open().clock.correction_ms)
        [seq] = adder.add_each([("energy", "roof-1", 5, None, "ntp", "ok")])
        self.assertEqual(self.wall * 1000, adder.reading(seq).measured_at)
        self.assertEqual(0, self.open().clock.correction_ms)

    def test_a_correction_stored_without_an_origin_applies_until_a_step(self) -> None:
        self.open(tv.Clock(lambda: self.wall)).correct_clock((self.wall + HOUR) * 1000)
        outbox = self.open()
        self.assertEqual(HOUR * 1000, outbox.clock.correction_ms)
        self.wall += HOUR
        outbox.add("energy", "roof-1", 5)
        self.assertEqual(0, self.open().clock.correction_ms)

    def test_a_later_correction_moves_only_times_from_after_the_step(self) -> None:
        outbox, right_ms = self.open(), (self.wall + HOUR) * 1000
        outbox.clock.correct(right_ms)
        outbox.add("energy", "roof-1", 5)
        self.wall += 3 * HOUR
        outbox.add("energy", "roof-2", 5)
        outbox.correct_clock(right_ms)
        self.assertEqual([right_ms, right_ms], [r.measured_at for r in outbox.readings()])
