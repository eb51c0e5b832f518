"""Tests of tallyvault.py. Run python3 -m unittest in this directory. They use no network."""

import contextlib
import hashlib
import json
import os
import selectors
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time
import unittest
from typing import IO

import tallyvault as tv

VECTORS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "vectors")


def vectors(name):
    with open(os.path.join(VECTORS, name), encoding="utf-8") as file:
        return json.load(file)


def text(name):
    with open(os.path.join(VECTORS, name), encoding="utf-8") as file:
        return file.read()


KEYS = {k["name"]: tv.Key(bytes.fromhex(k["seed"])) for k in vectors("keys.json")["good"]}
PUBLIC = {key.id: key.public for key in KEYS.values()}
GENESIS = tv.Genesis(text("genesis.json"))


class Signing(unittest.TestCase):
    def test_keys(self):
        for case in vectors("keys.json")["good"]:
            with self.subTest(case["name"]):
                key = tv.Key.parse(case["key_file"])
                self.assertEqual((case["public_key"], case["key_id"]), (key.public.hex(), key.id))
                self.assertNotIn(case["seed"], repr(key))
                if proof := case.get("possession"):
                    message = tv.pae(proof["payload_type"], proof["payload"].encode())
                    self.assertEqual(proof["signature"], key.sign(message).hex())
        for case in vectors("keys.json")["bad_key_files"]:
            with self.subTest(case["name"]), self.assertRaises(tv.Error) as refused:
                tv.Key.parse(case["text"])
            self.assertNotRegex(str(refused.exception), "[0-9a-f]{32}")  # no part of a seed

    def test_key_file_readable_by_others(self):
        with tempfile.TemporaryDirectory() as directory:
            path = os.path.join(directory, "sunny.key")
            with open(path, "w") as file:
                file.write(vectors("keys.json")["good"][0]["key_file"])
            os.chmod(path, 0o640)
            self.assertRaisesRegex(tv.Error, "chmod 600", tv.Key.load, path)
            os.chmod(path, 0o600)
            self.assertEqual(tv.Key.load(path).id, vectors("keys.json")["good"][0]["key_id"])

    def test_good_commands(self):
        for case in vectors("commands.json")["good"]:
            with self.subTest(case["name"]):
                payload = case["payload"].encode()
                self.assertEqual(case["pae_hex"], tv.pae(case["payload_type"], payload).hex())
                self.assertEqual(case["identity"], tv.identity(case["payload_type"], payload))
                envelope = tv.Envelope.sign(case["payload_type"], payload, *(KEYS[who] for who in case["signers"]))
                self.assertEqual(case["envelope"], envelope.json())
                for spelling in [case["envelope"], *case.get("other_spellings", [])]:
                    self.assertEqual(envelope, tv.Envelope.parse(spelling))
                if case["payload_type"] in (tv.READING_TYPE, tv.READINGS_TYPE):
                    tv.parse_reading(case["envelope"], PUBLIC)
                    self.assertEqual(case.get("reading_identities", [case["identity"]]), tv.reading_identities(envelope))
                if ids := case.get("range_identities"):
                    stated = json.loads(case["payload"])["ranges"][0]["hash"]
                    self.assertEqual(stated, hashlib.sha256(bytes.fromhex("".join(ids))).hexdigest())

    def test_reading_payload(self):
        for case in vectors("commands.json")["good"]:
            members = json.loads(case["payload"])
            if case["payload_type"] != tv.READING_TYPE or case["name"].startswith("another"):
                continue
            with self.subTest(case["name"]):
                quality = members.pop("quality")
                members.update(nonce=int(members["nonce"]), register=int(members["register"]), **quality)
                self.assertEqual(case["payload"].encode(), tv.reading_payload(**members))

    def test_readings_payload(self):
        case = next(case for case in vectors("commands.json")["good"] if case["name"] == "many readings")
        members = json.loads(case["payload"])
        quality = members.pop("quality")
        members.update(nonce=int(members["nonce"]), readings=[
            (r["meter"], int(r["register"]), r["measured_at"], *r.get("quality", quality).values()) for r in members["readings"]])
        self.assertEqual(case["payload"].encode(), tv.readings_payload(**members))

    def test_bad_commands(self):
        seen = 0
        for case in vectors("commands.json")["bad"]:
            with self.subTest(case["name"]):
                if case["seen_in"] != "state":
                    with self.assertRaises(tv.Refused) as refused:
                        tv.parse_reading(case["envelope"], PUBLIC_OF_PEOPLE)
                    self.assertEqual(case["code"], refused.exception.code)
                    seen += 1
                elif '"meter"' in tv.Envelope.parse(case["envelope"]).payload.decode():
                    tv.parse_reading(case["envelope"], PUBLIC_OF_PEOPLE)  # only the cluster's state shows the error
        self.assertGreater(seen, 20)

    def test_tokens(self):
        for case in vectors("tokens.json"):
            with self.subTest(case["signer"]):
                key = KEYS[case["signer"]]
                self.assertEqual(case["token"], tv.token(key, case["cluster"], case["issued_at_s"], case["life_s"]))
        self.assertRaises(tv.Error, tv.token, KEYS["sunny"], GENESIS.cluster, 0, 301)


PUBLIC_OF_PEOPLE = {KEYS[name].id: KEYS[name].public for name in ("ann", "ben", "olga", "omar", "sunny", "windy", "city")}


class Evidence(unittest.TestCase):
    def test_genesis(self):
        cases = vectors("genesis_cases.json")
        self.assertEqual((cases["cluster"], cases["hash"], cases["origin"]), (GENESIS.cluster, GENESIS.hash, GENESIS.origin))
        self.assertEqual(cases["era"], tv.FIRST_ERA)
        self.assertEqual(cases["policy"], GENESIS.policy.text())
        self.assertEqual({n["node"]: n["node_key"] for n in cases["nodes"]}, {n: k.hex() for n, k in GENESIS.node_keys.items()})
        for case in cases["bad"]:
            with self.subTest(case["name"]):
                self.assertRaises(tv.Error, tv.Genesis, case["text"])
        path = os.path.join(VECTORS, "genesis.json")
        self.assertEqual(GENESIS.hash, tv.Genesis.load(path, GENESIS.hash).hash)
        self.assertRaises(tv.Error, tv.Genesis.load, path, "00" * 32)

    def test_addresses(self):
        a, b = GENESIS.policy.witnesses[:2]
        tv.check_address(a.url, a.name, GENESIS.policy)
        tv.check_address("https://balancer.example", b.name, GENESIS.policy)
        self.assertRaises(tv.UnknownNode, tv.check_address, a.url + "/", b.name, GENESIS.policy)

    def test_pins(self):
        cases = vectors("pins.json")
        for case in cases["good"]:
            pins = tv.verify_pins(case["envelope"], GENESIS.cluster, GENESIS.node_keys, cases["now"])
            self.assertEqual((case["node"], case["pins"]), (pins["node"], pins["pins"]))
            tv.verify_pins(case["envelope"], GENESIS.cluster, GENESIS.node_keys, 1000)  # a clock that was reset
        for case in cases["bad"]:
            with self.subTest(case["name"]):
                self.assertRaises(tv.Error, tv.verify_pins, case["text"], GENESIS.cluster, GENESIS.node_keys, cases["now"])

    def test_large_and_deep_files(self):
        with tempfile.NamedTemporaryFile() as file:
            file.write(b"[" * 60_000)
            file.flush()
            self.assertRaisesRegex(tv.Error, "nested too deeply", tv.Genesis.load, file.name)
            file.truncate(3 << 30)
            self.assertRaisesRegex(tv.Error, "larger than", tv.Genesis.load, file.name)
        self.assertRaisesRegex(tv.Error, "larger than", tv.Genesis.load, "/dev/zero")

    def test_policies(self):
        for good in vectors("policies.json")["good"]:
            tv.verify_proof(tv.PolicyFile(good), vectors("receipts.json")["good"][0]["file"].encode())
        for case in vectors("policies.json")["witnessed"]:
            try:
                got = {"cosigners": tv.verify_proof(tv.PolicyFile(case["policy"]), case["file"].encode()).cosigners}
            except tv.EvidenceError as error:
                got = {"part": error.part}
            self.assertLessEqual(got.items(), case.items(), case["name"])
        for case in vectors("policies.json")["bad"]:
            with self.subTest(case["name"]), self.assertRaises(tv.EvidenceError) as refused:
                tv.PolicyFile(case["text"])
            self.assertEqual(tv.POLICY, refused.exception.part)

    def test_receipts(self):
        cases = vectors("receipts.json")
        policy = tv.PolicyFile(cases["policy"])
        for verifier in (policy, tv.History(GENESIS)):
            for case in cases["good"]:
                with self.subTest(case["name"]):
                    receipt = tv.verify_proof(verifier, case["file"].encode())
                    self.assertEqual(
                        (case["leaf_hex"], case["index"], case["size"], case["root_hex"], case["cosigners"]),
                        (receipt.leaf.hex(), receipt.index, receipt.checkpoint.size, receipt.checkpoint.root.hex(), receipt.cosigners))
                    if reading := case.get("cited_reading"):
                        self.assertTrue(receipt.proves_reading(reading))
                        self.assertFalse(receipt.proves_reading("00" * 32))
            for case in cases["bad"]:
                with self.subTest(case["name"]), self.assertRaises(tv.EvidenceError) as refused:
                    tv.verify_proof(verifier, case["file"].encode())
                self.assertEqual(case["part"], refused.exception.part)

    def test_chain(self):
        cases = vectors("chain.json")
        history = tv.History(GENESIS, cases["chain"].encode())
        self.assertEqual([(t["from"], t["policy"]) for t in cases["terms"]], [(since, policy.text()) for since, policy in history.terms])
        self.assertEqual(cases["node_keys"], {name: key.hex() for name, key in history.node_keys.items()})
        for case in cases["receipts"]:
            with self.subTest(case["name"]):
                receipt = tv.verify_proof(history, case["file"].encode())
                self.assertEqual((case["size"], case["cosigners"]), (receipt.checkpoint.size, receipt.cosigners))
        for case in cases["bad_chains"]:
            with self.subTest(case["name"]), self.assertRaises(tv.EvidenceError) as refused:
                tv.History(GENESIS, case["text"].encode())
            self.assertEqual(tv.POLICY, refused.exception.part)
        for case in cases["bad_receipts"]:
            with self.subTest(case["name"]), self.assertRaises(tv.EvidenceError) as refused:
                tv.verify_proof(history, case["file"].encode())
            self.assertEqual(case["part"], refused.exception.part)

    def test_eras(self):
        cases = vectors("eras.json")
        chain, followed = cases["chain"].encode(), tv.Genesis(cases["followed_genesis"])
        for history in (tv.History(GENESIS, chain), tv.History(followed, chain), tv.History(followed)):
            self.assertEqual(cases["era"], history.era)
            self.assertEqual([(t["from"], t["policy"]) for t in cases["terms"]], [(since, policy.text()) for since, policy in history.terms])
            self.assertEqual(cases["node_keys"], {name: key.hex() for name, key in history.node_keys.items()})
            for case in cases["receipts"]:
                with self.subTest(case["name"]):
                    receipt = tv.verify_proof(history, case["file"].encode())
                    self.assertEqual((case["size"], case["cosigners"]), (receipt.checkpoint.size, receipt.cosigners))
            for case in cases["lost_receipts"]:
                with self.subTest(case["name"]), self.assertRaisesRegex(tv.Lost, "was final, lost in the recovery of 2025-11-24") as refused:
                    tv.verify_proof(history, case["file"].encode())
                self.assertEqual(case["part"], refused.exception.part)
        for case in cases["bad_chains"]:
            with self.subTest(case["name"]), self.assertRaises(tv.EvidenceError) as refused:
                tv.History(GENESIS, case["text"].encode())
            self.assertEqual(tv.POLICY, refused.exception.part)

    def test_an_era_by_hand(self):
        by_hand = vectors("eras.json")["only_by_hand"]
        chain = by_hand["chain"].encode()
        self.assertEqual(1, tv.History(tv.Genesis(by_hand["genesis"]), chain).era_number)
        self.assertRaisesRegex(tv.EvidenceError, "recovery keys", tv.History, GENESIS, chain)

    def test_two_eras_of_one_number(self):
        cases, committee = vectors("eras.json"), tv.Committee(GENESIS)
        committee.learn(cases["chain"].encode())
        self.assertRaisesRegex(tv.Error, "ask the committee", committee.learn, cases["other_chain"].encode())
        committee.learn(vectors("chain.json")["chain"].encode())  # of the era before
        self.assertEqual(cases["era"], committee.history.era)

    def test_an_era_without_a_known_change(self):
        committee = tv.Committee(GENESIS)
        committee.learn(vectors("chain.json")["chain"].encode())
        self.assertRaisesRegex(tv.Error, "leaves out a change", committee.learn, vectors("eras.json")["chain"].encode())

    def test_every_byte_of_a_receipt_counts(self):
        policy, good = GENESIS.policy, text("receipt.tlog-proof").encode()
        for at in range(len(good)):
            mangled = good[:at] + bytes([good[at] ^ 1]) + good[at + 1:]
            with self.assertRaises(tv.EvidenceError, msg=f"byte {at}"):
                tv.verify_proof(policy, mangled)


class OnDisk(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.path = os.path.join(directory.name, "outbox.db")
        self.now = 1_764_000_000.0
        self.clock = tv.Clock(lambda: self.now)


class AddedLines(OnDisk):
    def start(self, stdin: "int | IO[bytes]" = subprocess.PIPE) -> "subprocess.Popen[bytes]":
        add = subprocess.Popen([sys.executable, tv.__file__, "add", "--outbox", self.path], stdin=stdin, stderr=subprocess.PIPE)
        self.addCleanup(add.__exit__, None, None, None)
        self.addCleanup(add.kill)
        return add

    def feed(self, add: "subprocess.Popen[bytes]", data: bytes) -> None:
        """Writes a bad line after the data. Its report follows the sync of all earlier lines."""
        add.stdin.write(data + b"bad\n")
        add.stdin.flush()
        with selectors.DefaultSelector() as selector:
            selector.register(add.stderr, selectors.EVENT_READ)
            self.assertTrue(selector.select(30), "add waits for the end of its input")
        self.assertRegex(add.stderr.readline(), rb"^error: line \d+: it must be like")

    def readings(self) -> list[tv.Reading]:
        with contextlib.closing(tv.Outbox(self.path)) as box:
            return box.readings()

    def test_lines_of_an_open_pipe_have_their_time_and_survive_a_kill(self) -> None:
        add, clock = self.start(), tv.Clock()
        times = [clock.now_ms()]
        for meter in (b"a", b"b"):
            self.feed(add, b'{"meter": "%s", "register": 5}\n' % meter)
            times.append(clock.now_ms())
        add.kill()
        add.wait()
        first, second = self.readings()
        events = [times[0], first.measured_at, times[1], second.measured_at, times[2]]
        self.assertEqual(sorted(events), events)

    def test_an_open_pipe_works_beside_a_gateway_and_takes_its_clock(self) -> None:
        add = self.start()
        self.feed(add, b"")
        with tv.Gateway(self.path, GENESIS, KEYS["sunny"], clock=self.clock) as gateway:
            gateway.outbox.correct_clock(self.clock.now_ms() + 3_600_000)
            self.feed(add, b'{"meter": "a", "register": 5}\n')
            self.assertEqual([3_600_000], [r.correction for r in gateway.outbox.due([], 1)])

    def test_ctrl_c_does_not_hide_a_bad_line(self) -> None:
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))  # a background job ignores it
        add = self.start()
        self.feed(add, b"")
        add.send_signal(signal.SIGINT)
        self.assertEqual(1, add.wait(30))

    def test_bad_lines_in_a_pipe_leave_the_others(self) -> None:
        lines = [
            b'{"meter": "a", "register": 1, "measured_at": 1000}',
            b"",
            b'{"meter": "a", "register": 2, "measured_at": 1000}',
            b"\xff",
            b'{"meter": "a", "register": 3, "market": null}',
            b'{"meter": "a", "register": 4, "market": []}',
            b'{"meter": "a", "register": ""}',
            b'{"meter": "a", "register": 5, "measured_at": 2000}',
        ]
        add = self.start()
        *errors, last = add.communicate(b"\r\n".join(lines), 30)[1].decode().splitlines()
        self.assertEqual([f"line {n}" for n in (3, 4, 5, 6, 7)], [error.split(": ")[1] for error in errors])
        self.assertEqual((1, "stored 2"), (add.returncode, last))
        self.assertEqual(["1", "5"], [r.register for r in self.readings()])

    def test_a_good_pipe_ends_with_its_count(self) -> None:
        for count, log in ((0, b"stored 0\n"), (1, b"stored 1: reading 1\n"), (5000, b"stored 5000\n")):
            add = self.start()
            data = b"".join(b'{"meter": "a", "register": 5, "measured_at": %d}\n' % n for n in range(count))
            self.assertEqual(log, add.communicate(data, 30)[1])
            self.assertEqual((0, count), (add.returncode, len(self.readings())))

    def test_a_file_is_stored_all_or_none(self) -> None:
        with tempfile.TemporaryFile() as file:
            file.write(b'{"meter": "a", "register": 5}\nbad\n')
            file.seek(0)
            self.assertEqual(1, self.start(file).wait(30))
        self.assertEqual([], self.readings())


class Stored(OnDisk):
    def test_a_measurement_survives_a_kill(self):
        program = ("import sys, os, tallyvault as tv\n"
                   "box = tv.Outbox(sys.argv[1])\n"
                   "box.add('energy', 'roof-1', 5, 1000)\n"
                   "os.kill(os.getpid(), 9)\n")
        ended = subprocess.run([sys.executable, "-c", program, self.path], cwd=os.path.dirname(os.path.abspath(__file__)))
        self.assertEqual(-9, ended.returncode)
        self.assertEqual([("roof-1", "5", 1000, tv.STORED)], [(r.meter, r.register, r.measured_at, r.fate) for r in tv.Outbox(self.path).readings()])

    def test_the_same_measurement_is_stored_once(self):
        box = tv.Outbox(self.path, self.clock)
        self.assertEqual(box.add("energy", "roof-1", 5, 1000), box.add("energy", "roof-1", 5, 1000))
        self.assertRaisesRegex(tv.Error, "register 5", box.add, "energy", "roof-1", 6, 1000)
        self.assertRaises(tv.Error, box.add, "energy", "roof-1", 1 << 64, 2000)
        with self.assertRaises(tv.Error):
            box.add_all([("energy", "roof-2", 1, 1000, "ntp", "ok"), ("energy", "roof-1", 7, 1000, "ntp", "ok")])
        self.assertEqual(1, len(box.readings()))  # all or none

    def test_one_reading_of_a_meter_is_due(self):
        box = tv.Outbox(self.path, self.clock)
        box.add("energy", "roof-1", 7, 2000)
        first = box.add("energy", "roof-1", 5, 1000)
        other = box.add("energy", "roof-2", 1, 5000)
        self.assertEqual([first, other], [r.seq for r in box.due([], 256)])
        self.assertEqual([other], [r.seq for r in box.due(["roof-1"], 256)])
        box.add("energy", "roof-1", 4, 500)  # older, but the other one is on its way
        box.update(first, fate=tv.SENT)
        self.assertEqual([other], [r.seq for r in box.due([], 256)])

    def test_only_times_of_this_clock_are_corrected(self):
        box = tv.Outbox(self.path, self.clock)
        stamped, given = box.add("energy", "roof-1", 5), box.add("energy", "roof-2", 5, 1_764_000_000_000)
        self.now += 60
        box.correct_clock(1_764_003_660_000)  # an hour and a minute later
        self.assertEqual(1_764_003_600_000, box.reading(stamped).measured_at)
        self.assertEqual(1_764_000_000_000, box.reading(given).measured_at)
        again = tv.Outbox(self.path, tv.Clock(lambda: self.now))
        self.assertEqual(1_764_003_660_000, again.clock.now_ms())  # the correction is on disk

    def test_one_program_sends(self):
        with tv.Gateway(self.path, GENESIS, KEYS["sunny"], clock=self.clock):
            self.assertRaisesRegex(tv.Error, "another program", tv.Gateway, self.path, GENESIS, KEYS["sunny"])

    def test_a_new_key_starts_new_lanes(self):
        with tv.Gateway(self.path, GENESIS, KEYS["sunny"], clock=self.clock) as gateway:
            gateway.outbox.raise_nonces({"m/roof-1": 7})
        with tv.Gateway(self.path, GENESIS, KEYS["windy"], clock=self.clock) as gateway:
            gateway.client = Cluster(0)
            gateway.outbox.add("energy", "roof-1", 1, 1000)
            self.assertEqual(1, gateway._next(5)[0][1][0].nonce)

    def test_a_reading_waits_for_the_registration_of_its_meter(self):
        with tv.Gateway(self.path, GENESIS, KEYS["sunny"], clock=self.clock) as gateway:
            for reason, fate in (("not_own_meter", tv.STORED), ("other_market", tv.REFUSED)):
                seq = gateway.outbox.add("energy", reason, 1, 1000)
                gateway._refused(gateway.outbox.reading(seq), tv.Refused("MeterMismatch", fields={"reason": reason}))
                self.assertEqual(fate, gateway.outbox.reading(seq).fate)


class Stated:
    """A node that states a time, or is silent."""

    def __init__(self, date_ms):
        self.date_ms = date_ms

    def request(self, *_, **__):
        if self.date_ms is None:
            raise tv.Unavailable("silent")
        return tv.Answer(200, b"{}", 0.0, self.date_ms)


class Clocks(unittest.TestCase):
    def test_a_long_correction_takes_two_nodes(self):
        now, year = 1_764_000_000_000, 31_536_000_000
        client = tv.Client(GENESIS, urls=["https://a", "https://b"], clock=tv.Clock(lambda: now / 1000))
        for stated, others, want in [(now + 30_000, [None], True), (now + year, [now, now], False),
                                     (now + year, [now, now + year + 1000], True), (now + year, [], True)]:
            client._nodes = [Stated(date) for date in [stated, *others]]
            self.assertEqual(want, client.confirms_time(stated), (stated, others))
        client._nodes = [Stated(now + year), Stated(None)]
        with self.assertRaisesRegex(tv.Unavailable, "set the clock"):
            client.confirms_time(now + year)


class Cluster:
    """Replaces the cluster: checks lane, nonce, time and limits of readings as the real one does."""

    def __init__(self, now_ms):
        self.now_ms, self.outcomes, self.lanes, self.readings = now_ms, {}, {}, []
        self.room, self.fails = 1 << 30, []
        self.unregistered = set()  # meters
        self.reachable = True
        self.together = 0  # commands with many readings
        self.priced_until, self.unpriced = float("inf"), 0  # and the readings refused for it
        self.interval_s, self.free_at, self.limited = 0.0, {}, 0  # between two readings of a meter
        self.current, self.era = tv.FIRST_ERA, tv.FIRST_ERA  # the eras of the cluster and of its client
        self.recoveries, self.kept = [], 0  # that the client knows; the leaves that the current era has kept

    def recover(self, kept):
        """Begins a new era with the first commands. Each is one leaf, and must have one accepted reading."""
        self.current, self.kept = "1-" + "5" * 64, kept
        self.outcomes, self.readings = dict(list(self.outcomes.items())[:kept]), self.readings[:kept]

    def history(self, _):
        self.follows(self.current)

    def last_nonces(self, _):
        if not self.reachable:
            raise tv.Unavailable("cut off")
        return dict(self.lanes)

    def confirms_time(self, stated_ms):
        return stated_ms == self.now_ms

    def follows(self, era):
        self.era, self.recoveries = era, [] if era == tv.FIRST_ERA else [(era, self.kept)]
        return True

    def outcome(self, identity):
        return self.outcomes.get(identity)

    def get(self, path, *_, **__):
        number = path.rsplit("/", 1)[1]
        return {"number": number, **self.readings[int(number) - 1]}

    def close(self):
        pass

    def post_batch(self, envelopes):
        if not self.reachable:
            raise tv.Unavailable("cut off")
        lines = [{"line": n, **self.apply(e)} for n, e in enumerate(envelopes, 1)]
        if self.fails:
            raise self.fails.pop()
        return lines

    def apply(self, text):
        r = tv.parse_reading(text, {KEYS["sunny"].id: KEYS["sunny"].public})
        envelope, lane = tv.Envelope.parse(text), r["lane"]
        identity = envelope.identity
        if identity in self.outcomes:
            return {"outcome": self.outcomes[identity]}
        last = self.lanes.get(lane, 0)
        if r["era"] != self.current:
            return self.problem("WrongEra", era=self.current)
        if self.now_ms > r["expires_at"]:
            return self.problem("Expired", now=self.now_ms)
        if lane.removeprefix("m/") in self.unregistered:
            return self.problem("MeterMismatch", reason="not_own_meter")
        if r["nonce"] <= last:
            return self.problem("NonceReplay", last_nonce=last)
        if time.monotonic() < self.free_at.get(lane, 0.0):
            self.limited += 1
            return self.problem("RateLimited", method="submit_reading", retry_after_s=self.free_at[lane] - time.monotonic())
        self.free_at[lane] = time.monotonic() + self.interval_s
        self.lanes[lane] = r["nonce"]
        many = r.get("readings")
        if abs(r["issued_at"] - self.now_ms) > 300_000:
            outcome = {"id": identity, "accepted": False, **self.refusal("TimestampSkew", now=self.now_ms, skew_ms=300_000)}
        elif many is None:
            code = self.add(r, identity)
            outcome = {"id": identity, "accepted": not code, **(code or {"result": {"number": str(len(self.readings))}})}
        else:
            self.together += 1
            first, refused = len(self.readings) + 1, []
            for position, (row, own) in enumerate(zip(many, tv.reading_identities(envelope))):
                if code := self.add(row, own):
                    refused.append({"code": code["code"], "reason": code["fields"].get("limit", "why"), "cause": "because", "recovery": "do", "positions": [position]})
            outcome = {"id": identity, "accepted": True, "refused": refused}
            if len(refused) < len(many):
                outcome["result"] = {"first": f"energy/{first}"}
        outcome["leaf"] = str(len(self.outcomes))
        self.outcomes[identity] = outcome
        return {"outcome": outcome}

    def add(self, r, identity):
        if code := self.rule(r):
            return code
        self.readings.append({"meter": r["meter"], "measured_at": r["measured_at"], "register": str(r["register"]), "identity": identity})
        return None

    def rule(self, r):
        if r["meter"] in self.unregistered:
            return self.refusal("MeterMismatch", reason="not_own_meter")
        if r["measured_at"] > self.now_ms + 300_000:
            return self.refusal("TimestampSkew", now=self.now_ms, measured_at=r["measured_at"], skew_ms=300_000)
        for n, known in enumerate(self.readings, 1):
            if (known["meter"], known["measured_at"]) == (r["meter"], r["measured_at"]):
                return self.refusal("SettlementConflict", reason="duplicate", number=n)
        if len(self.readings) >= self.room:
            return self.refusal("LimitExceeded", limit="pending_per_meter")
        if r["measured_at"] > self.priced_until:
            self.unpriced += 1
            return self.refusal("LimitExceeded", limit="priced_until", max=self.priced_until)
        return None

    @staticmethod
    def refusal(code, **fields):
        return {"code": code, "cause": "because", "recovery": "do", "fields": {k: str(v) for k, v in fields.items()}}

    def problem(self, code, **fields):
        return {"problem": {**self.refusal(code, **fields), "logged": False}}


class Sent(OnDisk):
    def setUp(self):
        super().setUp()
        self.cluster = Cluster(1_764_000_000_000)

    def gateway(self):
        gateway = tv.Gateway(self.path, GENESIS, KEYS["sunny"], clock=tv.Clock(lambda: self.now))
        gateway.client = self.cluster
        self.addCleanup(gateway.close)
        return gateway

    def registers(self, meter="roof-1"):
        return [int(r["register"]) for r in self.cluster.readings if r["meter"] == meter]

    def test_in_order_each_once(self):
        gateway = self.gateway()
        for n in range(20):
            gateway.outbox.add("energy", "roof-1", n, 1_763_990_000_000 + n)
            gateway.outbox.add("energy", "roof-2", n, 1_763_990_000_000 + n)
        self.assertEqual(0, gateway.send(5))
        self.assertEqual(list(range(20)), self.registers())
        self.assertEqual(list(range(20)), self.registers("roof-2"))
        self.assertEqual({tv.ACCEPTED}, {r.fate for r in gateway.outbox.readings()})
        self.assertEqual(20, self.cluster.together)
        known = {(r["meter"], r["measured_at"]): (str(n), r["identity"]) for n, r in enumerate(self.cluster.readings, 1)}
        self.assertEqual(known, {(r.meter, r.measured_at): (r.number, r.identity) for r in gateway.outbox.readings()})

    def test_readings_wait_for_their_prices(self):
        meters, self.cluster.priced_until = ("roof-1", "roof-2", "roof-3"), 1000
        gateway = self.gateway()
        for n in range(3):
            for i, meter in enumerate(meters):
                gateway.outbox.add("energy", meter, n, 1000 * (n + 1) - i)
        gateway.outbox.update(6, skewed=5)
        while self.cluster.unpriced < len(meters) + 1:  # all together, and then the oldest alone
            gateway.send(0.001)
        gateway.close()
        gateway = self.gateway()
        oldest = gateway.outbox.unpriced()["energy"]
        self.assertEqual(("roof-3", 0, 6), (oldest.meter, oldest.skewed, gateway.outbox.count_open_since(oldest)))
        self.assertEqual("waits for its price: the market has prices until 1970-01-01T00:00:01Z", oldest.detail)
        gateway.outbox.add("energy", "roof-4", 0, 900)
        self.assertEqual(["roof-3", "roof-4"], [row.meter for row in gateway.outbox.due([], 10)])

        self.cluster.priced_until = 3000
        self.assertEqual(0, gateway.send(5))
        self.assertEqual([[0, 1, 2]] * 3, [self.registers(meter) for meter in meters])
        self.assertEqual({}, gateway.outbox.unpriced())

    def test_a_dispute_delays_the_end(self):
        gateway = self.gateway()
        gateway.outbox.add("energy", "roof-1", 5, 1000)
        gateway.send(5)
        settlement = {"status": "released", "disputes": 1, "receipts": [{"final": True}]}
        reading = {"status": "settled", "receipt": {"leaf": "9", "final": True, "body": {"settlement": "4", "net": "20"}}}
        self.cluster.get = lambda path, *_, **__: settlement if "/settlements/" in path else reading
        self.assertEqual(1, gateway.follow(5))
        self.assertEqual("released, disputed", gateway.outbox.readings()[0].detail)
        settlement.update(disputes=0, refunded="15")
        self.assertEqual(0, gateway.follow(5))
        self.assertEqual("released, 15 refunded", gateway.outbox.readings()[0].detail)
        self.assertEqual(1, len(self.cluster.readings))

    def test_one_of_many_is_refused(self):
        gateway = self.gateway()
        self.cluster.readings.append({"meter": "roof-2", "measured_at": 1000, "register": "9", "identity": "other"})
        for meter in ("roof-1", "roof-2", "roof-3"):
            gateway.outbox.add("energy", meter, 5, 1000)
        self.assertEqual(0, gateway.send(5))
        self.assertEqual([(tv.ACCEPTED, ""), (tv.REFUSED, "SettlementConflict"), (tv.ACCEPTED, "")], [(r.fate, r.code) for r in gateway.outbox.readings()])
        self.assertEqual(["2", None, "3"], [r.number for r in gateway.outbox.readings()])

    def test_killed_while_recording(self):
        gateway = self.gateway()
        self.cluster.readings.append({"meter": "roof-3", "measured_at": 1000, "register": "9", "identity": "other"})
        for meter in ("roof-1", "roof-2", "roof-3"):
            gateway.outbox.add("energy", meter, 5, 1000)
        record = gateway.outbox.update_all

        def killed(updates):
            record(updates)
            raise KeyboardInterrupt

        gateway.outbox.update_all = killed
        with self.assertRaises(KeyboardInterrupt):
            gateway.send(5)
        gateway.close()
        again = self.gateway()
        self.assertEqual(0, again.send(5))
        self.assertEqual(["2", "3", None], [r.number for r in again.outbox.readings()])
        self.assertEqual(tv.REFUSED, again.outbox.readings()[2].fate)

    def test_unregistered_meters_delay_no_others(self):
        self.cluster.unregistered = {"a-first", "z-last"}
        gateway, meters = self.gateway(), ("a-first", "roof-1", "roof-2", "z-last")
        for meter in meters:
            gateway.outbox.add("energy", meter, 1, 1000)
        self.assertEqual(2, gateway.send(0.5))
        waiting = (tv.STORED, "MeterMismatch")
        self.assertEqual([waiting, (tv.ACCEPTED, ""), (tv.ACCEPTED, ""), waiting], [(r.fate, r.code) for r in gateway.outbox.readings()])
        gateway.close()
        again = self.gateway()
        for meter in meters:
            again.outbox.add("energy", meter, 2, 2000)
        together = [[row.meter for row in rows] for _, rows in again._next(5)]
        self.assertEqual([["a-first"], ["roof-1", "roof-2"], ["z-last"]], together)
        self.cluster.unregistered = set()
        self.assertEqual(0, again.send(5))
        self.assertEqual([[1, 2]] * 4, [self.registers(meter) for meter in meters])

    def test_a_lost_answer(self):
        gateway = self.gateway()
        gateway.outbox.add("energy", "roof-1", 1, 1000)
        self.cluster.fails = [tv.Unavailable("the line is cut")]
        self.assertEqual(0, gateway.send(5))
        self.assertEqual([1], self.registers())
        self.assertEqual(1, self.cluster.lanes["m/roof-1"])  # the same bytes again

    def test_a_new_era(self):
        gateway = self.gateway()
        for meter in ("roof-1", "roof-2"):
            for n in range(2):
                gateway.outbox.add("energy", meter, n, 1000 + n)
        sent = gateway._next(5)
        self.cluster.post_batch([sent[0][0]])  # the answer is lost, and then the committee
        self.cluster.recover(kept=2)
        self.assertEqual(0, gateway.send(5))
        self.assertEqual(([0, 1], [0, 1]), (self.registers("roof-1"), self.registers("roof-2")))

    def test_lost_readings_go_before_new_ones(self):
        gateway = self.gateway()
        for n in range(3):
            gateway.outbox.add("energy", "roof-1", n, 1000 + n)
        gateway.send(5)
        self.cluster.recover(kept=1)
        gateway.outbox.add("energy", "roof-1", 3, 1003)
        self.assertEqual(0, gateway.send(5))
        self.assertEqual([0, 1, 2, 3], self.registers())

    def test_lost_progress_is_taken_back(self):
        gateway = self.gateway()
        paid = {"fate": tv.RELEASED, "settlement": "4", "net": "20", "final": 1}
        for n, (accepted, closed) in enumerate([(5, 9), (9, 10), (10, 11)]):
            gateway.outbox.update(gateway.outbox.add("energy", "roof-1", n, 1000 + n), accepted_leaf=accepted, leaf=str(closed), **paid)
        gateway.outbox.enter_era([("1-a", 10)])
        self.assertEqual([(tv.SETTLED, "20", 0), (tv.ACCEPTED, None, 0), (tv.STORED, None, 0)], [(r.fate, r.net, r.final) for r in gateway.outbox.readings()])
        gateway.outbox.enter_era([("1-b", 5)])  # a rival era
        self.assertEqual({tv.STORED}, {r.fate for r in gateway.outbox.readings()})

    def test_the_number_of_a_lost_reading_is_not_followed(self):
        gateway = self.gateway()
        gateway.outbox.add("energy", "roof-1", 1, 1000)
        gateway.send(5)
        self.cluster.recover(kept=0)

        def another_reading(*_):
            self.cluster.follows(self.cluster.current)
            return {"status": "rejected", "receipt": {"leaf": "3", "final": True}}

        self.cluster.get = another_reading
        self.assertEqual(0, gateway.follow(5))
        self.assertEqual(tv.STORED, gateway.outbox.reading(1).fate)

    def test_old_nodes_get_nothing_after_a_new_era(self):
        gateway = self.gateway()
        gateway.outbox.enter_era([("1-a", 10)])
        gateway.outbox.add("energy", "roof-1", 1, 1000)
        self.assertEqual((1, []), (gateway.send(0.2), self.registers()))
        self.assertIn("give the new genesis file", str(gateway.obstacle))

    def test_killed_after_sending(self):
        gateway = self.gateway()
        gateway.outbox.add("energy", "roof-1", 1, 1000)
        sent = gateway._next(5)
        self.cluster.post_batch([sent[0][0]])
        gateway.close()  # the answer is lost
        again = self.gateway()
        self.assertEqual(0, again.send(5))
        self.assertEqual(([1], 1), (self.registers(), self.cluster.lanes["m/roof-1"]))

    def test_a_lost_disk(self):
        gateway = self.gateway()
        for n in range(3):
            gateway.outbox.add("energy", "roof-1", n, 1000 + n)
        gateway.send(5)
        gateway.close()
        os.remove(self.path)
        again = self.gateway()
        for n in range(5):  # the meter has more readings than the outbox
            again.outbox.add("energy", "roof-1", n, 1000 + n)
        self.assertEqual(0, again.send(5))
        self.assertEqual([0, 1, 2, 3, 4], self.registers())
        self.assertEqual(["1", "2", "3", "4", "5"], [r.number for r in again.outbox.readings()])

    def test_an_old_disk(self):
        gateway = self.gateway()
        gateway.outbox.raise_nonces({"m/roof-1": 3})
        gateway.outbox.add("energy", "roof-1", 1, 1000)
        self.cluster.lanes["m/roof-1"] = 40
        self.assertEqual(0, gateway.send(5))
        self.assertEqual(41, self.cluster.lanes["m/roof-1"])

    def test_wrong_clocks(self):
        for offset in (-40 * 365 * 86400, -86400, -1200, 1200, 86400, 400 * 86400):
            with self.subTest(offset):
                self.cluster = Cluster(1_764_000_000_000)
                self.now = 1_764_000_000.0 + offset
                gateway = self.gateway()
                gateway.outbox.add("energy", "roof-1", 7)  # with the time of the wrong clock
                gateway.outbox.add("energy", "roof-2", 7, 1_763_999_000_000)
                self.assertEqual(0, gateway.send(5))
                self.assertEqual({tv.ACCEPTED}, {r.fate for r in gateway.outbox.readings()})
                self.assertEqual(1_763_999_000_000, next(r for r in self.cluster.readings if r["meter"] == "roof-2")["measured_at"])
                stamped = next(r for r in self.cluster.readings if r["meter"] == "roof-1")["measured_at"]
                self.assertLess(abs(stamped - 1_764_000_000_000), 1000)
                gateway.close()
                os.remove(self.path)

    def test_a_wrong_time_of_the_meter(self):
        gateway = self.gateway()
        gateway.outbox.add("energy", "roof-1", 1, 1_764_009_000_000)
        self.assertEqual(0, gateway.send(5))
        self.assertEqual([(tv.REFUSED, "TimestampSkew")], [(r.fate, r.code) for r in gateway.outbox.readings()])

    def test_long_without_a_network(self):
        gateway = self.gateway()
        gateway.outbox.add("energy", "roof-1", 1, 1_763_999_000_000)
        self.cluster.fails = [tv.Unavailable("cut")]
        self.cluster.apply = lambda _, apply=self.cluster.apply: {"outcome": None}  # never arrives
        gateway.send(0.05)
        del self.cluster.apply
        self.now += 12 * 3600
        self.cluster.now_ms += 12 * 3_600_000  # the signed command has expired
        self.assertEqual(0, gateway.send(5))
        self.assertEqual([1], self.registers())

    def test_keeps_to_the_rate(self):
        gateway = self.gateway()
        self.cluster.interval_s = 0.1
        for n in range(10):
            gateway.outbox.add("energy", "roof-1", n, 1000 + n)
        self.assertEqual(0, gateway.send(20))
        self.assertEqual(list(range(10)), self.registers())
        self.assertLess(self.cluster.limited, 15)  # each reading is turned away about once

    def test_waits_for_room(self):
        gateway = self.gateway()
        self.cluster.room = 1
        for n in range(2):
            gateway.outbox.add("energy", "roof-1", n, 1000 + n)
        self.assertEqual(1, gateway.send(0.3))
        waiting = gateway.outbox.readings()[1]
        self.assertEqual((tv.STORED, "LimitExceeded", "do"), (waiting.fate, waiting.code, waiting.recovery))
        self.cluster.room = 2
        self.assertEqual(0, gateway.send(5))
        self.assertEqual([0, 1], self.registers())

    def test_time_limit(self):
        gateway = self.gateway()
        gateway.outbox.add("energy", "roof-1", 1, 1000)
        self.cluster.reachable = False
        began = time.monotonic()
        self.assertEqual(1, gateway.send(0.5))
        self.assertLess(time.monotonic() - began, 2)

    def test_a_new_key_does_not_sign_again_what_the_earlier_one_has_delivered(self):
        first = self.gateway()
        first.outbox.add("energy", "roof-1", 1, 1000)
        (envelope, (sent,)), = first._next(5)
        cluster = first.client
        cluster.post_batch([envelope])  # its response is lost
        first.close()
        with tv.Gateway(self.path, GENESIS, KEYS["windy"], clock=self.clock) as gateway:
            gateway.client = cluster
            self.assertEqual([], gateway._next(5))
            self.assertEqual([(tv.ACCEPTED, sent.identity)], [(r.fate, r.identity) for r in gateway.outbox.readings()])

    def test_a_damaged_envelope_is_not_sent(self):
        gateway = self.gateway()
        gateway.outbox.add("energy", "roof-1", 1, 1000)
        (_, (sent,)), = gateway._next(5)
        db = sqlite3.connect(self.path)
        with db:
            db.execute("UPDATE commands SET envelope = replace(envelope, 'A', 'B')")
        db.close()
        self.assertEqual(0, gateway.send(5))
        self.assertEqual([1], self.registers())
        self.assertNotEqual(sent.identity, gateway.outbox.readings()[0].identity)


if __name__ == "__main__":
    unittest.main()
