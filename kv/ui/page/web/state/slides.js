// The steps of each stop of the tour. The first one has the stop's question, and the last one its lesson.

/**
 * @typedef {{node?: string, topic?: string, level?: string}} LogQuery
 * @typedef {object} Slide
 * @property {number} after how many steps of the scenario it needs; the race of two restarts follows the last one
 * @property {'election'|'race'|'slots'|'move'|'logs'} [picture] instead of the Raft view
 * @property {string} [part] of the picture
 * @property {string} [caption] instead of the scenario's
 * @property {LogQuery} [query]
 */

/** plain lists a question and a scenario's steps. @type {(steps: number) => Slide[]} */
const plain = steps => Array.from({ length: steps + 1 }, (_, step) => ({ after: step }));

/** @type {(picture: Slide['picture'], slides: Slide[]) => Slide[]} */
const drawnAs = (picture, slides) => slides.map(slide => ({ picture, ...slide }));

/** By the names of the stops in kv/ui/tour. @type {Record<string, Slide[]>} */
export const SLIDES = {
  'Election': [
    ...plain(1),
    {
      after: 2, picture: 'election', part: 'silence',
      caption: 'The leader is killed, and its heartbeats stop. Nobody tells the followers. Each counts the time since its last '
        + 'heartbeat, until its own random election timeout expires.',
    },
    {
      after: 2, picture: 'election',
      caption: 'After its timeout a follower asks whether it could win (pre-vote). If so, it starts a new term and requests votes. '
        + 'Two votes of three make it the leader, and the client gets its reply.',
    },
    { after: 2 }, { after: 3 }, { after: 3, picture: 'election' },
  ],
  'Snapshots': [
    ...plain(4),
    {
      after: 5, picture: 'race',
      caption: 'A node that restarts must rebuild its keys in memory. Without a fresh snapshot it replays every write in its log. '
        + 'With one, it loads the keys and replays only the entries after the snapshot.',
    },
    { after: 5, picture: 'race' },
  ],
  'Sharding': drawnAs('slots', [{ after: 1 }, { after: 1 }, { after: 2 }, { after: 2 }]),
  'Slot move': drawnAs('move', [
    ...plain(1),
    {
      after: 2, part: 'CHUNK',
      caption: 'Copy. The leader of group 1 sends the keys to group 2. Both groups have them now, but only group 1 serves them.',
    },
    {
      after: 2, part: 'FREEZE',
      caption: 'Freeze. Group 1 commits FREEZE to its own log, and stops serving the slot. For a moment no group serves it, and its '
        + 'clients wait.',
    },
    {
      after: 2, part: 'SEAL',
      caption: 'Seal. The last changes reach group 2. Group 1 commits SEAL: from now on it cannot take the slot back on its own.',
    },
    { after: 2 }, { after: 3 }, { after: 4 }, { after: 5 }, { after: 5 },
  ]),
  'Log filter': [
    ...plain(3),
    ...drawnAs('logs', [
      {
        after: 3, part: 'checker',
        caption: 'The checker sees only the commands and replies. No single server could have answered A after confirming B, so it '
          + 'fails the test. It cannot say why.',
      },
      {
        after: 3, part: 'raw',
        caption: 'The cause is somewhere in these files, shown here from the election on. Each leader has logged an ordinary victory.',
      },
      {
        after: 3, query: { topic: 'election', level: 'info' },
        caption: 'logfilter merges the files in order of time. If you know what to look for, click a topic, a level or a node.',
      },
      {
        after: 3, part: 'why',
        caption: 'logfilter --why finds the cause of the lost write in four lines: one node granted its vote to two candidates in the '
          + 'same term, and both won.',
      },
      { after: 3, part: 'why' },
    ]),
  ],
  'Figure 8': [...plain(5), { after: 5 }],
  'Exactly once': [...plain(4), { after: 4 }],
};
