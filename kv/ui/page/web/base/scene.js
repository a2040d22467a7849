// Scenes come from Go, where an empty list may be null.
const LISTS = ['nodes', 'links', 'groups', 'reigns', 'broken', 'gaps', 'moves', 'buttons', 'steps', 'events'];

// complete gives a scene all lists that it should have.
export function complete(scene) {
  for (const name of LISTS) scene[name] ??= [];
  for (const n of scene.nodes) n.leads ??= [];
  for (const g of scene.groups) {
    g.replicas ??= [];
    for (const r of g.replicas) r.terms ??= [];
  }
  for (const g of scene.gaps) g.story ??= [];
  scene.now ??= { reads: 0, writes: 0, errors: 0, slowest_ms: 0 };
  scene.traffic ??= { on: false, answers: 0 };
  return scene;
}
