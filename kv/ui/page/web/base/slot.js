// The hash slot of a key, as in Redis Cluster.

export const SLOT_COUNT = 16384;

/** hashedPart returns a key's hash tag, or else the key. @type {(key: string) => string} */
export const hashedPart = key => /^[^{]*\{([^}]+)\}/.exec(key)?.[1] ?? key;

/** @type {(key: string) => number} */
export const slotOf = key => crc16(hashedPart(key)) % SLOT_COUNT;

/** ownerOf returns the group of a slot, or 0. @type {(owners: import('./types.js').Owner[], slot: number) => number} */
export const ownerOf = (owners, slot) => owners.find(o => o.from <= slot && slot <= o.to)?.group ?? 0;

/** @type {(text: string) => number} */
export function crc16(text) {
  let crc = 0;
  for (const byte of new TextEncoder().encode(text)) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = (crc << 1 ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return crc;
}
