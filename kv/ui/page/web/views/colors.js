// The colours of nodes, and all others for canvases.
const taken = new Map(); // node: number of its colour

// of returns the name of a node's colour. It stays the same whatever comes and goes.
function of(node) {
  if (!taken.has(node)) {
    const used = new Set(taken.values());
    const wanted = Number(/\d+$/.exec(node)?.[0] ?? 1) || 1;
    let n = (wanted - 1) % 9 + 1;
    for (let i = 0; i < 9 && used.has(n); i++) n = n % 9 + 1;
    taken.set(node, n);
  }
  return `--n${taken.get(node)}`;
}

// color returns a node's colour for styles.
export const color = node => `var(${node ? of(node) : '--faint'})`;

let paints = null;
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => { paints = null; });

// paint returns the value of a colour for canvases: of a node, or by its name.
export function paint(name) {
  paints ??= new Map();
  const key = name.startsWith('--') ? name : of(name);
  if (!paints.has(key)) paints.set(key, getComputedStyle(document.documentElement).getPropertyValue(key).trim());
  return paints.get(key);
}

// theme changes when the colours do.
export const theme = () => paints ??= new Map();
