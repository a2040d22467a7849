// The few operations that contradict each other, in plain words and on a time axis.
import { html, render } from './html.js';
import { color } from './colors.js';

const dialog = document.createElement('dialog');
dialog.className = 'proof';
dialog.addEventListener('click', e => { if (e.target === dialog) dialog.close(); });
document.body.append(dialog);

export function showProof(wrong) {
  render(html`<${Proof} wrong=${wrong} />`, dialog);
  if (!dialog.open) dialog.showModal();
}

function Proof({ wrong }) {
  const all = wrong.proof ?? [];
  const end = Math.max(1, ...all.map(o => Math.max(o.from_us, o.to_us))) * 1.02;
  const at = us => `${us / end * 100}%`;
  const step = [1, 2, 5].flatMap(n => [1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7].map(t => n * t)).sort((a, b) => a - b).find(t => end / t <= 6) ?? end;
  const ticks = Array.from({ length: Math.floor(end / step) + 1 }, (_, i) => i * step);
  return html`<div><button class="close" onClick=${() => dialog.close()} aria-label="close">×</button>
    <h2><bdi>${wrong.text}</bdi></h2>${wrong.why && html`<p><b>${wrong.why}</b></p>`}<p><bdi>${wrong.more}</bdi></p>
    <p class="note">Each line is one question of a client; the bar lasts until its answer came. No order of these ${all.length} explains the marked answer.</p>
    <ol>${all.map(o => html`<${Line} o=${o} at=${at} end=${end} />`)}</ol>
    <div class="ticks">${ticks.map(t => html`<span style=${{ left: at(t) }}>${t === 0 ? 'begin' : end < 1e6 ? `${t / 1000} ms` : `${t / 1e6} s`}</span>`)}</div></div>`;
}

function Line({ o, at, end }) {
  const never = o.to_us < 0;
  const to = never ? end : o.to_us;
  const left = o.from_us / end > 0.55;
  const answer = never ? 'was never answered' : `was told ${o.answer}`;
  return html`<li class=${o.wrong ? 'wrong' : ''}>
    <span><b>Client ${o.client}</b> asks ${o.node ? html`<b style=${{ color: color(o.node) }}>${o.node}</b>` : 'a node'}</span><code><bdi>${o.text}</bdi></code>
    <div><i class=${never ? 'never' : ''} style=${{ left: at(o.from_us), width: at(to - o.from_us) }}></i>
      <em style=${left ? { right: `calc(${at(end - o.from_us)} + .5rem)` } : { left: `calc(${at(never ? o.from_us : to)} + .7rem)` }}><bdi>${answer}</bdi>${o.wrong ? ': this is wrong' : ''}</em></div></li>`;
}
