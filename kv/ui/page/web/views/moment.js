// What is told of the moment under the pointer.
import { known, after } from '../base/store.js';
import { number, lasting, plural, whileFor } from '../base/words.js';
import { groupsOf, durationOf } from './lanes.js';
import { canFilm } from './film.js';
import { near, describe } from './changes.js';

// tell says what happened at a time: the story of a pause if it was in one, else who led the group
// that is pointed at, or what clients saw.
export function tell(p, at, pause, y) {
  const marks = y >= p.changes.y && y <= p.changes.y + p.changes.h ? near(p, p.x(at)) : [];
  if (marks.length) return describe(marks);
  if (pause) return story(pause);
  const group = p.groups[Math.floor((y - p.reigns.y) / p.each)];
  const reign = group && known.scene.reigns.find(r => r.group === group.id && r.from_ms <= at && (r.to_ms || Infinity) >= at);
  if (reign) return `${reign.node} ${reign.to_ms ? 'led' : 'leads'} group ${group.id} in term ${reign.term}.\nEach election begins a new term, and a term has one leader at most.`;
  const step = known.steps[after(known.steps, at - 249)];
  const lines = [`${whileFor(p.to - at)} ago`];
  if (step && Math.abs(step.at_ms - at) < 500) {
    lines.push(`${number(step.reads * 4)} reads and ${number(step.writes * 4)} writes a second, the slowest took ${lasting(step.slowest_ms)}`);
    if (step.errors) lines.push(`${number(step.errors * 4)} errors a second`);
  } else lines.push('nothing was answered');
  for (const b of known.scene.broken) if (b.from_ms <= at && (b.to_ms || Infinity) >= at) lines.push(`broken: ${b.text}`);
  return lines.join('\n');
}

const when = ms => ms === 0 ? 'then' : ms < 0 ? `${lasting(-ms)} before` : `after ${lasting(ms)}`;

function story(pause) {
  const { from, gaps } = pause;
  const [groups, duration] = [groupsOf(pause), durationOf(pause)];
  const lines = [`No leader${groups && ` in ${groups}`}${duration && ` for ${duration}`}:`];
  for (const [i, gap] of gaps.slice(0, 5).entries()) {
    if (gaps.length > 1) lines.push(`Group ${gap.group}${gap.outage ? `, ${gap.outage}` : ''}`);
    if (i < 2) for (const beat of gap.story) lines.push(`${when(beat.at_ms - from)}: ${beat.text}`);
  }
  if (gaps.length > 5) lines.push(`and ${plural(gaps.length - 5, 'more group')}`);
  if (canFilm(pause)) lines.push('Click to see the election.');
  return lines.join('\n');
}
