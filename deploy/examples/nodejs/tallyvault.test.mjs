// Tests of tallyvault.mjs. Run node --test in this directory. They use no network.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import crypto from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import readline from "node:readline";
import { afterEach, beforeEach, describe, it } from "node:test";

import { Cluster, file, genesis, here, keys, people, sunny, vectors } from "./fixtures.mjs";
import * as tv from "./tallyvault.mjs";

describe("signing", () => {
  it("keys", () => {
    for (const k of vectors("keys.json").good) {
      const key = tv.Key.parse(k.key_file);
      assert.deepEqual([key.public.toString("hex"), key.id], [k.public_key, k.key_id]);
      if (k.possession) {
        const message = tv.pae(k.possession.payload_type, Buffer.from(k.possession.payload));
        assert.equal(key.sign(message).toString("hex"), k.possession.signature);
      }
    }
    for (const bad of vectors("keys.json").bad_key_files) {
      assert.throws(() => tv.Key.parse(bad.text), (error) => error instanceof tv.TallyvaultError && !/[0-9a-f]{32}/.test(error.message), bad.name);
    }
  });

  it("good commands", () => {
    for (const c of vectors("commands.json").good) {
      const payload = Buffer.from(c.payload);
      assert.equal(tv.pae(c.payload_type, payload).toString("hex"), c.pae_hex, c.name);
      assert.equal(tv.identity(c.payload_type, payload), c.identity, c.name);
      const envelope = tv.Envelope.sign(c.payload_type, payload, ...c.signers.map((who) => keys.get(who)));
      assert.equal(envelope.json(), c.envelope, c.name);
      for (const spelling of [c.envelope, ...(c.other_spellings ?? [])]) assert.deepEqual(tv.Envelope.parse(spelling), envelope, c.name);
      if (c.payload_type === tv.READING_TYPE || c.payload_type === tv.READINGS_TYPE) {
        tv.parseReading(c.envelope, people);
        assert.deepEqual(tv.readingIdentities(envelope), c.reading_identities ?? [c.identity], c.name);
      }
      if (c.range_identities) {
        const hash = crypto.createHash("sha256").update(Buffer.from(c.range_identities.join(""), "hex")).digest("hex");
        assert.equal(JSON.parse(c.payload).ranges[0].hash, hash);
      }
    }
  });

  it("readings are written as documented", () => {
    for (const c of vectors("commands.json").good) {
      if (c.payload_type !== tv.READING_TYPE || c.name.startsWith("another")) continue;
      const m = JSON.parse(c.payload);
      const payload = tv.readingPayload({
        ...m, issuedAt: m.issued_at, expiresAt: m.expires_at, measuredAt: m.measured_at,
        clockSync: m.quality.clock_sync, meterStatus: m.quality.meter_status,
      });
      assert.equal(payload.toString(), c.payload, c.name);
    }
  });

  it("many readings are written as documented", () => {
    const c = vectors("commands.json").good.find((good) => good.name === "many readings");
    const p = JSON.parse(c.payload);
    const readings = p.readings.map((r) => ({
      ...r, measuredAt: r.measured_at, clockSync: r.quality?.clock_sync, meterStatus: r.quality?.meter_status,
    }));
    assert.equal(tv.readingsPayload({ ...p, issuedAt: p.issued_at, expiresAt: p.expires_at, readings }).toString(), c.payload);
  });

  it("bad commands", () => {
    let seen = 0;
    for (const c of vectors("commands.json").bad) {
      if (c.seen_in !== "state") {
        assert.throws(() => tv.parseReading(c.envelope, people), { code: c.code }, c.name);
        seen++;
      } else if (tv.Envelope.parse(c.envelope).payload.includes('"meter"')) {
        tv.parseReading(c.envelope, people); // only the cluster's state shows the error
      }
    }
    assert.ok(seen > 20);
  });

  it("tokens", () => {
    for (const t of vectors("tokens.json")) assert.equal(tv.token(keys.get(t.signer), t.cluster, t.issued_at_s, t.life_s), t.token);
    assert.throws(() => tv.token(sunny, genesis.cluster, 0, 301), tv.TallyvaultError);
  });
});

describe("evidence", () => {
  it("genesis", () => {
    const cases = vectors("genesis_cases.json");
    assert.deepEqual([genesis.cluster, genesis.hash, genesis.origin, tv.FIRST_ERA], [cases.cluster, cases.hash, cases.origin, cases.era]);
    assert.equal(genesis.policy.text(), cases.policy);
    assert.deepEqual([...genesis.nodeKeys].map(([n, k]) => [n, k.toString("hex")]), cases.nodes.map((n) => [n.node, n.node_key]));
    for (const bad of cases.bad) assert.throws(() => new tv.Genesis(bad.text), tv.TallyvaultError, bad.name);
    const name = path.join(here, "..", "vectors", "genesis.json");
    assert.equal(tv.Genesis.load(name, genesis.hash).hash, genesis.hash);
    assert.throws(() => tv.Genesis.load(name, "00".repeat(32)), tv.TallyvaultError);
  });

  it("addresses", () => {
    const [a, b] = genesis.policy.witnesses;
    tv.checkAddress(a.url, a.name, genesis.policy);
    tv.checkAddress("https://balancer.example", b.name, genesis.policy);
    assert.throws(() => tv.checkAddress(`${a.url}/`, b.name, genesis.policy), tv.UnknownNode);
  });

  it("pins", () => {
    const cases = vectors("pins.json");
    for (const good of cases.good) {
      const pins = tv.verifyPins(good.envelope, genesis.cluster, genesis.nodeKeys, cases.now);
      assert.deepEqual([pins.node, pins.pins], [good.node, good.pins]);
      tv.verifyPins(good.envelope, genesis.cluster, genesis.nodeKeys, 1000); // a clock that was reset
    }
    for (const bad of cases.bad) {
      assert.throws(() => tv.verifyPins(bad.text, genesis.cluster, genesis.nodeKeys, cases.now), tv.TallyvaultError, bad.name);
    }
  });

  it("a file without an end", () => {
    assert.throws(() => tv.Genesis.load("/dev/zero"), /larger than/);
  });

  it("policies", () => {
    for (const good of vectors("policies.json").good) tv.verifyProof(new tv.PolicyFile(good), Buffer.from(vectors("receipts.json").good[0].file));
    for (const c of vectors("policies.json").witnessed) {
      const verify = () => tv.verifyProof(new tv.PolicyFile(c.policy), Buffer.from(c.file));
      if (c.part) assert.throws(verify, { part: c.part }, c.name);
      else assert.deepEqual(verify().cosigners, c.cosigners);
    }
    for (const bad of vectors("policies.json").bad) assert.throws(() => new tv.PolicyFile(bad.text), { part: tv.PART.policy }, bad.name);
  });

  it("receipts", () => {
    const cases = vectors("receipts.json");
    for (const verifier of [new tv.PolicyFile(cases.policy), new tv.History(genesis)]) {
      for (const good of cases.good) {
        const receipt = tv.verifyProof(verifier, Buffer.from(good.file));
        assert.deepEqual(
          [receipt.leaf.toString("hex"), receipt.index, receipt.checkpoint.size, receipt.checkpoint.root.toString("hex"), receipt.cosigners],
          [good.leaf_hex, good.index, good.size, good.root_hex, good.cosigners]);
        if (good.cited_reading) {
          assert.ok(receipt.provesReading(good.cited_reading));
          assert.ok(!receipt.provesReading("00".repeat(32)));
        }
      }
      for (const bad of cases.bad) assert.throws(() => tv.verifyProof(verifier, Buffer.from(bad.file)), { part: bad.part }, bad.name);
    }
  });

  it("chain", () => {
    const cases = vectors("chain.json");
    const history = new tv.History(genesis, Buffer.from(cases.chain));
    assert.deepEqual(history.terms.map((t) => ({ from: t.from, policy: t.policy.text() })), cases.terms);
    assert.deepEqual(Object.fromEntries([...history.nodeKeys].map(([n, k]) => [n, k.toString("hex")])), cases.node_keys);
    for (const good of cases.receipts) {
      const receipt = tv.verifyProof(history, Buffer.from(good.file));
      assert.deepEqual([receipt.checkpoint.size, receipt.cosigners], [good.size, good.cosigners], good.name);
    }
    for (const bad of cases.bad_chains) assert.throws(() => new tv.History(genesis, Buffer.from(bad.text)), { part: tv.PART.policy }, bad.name);
    for (const bad of cases.bad_receipts) assert.throws(() => tv.verifyProof(history, Buffer.from(bad.file)), { part: bad.part }, bad.name);
  });

  it("eras", () => {
    const cases = vectors("eras.json");
    const chain = Buffer.from(cases.chain);
    const followed = new tv.Genesis(cases.followed_genesis);
    for (const history of [new tv.History(genesis, chain), new tv.History(followed, chain), new tv.History(followed)]) {
      assert.equal(history.era, cases.era);
      assert.deepEqual(history.terms.map((t) => ({ from: t.from, policy: t.policy.text() })), cases.terms);
      assert.deepEqual(Object.fromEntries([...history.nodeKeys].map(([n, k]) => [n, k.toString("hex")])), cases.node_keys);
      for (const good of cases.receipts) {
        const receipt = tv.verifyProof(history, Buffer.from(good.file));
        assert.deepEqual([receipt.checkpoint.size, receipt.cosigners], [good.size, good.cosigners], good.name);
      }
      for (const lost of cases.lost_receipts) {
        assert.throws(() => tv.verifyProof(history, Buffer.from(lost.file)),
          (error) => error instanceof tv.Lost && error.part === lost.part && /was final, lost in the recovery of 2025-11-24/.test(error.message), lost.name);
      }
    }
    for (const bad of cases.bad_chains) assert.throws(() => new tv.History(genesis, Buffer.from(bad.text)), { part: tv.PART.policy }, bad.name);
  });

  it("an era by hand", () => {
    const byHand = vectors("eras.json").only_by_hand;
    assert.equal(new tv.History(new tv.Genesis(byHand.genesis), Buffer.from(byHand.chain)).eraNumber, 1);
    assert.throws(() => new tv.History(genesis, Buffer.from(byHand.chain)), /recovery keys/);
  });

  it("two eras of one number", async () => {
    const cases = vectors("eras.json");
    const committee = new tv.Committee(genesis);
    await committee.learn(cases.chain);
    await assert.rejects(committee.learn(cases.other_chain), /ask the committee/);
    await committee.learn(vectors("chain.json").chain); // of the era before
    assert.equal(committee.history.era, cases.era);
  });

  it("an era without a known change", async () => {
    const committee = new tv.Committee(genesis);
    await committee.learn(vectors("chain.json").chain);
    await assert.rejects(committee.learn(vectors("eras.json").chain), /leaves out a change/);
  });

  it("every byte of a receipt counts", () => {
    const good = file("receipt.tlog-proof");
    for (let at = 0; at < good.length; at++) {
      const mangled = Buffer.from(good);
      mangled[at] ^= 1;
      assert.throws(() => tv.verifyProof(genesis.policy, mangled), tv.EvidenceError, `byte ${at}`);
    }
  });
});

let directory;
let outboxFile;
let now;
const clock = () => new tv.Clock(() => now);

function onDisk() {
  beforeEach(() => {
    directory = fs.mkdtempSync(path.join(os.tmpdir(), "tallyvault-"));
    outboxFile = path.join(directory, "outbox.log");
    now = 1_764_000_000_000;
  });
  afterEach(() => fs.rmSync(directory, { recursive: true }));
}

const m = (meter, register, measuredAt) => ({ market: "energy", meter, register, measuredAt });

describe("added lines", { timeout: 60_000 }, () => {
  onDisk();

  /** @param {string} verb @returns {string[]} */
  const words = (verb) => [path.join(here, "tallyvault.mjs"), verb, "--outbox", outboxFile];

  /** @param {string} verb @param {import("node:child_process").SpawnSyncOptions} [options] */
  const run = (verb, options) => spawnSync(process.execPath, words(verb), { ...options, encoding: "utf8" });

  /** @returns {tv.Reading[]} */
  function readings() {
    const outbox = new tv.Outbox(outboxFile);
    outbox.close();
    return outbox.readings();
  }

  it("of an open pipe have their time and survive a kill", async () => {
    const add = spawn(process.execPath, words("add"), { timeout: 30_000 });
    const closed = once(add, "close");
    const reports = readline.createInterface({ input: add.stderr })[Symbol.asyncIterator]();
    const times = [Date.now()];
    try {
      for (const meter of ["a", "b"]) {
        add.stdin.write(`{"meter": "${meter}", "register": 5}\nbad\n`); // the report follows the sync of all earlier lines
        assert.match((await reports.next()).value, /^error: line \d+: it must be like/);
        times.push(Date.now());
      }
      const shown = run("show");
      assert.deepEqual([shown.status, shown.stdout.match(/stored/g).length], [0, 2]);
      assert.equal(run("add", { input: '{"meter": "c", "register": 5}' }).status, 0);
    } finally {
      add.kill("SIGKILL");
      await closed;
    }
    const [first, second] = readings();
    const events = [times[0], first.measuredAt, times[1], second.measuredAt, times[2]];
    assert.deepEqual(events, [...events].sort((a, b) => a - b));
  });

  it("of a pipe wait for a program that has the outbox, and keep their time", async () => {
    const sender = new tv.Outbox(outboxFile);
    const add = spawn(process.execPath, words("add"), { timeout: 30_000 });
    const closed = once(add, "close");
    add.stdin.write('{"meter": "a", "register": 5}\n');
    assert.match(String(await once(add.stderr, "data")), /^waiting for another program/);
    const waited = Date.now();
    add.stdin.end('{"meter": "a", "register": 6}\n');
    sender.add(m("b", 7, 1000));
    sender.close();
    assert.deepEqual(await closed, [0, null]);
    const all = readings();
    assert.deepEqual(all.map((r) => [r.seq, r.register]), [[1, "7"], [2, "5"], [3, "6"]]);
    assert.ok(all[1].measuredAt < waited && waited <= all[2].measuredAt);
  });

  it("of a pipe get the right time if the clock is set while they wait", async () => {
    const [right, marker] = [1_764_000_000_000, outboxFile + ".set"];
    const program = `import fs from "node:fs";
      import * as tv from ${JSON.stringify(new URL("tallyvault.mjs", import.meta.url))};
      const clock = new tv.Clock(() => ${right} + (fs.existsSync(${JSON.stringify(marker)}) ? 0 : 3_600_000), () => 0);
      process.exitCode = await tv.main(${JSON.stringify(words("add").slice(1))}, clock);`;
    const sender = new tv.Outbox(outboxFile);
    const add = spawn(process.execPath, ["--input-type=module", "--eval", program], { timeout: 30_000 });
    const closed = once(add, "close");
    add.stdin.end('{"meter": "a", "register": 5}\n');
    assert.match(String(await once(add.stderr, "data")), /^waiting for another program/);
    fs.writeFileSync(marker, "");
    sender.close();
    assert.deepEqual(await closed, [0, null]);
    assert.deepEqual(readings().map((r) => r.measuredAt), [right]);
  });

  it("of an open pipe end with an error of the outbox", async () => {
    fs.writeFileSync(outboxFile, "not an outbox\n");
    const add = spawn(process.execPath, words("add"), { timeout: 30_000 });
    add.stdin.write('{"meter": "a", "register": 5}\n');
    assert.deepEqual(await once(add, "close"), [1, null]);
  });

  it("of a pipe are stored in spite of bad ones", () => {
    const lines = [
      '{"meter": "a", "register": 1, "measured_at": 1000}',
      "",
      '{"meter": "a", "register": 2, "measured_at": 1000}',
      "bad",
      '{"meter": "a", "register": -1}',
      '{"meter": "a", "register": ""}',
      '{"meter": "a", "register": 5, "measured_at": 2000}',
    ];
    const { status, stderr } = run("add", { input: lines.join("\r\n") });
    assert.deepEqual(stderr.match(/(?<=^error: line )\d+|^stored.*/gm), ["3", "4", "5", "6", "stored 2"]);
    assert.equal(status, 1);
    assert.deepEqual(readings().map((r) => r.register), ["1", "5"]);
  });

  it("of a good pipe are counted, and share their syncs", () => {
    for (const [count, log] of [[0, "stored 0\n"], [1, "stored 1: reading 1\n"], [5000, "stored 5000\n"]]) {
      const input = Array.from({ length: count }, (_, n) => `{"meter": "a", "register": 5, "measured_at": ${n}}\n`).join("");
      const { status, stderr } = run("add", { input });
      assert.deepEqual([status, stderr], [0, log]);
      assert.ok(fs.readFileSync(outboxFile, "utf8").split("\n").length < 500);
      assert.equal(readings().length, count);
    }
  });

  it("of a file are stored all or none", () => {
    const name = path.join(directory, "lines");
    fs.writeFileSync(name, '{"meter": "a", "register": 5}\nbad\n');
    const descriptor = fs.openSync(name, "r");
    const { status, stderr } = run("add", { stdio: [descriptor, "pipe", "pipe"] });
    fs.closeSync(descriptor);
    assert.match(stderr, /^error: line 2: /);
    assert.deepEqual([status, readings()], [1, []]);
  });
});

describe("outbox", () => {
  onDisk();

  it("a measurement survives a kill", () => {
    const program = `import { Outbox } from ${JSON.stringify(path.join(here, "tallyvault.mjs"))};
      new Outbox(${JSON.stringify(outboxFile)}).add({ market: "energy", meter: "roof-1", register: 5, measuredAt: 1000 });
      process.kill(process.pid, "SIGKILL");`;
    assert.equal(spawnSync(process.execPath, ["--input-type=module", "-e", program]).signal, "SIGKILL");
    const outbox = new tv.Outbox(outboxFile); // with the lock file of the killed process
    assert.deepEqual(outbox.readings().map((r) => [r.meter, r.register, r.measuredAt, r.fate]), [["roof-1", "5", 1000, "stored"]]);
    outbox.close();
  });

  it("the same measurement is stored once", () => {
    const outbox = new tv.Outbox(outboxFile, clock());
    assert.equal(outbox.add(m("roof-1", 5, 1000)), outbox.add(m("roof-1", 5, 1000)));
    assert.throws(() => outbox.add(m("roof-1", 6, 1000)), /register 5/);
    assert.throws(() => outbox.add(m("roof-1", 1n << 64n, 2000)), tv.TallyvaultError);
    assert.throws(() => outbox.addAll([m("roof-2", 1, 1000), m("roof-1", 7, 1000)]), tv.TallyvaultError);
    assert.equal(outbox.readings().length, 1); // all or none
    outbox.close();
  });

  it("a torn last line is cut off, damage is not", () => {
    const fill = () => {
      const outbox = new tv.Outbox(outboxFile, clock());
      for (let n = 0; n < 5; n++) outbox.add(m("roof-1", n, 1000 + n));
      outbox.close();
    };
    fill();
    const whole = fs.readFileSync(outboxFile);
    const lastLine = whole.lastIndexOf("\n", whole.length - 2) + 1;
    for (let length = lastLine + 1; length < whole.length; length += 7) {
      fs.writeFileSync(outboxFile, whole.subarray(0, length));
      const outbox = new tv.Outbox(outboxFile, clock());
      assert.equal(outbox.readings().length, 4);
      outbox.add(m("roof-1", 4, 1004));
      outbox.close();
      const again = new tv.Outbox(outboxFile, clock());
      assert.equal(again.readings().length, 5);
      again.close();
    }
    for (let at = 0; at < whole.length - 1; at += 11) {
      const damaged = Buffer.from(whole);
      damaged[at] ^= 1;
      fs.writeFileSync(outboxFile, damaged);
      assert.throws(() => new tv.Outbox(outboxFile, clock()), /corrupt/, `byte ${at}`);
    }
  });

  it("one reading of a meter is due", () => {
    const outbox = new tv.Outbox(outboxFile, clock());
    const due = (...paused) => outbox.due(new Set(paused), 256).map((r) => r.seq).sort();
    outbox.add(m("roof-1", 7, 2000));
    const first = outbox.add(m("roof-1", 5, 1000));
    const other = outbox.add(m("roof-2", 1, 5000));
    assert.deepEqual(due(), [first, other]);
    assert.deepEqual(due("roof-1"), [other]);
    outbox.add(m("roof-1", 4, 500)); // older, but the other one is on its way
    outbox.update(first, { fate: "sent" });
    assert.deepEqual(due(), [other]);
    outbox.close();
  });

  it("a stamp moves with the clock and a meter's time does not", () => {
    const outbox = new tv.Outbox(outboxFile, clock());
    const stamped = outbox.add({ market: "energy", meter: "roof-1", register: 5 });
    const given = outbox.add(m("roof-2", 5, 1_764_000_000_000));
    now += 60_000;
    outbox.correctClock(1_764_003_660_000); // an hour and a minute later
    assert.equal(outbox.reading(stamped).measuredAt, 1_764_003_600_000);
    assert.equal(outbox.reading(given).measuredAt, 1_764_000_000_000);
    outbox.close();
    const again = new tv.Outbox(outboxFile, clock());
    assert.equal(again.clock.nowMs(), 1_764_003_660_000); // the correction is on disk
    again.close();
  });

  it("one program holds it", () => {
    const outbox = new tv.Outbox(outboxFile, clock());
    assert.throws(() => new tv.Outbox(outboxFile, clock()), /another program/);
    outbox.close();
    new tv.Outbox(outboxFile, clock()).close();
  });

  it("a lock file without a process ID counts until it is old", (t) => {
    fs.writeFileSync(outboxFile + ".lock", "");
    now = fs.statSync(outboxFile + ".lock").mtimeMs;
    t.mock.method(Date, "now", () => now);
    assert.throws(() => new tv.Outbox(outboxFile, clock()), /another program already uses .* to "run" instead of "add"/);
    now += 5001;
    new tv.Outbox(outboxFile, clock()).close();
  });

  it("only one of two programs replaces an abandoned lock", (t) => {
    fs.writeFileSync(outboxFile + ".lock", String(spawnSync(process.execPath, ["--version"]).pid));
    const remove = t.mock.method(fs, "rmSync");
    remove.mock.mockImplementationOnce((file) => { // the second program comes just before the first removes the lock
      assert.throws(() => new tv.Outbox(outboxFile, clock()), /another program/);
      fs.unlinkSync(file);
    });
    new tv.Outbox(outboxFile, clock()).close();
  });

  it("a kill during the replacement of a lock blocks nobody", () => {
    const ended = String(spawnSync(process.execPath, ["--version"]).pid);
    for (const suffix of [".lock", ".lock.takeover"]) fs.writeFileSync(outboxFile + suffix, ended);
    new tv.Outbox(outboxFile, clock()).close();
    assert.deepEqual(fs.readdirSync(path.dirname(outboxFile)), [path.basename(outboxFile)]);
  });

  it("a second close leaves the lock of the next program", () => {
    const first = new tv.Outbox(outboxFile, clock());
    first.close();
    const next = new tv.Outbox(outboxFile, clock());
    first.close();
    assert.throws(() => new tv.Outbox(outboxFile, clock()), /another program/);
    next.close();
  });

  it("it is written anew when most of it is overtaken", () => {
    const outbox = new tv.Outbox(outboxFile, clock());
    outbox.addAll([...Array(4).keys()].map((n) => m("roof-1", n, 1000 + n)));
    for (let n = 0; n < 12; n++) outbox.updateAll(Array(100).fill([2, { detail: `${n}` }]));
    outbox.update(1, { fate: "refused" });
    assert.equal(outbox.prune(1002), 1);
    const before = outbox.readings();
    outbox.close();
    const size = fs.statSync(outboxFile).size;
    const again = new tv.Outbox(outboxFile, clock());
    assert.deepEqual(again.readings(), before);
    assert.ok(fs.statSync(outboxFile).size < size / 10);
    assert.equal(again.add(m("roof-1", 9, 9000)), 5); // numbers are not reused
    again.close();
    const third = new tv.Outbox(outboxFile, clock());
    assert.equal(third.readings().length, 4);
    third.close();
  });
});

describe("gateway", () => {
  onDisk();
  let cluster;
  let gateways;
  beforeEach(() => {
    cluster = new Cluster();
    gateways = [];
  });
  afterEach(() => gateways.forEach((g) => g.close()));
  const open = () => {
    gateways.forEach((g) => g.close());
    const gateway = new tv.Gateway(outboxFile, genesis, sunny, { clock: clock(), client: cluster });
    gateways = [gateway];
    return gateway;
  };
  const registers = (meter = "roof-1") => cluster.readings.filter((r) => r.meter === meter).map((r) => Number(r.register));

  it("in order, each once", async () => {
    const gateway = open();
    for (let n = 0; n < 20; n++) gateway.outbox.addAll([m("roof-1", n, 1_763_990_000_000 + n), m("roof-2", n, 1_763_990_000_000 + n)]);
    assert.equal(await gateway.send(5000), 0);
    assert.deepEqual(registers(), [...Array(20).keys()]);
    assert.deepEqual(registers("roof-2"), [...Array(20).keys()]);
    assert.equal(cluster.together, 20);
    const known = cluster.readings.map((r, i) => [r.meter, r.measured_at, "accepted", String(i + 1), r.identity]);
    const rows = gateway.outbox.readings().map((r) => [r.meter, r.measuredAt, r.fate, r.number, r.identity]);
    assert.deepEqual(rows.sort((a, b) => a[3] - b[3]), known);
  });

  it("readings wait for their prices, and only the oldest is tried", async () => {
    const meters = ["roof-1", "roof-2", "roof-3"];
    cluster.pricedUntil = 1000;
    let gateway = open();
    for (let n = 0; n < 3; n++) gateway.outbox.addAll(meters.map((meter, i) => m(meter, n, 1000 * (n + 1) - i)));
    gateway.outbox.update(6, { skewed: 5 });
    const round = async () => { // a restart ends every pause
      gateway = open();
      const before = cluster.unpriced;
      while (cluster.unpriced === before) await gateway.send(1);
    };
    await round();
    await round();
    const [[market, oldest]] = gateway.outbox.unpriced();
    assert.deepEqual([market, oldest.meter, oldest.skewed, gateway.outbox.countOpenSince(oldest)], ["energy", "roof-3", 0, 6]);
    assert.equal(oldest.detail, "waits for its price: the market has prices until 1970-01-01T00:00:01Z");
    gateway.outbox.add(m("roof-4", 0, 900));
    assert.deepEqual(gateway.outbox.due(new Set(), 10).map((row) => row.meter), ["roof-3", "roof-4"]);

    cluster.pricedUntil = 3000;
    gateway = open();
    assert.equal(await gateway.send(5000), 0);
    assert.deepEqual(meters.map(registers), meters.map(() => [0, 1, 2]));
    assert.equal(gateway.outbox.unpriced().size, 0);
  });

  it("a new era", async () => {
    const gateway = open();
    for (let n = 0; n < 2; n++) gateway.outbox.addAll([m("roof-1", n, 1000 + n), m("roof-2", n, 1000 + n)]);
    const [[sent]] = await gateway.next();
    await cluster.postBatch([sent]); // the answer is lost, and then the committee
    cluster.recover(2);
    assert.equal(await gateway.send(5000), 0);
    assert.deepEqual([registers("roof-1"), registers("roof-2")], [[0, 1], [0, 1]]);
  });

  it("lost readings go before new ones", async () => {
    const gateway = open();
    gateway.outbox.addAll([0, 1, 2].map((n) => m("roof-1", n, 1000 + n)));
    await gateway.send(5000);
    cluster.recover(1);
    gateway.outbox.add(m("roof-1", 3, 1003));
    assert.equal(await gateway.send(5000), 0);
    assert.deepEqual(registers(), [0, 1, 2, 3]);
  });

  it("lost progress is taken back", () => {
    const { outbox } = open();
    const paid = { fate: "released", settlement: "4", net: "20", final: true };
    [[5, "9"], [9, "10"], [10, "11"]].forEach(([acceptedLeaf, leaf], n) => outbox.update(outbox.add(m("roof-1", n, 1000 + n)), { ...paid, acceptedLeaf, leaf }));
    outbox.enterEra([["1-a", 10]]);
    assert.deepEqual(outbox.readings().map((r) => [r.fate, r.net, r.final]), [["settled", "20", false], ["accepted", null, false], ["stored", null, false]]);
    outbox.enterEra([["1-b", 5]]); // a rival era
    assert.deepEqual(outbox.readings().map((r) => r.fate), ["stored", "stored", "stored"]);
  });

  it("the number of a lost reading is not followed", async () => {
    const gateway = open();
    gateway.outbox.add(m("roof-1", 1, 1000));
    await gateway.send(5000);
    cluster.recover(0);
    cluster.get = async () => {
      await cluster.history();
      return { status: "rejected", receipt: { leaf: "3", final: true } };
    };
    assert.equal(await gateway.follow(5000), 0);
    assert.equal(gateway.outbox.reading(1).fate, "stored");
  });

  it("old nodes get nothing after a new era", async () => {
    const gateway = open();
    gateway.outbox.enterEra([["1-a", 10]]);
    gateway.outbox.add(m("roof-1", 1, 1000));
    assert.deepEqual([await gateway.send(200), registers()], [1, []]);
    assert.match(gateway.obstacle.message, /give the new genesis file/);
  });

  it("a dispute delays the end", async () => {
    const gateway = open();
    gateway.outbox.addAll([m("roof-1", 5, 1000)]);
    await gateway.send(5000);
    const settlement = { status: "released", disputes: 1, receipts: [{ final: true }] };
    const reading = { status: "settled", receipt: { leaf: "9", final: true, body: { settlement: "4", net: "20" } } };
    cluster.get = async (path) => (path.includes("/settlements/") ? settlement : reading);
    assert.equal(await gateway.follow(5000), 1);
    assert.equal(gateway.outbox.readings()[0].detail, "released, disputed");
    Object.assign(settlement, { disputes: 0, refunded: "15" });
    assert.equal(await gateway.follow(5000), 0);
    assert.equal(gateway.outbox.readings()[0].detail, "released, 15 refunded");
    assert.equal(cluster.readings.length, 1);
  });

  it("one of many is refused", async () => {
    const gateway = open();
    cluster.readings.push({ meter: "roof-2", measured_at: 1000, register: "9", identity: "other" });
    gateway.outbox.addAll(["roof-1", "roof-2", "roof-3"].map((meter) => m(meter, 5, 1000)));
    assert.equal(await gateway.send(5000), 0);
    assert.deepEqual(gateway.outbox.readings().map((r) => [r.fate, r.code, r.number]),
      [["accepted", "", "2"], ["refused", "SettlementConflict", null], ["accepted", "", "3"]]);
  });

  it("an answer that did not come", async () => {
    const gateway = open();
    gateway.outbox.add(m("roof-1", 1, 1000));
    cluster.fails = [new tv.Unavailable("the line is cut")];
    assert.equal(await gateway.send(5000), 0);
    assert.deepEqual([registers(), cluster.lanes.get("m/roof-1")], [[1], 1]); // the same bytes again
  });

  it("killed after sending", async () => {
    const gateway = open();
    gateway.outbox.add(m("roof-1", 1, 1000));
    await cluster.postBatch((await gateway.next()).map(([envelope]) => envelope)); // the answer is lost
    assert.equal(await open().send(5000), 0);
    assert.deepEqual([registers(), cluster.lanes.get("m/roof-1")], [[1], 1]);
  });

  it("a lost disk", async () => {
    const gateway = open();
    for (let n = 0; n < 3; n++) gateway.outbox.add(m("roof-1", n, 1000 + n));
    await gateway.send(5000);
    fs.rmSync(outboxFile);
    const again = open();
    for (let n = 0; n < 5; n++) again.outbox.add(m("roof-1", n, 1000 + n)); // the meter has more readings than the outbox
    assert.equal(await again.send(5000), 0);
    assert.deepEqual(registers(), [0, 1, 2, 3, 4]);
    assert.deepEqual(again.outbox.readings().map((r) => r.number), ["1", "2", "3", "4", "5"]);
  });

  it("an old disk", async () => {
    const gateway = open();
    gateway.outbox.raiseNonces(new Map([["m/roof-1", 3]]));
    gateway.outbox.add(m("roof-1", 1, 1000));
    cluster.lanes.set("m/roof-1", 40);
    assert.equal(await gateway.send(5000), 0);
    assert.equal(cluster.lanes.get("m/roof-1"), 41);
  });

  for (const offset of [-40 * 365 * 86400, -86400, -1200, 1200, 86400, 400 * 86400]) {
    it(`a clock that is wrong by ${offset} s`, async () => {
      now += offset * 1000;
      const gateway = open();
      gateway.outbox.add({ market: "energy", meter: "roof-1", register: 7 }); // with the time of the wrong clock
      gateway.outbox.add(m("roof-2", 7, 1_763_999_000_000));
      assert.equal(await gateway.send(5000), 0);
      assert.deepEqual(gateway.outbox.readings().map((r) => r.fate), ["accepted", "accepted"]);
      assert.equal(cluster.readings.find((r) => r.meter === "roof-2").measured_at, 1_763_999_000_000);
      assert.ok(Math.abs(cluster.readings.find((r) => r.meter === "roof-1").measured_at - 1_764_000_000_000) < 1000);
    });
  }

  it("a wrong time of the meter", async () => {
    const gateway = open();
    gateway.outbox.add(m("roof-1", 1, 1_764_009_000_000));
    assert.equal(await gateway.send(5000), 0);
    assert.deepEqual(gateway.outbox.readings().map((r) => [r.fate, r.code]), [["refused", "TimestampSkew"]]);
  });

  it("long without a network", async () => {
    const gateway = open();
    gateway.outbox.add(m("roof-1", 1, 1_763_999_000_000));
    await gateway.next(); // signed, but it never arrives
    now += 12 * 3_600_000;
    cluster.nowMs += 12 * 3_600_000; // the signed command has expired
    assert.equal(await gateway.send(5000), 0);
    assert.deepEqual(registers(), [1]);
  });

  it("keeps to the rate", async () => {
    const gateway = open();
    cluster.intervalMs = 100;
    gateway.outbox.addAll([...Array(10).keys()].map((n) => m("roof-1", n, 1000 + n)));
    assert.equal(await gateway.send(20_000), 0);
    assert.deepEqual(registers(), [...Array(10).keys()]);
    assert.ok(cluster.limited < 15, `${cluster.limited} times turned away`); // each reading about once
  });

  it("waits for room", async () => {
    const gateway = open();
    cluster.room = 1;
    gateway.outbox.addAll([m("roof-1", 0, 1000), m("roof-1", 1, 1001)]);
    assert.equal(await gateway.send(300), 1);
    const { fate, code, recovery } = gateway.outbox.readings()[1];
    assert.deepEqual([fate, code, recovery], ["stored", "LimitExceeded", "do"]);
    cluster.room = 2;
    assert.equal(await gateway.send(5000), 0);
    assert.deepEqual(registers(), [0, 1]);
  });

  it("unregistered meters wait and delay no others", async () => {
    const meters = ["a-first", "roof-1", "roof-2", "z-last"];
    const gateway = open();
    cluster.unregistered = new Set(["a-first", "z-last"]);
    gateway.outbox.addAll(meters.map((meter) => m(meter, 1, 1000)));
    assert.equal(await gateway.send(500), 2);
    const waiting = ["stored", "MeterMismatch"];
    assert.deepEqual(gateway.outbox.readings().map((r) => [r.fate, r.code]), [waiting, ["accepted", ""], ["accepted", ""], waiting]);
    const again = open();
    again.outbox.addAll(meters.map((meter) => m(meter, 2, 2000)));
    const together = (await again.next()).map(([, rows]) => rows.map((row) => row.meter));
    assert.deepEqual(together, [["a-first"], ["roof-1", "roof-2"], ["z-last"]]);
    cluster.unregistered.clear();
    assert.equal(await again.send(5000), 0);
    assert.deepEqual(meters.map(registers), Array(4).fill([1, 2]));
  });

  it("has a bound", async () => {
    const gateway = open();
    gateway.outbox.add(m("roof-1", 1, 1000));
    cluster.reachable = false;
    const began = performance.now();
    assert.equal(await gateway.send(500), 1);
    assert.ok(performance.now() - began < 2000);
  });

  it("another key does not sign again what the earlier one has delivered", async () => {
    const first = open();
    first.outbox.add(m("roof-1", 1, 1000));
    const [[envelope, [sent]]] = await first.next();
    await cluster.postBatch([envelope]); // its response is lost
    gateways.forEach((g) => g.close());
    const gateway = new tv.Gateway(outboxFile, genesis, keys.get("windy"), { clock: clock(), client: cluster });
    gateways = [gateway];
    assert.deepEqual(await gateway.next(), []);
    assert.deepEqual(gateway.outbox.readings().map((r) => [r.fate, r.identity]), [["accepted", sent.identity]]);
  });

  it("another key counts anew", async () => {
    open().outbox.raiseNonces(new Map([["m/roof-1", 7]]));
    gateways.forEach((g) => g.close());
    const gateway = new tv.Gateway(outboxFile, genesis, keys.get("windy"), { clock: clock(), client: cluster });
    gateways = [gateway];
    gateway.outbox.add(m("roof-1", 1, 1000));
    assert.equal((await gateway.next())[0][1][0].nonce, 1);
  });
});
