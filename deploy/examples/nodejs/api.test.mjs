// Tests of api.mjs with scripted nodes. cmd/systemtest/scripts sends each command to real ones.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import test from "node:test";

import { ApiClient, InvalidCommand, OutcomeUnknown, connect } from "./api.mjs";
import { genesis, here, sunny } from "./fixtures.mjs";
import * as tv from "./tallyvault.mjs";

const cases = JSON.parse(fs.readFileSync(path.join(here, "../testdata/submit.json"), "utf8"));
const payment = { amount: 1, payee: "x" };

/** @param {tv.Envelope} envelope */
const payloadOf = (envelope) => JSON.parse(String(envelope.payload));

/** A client whose nodes respond as a script says; see testdata/README.md. */
class Scripted extends ApiClient {
  /** @type {tv.Envelope[]} */
  sent = [];
  /** @type {Map<string, object>} */
  log = new Map();

  /** @param {(string | Promise<string>)[]} script */
  constructor(script, options = {}) {
    super(genesis, sunny, options);
    this.script = [...script];
  }

  /** @param {string} target */
  async get(target) {
    const name = path.basename(target);
    const schema = path.join(here, "../../schemas", `${name}.json`);
    if (name === "lanes") return { index: "1", lanes: [{ last_nonce: String(this.sent.length) }] };
    if (fs.existsSync(schema)) return JSON.parse(fs.readFileSync(schema, "utf8"));
    if (this.log.has(name)) return this.log.get(name);
    throw new tv.Refused({ code: "NotFound" });
  }

  /** @param {string[]} envelopes */
  async postBatch([text]) {
    const envelope = tv.Envelope.parse(text);
    this.sent.push(envelope);
    const outcome = { id: envelope.identity, entry: "1", accepted: true };
    const step = (await this.script.shift()) ?? "AfterTheScript";
    if (step === "busy") throw new tv.Unavailable(step, 3_600_000);
    if (step === "limit") return [{ outcome: { ...outcome, accepted: false, code: "LimitExceeded", cause: "A limit.", fields: { max: "64" } } }];
    if (step === "lost") this.log.set(envelope.identity, outcome);
    if (step === "lost" || step === "down") throw new tv.Unavailable(step);
    const change = { accepted: {}, other: { id: "0" }, partly: { refused: [{ code: "NotFound", positions: [0] }] } }[step];
    return [change ? { outcome: { ...outcome, ...change } } : { problem: { code: step } }];
  }

  withdraw() {
    return this.submit("withdraw", payment).then(
      () => "accepted",
      (error) => ({ OutcomeUnknown: "unknown", CommandPending: "pending" })[error.name] ?? error.code,
    );
  }
}

for (const { name, script, results, signed } of cases.responses) {
  test(name, async () => {
    const client = new Scripted(script);
    for (const result of results) assert.equal(await client.withdraw(), result);
    assert.equal(client.sent.length, script.length);
    assert.equal(new Set(client.sent.map((envelope) => envelope.identity)).size, signed);
  });
}

test("invalid commands", async () => {
  for (const { command, fields, error } of cases.invalid) {
    await assert.rejects(new Scripted([]).submit(command, fields), (got) => got instanceof InvalidCommand && got.message.includes(error));
  }
});

test("a stored envelope keeps a large amount", async () => {
  const stored = (await new Scripted([]).sign("withdraw", { amount: 2n ** 100n, payee: "x" })).json();
  const envelope = tv.Envelope.parse(stored);
  assert.equal(JSON.parse(String(envelope.payload)).amount, String(2n ** 100n));
  assert.equal((await new Scripted(["accepted"]).send(envelope)).id, envelope.identity);
});

test("concurrent calls take turns, also after a refusal", async () => {
  const client = new Scripted(["accepted", "Paused", "Paused", "accepted"]);
  assert.deepEqual(await Promise.all([client.withdraw(), client.withdraw(), client.withdraw()]), ["accepted", "Paused", "accepted"]);
  assert.deepEqual(client.sent.map((envelope) => JSON.parse(String(envelope.payload)).nonce), ["1", "2", "2", "4"]);
});

test("a call signs the fields as they were at the call", async () => {
  const client = new Scripted(["accepted", "accepted"]);
  const fields = { market: "m", disputes: [{ settlement: 1, owed: 0 }], reason: "not_owed" };
  const calls = ["submit", "submit", "sign"].map((call) => {
    const result = client[call]("dispute", fields);
    fields.disputes[0].owed += 100;
    return result;
  });
  const [, , signed] = await Promise.all(calls);
  assert.deepEqual([...client.sent, signed].map((envelope) => payloadOf(envelope).disputes[0].owed), ["0", "100", "200"]);
});

test("an equal call is refused until the outcome is known", async () => {
  const first = await new Scripted([]).sign("withdraw", payment); // before a restart
  const client = new Scripted(["busy", "accepted", "accepted", "accepted"]);
  await assert.rejects(client.send(first.json()), OutcomeUnknown);
  const message = new RegExp(`${first.identity}.*To retry.*To add a second`);
  for (const call of ["submit", "sign"]) {
    await assert.rejects(client[call]("withdraw", { payee: "x", amount: "1" }), { name: "CommandPending", pending: first, message });
  }
  await client.submit("withdraw", { amount: 2, payee: "x" });
  assert.equal((await client.send(first)).id, first.identity);
  assert.notEqual((await client.submit("withdraw", payment)).id, first.identity);
});

test("concurrent equal calls do not merge", async () => {
  const client = new Scripted(["lost", "busy"]);
  assert.deepEqual(await Promise.all([client.withdraw(), client.withdraw()]), ["unknown", "pending"]);
});

test("a refusal states its fields", async () => {
  await assert.rejects(new Scripted(["limit", "limit"]).submit("withdraw", payment), /Refused: LimitExceeded: A limit\. \(max 64\)/);
});

test("nothing is signed after the timeout", async () => {
  const client = new Scripted([]); // its reads succeed also after the timeout
  for (const call of ["submit", "sign"]) await assert.rejects(client[call]("withdraw", payment, 0), /before withdraw was signed/);
});

test("a call that times out before its turn never runs", async () => {
  let respond;
  const client = new Scripted([new Promise((resolve) => (respond = resolve)), "accepted"]);
  const stored = await client.sign("withdraw", { amount: 2, payee: "x" });
  const first = client.withdraw();
  await assert.rejects(client.submit("withdraw", { amount: 3, payee: "x" }, 1), /before withdraw was signed/);
  await assert.rejects(client.send(stored, 1), OutcomeUnknown);
  const last = client.withdraw();
  respond("accepted");
  assert.deepEqual(await Promise.all([first, last]), ["accepted", "accepted"]);
  assert.deepEqual(client.sent.map((envelope) => payloadOf(envelope).amount), ["1", "1"]);
});

test("wrong arguments", async () => {
  assert.throws(() => new Scripted([], { urls: "https://127.0.0.1" }), /a list of URLs/);
  assert.throws(() => new Scripted([], { url: [] }), /no other options than urls and lane/);
  assert.throws(() => connect(path.join(here, "api.mjs"), "genesis.json"), /give the genesis first/);
  await assert.rejects(new Scripted([], { lane: 16 }).sign("withdraw", payment), /the lane is '16'/);
  await assert.rejects(new Scripted([]).submit("withdraw", payment, { timeout: 5000 }), /a number of milliseconds/);
  await assert.rejects(new Scripted([]).send(payment), /give an Envelope/);
});

test("targets", async () => {
  for (const client of [new tv.Client(genesis, sunny), new ApiClient(genesis, sunny)]) {
    client._read = async (target) => target;
    for (const { path, query, target } of cases.targets) assert.equal(await client.getBytes(path, { ...query, payer: undefined }), target);
  }
});

test("invalid reads", async () => {
  for (const { path, query, error } of cases.invalid_reads) {
    await assert.rejects(new ApiClient(genesis, sunny).get(path, query, 0), new RegExp(error));
  }
});

test("the timeout interrupts a silent node", async (t) => {
  const envelope = await new Scripted([]).sign("withdraw", payment);
  const sockets = [];
  const silent = net.createServer((socket) => sockets.push(socket)).listen(0, "127.0.0.1");
  t.after(() => {
    silent.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(silent, "listening");
  const client = new ApiClient(genesis, sunny, { urls: [`https://127.0.0.1:${silent.address().port}`] });
  const began = performance.now();
  await assert.rejects(client.get("/v1/meters", {}, 50), tv.Unavailable);
  await assert.rejects(client.receipt(1, 50), tv.Unavailable);
  await assert.rejects(client.events({}, 50).next(), tv.Unavailable);
  await assert.rejects(client.submit("withdraw", payment, 50), tv.Unavailable);
  await assert.rejects(client.send(envelope, 50), OutcomeUnknown);
  assert.ok(performance.now() - began < 10_000, "a call waited for the timeout of a connection");
});
