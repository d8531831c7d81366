// What the simulator answers, as sim/film.go and course/internal/explore/play.go write it. Times are µs.

/**
 * @typedef {object} Look what a member is from one moment on
 * @property {number} at
 * @property {number} event
 * @property {number} node
 * @property {boolean} up
 * @property {string} [role]
 * @property {number} term
 * @property {number} [vote]
 * @property {number} [leader]
 * @property {number[]} [voters]
 * @property {number} first
 * @property {number} keep
 * @property {number[]} [terms]
 * @property {string[]} [commands] of a user's protocol: one for each of terms or, in a Member, for each entry of the log
 * @property {number} [writing]
 * @property {number} durable
 * @property {number} commit
 * @property {number} applied
 * @property {number[]} [rotten]
 * @property {number[]} [learners]
 * @property {number[]} [oldVoters]
 * @property {number[]} [granted]
 * @property {{node: number, next: number, match: number}[]} [progress]
 * @property {number} [snapshotFrom]
 * @property {boolean} [paused]
 * @property {boolean} [recovering]
 * @property {string} [awaits] the reason code of a recovering member
 * @property {boolean} [removed]
 * @property {boolean} [slowDisk]
 * @property {boolean} [armed]
 * @property {string[]} [faults] short labels, such as "disk full"
 */

/** @typedef {{at: number, node: number, elapsed: number, timeout: number, stopped?: boolean}} Timer an election timer from one moment on */

/** @typedef {{at: number, cut?: number[][], degraded?: number[][]}} Network the faulty links, as pairs of sender and receiver */

/**
 * @typedef {object} Frame a message between members; arrives is -1 if it was lost
 * @property {number} sent
 * @property {number} arrives
 * @property {number} event
 * @property {number} from
 * @property {number} to
 * @property {string} kind
 * @property {string} text
 * @property {number} [entries]
 * @property {boolean} [refuses]
 * @property {string} [entry]
 * @property {boolean} [opaque] the message is of a user's protocol, so its meaning is unknown
 */

/**
 * @typedef {object} Note something that happened at one moment
 * @property {number} at
 * @property {number} event
 * @property {"action"|"decision"|"changes"|"step"|"met"|"tell"|"question"|"failure"|"end"|"fault"|"repair"|"phase"|"view"|"show"} kind
 * @property {number} [node]
 * @property {string} text
 * @property {number} [line]
 * @property {string} [what]
 * @property {string} [reason]
 * @property {number} [term]
 * @property {number} [peer]
 * @property {number} [index]
 * @property {string} [words] an action as a sentence
 * @property {string[]} [answers]
 * @property {number} [right]
 * @property {string[]} [corrections]
 * @property {string[]} [highlights]
 * @property {string} [rule]
 */

/**
 * @typedef {object} Ask a client's request
 * @property {number} at
 * @property {number} answered
 * @property {number} client
 * @property {string} [by]
 * @property {number} node
 * @property {string} text
 * @property {string} answer
 * @property {string} [value]
 * @property {number} [arrived]
 * @property {number} [responded]
 */

/**
 * @typedef {object} Film
 * @property {number} begins
 * @property {number} ends
 * @property {Look[]} looks
 * @property {Frame[]} frames
 * @property {Note[]} notes
 * @property {{index: number, term: number, text: string}[]} entries
 * @property {Ask[]} asked
 * @property {Timer[]} timers
 * @property {Network[]} networks
 * @property {boolean} [cut]
 */

/**
 * @typedef {object} Run
 * @property {string} title
 * @property {string} [about]
 * @property {string} [text]
 * @property {number} [lesson]
 * @property {{Bug: string, Text: string}} [rule]
 * @property {string} [bug]
 * @property {string} [faults]
 * @property {number} seed
 * @property {string} hash
 * @property {number} events
 * @property {boolean} [more] the run goes on after the film
 * @property {string} verdict
 * @property {string} summary
 * @property {string} [violated] names the property that a failing lesson violates
 * @property {string[]} [suspects] in a bug hunt, the names of four bugs
 * @property {number} [right] the index of the planted bug among the suspects
 * @property {{name: string, view: boolean, campaign: boolean, recorded?: boolean}} [protocol] the protocol that replaces Holdfast's member
 * @property {{at: number, node?: number, check: string, text: string, sentence: string}} [failure]
 * @property {string} command
 * @property {Film} film
 * @property {Searched} [searched] the only property of the response to Request.states
 */

/** @typedef {{states: number[], complete: boolean, counterexample?: string}} Searched the result of a search; states has the total up to each depth */

/**
 * @typedef {object} Request
 * @property {string} [story]
 * @property {string} [text]
 * @property {number} [seed]
 * @property {number} [sandbox]
 * @property {boolean} [paper]
 * @property {string[]} [acts]
 * @property {number} [until]
 * @property {string[]} [do]
 * @property {string} [bug]
 * @property {string} [faults]
 * @property {number} [from]
 * @property {number} [states]
 */

/**
 * @typedef {object} Tale
 * @property {string} name
 * @property {string} title
 * @property {string} group
 * @property {number} [lesson]
 * @property {string} [summary] of a lesson
 * @property {string} [lab] for which a lesson prepares
 */

/**
 * @typedef {Look & {log: number[], joining?: boolean}} Member a look with its whole log: the terms of the entries from first on
 */

/**
 * @typedef {{kind: "entry", node: number, index: number} | {kind: "member", node: number} | {kind: "frame", frame: Frame} | {kind: "ask", ask: Ask}
 *   | {kind: "link", a: number, b: number}} Thing something that the user can select
 */

/**
 * @typedef {object} Scene what the page draws
 * @property {import("./film.js").Film} film
 * @property {number} time
 * @property {Member[]} cluster
 * @property {Thing | undefined} thing the selection
 * @property {string} selected the key of the selection
 * @property {number[] | undefined} marked one side of a partition, while the user chooses it
 * @property {string[]} hidden the parts of the picture that the lesson has not introduced yet
 * @property {string[]} highlights the names of the things that the lesson's text is about
 */

/**
 * @typedef {object} Actions what the parts of the page can ask of app.js
 * @property {(thing: Thing) => void} select
 * @property {(steps: string[], frame?: Frame) => void} act
 * @property {(a: number, b: number) => void} clickLink
 * @property {(nodes: number[] | undefined) => void} mark
 * @property {(view: string) => void} view
 * @property {(change: import("./address.js").Place) => void} change
 * @property {(branch: import("./address.js").Place) => void} switchTo
 * @property {(place: import("./address.js").Place) => void} open
 * @property {() => void} pause
 * @property {() => void} redraw
 */

export {};
