// Tests of slow links, packed bodies, saved pins and proxies, with the nodes of members.test.mjs. Time passes with the bytes.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import test from "node:test";
import tls from "node:tls";
import zlib from "node:zlib";

import { ApiClient } from "./api.mjs";
import { sunny } from "./fixtures.mjs";
import { Chain, Member, newTlsKey } from "./members.test.mjs";
import * as tv from "./tallyvault.mjs";

const NODES = "/v1/nodes";
const BATCH = "/v1/commands:batch";
const PACKED = { "Content-Encoding": "gzip" };
const LONG = Buffer.alloc(2_000_000); // 1,000 s at the least rate
const PATIENT = { timeoutMs: tv._asDefault(300_000) };

let bytesPerMs = Infinity;
let trustsProxy = false;
/** @type {tls.TLSSocket[]} */
let sockets = [];
const { connect } = tls;
tls.connect = (options) => {
  sockets.push(connect(trustsProxy ? { ...options, rejectUnauthorized: false } : options));
  return sockets.at(-1);
};
let isReachable = false; // a node without a proxy
let dialled = [];
let directPort = 0;
const { connect: dial } = net;
net.connect = (place, ...rest) => {
  if (typeof place === "number") return dial(place, ...rest);
  dialled.push(place.host);
  if (place.host === "127.0.0.1") return dial(place);
  if (!isReachable) throw new Error("no route");
  return dial(directPort, "127.0.0.1");
};
performance.now = () => sockets.reduce((sum, socket) => sum + socket.bytesRead, 0) / bytesPerMs;

/** Runs a test with the members a, b and c, and a function that makes clients. */
function scenario(name, body) {
  test(name, { timeout: 120_000 }, async (t) => {
    bytesPerMs = Infinity;
    trustsProxy = false;
    isReachable = false;
    sockets = [];
    for (const variable of ["HTTPS_PROXY", "https_proxy", "NO_PROXY", "no_proxy"]) delete process.env[variable];
    const [a, b, c] = await Promise.all([..."abc"].map(Member.start));
    const chain = new Chain([a, b, c]);
    chain.publish();
    directPort = Number(new URL(a.url).port);
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), "links"));
    const open = [a, b, c, { close: () => fs.rmSync(directory, { recursive: true }) }];
    t.after(() => open.forEach((thing) => thing.close()));
    const keep = (thing) => open[open.push(thing) - 1];
    const client = (options = {}, Kind = tv.Client) => keep(new Kind(chain.genesis, sunny, options));
    await body({ a, b, c, client, keep, chainFile: path.join(directory, "chain") });
  });
}

scenario("an answer at the least rate outlasts all timeouts", async ({ a, b, client }) => {
  a.routes["/long"] = () => [200, LONG];
  bytesPerMs = 2;
  assert.ok(LONG.equals(await client(PATIENT).getBytes("/long")));
  assert.ok(performance.now() > 3 * PATIENT.timeoutMs);
  assert.equal(b.requests.length, 0);
});

scenario("a timeout that the caller gives ends an answer that moves", async ({ a, client }) => {
  a.routes["/long"] = () => [200, LONG, { "Content-Length": LONG.length + 1 }];
  bytesPerMs = 2;
  a.routes[BATCH] = a.routes["/long"];
  const urls = [a.url];
  for (const call of [
    () => client({ urls, timeoutMs: 300_000 }).getBytes("/long"),
    () => client({ urls, ...PATIENT }).getBytes("/long", {}, 1000),
    () => client({ urls, ...PATIENT }).postBatch(["x"], { deadline: performance.now() + 300_000 }),
  ]) {
    await assert.rejects(call(), { name: "Unavailable", message: /timed out/ }); // a limit that went on would take minutes
  }
});

scenario("a slower answer comes from the next node", async ({ a, client }) => {
  a.routes["/long"] = () => [200, LONG, { "Content-Length": LONG.length + 1 }];
  bytesPerMs = 1;
  assert.deepEqual(await client(PATIENT).get("/long"), { node: "b" });
});

scenario("one connection serves the pins and all later requests", async ({ a, client }) => {
  a.routes["/long"] = () => [200, zlib.gzipSync(LONG), PACKED];
  const one = client();
  for (let n = 0; n < 3; n++) assert.ok(LONG.equals(await one.getBytes("/long")));
  await one.postBatch(["x".repeat(100_000)]);
  assert.equal((await a.body).length, 100_001);
  assert.equal(a.requests.at(-1).headers["accept-encoding"], "gzip");
  assert.equal(a.connections, 1);
});

scenario("a server may close after the pins", async ({ a, client }) => {
  const [, pins] = a.respond(NODES);
  a.routes[NODES] = () => [200, pins, { Connection: "close" }];
  assert.deepEqual(await client().get("/v1/reader"), { node: "a" });
});

scenario("bad answers are no answers", async ({ a, client }) => {
  const whole = zlib.gzipSync(LONG);
  const emptyBlocks = Buffer.concat([whole.subarray(0, 10), Buffer.alloc(1_000_000, "000000ffff", "hex"), whole.subarray(10)]);
  for (const [error, body, headers] of [
    [/too long/, Buffer.concat(Array(34).fill(whole)), PACKED],
    [/unexpected end/, whole.subarray(0, -4), PACKED],
    [/padded/, emptyBlocks, PACKED],
    [/header/, "plain text", PACKED],
    [/unknown coding/, whole, { "Content-Encoding": "br" }],
  ]) {
    a.routes["/bad"] = () => [200, body, headers];
    await assert.rejects(client({ urls: [a.url], ...PATIENT }).getBytes("/bad", {}, 0), { name: "Unavailable", message: error });
  }
});

scenario("a stream is unpacked", async ({ a, client }) => {
  const events = Array.from({ length: 3000 }, (_, n) => `id: ${n}\nevent: cut\ndata: {"n": ${n}}\n\n`).join("");
  a.routes["/v1/events"] = () => [200, zlib.gzipSync(events), PACKED];
  let next = 0;
  for await (const { n } of client({}, ApiClient).events()) {
    assert.equal(n, next++);
    if (next === 3000) break;
  }
  assert.equal(a.count(NODES), 1);
});

scenario("requests are packed only for a node that unpacks", async ({ a, client }) => {
  const one = client();
  const command = "x".repeat(5000);
  a.routes[BATCH] = () => [200, { line: 1 }, { "Accept-Encoding": "zstd, gzip" }];
  await one.postBatch([command]);
  await one.postBatch([command]);
  assert.equal(String(zlib.gunzipSync(await a.body)), `${command}\n`);
  a.routes[BATCH] = () => [200, { line: 1 }]; // an older release at the same address
  await one.postBatch([command]);
  const codings = a.requests.filter(({ url }) => url === BATCH).map(({ headers }) => headers["content-encoding"]);
  assert.deepEqual(codings, [undefined, "gzip", "gzip", undefined]);
});

scenario("saved pins save a request, and are verified", async ({ a, client, chainFile }) => {
  const start = async () => assert.deepEqual(await client({ chainFile }).get("/v1/reader"), { node: "a" });
  await start();
  await start();
  assert.equal(a.count(NODES), 1);
  const forged = fs.readFileSync(`${chainFile}.pins`, "utf8").replace('"sig":"', '"sig":"AAAA');
  for (const [n, content] of [forged, "[1]", "null", "\0"].entries()) {
    fs.writeFileSync(`${chainFile}.pins`, content);
    await start();
    assert.equal(a.count(NODES), n + 2);
  }
});

/** Starts a proxy that leads every address to one member, and names it in HTTPS_PROXY. */
async function startProxy(prefix, member) {
  const proxy = { member, status: 200, heads: [], address: "", close: () => server.close() };
  const serve = (near) => near.on("error", () => {}).once("data", (head) => {
    proxy.heads.push(String(head));
    if (!proxy.status) return undefined; // silent
    near.write(`HTTP/1.1 ${proxy.status} Proxy\r\n\r\n`);
    if (proxy.status !== 200) return near.end();
    const far = net.connect(Number(new URL(proxy.member.url).port), "127.0.0.1").on("error", () => near.destroy());
    return near.on("close", () => far.destroy()).pipe(far).pipe(near);
  });
  const server = prefix.startsWith("https") ? tls.createServer(newTlsKey(), serve) : net.createServer(serve);
  await once(server.listen(0, "127.0.0.1"), "listening");
  proxy.address = `127.0.0.1:${server.address().port}`;
  process.env.HTTPS_PROXY = prefix + proxy.address;
  return proxy;
}

const FAR = { urls: ["https://node.test:8443"] };

scenario("both kinds of proxy pass TLS through", async ({ a, client, keep }) => {
  trustsProxy = true;
  for (const scheme of ["http", "https"]) {
    const proxy = keep(await startProxy(`${scheme}://ann:a%40b@`, a));
    assert.deepEqual(await client(FAR).get("/v1/reader"), { node: "a" });
    assert.match(proxy.heads[0], /^CONNECT node.test:8443 /);
    assert.ok(proxy.heads[0].includes(`Proxy-Authorization: Basic ${Buffer.from("ann:a@b").toString("base64")}`));
  }
});

scenario("failures name the proxy, and lasting ones end the call at once", async ({ a, c, client, keep }) => {
  const fails = (name, text, timeoutMs = 30_000) => assert.rejects(client(FAR).get("/v1/reader", {}, timeoutMs), (error) => {
    assert.match(`${error.name} ${error.message}`, new RegExp(`^${name} .*${text}`));
    assert.match(error.message, /directly: no route/);
    return !error.message.includes("secret");
  });
  keep(await startProxy("socks5://ann:secret@", a));
  await fails("Untrusted", "HTTPS_PROXY must be .* NO_PROXY");
  const { address } = keep(await startProxy("https://ann:secret@", a));
  await fails("Untrusted", `certificate of the proxy https://${address} is not trusted`);
  const proxy = keep(await startProxy("http://ann:secret@", c));
  c.routes[NODES] = () => a.respond(NODES); // its own TLS key, and the answers of the node
  await fails("Untrusted", `the proxy http://${proxy.address} may open TLS, so ask for an exception`);
  assert.ok(c.requests.every(({ headers }) => !headers.authorization));
  proxy.status = 407;
  await fails("Untrusted", `the proxy http://${proxy.address} answered 407; give user`);
  proxy.status = 502;
  await fails("Unavailable", `through the proxy http://${proxy.address}: it answered 502`, 0);
});

scenario("an unusable proxy is left out", async ({ a, c, client, keep }) => {
  isReachable = true;
  c.routes[NODES] = () => a.respond(NODES);
  for (const [prefix, status, member] of [["socks5://", 200, a], ["https://", 200, a], ["", 403, a], ["", 502, a], ["", 0, a], ["", 200, c]]) {
    keep(await startProxy(prefix, member)).status = status;
    const one = client({ ...FAR, timeoutMs: status ? 10_000 : 1000 });
    assert.deepEqual(await one.get("/v1/reader"), { node: "a" });
    one.close();
    dialled = [];
    assert.deepEqual(await one.get("/v1/reader"), { node: "a" });
    assert.deepEqual([...new Set(dialled)], ["node.test"]);
  }
});

scenario("this machine and the hosts in NO_PROXY need no proxy", async ({ a, client, keep }) => {
  const proxy = keep(await startProxy("", a));
  await client().get("/v1/reader");
  assert.equal(proxy.heads.length, 0);
  process.env.NO_PROXY = "fund.test, .inner.test,other.test:8443,10.1.0.0/16,[2001:db8::1]";
  const isDirect = async (place) => {
    dialled = [];
    await client({ urls: [`https://${place}`] }).get("/v1/reader", {}, 0).catch(() => {});
    return dialled[0] !== "127.0.0.1";
  };
  for (const place of ["fund.test", "a.fund.test", "a.inner.test", "other.test:8443", "10.1.2.3", "[2001:db8::1]"]) assert.ok(await isDirect(place), place);
  for (const place of ["refund.test", "other.test", "10.2.0.1"]) assert.ok(!(await isDirect(place)), place);
});
