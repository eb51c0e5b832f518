// Tests of tallyvault.mjs with the data and the names of other releases. They use no network.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import crypto from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";

import { Cluster, file, genesis, here, people, sunny, vectors } from "./fixtures.mjs";
import * as tv from "./tallyvault.mjs";

/** @param {...string} names @returns {string} */
const data = (...names) => path.join(here, "..", "testdata", ...names);
const oldGenesis = tv.Genesis.load(data("e62c18a4", "genesis.json"));
const newer = JSON.parse(fs.readFileSync(data("newer.json")));
const newerGenesis = new tv.Genesis(newer.genesis);
const STAGES = ["closed", "released", "closed", "settled", "refused", "accepted", "sent", "sent", "stored", "stored"];
const NOW_MS = 1_798_260_000_000; // soon after the outbox of e62c18a4 was written

let directory;
let outboxFile;
let cluster;
let gateway;

/** Gives each test of a suite its directory and its cluster. @param {string} [release] of the outbox at the start @returns {void} */
function onDisk(release) {
  beforeEach(() => {
    directory = fs.mkdtempSync(path.join(os.tmpdir(), "tallyvault-"));
    outboxFile = path.join(directory, "outbox.log");
    cluster = Object.assign(new Cluster(), { nowMs: NOW_MS });
    if (release) fs.copyFileSync(data(release, "outbox.log"), outboxFile);
  });
  afterEach(() => {
    close();
    fs.rmSync(directory, { recursive: true });
  });
}

/** @returns {void} */
function close() {
  gateway?.close();
  gateway = undefined;
}

/** @param {tv.Genesis} of @param {object} options @returns {tv.Gateway} */
function open(of = genesis, options = {}) {
  close();
  return gateway = new tv.Gateway(outboxFile, of, sunny, { clock: new tv.Clock(() => NOW_MS), client: cluster, ...options });
}

/** @returns {tv.Reading[]} */
function stored() {
  close();
  const outbox = new tv.Outbox(outboxFile);
  const rows = outbox.readings();
  outbox.close();
  return rows;
}

/** @param {string} name @param {string} content @returns {string} the path */
function write(name, content) {
  fs.writeFileSync(path.join(directory, name), content, { mode: 0o600 });
  return path.join(directory, name);
}

/** Runs a command. @param {...string} words @returns {{status: number, output: string}} */
function run(...words) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [path.join(here, "tallyvault.mjs"), ...words], { encoding: "utf8" });
  return { status, output: stdout + stderr };
}

/** A line of an outbox. @param {...object} changes @returns {string} */
const line = (...changes) => `${crypto.createHash("sha256").update(JSON.stringify(changes)).digest("hex").slice(0, 16)} ${JSON.stringify(changes)}\n`;

/** @param {string} meter @param {number} n @returns {tv.Measurement} */
const m = (meter, n) => ({ market: "energy", meter, register: n, measuredAt: 1000 + n });

describe("evidence of e62c18a4", () => {
  onDisk();

  it("receipts", () => {
    const names = fs.readdirSync(data("e62c18a4")).filter((name) => name.endsWith(".tlog-proof"));
    assert.equal(names.length, 9);
    for (const name of names) {
      const good = fs.readFileSync(data("e62c18a4", name));
      assert.equal(tv.verifyProof(new tv.History(oldGenesis), good).body.kind, path.parse(name).name);
      assert.throws(() => tv.verifyProof(new tv.History(genesis), good), tv.EvidenceError);
      for (let at = 0; at < good.lastIndexOf("\n\n"); at += 97) {
        assert.throws(() => tv.verifyProof(new tv.History(oldGenesis), good.map((byte, i) => byte ^ Number(i === at))), tv.EvidenceError);
      }
    }
    assert.equal(run("verify", "--genesis", data("e62c18a4", "genesis.json"), ...names.map((name) => data("e62c18a4", name))).status, 0);
  });

  it("an altered genesis", () => {
    const { payloadType, payload, signatures } = oldGenesis.envelope;
    const altered = new tv.Envelope(payloadType, Buffer.from(payload.toString().replace('"25"', '"26"')), signatures);
    assert.throws(() => new tv.Genesis(altered.json()), /not signed/);
    assert.throws(() => new tv.Genesis(`${oldGenesis.envelope.json()}\n${vectors("eras.json").followed_genesis.split("\n")[1]}`), /which has none/);
    assert.throws(() => new tv.Genesis(newer.bad_genesis), tv.TallyvaultError);
  });

  it("a replaced node", () => {
    const cases = JSON.parse(fs.readFileSync(data("e62c18a4", "replaced.json")));
    const founded = new tv.Genesis(cases.genesis);
    const history = new tv.History(founded, Buffer.from(cases.chain));
    assert.deepEqual(history.terms.map((t) => ({ from: t.from, policy: t.policy.text() })), cases.terms);
    for (const bad of cases.bad_chains) assert.throws(() => new tv.History(founded, Buffer.from(bad.text)), tv.EvidenceError, bad.name);
    for (const bad of cases.bad_receipts) assert.throws(() => tv.verifyProof(history, Buffer.from(bad.file)), { part: bad.part }, bad.name);
    const receipts = cases.receipts.map((good, i) => write(`receipt-${i}`, good.file));
    for (const chain of [cases.chain, JSON.stringify({ chain: cases.chain })]) {
      assert.equal(run("verify", "--genesis", write("genesis", cases.genesis), "--chain", write("chain", chain), ...receipts).status, 0);
    }
  });
});

describe("evidence of a newer release", () => {
  onDisk();

  it("pins", () => {
    const verify = (text) => tv.verifyPins(text, newerGenesis.cluster, newerGenesis.nodeKeys, 1);
    assert.deepEqual(verify(newer.pins).pins, ["ab".repeat(32)]);
    for (const [name, bad] of Object.entries(newer.bad_pins)) assert.throws(() => verify(bad), { message: /^pins: / }, name);
  });

  it("receipts", () => {
    const [known, unknown] = [newer.receipt, newer.unknown_kind].map((text) => tv.verifyProof(newerGenesis.policy, Buffer.from(text)));
    assert.deepEqual([known.provesReading("cd".repeat(32)), unknown.provesReading("cd".repeat(32)), unknown.body.kind], [true, false, "notice"]);
    const bad = Object.entries(newer.bad_receipts).map(([name, text]) => write(name, text));
    const { status, output } = run("verify", "--genesis", write("genesis", newer.genesis), ...bad);
    assert.deepEqual([status, output.match(/REFUSED: leaf/g).length, output.includes("verified")], [1, bad.length, false]);
  });

  it("chains", () => {
    assert.deepEqual([...new tv.History(newerGenesis, Buffer.from(newer.chain)).nodeKeys.keys()], ["b"]);
    for (const [name, bad] of Object.entries(newer.bad_chains)) assert.throws(() => new tv.History(newerGenesis, Buffer.from(bad)), tv.EvidenceError, name);
  });
});

describe("unknown refusals", () => {
  onDisk();

  for (const [logged, code] of [[true, "OfTomorrow"], [false, "OfTomorrow"], [false, "NotActivated"]]) {
    it(`the reading waits and others go on: ${code}, logged ${logged}`, async () => {
      const tried = [];
      const { outbox } = open();
      outbox.addAll(["roof-1", "roof-2"].flatMap((meter) => [0, 1, 2, 3, 4].map((n) => m(meter, n))));
      cluster.apply = (envelope) => {
        if (!tv.Envelope.parse(envelope).payload.includes('"roof-1"')) return Cluster.prototype.apply.call(cluster, envelope);
        tried.push(envelope);
        const refusal = cluster.refusal(code, code === "OfTomorrow" ? { last_nonce: 0 } : {});
        return logged ? { outcome: { accepted: false, ...refusal } } : { problem: refusal };
      };
      // The time stands still, so the pause of the meter lasts, until the other meter is done.
      performance.now = () => (cluster.readings.length < 5 ? 0 : 1e6);
      try {
        assert.equal(await gateway.send(1000), 5);
      } finally {
        delete performance.now;
      }
      assert.deepEqual([cluster.readings.map((r) => r.meter), outbox.reading(1).code], [Array(5).fill("roof-2"), code]);
      assert.equal(tried.length, 2); // together, then alone
      assert.equal(outbox.reading(1).envelope, !logged && code === "OfTomorrow" ? tried[1] : null); // the same bytes while the outcome is unknown
      delete cluster.apply;
      assert.deepEqual([await open().send(30_000), cluster.readings.length], [0, 10]);
    });
  }

  it("the command has taken effect", async () => {
    open().outbox.add(m("roof-1", 1));
    cluster.apply = (envelope) => Cluster.prototype.apply.call(cluster, envelope) && { problem: cluster.refusal("OfTomorrow", {}) };
    assert.deepEqual([await gateway.send(30_000), gateway.outbox.reading(1).number], [0, "1"]);
  });

  it("a duplicate cannot be read", async () => {
    open().outbox.add(m("roof-1", 1));
    cluster.readings.push({ meter: "roof-1", measured_at: 1001, register: "1", identity: "earlier" });
    cluster.get = async () => {
      delete cluster.get;
      throw new tv.Refused({ code: "OfTomorrow" });
    };
    assert.deepEqual([await gateway.send(30_000), gateway.outbox.reading(1).fate], [0, "accepted"]);
  });
});

describe("versions", () => {
  onDisk();

  it("a new outbox has a stamp", () => {
    const { outbox } = open();
    assert.deepEqual([outbox.fact("version"), outbox.fact("written_by")], [1, tv.RELEASE]);
  });

  it("a newer outbox is untouched", () => {
    for (const [name, writer] of [["v9.1.0", "release v9.1.0"], ["\x1b[2J", "a newer release"]]) {
      for (const rest of ["", "cut off", "another form\n", line({ seq: 7, set: "another form" })]) {
        const content = line({ fact: "version", value: 2 }, { fact: "written_by", value: name }) + rest;
        write("outbox.log", content);
        assert.throws(open, (error) => error.message.startsWith(`${outboxFile} was written by ${writer} in format version 2`));
        assert.deepEqual([fs.readFileSync(outboxFile, "utf8"), fs.readdirSync(directory)], [content, ["outbox.log"]]);
      }
    }
    write("outbox.log", line({ fact: "version", value: "x" }));
    assert.throws(open, /its version is not a number/);
  });

  it("an outbox of dbe36273 is unchanged and bound", () => {
    fs.copyFileSync(data("dbe36273", "outbox.log"), outboxFile);
    assert.deepEqual(stored().map((r) => r.fate), ["closed", "released", "stored"]);
    assert.throws(open, /belongs to cluster/);
    assert.deepEqual(fs.readFileSync(outboxFile), fs.readFileSync(data("dbe36273", "outbox.log")));
  });
});

describe("migration", () => {
  onDisk("e62c18a4");
  const original = fs.readFileSync(data("e62c18a4", "outbox.log"));

  it("show changes nothing", () => {
    const rows = run("show", "--json", "--outbox", outboxFile).output.trim().split("\n").map((text) => JSON.parse(text));
    assert.deepEqual([rows.map((r) => r.fate), rows[1].number, fs.readFileSync(outboxFile)], [STAGES, "7", original]);
  });

  it("a copy undoes a wrong genesis", () => {
    const outbox = new tv.Outbox(outboxFile);
    outbox.bind("wrong", "key");
    assert.throws(() => outbox.bind("right", "key"), /start with its copy .*e62c18a4/);
    outbox.close();
    assert.deepEqual(fs.readFileSync(outboxFile + ".e62c18a4"), original);
  });

  it("every stage", async () => {
    const before = stored();
    // The new cluster begins at the last credited readings. For the first meter that is the one in doubt.
    const base = { "js-1": before[6].measuredAt, "js-2": before[3].measuredAt };
    cluster.rule = (r) => (r.measured_at <= base[r.meter] ? cluster.refusal("SettlementConflict", { reason: "closed" }) : null);
    assert.equal(await open().send(30_000), 0);
    assert.deepEqual(cluster.readings.map((r) => `${r.meter} ${r.register}`).sort(), ["js-1 5000", "js-2 3000", "js-2 4000"]);
    const after = stored();
    assert.deepEqual(after.map((r) => r.fate), [...STAGES.slice(0, 6), "refused", "accepted", "accepted", "accepted"]);
    before.slice(0, 6).forEach((old, i) => {
      const former = old.number && { former: { cluster: oldGenesis.cluster, number: old.number, leaf: old.leaf, settlement: old.settlement } };
      assert.deepEqual([after[i], tv.isDone(after[i])], [{ ...old, number: null, leaf: null, settlement: null, ...former }, true]);
    });
    assert.match(run("show", "--outbox", outboxFile).output, /\(number 7, settlement 3, leaf 56 of the former cluster/);
    let reads = 0;
    cluster.get = async () => ++reads && { status: "pending" };
    assert.deepEqual([await open().follow(30_000), reads], [3, 3]);
    await assert.rejects(gateway.receipt(2), /leaf 56 of the former cluster .* --archive MIGRATION 56/);
    gateway.outbox.enterEra([["1-a", 0]]); // a recovery of the new cluster
    assert.deepEqual(gateway.outbox.readings().slice(0, 7), after.slice(0, 7));
    assert.equal(gateway.outbox.prune(NOW_MS), 7);
  });

  it("it moves once", () => {
    open();
    assert.throws(() => open(newerGenesis), /belongs to cluster/);
    assert.throws(() => open(oldGenesis), /written by release v0.1.0/);
    assert.equal(open().outbox.countOpen(), 4);
  });

  it("a kill during the write", () => {
    open();
    const [wanted, whole] = [stored(), fs.readFileSync(outboxFile)];
    assert.equal(whole.indexOf(10, original.length), whole.length - 1); // one line
    for (let length = original.length; length < whole.length; length += 41) {
      fs.writeFileSync(outboxFile, whole.subarray(0, length));
      open();
      assert.deepEqual(stored(), wanted);
    }
  });

  it("the old genesis stores but does not send", async () => {
    const refusal = /written by release v0.1.0. It is not corrupt.*run tallyvault migrate --help/;
    const { outbox } = open(oldGenesis);
    outbox.belong(oldGenesis.cluster, sunny.id);
    outbox.add({ ...m("js-1", 6000), measuredAt: NOW_MS });
    for (const send of [() => gateway.send(), () => gateway.next(), () => new tv.Client(oldGenesis).postBatch(["{}"])]) await assert.rejects(send, refusal);
    assert.deepEqual(outbox.readings().map((r) => r.fate), [...STAGES, "stored"]);
    assert.deepEqual([await open().send(30_000), cluster.readings.length], [0, 5]);
  });

  it("the old library has sent to this cluster", () => {
    fs.appendFileSync(outboxFile, line({ fact: "cluster", value: genesis.cluster }));
    const before = stored();
    const { outbox } = open();
    assert.deepEqual(outbox.readings().map((row) => ({ ...row, acceptedLeaf: null, command: null })), before);
    assert.deepEqual(outbox.commands().map(([envelope]) => tv.Envelope.parse(envelope).identity), before.slice(6, 8).map((r) => r.identity));
    outbox.enterEra([["1-a", 57]]);
    assert.deepEqual(outbox.readings().slice(0, 6).map((r) => r.fate), ["closed", "settled", "closed", "stored", "refused", "stored"]);
  });

  it("an outbox that dbe36273 has sent from stays bound", () => {
    fs.appendFileSync(outboxFile, line({ command: "ab", envelope: "{}" }));
    assert.throws(open, /belongs to cluster/);
  });
});

describe("deprecated", () => {
  onDisk();

  it("signing", () => {
    assert.deepEqual([tv.ERA_ZERO, genesis.urls], [tv.FIRST_ERA, genesis.content.nodes.map((n) => n.api_address)]);
    assert.deepEqual(["a", "b"].map((text) => tv.verifies(sunny.public, Buffer.from(text), sunny.sign(Buffer.from("a")))), [true, false]);
    const commands = new Map(vectors("commands.json").good.map((c) => [c.payload_type, c.envelope]));
    assert.deepEqual(tv.openReading(commands.get(tv.READING_TYPE), people), tv.parseReading(commands.get(tv.READING_TYPE), people));
    assert.throws(() => tv.openReading(commands.get(tv.READINGS_TYPE), people), { code: "MalformedPayload" });
  });

  it("Policy.parse", () => {
    assert.deepEqual(tv.Policy.parse(`# more\n${file("policy")}`), genesis.policy);
    for (const bad of vectors("policies.json").bad) assert.throws(() => tv.Policy.parse(bad.text), { part: tv.PART.policy }, bad.name);
    assert.throws(() => tv.Policy.parse(vectors("policies.json").witnessed[0].policy), /PolicyFile/);
  });

  it("receipts", () => {
    const good = vectors("receipts.json").good.find((c) => c.cited_reading);
    const receipt = tv.verifyProof(genesis.policy, Buffer.from(good.file));
    assert.deepEqual([receipt.isAbout(good.cited_reading), receipt.isAbout("00".repeat(32))], [true, false]);
    assert.ok(!tv.verifyProof(newerGenesis.policy, Buffer.from(newer.receipt)).isAbout("cd".repeat(32))); // it cites two
  });

  it("outbox", async () => {
    const { outbox } = open(genesis, { era: tv.ERA_ZERO });
    assert.throws(() => outbox.belong("other", "key"), /belongs to cluster/);
    const seq = outbox.add(m("roof-1", 1));
    assert.ok(!outbox.knowsLane("m/roof-1"));
    const [{ envelope, nonce, meter }] = await gateway.next();
    assert.deepEqual([outbox.knowsLane("m/roof-1"), outbox.reading(seq).envelope, nonce, meter], [true, envelope, 1, "roof-1"]);
    outbox.unsign(seq, { detail: "why" });
    assert.deepEqual(outbox.readings().map((r) => [r.fate, r.envelope, r.detail]), [["stored", null, "why"]]);
    outbox.update(seq, { fate: "sent", envelope });
    assert.deepEqual(outbox.commands().map(([signed]) => signed), [envelope]);
    outbox.update(seq, { fate: "refused", envelope: null });
    assert.equal(outbox.reading(seq).envelope, null);
  });

  it("a replaced client", async () => {
    const client = Object.fromEntries(["postBatch", "lastNonces", "outcome", "get", "close"].map((name) => [name, cluster[name].bind(cluster)]));
    open(genesis, { client, clock: new tv.Clock(() => NOW_MS + 3_000_000) }).outbox.addAll([m("roof-1", 1), m("roof-2", 1)]);
    assert.deepEqual([await gateway.send(30_000), cluster.readings.length, cluster.together], [0, 2, 0]);
  });

  it("statement", async () => {
    const pages = {
      "/v1/keys": { keys: [{ principal: "sunny" }] },
      "/v1/providers/sunny/statement": { totals: { credited: "0" }, lines: [{ market: "energy", number: "4" }] },
    };
    const key = write("sunny.key", vectors("keys.json").good.find((k) => k.name === "sunny").key_file);
    const words = ["statement", "--json", "--outbox", outboxFile, "--genesis", write("genesis", file("genesis.json")), "--key", key];
    const program = `import { Client, main } from ${JSON.stringify(path.join(here, "tallyvault.mjs"))};
      Client.prototype.get = async (target) => (${JSON.stringify(pages)})[target];
      await main(${JSON.stringify(words)});`;
    const { stdout } = spawnSync(process.execPath, ["--input-type=module", "-e", program]);
    assert.deepEqual(JSON.parse(stdout), { provider: "sunny", totals: { credited: "0" }, readings: 0, net: "0", unknown: ["energy/4"] });
  });
});
