#!/usr/bin/env node
/**
 * The bytes to sign: DSSE's pre-authentication encoding.
 * @param {string} payloadType
 * @param {Buffer} payload
 */
export function pae(payloadType: string, payload: Buffer): Buffer<ArrayBuffer>;
/**
 * Whether an Ed25519 signature of a message by a raw public key is valid.
 * @param {Buffer} publicKey @param {Buffer} message @param {Buffer} signature
 */
export function isValidSignature(publicKey: Buffer, message: Buffer, signature: Buffer): boolean;
/**
 * The payload of a submit_reading command. Times are unix milliseconds; 64-bit numbers become strings.
 * @param {{cluster: string, era: string, lane: string, nonce: number | bigint, issuedAt: number, expiresAt: number, signer: string,
 *   market: string, meter: string, register: number | bigint | string, measuredAt: number, clockSync?: string, meterStatus?: string,
 *   supersedes?: string}} r
 */
export function readingPayload(r: {
    cluster: string;
    era: string;
    lane: string;
    nonce: number | bigint;
    issuedAt: number;
    expiresAt: number;
    signer: string;
    market: string;
    meter: string;
    register: number | bigint | string;
    measuredAt: number;
    clockSync?: string;
    meterStatus?: string;
    supersedes?: string;
}): Buffer<ArrayBuffer>;
/**
 * The payload of a submit_readings command, which has up to 512 readings of one market under one signature.
 *
 * The readings ascend by meter and time. salt is 16 random bytes in hex. The cluster accepts or refuses each reading by
 * itself.
 * @param {{cluster: string, era: string, lane: string, nonce: number | bigint, issuedAt: number, expiresAt: number, signer: string,
 *   salt: string, market: string, readings: {meter: string, register: number | bigint | string, measuredAt: number,
 *   clockSync?: string, meterStatus?: string}[]}} r
 */
export function readingsPayload(r: {
    cluster: string;
    era: string;
    lane: string;
    nonce: number | bigint;
    issuedAt: number;
    expiresAt: number;
    signer: string;
    salt: string;
    market: string;
    readings: {
        meter: string;
        register: number | bigint | string;
        measuredAt: number;
        clockSync?: string;
        meterStatus?: string;
    }[];
}): Buffer<ArrayBuffer>;
/** The identity of each reading in a command. Votes and receipts name readings by it. @param {Envelope} envelope */
export function readingIdentities(envelope: Envelope): string[];
/**
 * Parses a signed command with one or many readings and checks its form and signature, as the cluster does.
 * A Refused has the code that the cluster would return.
 * @param {Buffer | string} text the envelope
 * @param {Map<string, Buffer>} keys public keys by id
 */
export function parseReading(text: Buffer | string, keys: Map<string, Buffer>): {};
/**
 * A token (JWT) to read the API as the owner of the key, valid for at most five minutes.
 * @param {Key} key
 * @param {string} cluster
 * @param {number} nowSeconds
 */
export function token(key: Key, cluster: string, nowSeconds: number, lifeSeconds?: number): string;
/**
 * Parses the text of a signed note. Does not verify signatures.
 * @param {Buffer} note
 * @returns {Checkpoint}
 */
export function readCheckpoint(note: Buffer): Checkpoint;
/**
 * Verifies a receipt file offline. With a History, a receipt that did not survive a recovery raises Lost.
 * @param {{checkKept?: (index: number, checkpoint: Checkpoint) => void, verify: (note: Buffer) => {checkpoint: Checkpoint, cosigners: string[]}}} verifier a Policy or a History
 * @param {Buffer} data
 */
export function verifyProof(verifier: {
    checkKept?: (index: number, checkpoint: Checkpoint) => void;
    verify: (note: Buffer) => {
        checkpoint: Checkpoint;
        cosigners: string[];
    };
}, data: Buffer): Receipt;
/**
 * Verifies the pins of a node: the list of its TLS keys, signed with its node key.
 *
 * Pins that are not valid yet mean that this clock is behind, which is no reason to reject them;
 * only expired pins are rejected. Unknown members are ignored.
 * @param {string} text @param {string} cluster @param {Map<string, Buffer>} nodeKeys @param {number} nowMs
 */
export function verifyPins(text: string, cluster: string, nodeKeys: Map<string, Buffer>, nowMs: number): Record<string, any>;
/**
 * For this library only: marks a time as a default. With an origin, it does so only if that is a default.
 * @param {number} ms @param {number} [origin] the time from which it is computed @returns {number}
 */
export function _asDefault(ms: number, origin?: number): number;
/**
 * At the address of a member, only that member may answer. Otherwise one node could answer for all.
 * Any other address, such as that of a load balancer, may lead to every member.
 * @param {string} url @param {string} node @param {Policy} policy
 */
export function checkAddress(url: string, node: string, policy: Policy): void;
/**
 * Runs one command and returns its exit status. Tests pass a wrong clock.
 * @param {string[]} words
 */
export function main(words: string[], clock?: Clock): Promise<any>;
/** @deprecated Use isValidSignature. @param {Buffer} publicKey @param {Buffer} message @param {Buffer} signature @returns {boolean} */
export function verifies(publicKey: Buffer, message: Buffer, signature: Buffer): boolean;
/**
 * @deprecated Use parseReading, which also reads commands with many readings.
 * @param {Buffer | string} text @param {Map<string, Buffer>} keys @returns {Record<string, any>}
 */
export function openReading(text: Buffer | string, keys: Map<string, Buffer>): Record<string, any>;
export const READING_TYPE: "application/vnd.tallyvault.submit_reading.v1+json";
export const READINGS_TYPE: "application/vnd.tallyvault.submit_readings.v1+json";
export const GENESIS_TYPE: "application/vnd.tallyvault.genesis.v1+json";
export const ERA_TYPE: "application/vnd.tallyvault.era.v1+json";
export const PINS_TYPE: "application/vnd.tallyvault.pins.v1+json";
/** The era that begins with the genesis. */
export const FIRST_ERA: string;
export const MAX_TOKEN_LIFE_S: 300;
/** The newest format of an outbox that this file reads. */
export const OUTBOX_VERSION: 1;
/** The release of this library, and the writer's name in an outbox. */
export const RELEASE: "v1.4.0";
/** The refusals that this file knows. Any other code is that of a newer release, and is never final. */
export const CODES: Set<string>;
/** An error of this program, with a message for people. */
export class TallyvaultError extends Error {
    /** @param {string} [message] @param {ErrorOptions} [options] */
    constructor(message?: string, options?: ErrorOptions);
}
/** A refusal with a stable code, by the cluster or by the same checks in this file. */
export class Refused extends TallyvaultError {
    /**
     * @param {{code: string, detail?: string, cause?: string, recovery?: string, fields?: Record<string, string>, logged?: boolean}} problem
     *   a problem document (RFC 9457) of a node, or the refusal in an outcome
     * @param {number} status the HTTP status, if there was one
     */
    constructor(problem: {
        code: string;
        detail?: string;
        cause?: string;
        recovery?: string;
        fields?: Record<string, string>;
        logged?: boolean;
    }, status?: number);
    code: string;
    detail: string;
    why: string;
    recovery: string;
    fields: Record<string, string>;
    logged: boolean;
    status: number;
}
/** No node answered in time. A command that was sent may have taken effect. */
export class Unavailable extends TallyvaultError {
    /** @param {string} message */
    constructor(message: string, retryAfterMs?: number);
    retryAfterMs: number;
}
/** A server that could not prove to be a node of the cluster. No request was sent to it. */
export class Untrusted extends Unavailable {
}
export function identity(payloadType: string, payload: Buffer): string;
export function keyId(publicKey: Buffer): string;
/** An Ed25519 key, read from a tallyvault key file. */
export class Key {
    static FORMAT: string;
    /**
     * Parses a key file. Errors never quote it, because the text may be most of a seed.
     * @param {string} text
     */
    static parse(text: string): Key;
    /**
     * Reads a key file. Rejects a file that other users can read.
     * @param {string} file
     */
    static load(file: string): Key;
    /** @param {Buffer} seed 32 bytes */
    constructor(seed: Buffer);
    public: Buffer<ArrayBufferLike>;
    id: string;
    /** @param {Buffer} message */
    sign(message: Buffer): Buffer<ArrayBufferLike>;
    #private;
}
/** A signed payload (DSSE v1). It keeps the payload's original bytes. */
export class Envelope {
    /** @param {Buffer | string} text */
    static parse(text: Buffer | string): Envelope;
    /** @param {string} payloadType @param {Buffer} payload @param {...Key} keys */
    static sign(payloadType: string, payload: Buffer, ...keys: Key[]): Envelope;
    /**
     * @param {string} payloadType
     * @param {Buffer} payload
     * @param {{keyid: string, sig: Buffer}[]} signatures
     */
    constructor(payloadType: string, payload: Buffer, signatures: {
        keyid: string;
        sig: Buffer;
    }[]);
    payloadType: string;
    payload: Buffer<ArrayBufferLike>;
    signatures: {
        keyid: string;
        sig: Buffer;
    }[];
    /** The envelope in one line, byte for byte as the cluster writes it. */
    json(): string;
    get identity(): string;
    /**
     * Whether the envelope has a valid signature by a raw public key.
     * @param {Buffer} publicKey
     */
    signedBy(publicKey: Buffer): boolean;
}
/** Invalid evidence. part names the invalid part. */
export class EvidenceError extends TallyvaultError {
    /** @param {string} part @param {string} why */
    constructor(part: string, why: string);
    part: string;
}
export namespace PART {
    let header: string;
    let leaf: string;
    let index: string;
    let path: string;
    let checkpoint: string;
    let signature: string;
    let policy: string;
    let inclusion: string;
}
/** The signatures that a checkpoint needs: that of the log and those of k nodes ("witnesses" in C2SP). */
export class Policy {
    /** @deprecated Use PolicyFile, which reads every policy. @param {string} text @returns {Policy} */
    static parse(text: string): Policy;
    /** @param {string} origin @param {Buffer} logKey @param {Witness[]} witnesses @param {number} k */
    constructor(origin: string, logKey: Buffer, witnesses: Witness[], k: number);
    origin: string;
    logKey: Buffer<ArrayBufferLike>;
    witnesses: Witness[];
    k: number;
    lines(): string[];
    text(): string;
    /** SHA-256 of the text, in hex, which receipts of policy changes contain. */
    get hash(): string;
    /** Verifies a signed note; see PolicyFile.verify. @param {Buffer} note */
    verify(note: Buffer): {
        checkpoint: Checkpoint;
        cosigners: string[];
    };
    #private;
}
/**
 * Any policy of C2SP: logs, witnesses, and groups of them, also groups of groups. It can demand cosignatures of witnesses
 * outside the committee. A file in which one key could count twice is rejected. Only Ed25519 signatures are verified: a key
 * of another kind, such as ML-DSA-44, never counts.
 */
export class PolicyFile {
    /** @param {string} text */
    constructor(text: string);
    logs: Map<any, any>;
    witnesses: Map<any, any>;
    groups: Map<any, any>;
    quorum: string;
    /**
     * Verifies a signed note. Returns its checkpoint and its cosigners, in the policy's order.
     *
     * Signatures by unknown keys are ignored. An invalid one by a known key is an error
     * even if enough others are valid, because the note was altered.
     * @param {Buffer} note
     * @returns {{checkpoint: Checkpoint, cosigners: string[]}}
     */
    verify(note: Buffer): {
        checkpoint: Checkpoint;
        cosigners: string[];
    };
    #private;
}
export function leafHash(leaf: Buffer): Buffer<ArrayBufferLike>;
/** The content of a verified receipt file. */
export class Receipt {
    /** @param {Buffer} leaf @param {number} index @param {Checkpoint} checkpoint @param {string[]} cosigners */
    constructor(leaf: Buffer, index: number, checkpoint: Checkpoint, cosigners: string[]);
    /** @type {Buffer} */ leaf: Buffer;
    /** @type {number} */ index: number;
    /** @type {Checkpoint} */ checkpoint: Checkpoint;
    /** @type {string[]} */ cosigners: string[];
    /** The members of the receipt, or null if the leaf is a command or an entry's header. Unknown kinds and members pass. */
    get body(): Record<string, any> | null;
    /**
     * Whether this is the receipt of how a reading closed, given by its identity. A settlement can cover several.
     * @param {string} readingIdentity @returns {boolean}
     */
    provesReading(readingIdentity: string): boolean;
    /** @deprecated Use provesReading, which also accepts a settlement of several readings. @param {string} readingIdentity @returns {boolean} */
    isAbout(readingIdentity: string): boolean;
}
/**
 * The file that founded a cluster, signed by each of its nodes. All other trust follows from it.
 *
 * The file can have a line for each era since (tallyvault genesis follow). These eras are trusted as the genesis is.
 *
 * A genesis of release v0.1.0 has no recovery keys (isE62c18a4). It verifies receipts, but takes no commands.
 */
export class Genesis {
    /**
     * Reads a genesis file; hash is its SHA-256 in hex, if you got it from another source.
     * @param {string} file @param {string} [hash]
     */
    static load(file: string, hash?: string): Genesis;
    /** @param {Buffer | string} file */
    constructor(file: Buffer | string);
    envelope: Envelope;
    hash: string;
    cluster: string;
    origin: string;
    content: any;
    nodeKeys: Map<any, any>;
    isE62c18a4: boolean;
    recoveryKeys: Map<any, any>;
    policy: Policy;
    eras: Era[];
    /** Raises an error if this file cannot send to the cluster of this genesis. @returns {void} */
    checkCurrent(): void;
    /** @deprecated Use the witnesses of policy, or History for the present committee. @returns {string[]} */
    get urls(): string[];
}
/**
 * The file of a new era: new nodes continue the journal of a committee that lost most of its disks.
 *
 * All new nodes have signed it, and the recovery keys of the old nodes that it names (signers).
 */
export class Era {
    /** @param {Buffer | string} file */
    constructor(file: Buffer | string);
    envelope: Envelope;
    number: number;
    id: string;
    previous: string;
    start: number;
    beganMs: any;
    checkpoint: Buffer<any>;
    policy: Policy;
    nodeKeys: Map<any, any>;
    recoveryKeys: Map<any, any>;
    signers: Map<any, any>;
}
/** A receipt that was final, and whose leaf was lost in a recovery. */
export class Lost extends EvidenceError {
}
/**
 * All policies of the committee since the genesis, with a proof of each change. The size of a
 * checkpoint determines its policy.
 *
 * Each change has two receipt files. The first proves the decision; its checkpoint is cosigned by
 * the old committee, the new committee and the new node. The second proves that the change took
 * effect; its checkpoint is later and cosigned by the new committee.
 *
 * A new era has one receipt file, with the era file as its leaf, and the proof that its checkpoint
 * continues the last final one of the era before.
 */
export class History {
    /** @param {Genesis} genesis @param {Buffer} chain */
    constructor(genesis: Genesis, chain?: Buffer);
    terms: {
        from: number;
        policy: Policy;
    }[];
    nodeKeys: Map<any, any>;
    era: string;
    chain: Buffer<ArrayBufferLike>;
    /** The number of the newest era. */
    get eraNumber(): number;
    /** The id of each era after the first one, and the number of leaves that it has kept. @returns {[string, number][]} */
    get recoveries(): [string, number][];
    /** The number of policies that one era has had. */
    countTerms(origin: any): number;
    /** The newest policy. @returns {Policy} */
    get policy(): Policy;
    /** The number of changes of the policy in the newest era. @returns {number} */
    get changes(): number;
    /** The addresses of the newest members. @returns {string[]} */
    get urls(): string[];
    /** The chain without the eras after this one. @param {number} eraNumber @returns {Buffer} */
    chainUntil(eraNumber: number): Buffer;
    /** Verifies a signed note with the policy for its era and size. @param {Buffer} note */
    verify(note: Buffer): {
        checkpoint: Checkpoint;
        cosigners: string[];
    };
    /** Raises Lost if a later era does not have a leaf that a checkpoint includes. @param {number} index @param {Checkpoint} checkpoint */
    checkKept(index: number, checkpoint: Checkpoint): void;
    #private;
}
/** The newest committee that a client knows. All its connections share it, so no node can hide a change that another one has proven. */
export class Committee {
    /**
     * @param {Genesis} genesis
     * @param {() => Promise<void>} checkLeave raises an error if the client must stay in its era
     * @param {{chainFile?: string}} options chainFile keeps the verified chain for the next start
     */
    constructor(genesis: Genesis, checkLeave?: () => Promise<void>, { chainFile }?: {
        chainFile?: string;
    });
    history: History;
    /**
     * Verifies a policy chain and follows it if it is newer. The highest era wins; of two with the same number, never the second.
     * @param {Buffer | string} chain @returns {Promise<void>}
     */
    learn(chain: Buffer | string): Promise<void>;
    /**
     * Adopts the changes of this era that the chain file proves.
     * @returns {History | null} the file's history if it leads into a later era
     */
    recall(): History | null;
    #private;
}
/** A node that is not in the genesis. It may have joined the committee later. */
export class UnknownNode extends TallyvaultError {
}
/**
 * The clock of this machine, corrected by the time of the cluster.
 *
 * A correction ends when the wall clock and the monotonic clock move apart, as after a step by NTP or a suspend.
 */
export class Clock {
    /**
     * @param {() => number} read unix milliseconds
     * @param {() => number} [monotonic] milliseconds; a clock with its own read and without this keeps its correction
     */
    constructor(read?: () => number, monotonic?: () => number);
    /** The wall time at which the monotonic clock was zero. @returns {number | undefined} */
    get _originMs(): number | undefined;
    /** @param {number} correctionMs */
    set correctionMs(correctionMs: number);
    /** @returns {number} */
    get correctionMs(): number;
    nowMs(): number;
    localMs(): number;
    correct(clusterNowMs: any): void;
    #private;
}
export function _isDefault(time: unknown): boolean;
export function pauseMs(round: any, retryAfter?: number): number;
/**
 * Tries one node after the other until one answers or the time is over.
 *
 * With urls it uses these addresses and no others. Without, it follows the committee: it uses the members of the newest
 * policy chain that it has verified. If they do not answer, it also requests the chain at the addresses in via, which it
 * trusts for nothing. chainFile keeps the chain for the next start, and a file beside it keeps the nodes' pins.
 * timeoutMs is how long a request may stand still.
 */
export class Client {
    /**
     * @param {Genesis} genesis
     * @param {Key | null} key signs the tokens for reads that are not public
     * @param {{urls?: string[], clock?: Clock, timeoutMs?: number, via?: string[], chainFile?: string}} options
     */
    constructor(genesis: Genesis, key?: Key | null, { urls, clock, timeoutMs, via, chainFile }?: {
        urls?: string[];
        clock?: Clock;
        timeoutMs?: number;
        via?: string[];
        chainFile?: string;
    });
    genesis: Genesis;
    clock: Clock;
    committee: Committee;
    /**
     * Looks for a newer committee if a member is unreachable: in the chain file, at the members that answer, and at via.
     * @protected @param {number} deadline @returns {Promise<void>}
     */
    protected _search(deadline: number): Promise<void>;
    close(): void;
    /**
     * Reads a document. Raises Refused for a refusal and Unavailable without an answer in time.
     * @param {string} target @param {Record<string, any>} query @param {number} [timeoutMs] by default that of getBytes
     */
    get(target: string, query?: Record<string, any>, timeoutMs?: number): Promise<any>;
    /** @param {string} target @param {Record<string, any>} query @returns {Promise<Buffer>} */
    getBytes(target: string, query?: Record<string, any>, timeoutMs?: number): Promise<Buffer>;
    /**
     * Appends the parameters that are neither undefined nor null.
     * @protected @param {string} target @param {Record<string, any>} query
     */
    protected _withQuery(target: string, query: Record<string, any>): string;
    /**
     * Begins no further round of the nodes after ends. The deadline also interrupts a round. Without one, a request
     * outlasts an end that the caller has given by at most the client's timeout.
     * @protected @param {string} full @param {number} ends @returns {Promise<Buffer>}
     */
    protected _read(full: string, ends: number, deadline?: number): Promise<Buffer>;
    /**
     * Compares a long correction of the clock with the time of other nodes: one that lies could collect
     * tokens for the future. Raises Unavailable if no other node answers. With one URL there is no comparison.
     */
    confirmsTime(statedMs: any, deadline?: number): Promise<boolean>;
    /** @protected @returns {Node[]} the nodes, in the order in which the client tries them */
    protected get _nodes(): Node[];
    /** @protected */
    protected _nextNode(): void;
    /**
     * Sends commands to one node, once. Returns an outcome or a problem for each.
     *
     * Unavailable means that their outcomes are unknown: send the same bytes again.
     * A missing line of the answer becomes a problem with the code Unavailable.
     * @param {string[]} envelopes
     */
    postBatch(envelopes: string[], { deadline }?: {
        deadline?: number | undefined;
    }): Promise<Record<string, any>[]>;
    /**
     * The outcome of a command, or null if it was never logged.
     * @param {string} command its ID
     */
    outcome(command: string): Promise<any>;
    /** The last nonce of each lane that the key has used, from the leader's state. */
    lastNonces(timeoutMs?: number): Promise<Map<any, any>>;
    /** The policies of the committee since the genesis, verified. */
    history(timeoutMs?: number): Promise<History>;
    /** The id of the newest era that the client knows. */
    get era(): string;
    /** The recoveries that led to this era; see History. */
    get recoveries(): [string, number][];
    /** Whether a policy chain leads into the era that a node states. The client follows it then. */
    follows(era: any): Promise<boolean>;
    #private;
}
export namespace FATE {
    let stored: string;
    let sent: string;
    let accepted: string;
    let refused: string;
    let closed: string;
    let settled: string;
    let released: string;
}
export function isDone(r: Reading): boolean;
/**
 * Measurements on disk: an append-only file. Each line is synced before its changes apply.
 *
 * A line is a checksum (16 hex digits of SHA-256) and a list of changes in JSON, which apply all or
 * none. After a crash an incomplete last line is cut off. Any other damaged line is an error. Only
 * one process may open the file.
 *
 * An outbox of release v0.1.0 keeps all its values until bind carries it into the new cluster.
 */
export class Outbox {
    /** @param {string} file @param {Clock} clock */
    constructor(file: string, clock?: Clock);
    clock: Clock;
    close(): void;
    /**
     * Stores a measurement on disk and returns its number in this outbox.
     *
     * register counts the meter's smallest unit. measuredAt is unix milliseconds, by the meter;
     * without it this clock gives the time, which moves with corrections of the clock until it is sent.
     * Storing the same meter and time again changes nothing.
     * @param {Measurement} measurement
     */
    add(measurement: Measurement): number;
    /** Stores many measurements with one sync, all or none. @param {Measurement[]} measurements */
    addAll(measurements: Measurement[]): number[];
    /**
     * Stores many measurements with one sync.
     * @param {Measurement[]} measurements
     * @returns {(number | TallyvaultError)[]} for each its number, or the reason why it was left out
     */
    addEach(measurements: Measurement[]): (number | TallyvaultError)[];
    /** @returns {Reading[]} in the order in which they were stored */
    readings(): Reading[];
    /** @param {number} seq @returns {Reading} */
    reading(seq: number): Reading;
    /** The oldest reading of each meter, in order of meter, except for meters of which one is on its way. */
    due(paused: any, limit: any): Reading[];
    /** By market, the oldest reading that was last refused for lack of a price. Later ones wait with it. @returns {Map<string, Reading>} */
    unpriced(): Map<string, Reading>;
    /** Counts the open readings of the same market that are not older than this one. @param {Reading} oldest @returns {number} */
    countOpenSince(oldest: Reading): number;
    /** The signed commands without an outcome, with their readings in order. @returns {[string, Reading[]][]} */
    commands(): [string, Reading[]][];
    countOpen(): number;
    update(seq: any, members: any): void;
    /** @param {[number, Partial<Reading>][]} updates with one sync */
    updateAll(updates: [number, Partial<Reading>][]): void;
    /**
     * Signs readings together, with the next nonce of the first meter. The command is on disk when this returns.
     * @returns {[string, Reading[]]}
     */
    sign(rows: any, make: any): [string, Reading[]];
    /** Returns a reading to the queue, to be signed again. Its signed bytes must be unable to take effect. */
    requeue(seq: any, members?: {}): void;
    hasLane(lane: any): boolean;
    /** Sets the last nonce of a lane, as the cluster has reported it. */
    setNonce(lane: any, nonce: any): void;
    /** Raises lanes to the last nonces in the cluster. @param {Map<string, number>} last */
    raiseNonces(last: Map<string, number>): void;
    /** Corrects the clock, and the times that it gave to readings not sent yet. */
    correctClock(clusterNowMs: any): void;
    fact(name: any): any;
    /** Binds the outbox to one cluster at the first use. A new key of the provider starts with new lanes. */
    bind(cluster: any, key: any): void;
    /** The recoveries that led to the era in which the readings have their progress. @returns {[string, number][]} */
    recoveries(): [string, number][];
    /** Takes back all progress that rests on lost leaves. A new era uses their numbers again, and those of lost readings. */
    enterEra(recoveries: any): void;
    /**
     * Deletes finished readings that were measured before a time.
     * @param {number} beforeMs
     */
    prune(beforeMs: number): number;
    /** @deprecated Use requeue. @param {number} seq @param {Partial<Reading>} members @returns {void} */
    unsign(seq: number, members?: Partial<Reading>): void;
    /** @deprecated Use hasLane. @param {string} lane @returns {boolean} */
    knowsLane(lane: string): boolean;
    /**
     * @deprecated Use bind. With the cluster that it has, an outbox of v0.1.0 stays ready for its migration.
     * @param {string} cluster @param {string} key @returns {void}
     */
    belong(cluster: string, key: string): void;
    #private;
}
/** Connects the outbox of one key to the cluster. */
export class Gateway {
    /**
     * @param {string} outbox the file; the one beside it whose name ends in .chain keeps the policy chain
     * @param {Genesis} genesis
     * @param {Key} key
     * @param {{urls?: string[], via?: string[], clock?: Clock, timeoutMs?: number, client?: Client, era?: string}} options
     *   Client describes urls and via; era is deprecated and has no effect: the gateway follows the eras that the cluster proves
     */
    constructor(outbox: string, genesis: Genesis, key: Key, { urls, via, clock, timeoutMs, client }?: {
        urls?: string[];
        via?: string[];
        clock?: Clock;
        timeoutMs?: number;
        client?: Client;
        era?: string;
    });
    /** Why the last send or follow has not reached the cluster. @type {Unavailable | null} */
    obstacle: Unavailable | null;
    outbox: Outbox;
    client: Client;
    close(): void;
    /**
     * Sends until all readings are accepted or refused, or until the time is over. Returns the number still open.
     *
     * Open readings are safe: the next call sends them.
     */
    send(timeoutMs?: number): Promise<number>;
    /**
     * Signs and returns the next commands, with one reading of each meter that is not paused.
     * @returns {Promise<[string, Reading[]][]>}
     */
    next(timeoutMs?: number): Promise<[string, Reading[]][]>;
    /** Reads the progress of accepted readings. Returns the number of unfinished ones. */
    follow(timeoutMs?: number): Promise<number>;
    /**
     * Fetches the receipt of a closed reading and checks that it belongs to this reading.
     * @returns {Promise<{file: Buffer, receipt: Receipt}>}
     * @param {number} seq
     */
    receipt(seq: number, timeoutMs?: number): Promise<{
        file: Buffer;
        receipt: Receipt;
    }>;
    /**
     * Where the money of the provider is now, next to the settled readings of this outbox and their net.
     *
     * unknown lists unreleased settlements of the provider that include no reading of this outbox.
     */
    position(): Promise<Summary>;
    /** @deprecated Use position. @returns {Promise<Summary>} */
    statement(): Promise<Summary>;
    #private;
}
/** @deprecated Use FIRST_ERA. */
export const ERA_ZERO: string;
/**
 * The types of known members: a check of one value, a list of one shape, or shapes by name.
 */
export type Shape = ((value: any) => unknown) | Shape[] | {
    [member: string]: Shape;
};
export type Line = {
    number: number;
    text: string;
    arrived?: {
        localMs: number;
        originMs?: number;
    };
};
export type Witness = {
    name: string;
    keyName: string;
    key: Buffer;
    url: string;
};
export type Checkpoint = {
    origin: string;
    size: number;
    root: Buffer;
};
export type Answer = {
    status: number;
    body: Buffer;
    retryAfterMs: number;
    dateMs: number;
    headers: http.IncomingHttpHeaders;
    socket: net.Socket;
};
export type RequestOptions = {
    body?: string;
    headers?: Record<string, string>;
    deadline?: number;
};
/**
 * to a node, with the share of the time that connecting may take
 */
export type Way = {
    proxy: HttpProxy | null;
    share: number;
};
/**
 * a member that has signed pins
 */
export type Signer = {
    era: string;
    node: string;
};
/**
 * A reading has former if the cluster before a migration accepted it. That is the cluster's id and the reading's numbers
 * there, which mean nothing in the new cluster. envelope is that of command, until its outcome is known.
 */
export type Former = {
    cluster: string;
    number: string;
    leaf: string | null;
    settlement: string | null;
};
/**
 * A reading has former if the cluster before a migration accepted it. That is the cluster's id and the reading's numbers
 * there, which mean nothing in the new cluster. envelope is that of command, until its outcome is known.
 */
export type Reading = {
    seq: number;
    market: string;
    meter: string;
    register: string;
    measuredAt: number;
    clockSync: string;
    meterStatus: string;
    correction: number | null;
    fate: string;
    nonce: number | null;
    identity: string | null;
    command: string | null;
    number: string | null;
    acceptedLeaf: number | null;
    detail: string;
    recovery: string;
    code: string;
    skewed: number;
    leaf: string | null;
    settlement: string | null;
    net: string | null;
    final: boolean;
    envelope: string | null;
    former?: Former;
};
/**
 * A reading has former if the cluster before a migration accepted it. That is the cluster's id and the reading's numbers
 * there, which mean nothing in the new cluster. envelope is that of command, until its outcome is known.
 */
export type Measurement = {
    market: string;
    meter: string;
    register: number | bigint | string;
    measuredAt?: number;
    clockSync?: string;
    meterStatus?: string;
};
/**
 * an element of a line in an outbox
 */
export type Change = Record<string, any>;
export type Summary = {
    provider: string;
    totals: Record<string, string>;
    readings: number;
    net: string;
    unknown: string[];
};
/**
 * @typedef {{status: number, body: Buffer, retryAfterMs: number, dateMs: number, headers: http.IncomingHttpHeaders, socket: net.Socket}} Answer
 * @typedef {{body?: string, headers?: Record<string, string>, deadline?: number}} RequestOptions
 * @typedef {{proxy: HttpProxy | null, share: number}} Way to a node, with the share of the time that connecting may take
 * @typedef {{era: string, node: string}} Signer a member that has signed pins
 */
/** The API of one node, over connections with a pinned TLS key. */
declare class Node {
    /** @param {string} url @param {Genesis} genesis @param {Committee} committee @param {Clock} clock @param {number} timeoutMs */
    constructor(url: string, genesis: Genesis, committee: Committee, clock: Clock, timeoutMs: number);
    url: string;
    /**
     * Makes one request. It ends at a deadline of performance.now. Every failure of the connection is an Unavailable.
     * @param {string} method @param {string} target @param {RequestOptions} options
     * @returns {Promise<Answer>}
     */
    request(method: string, target: string, { body, headers, deadline }?: RequestOptions): Promise<Answer>;
    /**
     * The unpacked body of a response, as it arrives, for a stream of events.
     * @param {http.IncomingMessage} response @returns {Readable}
     */
    bodyOf(response: http.IncomingMessage): Readable;
    /**
     * Reads the node's policy chain if a response claims more changes than are proven. A failure is no error.
     * @param {http.IncomingHttpHeaders} headers nodes up to v1.1.1 state no changes
     * @param {number} deadline @returns {Promise<void>}
     */
    followHint(headers: http.IncomingHttpHeaders, deadline?: number): Promise<void>;
    /**
     * Passes the server's policy chain to the committee. The chain proves itself, so the server needs no pin and gets no token.
     * @param {number} deadline @returns {Promise<void>}
     */
    learnChain(deadline: number): Promise<void>;
    /** Throws Unavailable if a connection leads to a node that has left the committee since. @param {net.Socket} socket @returns {void} */
    checkMember(socket: net.Socket): void;
    /**
     * Turns each failure of a connection into an Unavailable.
     * @template T
     * @param {Promise<T>} work @returns {Promise<T>}
     */
    asUnavailable<T>(work: Promise<T>): Promise<T>;
    /** @param {any} error of a connection @returns {Unavailable} */
    failure(error: any): Unavailable;
    close(): void;
    /** Returns a connection whose TLS key is pinned. */
    open(): Promise<tls.TLSSocket>;
    #private;
}
import http from "node:http";
import net from "node:net";
/** The proxy that HTTPS_PROXY names. It only passes the node's TLS through. */
declare class HttpProxy {
    /** @param {{host: string, port: number}} place @returns {string | null} */
    static settingFor(place: {
        host: string;
        port: number;
    }): string | null;
    /** @param {string} setting */
    constructor(setting: string);
    name: string;
    /**
     * Throws a TallyvaultError if only people can end the failure.
     * @param {{host: string, port: number}} target @param {AbortSignal} signal @returns {Promise<net.Socket>}
     */
    tunnel(target: {
        host: string;
        port: number;
    }, signal: AbortSignal): Promise<net.Socket>;
    #private;
}
import { Readable } from "node:stream";
import tls from "node:tls";
export {};
