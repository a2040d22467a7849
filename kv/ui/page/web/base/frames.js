// One clock for all that moves. Nothing moves while nobody looks.
const EACH = 160; // ms: a browser without a GPU pays for each frame

const painters = new Set();

// onFrame calls f several times a second until the returned function is called.
export function onFrame(f) {
  painters.add(f);
  return () => painters.delete(f);
}

function frame() {
  setTimeout(frame, EACH); // first: one painter that fails must not stop the others
  if (document.hidden) return;
  for (const f of painters) {
    try {
      f(performance.now());
    } catch (error) {
      reportError(error);
    }
  }
}

frame();
