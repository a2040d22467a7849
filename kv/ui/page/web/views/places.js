// Where the nodes stand: on a ring, the first one on top.
export const WIDE = 320;
export const HIGH = 236;

// places returns the middle of each node's circle, and its radius, by the number of nodes. Above
// the upper ones and below the others there is room for a line.
export function places(n) {
  const r = n <= 3 ? 31 : n <= 5 ? 25 : n <= 9 ? 18 : 12;
  if (n === 1) return { r: 38, at: [[WIDE / 2, HIGH / 2 - 8]] };
  const room = HIGH - 2 * r - 42;
  const tall = n === 3 ? room / 1.5 : room / (1 + Math.cos(Math.PI / n * (n % 2)));
  const wide = n === 3 ? 116 : WIDE / 2 - r - 16;
  const at = Array.from({ length: n }, (_, i) => {
    const a = i * 2 * Math.PI / n - Math.PI / 2;
    return [WIDE / 2 + wide * Math.cos(a), r + 21 + tall + tall * Math.sin(a)];
  });
  return { r, at };
}

// isUpper tells whether the text of a node stands above its circle, where no links are.
export const isUpper = ([, y], n) => n > 1 && y < HIGH / 2 + (n > 5 ? 8 : -15);
