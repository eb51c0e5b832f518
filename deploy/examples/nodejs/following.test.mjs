// Tests of how clients follow the committee, with the nodes of members.test.mjs. Time passes only when a test says so.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import test from "node:test";
import { promisify } from "node:util";

import { ApiClient } from "./api.mjs";
import { genesis, here, sunny, vectors } from "./fixtures.mjs";
import { Chain, Member } from "./members.test.mjs";
import * as tv from "./tallyvault.mjs";

const POLICY = "/v1/policy";
const BATCH = "/v1/commands:batch";

let now = 0;
performance.now = () => now;

/** Six nodes, of which a, b and c are the founders. */
class World {
  /** @type {tv.Client[]} */
  #clients = [];
  directory = fs.mkdtempSync(path.join(os.tmpdir(), "following"));
  chainFile = path.join(this.directory, "chain");

  /** @param {Member[]} all */
  constructor(all) {
    this.all = all;
    this.chain = new Chain(all.slice(0, 3));
    this.chain.publish();
  }

  /** @param {import("./api.mjs").Options} options */
  client(options = {}) {
    const client = new ApiClient(this.chain.genesis, sunny, options);
    this.#clients.push(client);
    return client;
  }

  /** @param {Member} old @param {Member} successor */
  replace(old, successor) {
    this.chain.replace(old, successor);
    this.chain.publish();
    old.stop();
  }

  replaceAll() {
    for (const seat of [0, 1, 2]) this.replace(this.all[seat], this.all[seat + 3]);
  }

  sendNoHints() {
    for (const member of this.all) member.hint = null;
  }

  files() {
    return fs.readdirSync(this.directory).filter((name) => !name.endsWith(".pins"));
  }

  remembered() {
    return fs.readFileSync(this.chainFile, "utf8");
  }

  close() {
    for (const open of [...this.#clients, ...this.all]) open.close();
    fs.rmSync(this.directory, { recursive: true });
  }
}

/** @param {string} name @param {(world: World, members: Record<string, Member>) => Promise<void>} body */
function scenario(name, body) {
  test(name, { timeout: 120_000 }, async (t) => {
    const world = new World(await Promise.all([..."abcdef"].map(Member.start)));
    t.after(() => world.close());
    await body(world, Object.fromEntries(world.all.map((member) => [member.name, member])));
  });
}

/** The node that answers in one round. @param {tv.Client} client @returns {Promise<string>} */
async function answering(client) {
  return JSON.parse(await tv.Client.prototype.getBytes.call(client, "/v1/reader", {}, 0)).node;
}

scenario("a running client outlives all founders", async (world, { a, b, c, d, e, f }) => {
  const client = world.client();
  for (const [old, successor, name] of [[a, d, "b"], [b, e, "c"], [c, f, "d"]]) {
    world.replace(old, successor);
    assert.equal(await answering(client), name);
  }
  assert.deepEqual(new Set(client._nodes.map((node) => node.url)), new Set([d.url, e.url, f.url]));
  await answering(client);
  assert.deepEqual(world.all.map((member) => member.count(POLICY)), [0, 1, 1, 1, 0, 0]);
});

scenario("concurrent calls leave a stopped node without a timeout", async (world, { a, d }) => {
  const client = new tv.Client(world.chain.genesis, sunny, { timeoutMs: 3_600_000 });
  await answering(client);
  world.replace(a, d);
  const names = await Promise.all(Array.from({ length: 5 }, () => answering(client))).finally(() => client.close());
  assert.ok(!names.includes("a"));
  assert.equal(client.committee.history.changes, 1);
});

scenario("the answer of a node that proves its own replacement does not count", async (world, { a, d }) => {
  const client = world.client();
  assert.equal(await answering(client), "a");
  world.chain.replace(a, d);
  world.chain.publish(world.all);
  assert.equal(await answering(client), "b");
});

scenario("a new node at the address of the old one", async (world, { a, b, c, d }) => {
  const client = world.client();
  await answering(client);
  d.url = a.url;
  world.chain.replace(a, d);
  await client.committee.learn(world.chain.text);
  assert.equal(await answering(client), "b"); // the old node still has the port
  assert.equal(a.count("/v1/reader"), 1);
  a.name = "d";
  b.stop();
  c.stop();
  assert.equal(await answering(client), "d");
});

scenario("a false hint costs one request in five seconds", async (world, { a }) => {
  const client = world.client();
  a.hint = 7;
  for (const [ms, requests] of [[0, 1], [4900, 1], [200, 2]]) {
    now += ms;
    assert.deepEqual([await answering(client), a.count(POLICY)], ["a", requests]);
  }
});

scenario("a hint that is no number is ignored", async (world, { a }) => {
  for (a.hint of ["-1", "1.5", "many", "9".repeat(5000), ""]) {
    assert.deepEqual([await answering(world.client()), a.count(POLICY)], ["a", 0]);
  }
});

scenario("a bad chain changes nothing", async (world, { a, b, c, d, e, f }) => {
  const shorter = world.chain.text;
  const fork = world.chain.copy(); // the keys of former members can sign it
  fork.replace(b, e);
  fork.replace(c, f);
  world.replace(c, d);
  const client = world.client({ chainFile: world.chainFile });
  const known = await client.history();
  const longer = world.chain.copy();
  longer.replace(b, e);
  const forged = `${longer.text.slice(0, -9)}AAAAAAA=\n`;
  a.hint = 2;
  for (a.chain of [shorter, fork.text, forged, vectors("chain.json").chain, null, 5]) {
    now += 5000;
    const requests = a.count(POLICY);
    assert.deepEqual([await answering(client), a.count(POLICY)], ["a", requests + 1]);
    assert.equal(client.committee.history, known);
    assert.equal(world.remembered(), world.chain.text);
  }
  await assert.rejects(client.committee.learn(fork.text), new RegExp(`contradicts a proven change.*${world.chainFile}`));
});

scenario("given addresses stay, and a replaced node does not count", async (world, { a, b, c, d }) => {
  const client = world.client({ urls: [a.url, c.url], via: [d.url], chainFile: world.chainFile });
  assert.equal(await answering(client), "a");
  world.chain.replace(c, d);
  world.chain.publish();
  assert.equal(await answering(client), "a");
  assert.equal(world.remembered(), world.chain.text);
  a.stop();
  await assert.rejects(answering(client), /not in the committee$/);
  assert.deepEqual([b.connections, d.connections, c.count("/v1/reader")], [0, 0, 0]);
});

scenario("a listener resumes at the same node", async (world, { a, c, d }) => {
  a.routes["/v1/events"] = () => {
    const position = a.count("/v1/events");
    return [200, `id: ${position}\ndata: ${position}\n\nid: 9\nevent: end\ndata: {"reason":"committee_changed"}\n\n`];
  };
  const client = world.client();
  const events = client.events();
  assert.equal((await events.next()).value, 1);
  world.replace(c, d);
  assert.equal((await events.next()).value, 2);
  await events.return();
  const { url, headers } = a.requests.at(-1);
  assert.deepEqual([url, headers["tallyvault-follow"]], ["/v1/events?after=1", "committee"]);
  assert.ok(client.committee.history.urls.includes(d.url));
});

scenario("the stream of a replaced node ends", async (world, { a, b, d }) => {
  a.routes["/v1/events"] = () => [200, 'id: 1\ndata: "a"\n\nid: 2\ndata: "a"\n\n'];
  b.routes["/v1/events"] = () => [200, 'id: 2\ndata: "b"\n\n'];
  const client = world.client();
  const events = client.events();
  assert.equal((await events.next()).value, "a");
  world.chain.replace(a, d);
  await client.committee.learn(world.chain.text);
  assert.equal((await events.next()).value, "b");
  await events.return();
});

scenario("a node without hints leads to the new members", async (world, { a, b, c, d, e }) => {
  world.sendNoHints();
  world.replace(a, d);
  world.replace(b, e);
  c.routes["/v1/reader"] = () => [503, ""];
  assert.equal(await answering(world.client()), "d");
});

scenario("a refusal finds a second node", async (world, { a, b, d, e }) => {
  world.sendNoHints();
  world.replace(a, d);
  world.replace(b, e);
  const envelope = tv.Envelope.sign("any", Buffer.from("{}"), sunny);
  for (const { routes } of world.all) {
    routes[BATCH] = () => [200, { line: 1, problem: { code: "Paused" } }];
    routes["/v1/lanes"] = () => [200, { index: "1" }];
    routes[`/v1/commands/${envelope.identity}`] = () => [404, { code: "NotFound" }];
  }
  await assert.rejects(world.client().send(envelope), { code: "Paused" });
  assert.equal(d.count(BATCH) + e.count(BATCH), 1);
});

scenario("a correction of the clock finds a second node", async (world, { b, c, d, e }) => {
  world.sendNoHints();
  world.replace(b, d);
  world.replace(c, e);
  const client = world.client();
  await assert.rejects(client.confirmsTime(0), tv.Unavailable);
  assert.equal(await client.confirmsTime(0), false);
});

scenario("one address is enough, and it comes before a second silent node", async (world, { a, b, c, f }) => {
  world.replaceAll();
  assert.equal(await answering(world.client({ via: [f.url] })), "d");
  assert.deepEqual(f.requests.map((request) => request.url), [`${POLICY}?format=json`]);
  assert.deepEqual([a.connections, b.connections, c.connections], [1, 0, 0]);
  await assert.rejects(answering(world.client()), /one current node is enough.*via:.*--via/);
});

scenario("other services have the old addresses", async (world, { a, b, c, d, e, f }) => {
  for (const [old, successor, body] of [[a, d, "{}"], [b, e, "[]"], [c, f, '{"nodes": [1]}']]) {
    world.chain.replace(old, successor);
    old.routes["/v1/nodes"] = () => [200, body];
  }
  world.chain.publish();
  await assert.rejects(answering(world.client()), /no signed pins.*--via/);
  assert.equal(await answering(world.client({ via: [f.url] })), "d");
});

scenario("via is trusted for nothing", async (world, { f }) => {
  for (const member of world.chain.members) member.stop();
  f.chain = vectors("chain.json").chain;
  const client = world.client({ via: [f.url] });
  for (const [ms, requests] of [[0, 1], [4900, 1], [200, 2]]) {
    now += ms;
    await assert.rejects(answering(client), new RegExp(`tried: .${f.url} policy: chain: step 1`));
    assert.equal(f.requests.length, requests);
  }
  assert.equal(f.requests[0].headers.authorization, undefined);
});

scenario("wrong via", async (world, { a }) => {
  assert.throws(() => world.client({ via: a.url }), /give a list of URLs/);
  for (const url of ["127.0.0.1:1", "http://127.0.0.1", "https://127.0.0.1:x"]) {
    assert.throws(() => new tv.Gateway(path.join(world.directory, "outbox.log"), genesis, sunny, { via: [url] }), /not the https URL/);
  }
});

scenario("commands leave a node that is left behind", async (world, { a, b, c, d, e, f }) => {
  world.chain.replace(a, d);
  world.replace(b, e);
  world.replace(c, f);
  a.routes[BATCH] = () => [200, { line: 1, problem: { code: "Unavailable" } }];
  d.routes[BATCH] = () => [200, { line: 1, outcome: "d" }];
  const client = world.client({ via: [e.url] });
  await client.postBatch(["{}"]);
  await assert.rejects(client.postBatch(["{}"]), tv.Unavailable);
  assert.equal((await client.postBatch(["{}"]))[0].outcome, "d");
});

scenario("a gateway needs one address once", async (world, { e }) => {
  world.replaceAll();
  const outbox = path.join(world.directory, "outbox.log");
  for (const via of [[e.url], undefined]) {
    const gateway = new tv.Gateway(outbox, world.chain.genesis, sunny, { via });
    assert.equal(await answering(gateway.client).finally(() => gateway.close()), "d");
  }
  assert.equal(fs.readFileSync(`${outbox}.chain`, "utf8"), world.chain.text);
});

scenario("the command line", async (world, { f }) => {
  world.replaceAll();
  fs.writeFileSync(path.join(world.directory, "genesis.json"), world.chain.genesis.envelope.json());
  fs.writeFileSync(path.join(world.directory, "key"), vectors("keys.json").good[0].key_file, { mode: 0o600 });
  const words = [path.join(here, "tallyvault.mjs"), "get", "/v1/reader", "--genesis", "genesis.json", "--key", "key", "--chain", "chain"];
  for (const via of [["--via", f.url], []]) {
    const { stdout } = await promisify(execFile)(process.execPath, [...words, ...via], { cwd: world.directory });
    assert.equal(stdout, '{"node":"d"}');
  }
});

scenario("an unusable file is set aside", async (world, { c, d }) => {
  world.replace(c, d);
  const good = world.chain.text;
  for (const content of ["", good.slice(0, -1), good.replace("index 2", "index 3"), "\0\0", "[]", vectors("chain.json").chain]) {
    fs.writeFileSync(world.chainFile, content);
    const client = world.client({ chainFile: world.chainFile });
    assert.equal(client.committee.history.changes, 0);
    assert.equal(await answering(client), "a");
    assert.deepEqual(world.files().sort(), ["chain", "chain.unusable"]);
    assert.deepEqual([world.remembered(), fs.readFileSync(`${world.chainFile}.unusable`, "utf8")], [good, content]);
  }
});

scenario("an unwritable file is no error", async (world, { c, d }) => {
  world.replace(c, d);
  fs.mkdirSync(world.chainFile);
  for (const chainFile of [world.chainFile, path.join(world.directory, "missing/chain")]) {
    assert.equal((await world.client({ chainFile }).history()).changes, 1);
  }
  assert.deepEqual(world.files(), ["chain"]);
});

scenario("programs share a file", async (world, { a, b, c, d, e, f }) => {
  const { chainFile } = world;
  const late = world.client({ chainFile });
  const idle = world.client({ chainFile });
  world.replace(a, d);
  const shorter = world.chain.text;
  world.replace(b, e);
  world.replace(c, f);
  await answering(world.client({ via: [d.url], chainFile }));
  await late.committee.learn(shorter);
  assert.equal(world.remembered(), world.chain.text);
  assert.equal(await answering(idle), "d");
});

scenario("a later era is entered only after the old one has stopped", async (world, { a, b, c, d, e, f }) => {
  const { chain, chainFile } = world;
  world.replace(c, d);
  chain.recover([e, f]);
  chain.publish();
  fs.writeFileSync(chainFile, chain.text);
  const client = world.client({ chainFile });
  assert.deepEqual(client.committee.history.urls, [a.url, b.url, d.url]);
  assert.equal((await client.history()).eraNumber, 0);
  assert.equal(world.remembered(), chain.text);
  b.stop();
  d.stop();
  now += 5000;
  assert.equal((await client.history()).eraNumber, 1);
  a.stop();
  assert.equal(await answering(world.client({ chainFile })), "e");
});

scenario("a remembered era excludes another of its number", async ({ chainFile }) => {
  const eras = vectors("eras.json");
  fs.writeFileSync(chainFile, JSON.stringify({ chain: eras.chain }));
  const committee = new tv.Committee(genesis, undefined, { chainFile });
  await assert.rejects(committee.learn(eras.other_chain), /ask the committee/);
  assert.equal(committee.history.era, tv.FIRST_ERA);
});
