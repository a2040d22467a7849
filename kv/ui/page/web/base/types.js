// The server's data, as far as typed modules use it. The Go types are in kv/admin/summary and kv/ui/tour.

/**
 * @typedef {{role: string, function: string, file: string}} Code
 * @typedef {{name: string, title: string, intro: string, ask: string, among: string[], right: number, why: string, scenario: string,
 *   code: Code}} Stop
 * @typedef {{from: number, to: number, group: number}} Owner
 * @typedef {{slot: number, reads: number, writes: number}} HotSlot
 * @typedef {{owners: Owner[], slots: HotSlot[]|null}} Sharding
 * @typedef {{kind: string, from: string, to: string, term?: number, sent: number, came: number, reason?: string}} FilmMessage
 * @typedef {{median_us: number, p99_us: number}} Percentiles
 * @typedef {{reads?: Percentiles, writes?: Percentiles}} Latency
 * @typedef {{node: string, snapshot?: number, snapshot_bytes?: number, snapshot_ms?: number}} ReplicaSummary
 * @typedef {{command: string, reply: string, sent_us: number, replied_us: number}} Exchange
 *
 * @typedef {object} Fault summary.FaultFacts
 * @property {string} line
 * @property {string} kind
 * @property {string} text
 * @property {string[]} [nodes]
 * @property {number} [group]
 * @property {string} [rule]
 * @property {number} [delay_ms]
 * @property {{from?: string[], to?: string[]}[]} [stops]
 * @property {boolean} [selective]
 * @property {boolean} [pauses_move]
 *
 * @typedef {object} Failover Its times are µs since from_ms.
 * @property {number} from_ms
 * @property {string} leader
 * @property {string[]} nodes
 * @property {FilmMessage[]} messages
 * @property {{at: number, node: string, kind: string}[]} beats
 * @property {number} killed
 * @property {number} heard
 * @property {[number, number]} [timeout] known only in a scenario, which has killed the leader
 *
 * @typedef {object} ScenarioRun
 * @property {number} step
 * @property {number} steps
 * @property {boolean} busy
 * @property {string} caption
 * @property {Exchange[]|null} exchanges
 * @property {string[]} [violation]
 * @property {string} [verdict]
 * @property {string} [explanation]
 * @property {boolean} [playing]
 * @property {Failover} [failover]
 * @property {FilmMessage[]} [messages]
 * @property {Sharding} [sharding]
 *
 * @typedef {object} Scene
 * @property {number} at_ms
 * @property {{id: number, leader: string, ops: number, latency?: Latency, untested?: boolean, replicas: ReplicaSummary[]}[]} groups
 * @property {{text: string, from_ms: number, to_ms?: number, facts?: Fault}[]} broken
 * @property {{group: number, felt: boolean, from_ms: number, to_ms?: number}[]} gaps
 * @property {{on: boolean}} traffic
 * @property {ScenarioRun} [scenario]
 * @property {{running: boolean, failed?: boolean, text: string, more: string}} [snapshot_run]
 *
 * @typedef {object} Simulation Its times are virtual ms.
 * @property {number} at
 * @property {number} goal
 * @property {number|null} cursor
 * @property {boolean} plays
 * @property {boolean} starts
 * @property {string} [broken] why it cannot go on
 * @property {object} [recorded] set once the module has been compiled
 *
 * @typedef {object} Known
 * @property {Scene|null} scene
 * @property {Scene|null} live
 * @property {{scene: Scene, polled: object}|null} frozen
 * @property {object[]} steps
 * @property {object[]} events
 * @property {{at_ms: number, groups: Record<number, Latency|undefined>}[]} latencies
 * @property {object[]} films
 * @property {{node: string, orders: boolean, report: boolean, tour?: Stop[], scenarios?: {name: string, text: string}[]}} about
 * @property {string} trouble
 * @property {object|null} replay
 * @property {Simulation|null} simulated
 * @property {number} version
 */

export {};
