// The chapter that the demo is at: an audience sees the page, not the terminal.
import { html } from './html.js';

export function Lesson({ scene: { lesson } }) {
  const known = lesson.right >= 0;
  return html`<div class="lesson">
    <p><b>${lesson.title}.</b> ${lesson.intro}</p>
    <h3>${lesson.ask}</h3>
    <ol>${lesson.among.map((text, i) => html`<li class=${!known ? '' : i === lesson.right ? 'right' : 'not'}><b>${'abcdef'[i]}</b>${text}</li>`)}</ol>
    <div aria-live="polite">${known && html`<p><b>${lesson.why}</b></p>`}${lesson.seen.map(text => html`<p class="seen"><bdi>${text}</bdi></p>`)}</div></div>`;
}
