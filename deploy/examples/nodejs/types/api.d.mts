/**
 * Returns a client for the owner of a key file. The first request opens a connection.
 * @param {string} genesisFile @param {string} keyFile @param {Options} options
 */
export function connect(genesisFile: string, keyFile: string, options?: Options): ApiClient;
/** @typedef {Record<string, any>} Document a JSON object */
/** @typedef {{urls?: string[], lane?: number | string, via?: string[], chainFile?: string}} Options Client describes all but lane */
/** @typedef {{position: string, event: Document | null}} Block a part of a stream; some have only a position */
/** The command line uses the lanes 14 and 15, and oracle agents count up from 0. */
export const DEFAULT_LANE: "13";
/** A command that does not match its schema. Nothing was signed. */
export class InvalidCommand extends tv.TallyvaultError {
}
/** A signed command that may have taken effect. Pass its envelope to ApiClient.send. */
export class OutcomeUnknown extends tv.Unavailable {
    /** @param {tv.Envelope} envelope @param {Error} cause */
    constructor(envelope: tv.Envelope, cause: Error);
    envelope: tv.Envelope;
}
/** A call that equals a command with an unknown outcome. Nothing was signed or sent. */
export class CommandPending extends tv.TallyvaultError {
    /** @param {tv.Envelope} pending */
    constructor(pending: tv.Envelope);
    pending: tv.Envelope;
}
/** A Client that also signs commands and follows events. */
export class ApiClient extends tv.Client {
    /** @param {tv.Genesis} genesis @param {tv.Key} key @param {Options} options */
    constructor(genesis: tv.Genesis, key: tv.Key, options?: Options);
    key: tv.Key;
    lane: string;
    /**
     * Signs a command, sends it, and returns its accepted outcome. Concurrent calls take turns, because they share a lane.
     *
     * It throws InvalidCommand, Refused, OutcomeUnknown, or Unavailable if nothing can take effect.
     * After OutcomeUnknown, an equal call throws CommandPending until send has found the outcome.
     * @param {string} name @param {Document} fields
     * @returns {Promise<Document>}
     */
    submit(name: string, fields?: Document, timeoutMs?: number): Promise<Document>;
    /**
     * Signs a command with the lane's next nonce, for a caller who stores it before send. Send several in the order of signing.
     * @param {string} name @param {Document} fields
     */
    sign(name: string, fields?: Document, timeoutMs?: number): Promise<tv.Envelope>;
    /**
     * Sends a signed command until it is accepted, or throws Refused or OutcomeUnknown. It never signs a command.
     * @param {tv.Envelope | string | Buffer} signed
     */
    send(signed: tv.Envelope | string | Buffer, timeoutMs?: number): Promise<Document>;
    /**
     * Waits until a journal leaf is final. Returns its proof file and the verified content.
     * @param {number | string} leaf
     */
    receipt(leaf: number | string, timeoutMs?: number): Promise<{
        file: Buffer<ArrayBufferLike>;
        receipt: tv.Receipt;
    }>;
    /**
     * Yields the events of /v1/events. After a break it continues at another node, for up to timeoutMs.
     * @param {Document} query
     * @returns {AsyncGenerator<Document>}
     */
    events(query?: Document, timeoutMs?: number): AsyncGenerator<Document>;
    #private;
}
/**
 * a JSON object
 */
export type Document = Record<string, any>;
/**
 * Client describes all but lane
 */
export type Options = {
    urls?: string[];
    lane?: number | string;
    via?: string[];
    chainFile?: string;
};
/**
 * a part of a stream; some have only a position
 */
export type Block = {
    position: string;
    event: Document | null;
};
import * as tv from "./tallyvault.mjs";
